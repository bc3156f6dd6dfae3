# Three nodes on one PostgreSQL, with a Redis Cluster as a cache. They are upgraded one by one, and no request fails.
#
#   kubectl create secret generic shortline-settings \
#     --from-literal=SHORTLINE_POSTGRES='postgres://shortline:…@db.example.org/shortline'
#   helm install shortline deploy/helm -f deploy/helm/examples/several-nodes.yaml
replicaCount: 3

existingSecret: shortline-settings

config:
  redis: [redis.example.org:6379] # some nodes of the Redis Cluster; omit it if you have none

ingress:
  enabled: true
  hosts: [stores.example.org]
  tls: [{secretName: stores-example-org, hosts: [stores.example.org]}]

serviceMonitor:
  enabled: true # needs the Prometheus operator, or the installation fails

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 4Gi}
