# Three regions on one machine, in containers: in each a PostgreSQL with its agent, a Redis Cluster (of one) and a node.
#
#   export SHORTLINE_CLUSTER_KEY=$(openssl rand -hex 32) SHORTLINE_DB_PASSWORD=$(openssl rand -hex 32)
#   docker compose -f deploy/container/compose-regions.yaml up --build
#
# The nodes answer at http://127.0.0.1:8080 (us-east), 8180 (eu-west) and 8280 (ap-southeast). The first admin key:
#
#   docker compose -f deploy/container/compose-regions.yaml cp us-east-node:/var/lib/shortline/admin.key - | tar xO
#
# This setup is for demos and for trying failovers ("docker compose kill us-east-node us-east-db"). One machine is a
# single point of failure. In production, run each region in its own location (docs/operations/regions.md,
# deploy/terraform).

name: shortline

x-node: &node
  image: shortline
  build: &build
    context: ../..
    dockerfile: deploy/container/Dockerfile
    target: node
  command: [serve]
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 60s
  restart: unless-stopped
  ulimits:
    nofile: 65536
  tmpfs: [/tmp]
  depends_on: &after
    certificates: {condition: service_completed_successfully}
  healthcheck:
    # The image has no shell, so the check is a query.
    test: [CMD, /usr/bin/shortline, nearby, "0,0", --limit, "1"]
    interval: 5s
    timeout: 3s
    retries: 24

x-node-env: &node-env
  SHORTLINE_CLUSTER_KEY: &key ${SHORTLINE_CLUSTER_KEY:?export it first; make one with openssl rand -hex 32}
  SHORTLINE_LISTEN: ":8080"
  SHORTLINE_GOSSIP_LISTEN: ":7946"
  SHORTLINE_JOIN: us-east-node:7946,eu-west-node:7946,ap-southeast-node:7946
  SHORTLINE_CONTROL_VOTERS: us-east=us-east-node:8090,eu-west=eu-west-node:8090,ap-southeast=ap-southeast-node:8090
  SHORTLINE_DB_AGENTS: us-east=us-east-db:8083,eu-west=eu-west-db:8083,ap-southeast=ap-southeast-db:8083
  SHORTLINE_CLUSTER_TLS_CA: &ca /certificates/ca.pem

x-db: &db
  image: shortline-db
  build: {<<: *build, target: db}
  command: [db]
  user: postgres
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 60s
  restart: unless-stopped
  shm_size: 256mb
  tmpfs: [/tmp]
  depends_on: *after

x-db-env: &db-env
  SHORTLINE_CLUSTER_KEY: *key
  SHORTLINE_DB_PASSWORD: ${SHORTLINE_DB_PASSWORD:?export it first; make one with openssl rand -hex 32}
  SHORTLINE_DB_INIT_SQL: /certificates/roles.sql
  SHORTLINE_CLUSTER_TLS_CA: *ca

x-redis: &redis
  image: redis:7-bookworm
  # One master has all slots. It is a cache, so nothing is persisted.
  command:
    - sh
    - -c
    - |
      (until redis-cli cluster addslotsrange 0 16383; do sleep 0.2; done) &
      exec redis-server --cluster-enabled yes --cluster-config-file /tmp/nodes.conf --dir /tmp --save '' \
        --appendonly no --maxmemory 64mb --maxmemory-policy allkeys-lru \
        --cluster-announce-hostname "$$HOSTNAME" --cluster-preferred-endpoint-type hostname
  user: redis
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  tmpfs: [/tmp]

