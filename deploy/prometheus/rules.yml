# Recording rules that measure the service level objectives, for each region and window. docs/operations/slo.md defines
# the objectives. The label region comes from the scrape configuration.
groups:

  - name: shortline-slo-errors # API requests that failed with a server error.
    rules:
      - record: region:shortline_errors:ratio_rate5m
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[5m]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[5m])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[5m]))
      - record: region:shortline_errors:ratio_rate30m
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[30m]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[30m])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[30m]))
      - record: region:shortline_errors:ratio_rate1h
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[1h]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[1h])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[1h]))
      - record: region:shortline_errors:ratio_rate2h
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[2h]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[2h])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[2h]))
      - record: region:shortline_errors:ratio_rate6h
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[6h]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[6h])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[6h]))
      - record: region:shortline_errors:ratio_rate1d
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[1d]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[1d])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[1d]))
      - record: region:shortline_errors:ratio_rate3d
        expr: >-
          (sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*",code=~"5.."}[3d]))
            or 0 * sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[3d])))
          / sum by (region) (rate(shortline_http_requests_total{route=~"/v1/.*"}[3d]))

  - name: shortline-slo-nearby-slow # Searches that took longer than 25 ms.
    rules:
      - record: region:shortline_nearby_slow:ratio_rate5m
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[5m]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[5m]))
      - record: region:shortline_nearby_slow:ratio_rate30m
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[30m]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[30m]))
      - record: region:shortline_nearby_slow:ratio_rate1h
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[1h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[1h]))
      - record: region:shortline_nearby_slow:ratio_rate2h
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[2h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[2h]))
      - record: region:shortline_nearby_slow:ratio_rate6h
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[6h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[6h]))
      - record: region:shortline_nearby_slow:ratio_rate1d
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[1d]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[1d]))
      - record: region:shortline_nearby_slow:ratio_rate3d
        expr: >-
          1 - sum by (region) (rate(shortline_http_request_seconds_bucket{route="/v1/nearby",le="0.025"}[3d]))
          / sum by (region) (rate(shortline_http_request_seconds_count{route="/v1/nearby"}[3d]))

  - name: shortline-slo-writes-slow # Queue updates that took longer than a second, through any region.
    rules:
      - record: region:shortline_writes_slow:ratio_rate5m
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[5m]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[5m]))
      - record: region:shortline_writes_slow:ratio_rate30m
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[30m]))
          / sum by (region)
            (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[30m]))
      - record: region:shortline_writes_slow:ratio_rate1h
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[1h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[1h]))
      - record: region:shortline_writes_slow:ratio_rate2h
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[2h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[2h]))
      - record: region:shortline_writes_slow:ratio_rate6h
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[6h]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[6h]))
      - record: region:shortline_writes_slow:ratio_rate1d
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[1d]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[1d]))
      - record: region:shortline_writes_slow:ratio_rate3d
        expr: >-
          1 - sum by (region)
            (rate(shortline_http_request_seconds_bucket{method="POST",route="/v1/stores/:id/queue",le="1"}[3d]))
          / sum by (region) (rate(shortline_http_request_seconds_count{method="POST",route="/v1/stores/:id/queue"}[3d]))
