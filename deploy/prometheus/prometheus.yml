# An example for Prometheus 2.40 or newer. Label every target with the region of its process, because the rules and
# dashboards need that label. A target file looks like this:
#   [{"targets": ["10.1.0.4:8081", "10.1.0.5:8081"], "labels": {"region": "us-east"}}]
global:
  scrape_interval: 10s
  evaluation_interval: 10s
rule_files: [rules.yml, alerts.yml]
# alerting: {alertmanagers: [{static_configs: [{targets: ["127.0.0.1:9093"]}]}]}
scrape_configs:
  - job_name: shortline # nodes, --admin-listen
    file_sd_configs: [{files: [targets/nodes-*.json]}]
  - job_name: shortline-db # database agents, --agent-metrics-listen
    file_sd_configs: [{files: [targets/db-*.json]}]
  - job_name: shortline-witness # witnesses, --admin-listen
    file_sd_configs: [{files: [targets/witness-*.json]}]
