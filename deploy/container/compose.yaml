# Two nodes of one region on a PostgreSQL, with a Redis Cluster (of one) as a cache.
#
#   export SHORTLINE_DB_PASSWORD=$(openssl rand -hex 32)     # keep it: the database stores it at its first start
#   docker compose -f deploy/container/compose.yaml up --build
#
# The nodes answer at http://127.0.0.1:8080 and 8180. Both have all stores, so either may be down. A load balancer
# should check /healthz. To create an admin key:
#
#   docker compose -f deploy/container/compose.yaml exec node-1 /usr/bin/shortline keys create --name me --scope admin

name: shortline-nodes

x-service: &service
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 60s

x-node: &node
  <<: *service
  image: shortline
  build:
    context: ../..
    dockerfile: deploy/container/Dockerfile
    target: node
  command: [serve]
  user: "65532:65532"
  ulimits:
    nofile: 65536
  tmpfs: [/tmp]
  environment:
    SHORTLINE_LISTEN: ":8080"
    SHORTLINE_POSTGRES: postgres://shortline:${SHORTLINE_DB_PASSWORD:?export it first; see compose.yaml}@db/shortline
    SHORTLINE_REDIS: redis:6379
  healthcheck:
    # The image has no shell, so the check is a query.
    test: [CMD, /usr/bin/shortline, nearby, "0,0", --limit, "1"]
    interval: 5s
    timeout: 3s
    retries: 24

services:
  db:
    <<: *service
    image: postgres:15-bookworm
    hostname: db
    user: postgres
    shm_size: 256mb
    tmpfs: [/tmp, /var/run/postgresql]
    environment:
      POSTGRES_USER: shortline
      POSTGRES_PASSWORD: ${SHORTLINE_DB_PASSWORD}
      PGDATA: /var/lib/postgresql/data/15
    healthcheck:
      test: [CMD, pg_isready, --host, db, --username, shortline]
      interval: 2s
      timeout: 3s
      retries: 60
    volumes:
      - db:/var/lib/postgresql/data

  redis:
    <<: *service
    image: redis:7-bookworm
    hostname: redis
    # One master has all slots. It is a cache, so nothing is persisted.
    command:
      - sh
      - -c
      - |
        (until redis-cli cluster addslotsrange 0 16383; do sleep 0.2; done) &
        exec redis-server --cluster-enabled yes --cluster-config-file /tmp/nodes.conf --dir /tmp --save '' \
          --appendonly no --maxmemory 64mb --maxmemory-policy allkeys-lru \
          --cluster-announce-hostname redis --cluster-preferred-endpoint-type hostname
    user: redis
    tmpfs: [/tmp]

  node-1:
    <<: *node
    hostname: node-1
    depends_on:
      db: {condition: service_healthy}
    ports: ["127.0.0.1:8080:8080"]
    volumes:
      - node-1:/var/lib/shortline

  node-2:
    <<: *node
    hostname: node-2
    depends_on:
      node-1: {condition: service_healthy} # node-1 creates the schema and the first key
    ports: ["127.0.0.1:8180:8080"]
    volumes:
      - node-2:/var/lib/shortline

volumes:
  db:
  node-1:
  node-2:
