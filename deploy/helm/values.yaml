# The nodes of one region. See examples/ for larger setups.

# More than one node needs PostgreSQL: see secrets.
replicaCount: 1

image:
  repository: shortline # build it as in deploy/container/README.md, and push it to your cluster's registry
  tag: latest # pin a version in production
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Flags of "shortline serve" without the dashes, such as region: us-east. $(POD_IP) and $(POD_NAME) are the pod's.
# The chart sets listen, admin-listen and data itself.
config: {}

# Secret flags, such as redis-password, postgres-owner and cluster-key. The chart stores them in a Secret.
secrets:
  postgres: "" # postgres://ROLE:PASSWORD@HOST/DATABASE; without it a node keeps all data in its own folder
# Or an existing Secret, with keys named like the variables: SHORTLINE_POSTGRES, SHORTLINE_CLUSTER_KEY.
existingSecret: ""
# Or variables from anywhere, such as the Secret of a database operator.
extraEnv: []

# A Secret with ca.crt, tls.crt and tls.key, made with "shortline ca", for several regions.
clusterTLS:
  existingSecret: ""

# The data folder. Without PostgreSQL it holds all data. With PostgreSQL it holds what a node needs to start while the
# database is down.
persistence:
  enabled: true
  size: 8Gi # an upgrade of the release cannot change it
  storageClass: "" # empty: the cluster's default

# If the type is not ClusterIP and there is no Ingress, set config.advertise-url to the URL that clients use.
service:
  type: ClusterIP
  port: 80
  annotations: {}

ingress:
  enabled: false
  className: ""
  annotations: {}
  hosts: [] # such as stores.example.org
  tls: []

# The node that votes for its region when several regions choose the primary. The annotations are for its load balancer.
voter:
  enabled: false
  annotations: {}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  labels: {}

resources: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
