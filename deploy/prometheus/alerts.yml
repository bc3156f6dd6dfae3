# Alerts. The severity page wakes somebody, and ticket can wait until morning. Each alert has a runbook in
# docs/operations/alerts.md. Check them with:
#   promtool check rules rules.yml alerts.yml && promtool test rules tests.yml
groups:

  - name: shortline-slo
    rules:
      - alert: ShortlineErrorBudgetBurnFast
        expr: >-
          region:shortline_errors:ratio_rate1h > 14.4 * 0.0005 and region:shortline_errors:ratio_rate5m > 14.4 * 0.0005
              or region:shortline_errors:ratio_rate6h > 6 * 0.0005
                and region:shortline_errors:ratio_rate30m > 6 * 0.0005
        labels: {severity: page}
        annotations:
          summary: 'Too many requests fail in {{ $labels.region }}: the budget of 30 days is gone in 5 days or less'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineerrorbudgetburnfast
      - alert: ShortlineErrorBudgetBurnSlow
        expr: >-
          region:shortline_errors:ratio_rate1d > 3 * 0.0005 and region:shortline_errors:ratio_rate2h > 3 * 0.0005
              or region:shortline_errors:ratio_rate3d > 0.0005 and region:shortline_errors:ratio_rate6h > 0.0005
        labels: {severity: ticket}
        annotations:
          summary: 'Too many requests fail in {{ $labels.region }}: the budget of 30 days will not last'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineerrorbudgetburnslow
      - alert: ShortlineNearbyLatencyBurnFast
        expr: >-
          region:shortline_nearby_slow:ratio_rate1h > 14.4 * 0.01
            and region:shortline_nearby_slow:ratio_rate5m > 14.4 * 0.01
              or region:shortline_nearby_slow:ratio_rate6h > 6 * 0.01
                and region:shortline_nearby_slow:ratio_rate30m > 6 * 0.01
        labels: {severity: page}
        annotations:
          summary: >-
            Too many searches take longer than 25 ms in {{ $labels.region }}: the budget of 30 days is gone in 5 days or
            less
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenearbylatencyburnfast
      - alert: ShortlineNearbyLatencyBurnSlow
        expr: >-
          region:shortline_nearby_slow:ratio_rate1d > 3 * 0.01 and region:shortline_nearby_slow:ratio_rate2h > 3 * 0.01
              or region:shortline_nearby_slow:ratio_rate3d > 0.01 and region:shortline_nearby_slow:ratio_rate6h > 0.01
        labels: {severity: ticket}
        annotations:
          summary: >-
            Too many searches take longer than 25 ms in {{ $labels.region }}: the budget of 30 days will not last
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenearbylatencyburnslow
      - alert: ShortlineWriteLatencyBurnFast
        expr: >-
          region:shortline_writes_slow:ratio_rate1h > 14.4 * 0.01
            and region:shortline_writes_slow:ratio_rate5m > 14.4 * 0.01
              or region:shortline_writes_slow:ratio_rate6h > 6 * 0.01
                and region:shortline_writes_slow:ratio_rate30m > 6 * 0.01
        labels: {severity: page}
        annotations:
          summary: >-
            Too many queue updates take longer than a second in {{ $labels.region }}: the budget of 30 days is gone in 5
            days or less
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritelatencyburnfast
      - alert: ShortlineWriteLatencyBurnSlow
        expr: >-
          region:shortline_writes_slow:ratio_rate1d > 3 * 0.01 and region:shortline_writes_slow:ratio_rate2h > 3 * 0.01
              or region:shortline_writes_slow:ratio_rate3d > 0.01 and region:shortline_writes_slow:ratio_rate6h > 0.01
        labels: {severity: ticket}
        annotations:
          summary: >-
            Too many queue updates take longer than a second in {{ $labels.region }}: the budget of 30 days will not
            last
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritelatencyburnslow

  - name: shortline-nodes
    rules:
      - alert: ShortlineRegionDown
        expr: >-
          sum by (region) (up{job="shortline"}) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'No node of {{ $labels.region }} answers'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineregiondown
      - alert: ShortlineProcessDown
        expr: >-
          up{job=~"shortline|shortline-db|shortline-witness"} == 0
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.job }} {{ $labels.instance }} in {{ $labels.region }} does not answer'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineprocessdown
      - alert: ShortlineRegionUnready
        expr: >-
          max by (of_region) (shortline_gossip_nodes{state="ready"}) == 0
              and on (of_region) max by (of_region) (shortline_region_primary) >= 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'No node sees one of {{ $labels.of_region }} that clients may be sent to'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineregionunready
      - alert: ShortlineClockSkew
        expr: >-
          max by (region) (shortline_clock_skew_seconds) > 0.5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'Clocks are {{ $value | humanizeDuration }} apart, as seen from {{ $labels.region }}'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineclockskew
      - alert: ShortlineFilesShort
        expr: >-
          process_open_fds{job="shortline"} / process_max_fds{job="shortline"} > 0.85
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its files open'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefilesshort
      - alert: ShortlineErrorsLogged
        expr: >-
          sum by (region, instance) (rate(shortline_log_lines_total{level="error"}[5m])) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} logs {{ $value | humanize }} errors a second'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineerrorslogged
      - alert: ShortlineCertificateEndsSoon
        expr: >-
          shortline_certificate_expiry_timestamp_seconds > 0
            and shortline_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: >-
            The certificate for {{ $labels.use }} of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinecertificateendssoon
      - alert: ShortlineCertificateEndsNow
        expr: >-
          shortline_certificate_expiry_timestamp_seconds > 0
            and shortline_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        for: 10m
        labels: {severity: page}
        annotations:
          summary: 'The certificate for {{ $labels.use }} of {{ $labels.instance }} ends in two days or less'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinecertificateendsnow
      - alert: ShortlineStrangers
        expr: >-
          sum by (region) (rate(shortline_peer_requests_total{result="unauthorized"}[5m])) > 0
              or sum by (region) (rate(shortline_control_refused_connections_total[5m])) > 0
              or sum by (region) (rate(shortline_gossip_refused_total{reason=~"deployment|key"}[5m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'Somebody without the right key or certificate talks to nodes of {{ $labels.region }}'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinestrangers
      - alert: ShortlineGeoIPUnfit
        expr: >-
          max by (region) (shortline_geoip_problem) == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: 'The GeoIP database in {{ $labels.region }} is old or cannot be used'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinegeoipunfit
      - alert: ShortlineDNSFails
        expr: >-
          sum by (region) (rate(shortline_dns_queries_total{result="failed"}[5m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'DNS answers fail in {{ $labels.region }}'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinednsfails
      - alert: ShortlineFlood
        expr: >-
          sum by (region, by) (rate(shortline_rate_limited_total[5m])) > 50
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $value | humanize }} requests a second of single {{ $labels.by }}s are refused in {{ $labels.region }}
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineflood
      - alert: ShortlineRateCountedAlone
        expr: >-
          sum by (region) (rate(shortline_rate_share_failures_total[5m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'Nodes of {{ $labels.region }} count the rates of clients each for itself'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineratecountedalone
      - alert: ShortlineTracesLost
        expr: >-
          sum by (region) (rate(shortline_trace_spans_total{result="failed"}[15m])) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: 'The trace collector does not take what {{ $labels.region }} sends'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinetraceslost

  - name: shortline-writes
    rules:
      - alert: ShortlineNoWriter
        expr: >-
          max(shortline_lease_remaining_seconds) <= 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: 'No node may acknowledge writes: there is no primary'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenowriter
      - alert: ShortlineWritesHeld
        expr: >-
          sum by (region) (shortline_writes_held) > 0 or sum by (region) (shortline_forward_held) > 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: 'Writes are held in {{ $labels.region }}'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritesheld
      - alert: ShortlineWritesUnknown
        expr: >-
          sum by (region) (increase(shortline_writes_total{result="unknown"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'Clients in {{ $labels.region }} were told that the outcome of a write is unknown'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritesunknown
      - alert: ShortlineWritesOverloaded
        expr: >-
          sum by (region) (rate(shortline_writes_overloaded_total[5m])) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.region }} refuses writes because too many wait'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritesoverloaded
      - alert: ShortlineDatabaseConnectionsShort
        expr: >-
          max by (region, instance, server) (shortline_postgres_connections{state="in_use"})
            / max by (region, instance, server) (shortline_postgres_connections_max) >= 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} uses all its connections to the {{ $labels.server }}'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinedatabaseconnectionsshort

  - name: shortline-reads
    rules:
      - alert: ShortlineFeedLag
        expr: >-
          max by (region) (shortline_feed_lag_seconds) > 5
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: 'Answers of {{ $labels.region }} are {{ $value | humanizeDuration }} old'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefeedlag
      - alert: ShortlineFeedStopped
        expr: >-
          max by (region) (shortline_feed_lag_seconds) > 60 or max by (region) (shortline_feed_local_snapshot) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.region }} answers from memory that is not brought up to date'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefeedstopped
      - alert: ShortlineFeedResync
        expr: >-
          sum by (region, reason) (increase(shortline_feed_resyncs_total{reason="pruned"}[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'A node of {{ $labels.region }} fell so far behind that it read everything anew'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefeedresync
      - alert: ShortlineSnapshotUnsaved
        expr: >-
          sum by (region, instance) (increase(shortline_local_snapshot_failures_total[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot save its local snapshot, from which it starts while the database is down
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinesnapshotunsaved
      - alert: ShortlineRedisSkipped
        expr: >-
          max by (region) (shortline_redis_nodes_skipped) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'Redis nodes of {{ $labels.region }} are skipped because they fail'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineredisskipped
      - alert: ShortlineRedisIncomplete
        expr: >-
          max by (region) (shortline_redis_missing_ratio) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the Redis Cluster of {{ $labels.region }} is missing, and PostgreSQL
            answers more reads
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineredisincomplete
      - alert: ShortlineLiveStalled
        expr: >-
          sum by (region) (shortline_live_stalled) / (sum by (region) (shortline_live_connections) > 100) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the live clients of {{ $labels.region }} do not read'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinelivestalled
      - alert: ShortlineLiveRefused
        expr: >-
          sum by (region) (rate(shortline_live_refused_total[5m])) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.region }} refuses live connections because of a limit'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineliverefused
      - alert: ShortlineForecastsWorse
        expr: >-
          max by (horizon_hours) (shortline_forecast_error_people{forecast="model"})
            > 1.1 * max by (horizon_hours) (shortline_forecast_error_people{forecast="last_week"})
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: 'Forecasts {{ $labels.horizon_hours }} h ahead are worse than the same hour last week'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineforecastsworse

  - name: shortline-regions
    rules:
      - alert: ShortlineNoControlLeader
        expr: >-
          max(shortline_control_leader) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: 'The regions have no leader: nobody could fail over'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenocontrolleader
      - alert: ShortlineControlStale
        expr: >-
          max by (region) (shortline_control_age_seconds) > 30 or min by (region) (shortline_control_age_seconds) < 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.region }} does not hear what the regions agree on'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinecontrolstale
      - alert: ShortlineOperationStuck
        expr: >-
          max(shortline_control_operation) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'A change of the primary does not come to its end'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineoperationstuck
      - alert: ShortlineFailedOver
        expr: >-
          max(shortline_control_failover_unacknowledged) == 1
        labels: {severity: page}
        annotations:
          summary: 'The primary failed over by itself; no second failover within an hour until somebody acknowledges it'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefailedover
      - alert: ShortlineDegraded
        expr: >-
          max(shortline_control_degraded) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'Writes are acknowledged without a standby: a failure of the primary would lose them'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinedegraded
      - alert: ShortlineFailoverBarred
        expr: >-
          max(shortline_risk_needs_operator) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'If the primary failed now it would not fail over by itself'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinefailoverbarred
      - alert: ShortlineAutomationPaused
        expr: >-
          max(shortline_control_paused) == 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: 'The automation has been paused for an hour'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineautomationpaused
      - alert: ShortlineWritesAtRisk
        expr: >-
          max(shortline_risk_bytes) > 16 * 1024 * 1024
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value | humanize1024 }}B of acknowledged writes are on the primary alone'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewritesatrisk
      - alert: ShortlineTwoPrimaries
        expr: >-
          count((shortline_db_role{role="primary"} == 1) and on (instance) (shortline_db_fenced == 0)) > 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: 'Two databases believe that they are the primary'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinetwoprimaries

  - name: shortline-databases
    rules:
      - alert: ShortlineDatabaseDown
        expr: >-
          max by (region) (shortline_db_role{role="down"}) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'PostgreSQL of {{ $labels.region }} is down'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinedatabasedown
      - alert: ShortlineStandbyDetached
        expr: >-
          (shortline_db_role{role="standby"} == 1) and on (instance) (shortline_db_streaming == 0)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: 'The standby of {{ $labels.region }} receives nothing'
          runbook_url:
            https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinestandbydetached
      - alert: ShortlineReplayPaused
        expr: >-
          max by (region) (shortline_db_replay_paused) == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: 'The standby of {{ $labels.region }} replays nothing, and its nodes show the past'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinereplaypaused
      - alert: ShortlineStandbyBehind
        expr: >-
          max by (of_region) (shortline_db_standby_behind_bytes) > 64 * 1024 * 1024
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The standby of {{ $labels.of_region }} is {{ $value | humanize1024 }}B behind the primary'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinestandbybehind
      - alert: ShortlineRejoinFails
        expr: >-
          sum by (region) (increase(shortline_db_rejoins_total{outcome="failed"}[15m])) > 3
            or max by (region) (min_over_time(shortline_db_role{role="rejoin"}[1h])) == 1
              or max by (region) (shortline_db_fenced) == 1
              and on () count((shortline_db_role{role="primary"} == 1) and on (instance) (shortline_db_fenced == 0)) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'PostgreSQL of {{ $labels.region }} does not become a standby again'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinerejoinfails
      - alert: ShortlinePrimaryFenced
        expr: >-
          max by (region) (shortline_db_fenced) == 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'PostgreSQL of {{ $labels.region }} is a primary that takes no writes'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlineprimaryfenced
      - alert: ShortlineWritesLost
        expr: >-
          sum by (region) (increase(shortline_db_lost_writes_total[1h])) > 0
        labels: {severity: page}
        annotations:
          summary: >-
            A failover lost {{ $value | humanize }} changes; they were written to a file in {{ $labels.region }}
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinewriteslost
      - alert: ShortlineArchiveFails
        expr: >-
          time() - max by (region) (shortline_db_archived_timestamp_seconds) > 900
              and on (region) sum by (region) (increase(shortline_db_archive_failures_total[15m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'PostgreSQL of {{ $labels.region }} cannot archive its log: what is written now is in no backup'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinearchivefails
      - alert: ShortlineBackupOld
        expr: >-
          time() - max by (region) (shortline_db_backup_timestamp_seconds) > 2 * 86400
              and on (region) max by (region) (shortline_db_archived_timestamp_seconds) > 0
              and on (region) max by (region) (shortline_db_role{role="primary"}) == 1
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: 'No backup of PostgreSQL of {{ $labels.region }}, the primary, has ended for two days'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinebackupold
      - alert: ShortlineDiskLow
        expr: >-
          shortline_db_disk_free_bytes / shortline_db_disk_bytes < 0.2
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the disk of PostgreSQL in {{ $labels.region }} is free'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinedisklow
      - alert: ShortlineDiskFull
        expr: >-
          shortline_db_disk_free_bytes / shortline_db_disk_bytes < 0.05
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the disk of PostgreSQL in {{ $labels.region }} is free'
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinediskfull
      - alert: ShortlineNodeDiskFull
        expr: >-
          min by (region, instance) (shortline_node_disk_free_bytes) < 256e6
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            The disk of the data folder of {{ $labels.instance }} in {{ $labels.region }} has {{ $value | humanize1024
            }}B left
          runbook_url: https://github.com/shortline/shortline/blob/main/docs/operations/alerts.md#shortlinenodediskfull
