# The nodes of us-east, one of three regions that take over from each other. Each region has a cluster like this one,
# and a PostgreSQL with its agent (see docs/operations/regions.md). Pods reach the pods of other clusters by address.
#
#   shortline ca init && shortline ca issue us-east/nodes
#   kubectl create secret generic shortline-tls --from-file=ca.crt=ca.pem \
#     --from-file=tls.crt=us-east-nodes.pem --from-file=tls.key=us-east-nodes.key
#   kubectl create secret generic shortline-settings --from-literal=SHORTLINE_CLUSTER_KEY=… \
#     --from-literal=SHORTLINE_POSTGRES='postgres://shortline_writer:…@db.us-east.example.org/shortline' \
#     --from-literal=SHORTLINE_POSTGRES_OWNER='postgres://shortline_owner:…@db.us-east.example.org/shortline'
#   cd deploy/helm/examples
#   helm install shortline-voter .. -f several-regions.yaml -f several-regions-voter.yaml
#   helm install shortline .. -f several-regions.yaml
replicaCount: 3

existingSecret: shortline-settings
clusterTLS:
  existingSecret: shortline-tls

config:
  region: us-east
  node-name: us-east-$(POD_NAME)
  advertise-url: https://us-east.stores.example.org
  cluster-listen: $(POD_IP):8082
  gossip-listen: $(POD_IP):7946
  join:
    - voter.us-east.example.org:7946
    - voter.eu-west.example.org:7946
    - voter.ap-southeast.example.org:7946
  control-voters:
    us-east: voter.us-east.example.org:8090
    eu-west: voter.eu-west.example.org:8090
    ap-southeast: voter.ap-southeast.example.org:8090
  db-agents:
    us-east: db.us-east.example.org:8083
    eu-west: db.eu-west.example.org:8083
    ap-southeast: db.ap-southeast.example.org:8083

ingress:
  enabled: true
  hosts: [us-east.stores.example.org, stores.example.org]
  tls: [{secretName: stores-example-org, hosts: [us-east.stores.example.org, stores.example.org]}]

serviceMonitor:
  enabled: true # needs the Prometheus operator, or the installation fails
