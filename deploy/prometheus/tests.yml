# promtool test rules tests.yml
rule_files: [rules.yml, alerts.yml]
evaluation_interval: 1m
tests:
  - name: one request in twenty fails in one region, one in ten thousand in the other
    interval: 1m
    input_series:
      - series: 'shortline_http_requests_total{region="eu-west",instance="a",route="/v1/nearby",code="200"}'
        values: '0+95x400'
      - series: 'shortline_http_requests_total{region="eu-west",instance="a",route="/v1/nearby",code="503"}'
        values: '0+5x400'
      - series: 'shortline_http_requests_total{region="us-east",instance="b",route="/v1/nearby",code="200"}'
        values: '0+9999x400'
      - series: 'shortline_http_requests_total{region="us-east",instance="b",route="/v1/nearby",code="503"}'
        values: '0+1x400'
      - series: 'shortline_http_requests_total{region="us-east",instance="b",route="/metrics",code="500"}'
        values: '0+9000x400' # not the API
    alert_rule_test:
      - eval_time: 2h
        alertname: ShortlineErrorBudgetBurnFast
        exp_alerts:
          - exp_labels: {severity: page, region: eu-west}
            exp_annotations:
              summary: 'Too many requests fail in eu-west: the budget of 30 days is gone in 5 days or less'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineerrorbudgetburnfast
    promql_expr_test:
      - expr: region:shortline_errors:ratio_rate1h{region="eu-west"}
        eval_time: 2h
        exp_samples: [{labels: 'region:shortline_errors:ratio_rate1h{region="eu-west"}', value: 0.05}]

  - name: searches that are slow
    interval: 1m
    input_series:
      - series: 'shortline_http_request_seconds_bucket{region="eu-west",method="GET",route="/v1/nearby",le="0.025"}'
        values: '0+80x400'
      - series: 'shortline_http_request_seconds_count{region="eu-west",method="GET",route="/v1/nearby"}'
        values: '0+100x400'
    alert_rule_test:
      - eval_time: 2h
        alertname: ShortlineNearbyLatencyBurnFast
        exp_alerts:
          - exp_labels: {severity: page, region: eu-west}
            exp_annotations:
              summary: >-
                Too many searches take longer than 25 ms in eu-west: the budget of 30 days is gone in 5 days or less
              runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenearbylatencyburnfast

  - name: the lease is with one node, then with none
    interval: 15s
    input_series:
      - {series: 'shortline_lease_remaining_seconds{region="us-east",instance="a"}', values: '1.4x20 0x20'}
      - {series: 'shortline_lease_remaining_seconds{region="eu-west",instance="b"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: ShortlineNoWriter, exp_alerts: []}
      - eval_time: 7m
        alertname: ShortlineNoWriter
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: 'No node may acknowledge writes: there is no primary'
              runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenowriter

  - name: a fenced primary is not a second one
    interval: 1m
    input_series:
      - {series: 'shortline_db_role{region="us-east",instance="a",role="primary"}', values: '1x20'}
      - {series: 'shortline_db_fenced{region="us-east",instance="a"}', values: '1x5 0x14'}
      - {series: 'shortline_db_role{region="eu-west",instance="b",role="primary"}', values: '1x20'}
      - {series: 'shortline_db_fenced{region="eu-west",instance="b"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: ShortlineTwoPrimaries, exp_alerts: []}
      - eval_time: 10m
        alertname: ShortlineTwoPrimaries
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: 'Two databases believe that they are the primary'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinetwoprimaries

  - name: a region without a node is told, a witness never has one
    interval: 1m
    input_series:
      - {series: 'shortline_gossip_nodes{region="us-east",of_region="eu-west",state="ready"}', values: '2x5 0x10'}
      - {series: 'shortline_gossip_nodes{region="us-east",of_region="witness",state="ready"}', values: '0x15'}
      - {series: 'shortline_region_primary{region="us-east",of_region="eu-west"}', values: '0x15'}
      - {series: 'up{job="shortline",region="eu-west",instance="a"}', values: '1x5 0x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: ShortlineRegionUnready, exp_alerts: []}
      - eval_time: 10m
        alertname: ShortlineRegionUnready
        exp_alerts:
          - exp_labels: {severity: page, of_region: eu-west}
            exp_annotations:
              summary: 'No node sees one of eu-west that clients may be sent to'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineregionunready
      - eval_time: 10m
        alertname: ShortlineRegionDown
        exp_alerts:
          - exp_labels: {severity: page, region: eu-west}
            exp_annotations:
              summary: 'No node of eu-west answers'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineregiondown

  - name: a node has no room for what it writes itself
    interval: 1m
    input_series:
      - {series: 'shortline_node_disk_free_bytes{region="eu-west",instance="a"}', values: '8589934592x5 67108864x5'}
      - {series: 'shortline_node_disk_free_bytes{region="us-east",instance="b"}', values: '8589934592x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: ShortlineNodeDiskFull, exp_alerts: []}
      - eval_time: 9m
        alertname: ShortlineNodeDiskFull
        exp_alerts:
          - exp_labels: {severity: page, region: eu-west, instance: a}
            exp_annotations:
              summary: 'The disk of the data folder of a in eu-west has 64MiB left'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenodediskfull

  - name: a log that cannot be archived is told, one that has nothing to archive is not
    interval: 1m
    input_series:
      - {series: 'shortline_db_archived_timestamp_seconds{region="us-east"}', values: '0+60x10 600x40'}
      - {series: 'shortline_db_archive_failures_total{region="us-east"}', values: '3x10 6+3x40'}
      - {series: 'shortline_db_archived_timestamp_seconds{region="eu-west"}', values: '0x50'}
      - {series: 'shortline_db_archive_failures_total{region="eu-west"}', values: '0x50'}
    alert_rule_test:
      - {eval_time: 20m, alertname: ShortlineArchiveFails, exp_alerts: []}
      - eval_time: 35m
        alertname: ShortlineArchiveFails
        exp_alerts:
          - exp_labels: {severity: ticket, region: us-east}
            exp_annotations:
              summary: 'PostgreSQL of us-east cannot archive its log: what is written now is in no backup'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinearchivefails

  - name: a primary without a new backup is told, a standby and one that does not archive are not
    interval: 1m
    input_series:
      - {series: 'shortline_db_backup_timestamp_seconds{region="us-east"}', values: '3600x3600'}
      - {series: 'shortline_db_archived_timestamp_seconds{region="us-east"}', values: '3600+60x3600'}
      - {series: 'shortline_db_role{region="us-east",role="primary"}', values: '1x3600'}
      - {series: 'shortline_db_backup_timestamp_seconds{region="eu-west"}', values: '3600x3600'}
      - {series: 'shortline_db_archived_timestamp_seconds{region="eu-west"}', values: '3600x3600'}
      - {series: 'shortline_db_role{region="eu-west",role="primary"}', values: '0x3600'}
      - {series: 'shortline_db_backup_timestamp_seconds{region="lab"}', values: '0x3600'}
      - {series: 'shortline_db_archived_timestamp_seconds{region="lab"}', values: '0x3600'}
      - {series: 'shortline_db_role{region="lab",role="primary"}', values: '1x3600'}
    alert_rule_test:
      - {eval_time: 48h, alertname: ShortlineBackupOld, exp_alerts: []}
      - eval_time: 57h
        alertname: ShortlineBackupOld
        exp_alerts:
          - exp_labels: {severity: ticket, region: us-east}
            exp_annotations:
              summary: 'No backup of PostgreSQL of us-east, the primary, has ended for two days'
              runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinebackupold

  - name: a standby is paused, and a third of a Redis Cluster is gone
    interval: 1m
    input_series:
      - {series: 'shortline_db_replay_paused{region="eu-west",instance="a"}', values: '0x5 1x10'}
      - {series: 'shortline_db_replay_paused{region="us-east",instance="b"}', values: '0x15'}
      - {series: 'shortline_redis_missing_ratio{region="eu-west",instance="c"}', values: '0x5 0.333x10'}
      - {series: 'shortline_redis_missing_ratio{region="us-east",instance="d"}', values: '0x15'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ShortlineReplayPaused, exp_alerts: []}
      - eval_time: 9m
        alertname: ShortlineReplayPaused
        exp_alerts:
          - exp_labels: {severity: ticket, region: eu-west}
            exp_annotations:
              summary: 'The standby of eu-west replays nothing, and its nodes show the past'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinereplaypaused
      - {eval_time: 9m, alertname: ShortlineRedisIncomplete, exp_alerts: []}
      - eval_time: 12m
        alertname: ShortlineRedisIncomplete
        exp_alerts:
          - exp_labels: {severity: ticket, region: eu-west}
            exp_annotations:
              summary: '33.3% of the Redis Cluster of eu-west is missing, and PostgreSQL answers more reads'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineredisincomplete

  - name: an old primary cannot follow the new one, a lonely one need not
    interval: 1m
    input_series:
      - {series: 'shortline_db_role{region="us-east",instance="a",role="primary"}', values: '1x20'}
      - {series: 'shortline_db_fenced{region="us-east",instance="a"}', values: '1x20'}
      - {series: 'shortline_db_role{region="eu-west",instance="b",role="primary"}', values: '0x5 1x15'}
      - {series: 'shortline_db_fenced{region="eu-west",instance="b"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: ShortlineRejoinFails, exp_alerts: []}
      - eval_time: 13m
        alertname: ShortlineRejoinFails
        exp_alerts:
          - exp_labels: {severity: ticket, region: us-east}
            exp_annotations:
              summary: 'PostgreSQL of us-east does not become a standby again'
              runbook_url:
                https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinerejoinfails
