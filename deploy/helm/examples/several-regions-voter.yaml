# Overrides for the node that votes for its region. Install it as a separate release. The other regions reach it by a
# stable name, here voter.us-east.example.org. Point that name at the Service shortline-voter-peers.
replicaCount: 1

voter:
  enabled: true
  annotations: {} # your cloud's annotations for an internal load balancer

ingress:
  enabled: false
