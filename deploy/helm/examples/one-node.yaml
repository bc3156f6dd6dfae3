# One node with all data in its own folder. It is down for a few seconds during an upgrade.
#
#   helm install shortline deploy/helm -f deploy/helm/examples/one-node.yaml
ingress:
  enabled: true
  hosts: [stores.example.org]
  tls: [{secretName: stores-example-org, hosts: [stores.example.org]}]

persistence:
  size: 20Gi