services:
  # Creates the CA, a certificate for each region, and the database roles, once.
  certificates:
    image: shortline-db
    build: {<<: *build, target: db}
    user: root # to set each file's owner
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER] # FOWNER: to change the mode of a file that it gave away
    entrypoint: [sh, -ec]
    command:
      - |
        cd /certificates
        [ -e ca.pem ] || shortline ca init --ca-dir authority
        for r in us-east eu-west ap-southeast; do
          [ -e "$$r-node.pem" ] || shortline ca issue --ca-dir authority --out . "$$r/node" "$$r/db"
          chown 65532 "$$r-node.key" "$$r-node.pem"
          chown postgres "$$r-db.key" "$$r-db.pem"
        done
        chmod 644 ca.pem
        chmod 700 authority
        for role in owner writer reader; do
          printf "CREATE ROLE shortline_%s LOGIN PASSWORD '%s';\n" "$$role" "$$SHORTLINE_DB_PASSWORD"
        done >roles.sql
        grep -v '^CREATE ROLE' /grants.sql >>roles.sql
        chown postgres roles.sql
        chmod 600 roles.sql
    environment:
      SHORTLINE_DB_PASSWORD: ${SHORTLINE_DB_PASSWORD:?export it first; make one with openssl rand -hex 32}
    volumes:
      - certificates:/certificates
      - ../../replication/postgres/grants.sql:/grants.sql:ro

  us-east-db:
    <<: *db
    hostname: us-east-db
    environment:
      <<: *db-env
      SHORTLINE_REGION: us-east
      SHORTLINE_POSTGRES_LISTEN: "0.0.0.0:5432"
      SHORTLINE_AGENT_LISTEN: "0.0.0.0:8083"
      SHORTLINE_DB_PEER: eu-west=eu-west-db:5432,ap-southeast=ap-southeast-db:5432
      SHORTLINE_DB_INIT: "true"
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/us-east-db.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/us-east-db.key
    volumes:
      - us-east-db:/var/lib/shortline-db
      - certificates:/certificates:ro

  us-east-redis:
    <<: *redis
    hostname: us-east-redis

  us-east-node:
    <<: *node
    hostname: us-east-node
    environment:
      <<: *node-env
      SHORTLINE_REGION: us-east
      SHORTLINE_NODE_NAME: us-east
      SHORTLINE_ADVERTISE_URL: http://127.0.0.1:8080
      SHORTLINE_CLUSTER_LISTEN: us-east-node:8082
      SHORTLINE_CONTROL_LISTEN: us-east-node:8090
      SHORTLINE_POSTGRES: postgres://shortline_writer:${SHORTLINE_DB_PASSWORD}@us-east-db/shortline
      SHORTLINE_POSTGRES_OWNER: postgres://shortline_owner:${SHORTLINE_DB_PASSWORD}@us-east-db/shortline
      SHORTLINE_REDIS: us-east-redis:6379
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/us-east-node.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/us-east-node.key
    ports: ["127.0.0.1:8080:8080"]
    volumes:
      - us-east-data:/var/lib/shortline
      - certificates:/certificates:ro

  eu-west-db:
    <<: *db
    hostname: eu-west-db
    environment:
      <<: *db-env
      SHORTLINE_REGION: eu-west
      SHORTLINE_POSTGRES_LISTEN: "0.0.0.0:5432"
      SHORTLINE_AGENT_LISTEN: "0.0.0.0:8083"
      SHORTLINE_DB_PEER: us-east=us-east-db:5432,ap-southeast=ap-southeast-db:5432
      SHORTLINE_DB_INIT_FROM: us-east
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/eu-west-db.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/eu-west-db.key
    volumes:
      - eu-west-db:/var/lib/shortline-db
      - certificates:/certificates:ro

  eu-west-redis:
    <<: *redis
    hostname: eu-west-redis

  eu-west-node:
    <<: *node
    hostname: eu-west-node
    environment:
      <<: *node-env
      SHORTLINE_REGION: eu-west
      SHORTLINE_NODE_NAME: eu-west
      SHORTLINE_ADVERTISE_URL: http://127.0.0.1:8180
      SHORTLINE_CLUSTER_LISTEN: eu-west-node:8082
      SHORTLINE_CONTROL_LISTEN: eu-west-node:8090
      SHORTLINE_POSTGRES: postgres://shortline_writer:${SHORTLINE_DB_PASSWORD}@eu-west-db/shortline
      SHORTLINE_POSTGRES_OWNER: postgres://shortline_owner:${SHORTLINE_DB_PASSWORD}@eu-west-db/shortline
      SHORTLINE_REDIS: eu-west-redis:6379
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/eu-west-node.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/eu-west-node.key
    ports: ["127.0.0.1:8180:8080"]
    volumes:
      - eu-west-data:/var/lib/shortline
      - certificates:/certificates:ro

  ap-southeast-db:
    <<: *db
    hostname: ap-southeast-db
    environment:
      <<: *db-env
      SHORTLINE_REGION: ap-southeast
      SHORTLINE_POSTGRES_LISTEN: "0.0.0.0:5432"
      SHORTLINE_AGENT_LISTEN: "0.0.0.0:8083"
      SHORTLINE_DB_PEER: us-east=us-east-db:5432,eu-west=eu-west-db:5432
      SHORTLINE_DB_INIT_FROM: us-east
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/ap-southeast-db.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/ap-southeast-db.key
    volumes:
      - ap-southeast-db:/var/lib/shortline-db
      - certificates:/certificates:ro

  ap-southeast-redis:
    <<: *redis
    hostname: ap-southeast-redis

  ap-southeast-node:
    <<: *node
    hostname: ap-southeast-node
    environment:
      <<: *node-env
      SHORTLINE_REGION: ap-southeast
      SHORTLINE_NODE_NAME: ap-southeast
      SHORTLINE_ADVERTISE_URL: http://127.0.0.1:8280
      SHORTLINE_CLUSTER_LISTEN: ap-southeast-node:8082
      SHORTLINE_CONTROL_LISTEN: ap-southeast-node:8090
      SHORTLINE_POSTGRES: postgres://shortline_writer:${SHORTLINE_DB_PASSWORD}@ap-southeast-db/shortline
      SHORTLINE_POSTGRES_OWNER: postgres://shortline_owner:${SHORTLINE_DB_PASSWORD}@ap-southeast-db/shortline
      SHORTLINE_REDIS: ap-southeast-redis:6379
      SHORTLINE_CLUSTER_TLS_CERT: /certificates/ap-southeast-node.pem
      SHORTLINE_CLUSTER_TLS_KEY: /certificates/ap-southeast-node.key
    ports: ["127.0.0.1:8280:8080"]
    volumes:
      - ap-southeast-data:/var/lib/shortline
      - certificates:/certificates:ro

volumes:
  certificates:
  us-east-db:
  us-east-data:
  eu-west-db:
  eu-west-data:
  ap-southeast-db:
  ap-southeast-data:
