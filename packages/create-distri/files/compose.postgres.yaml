# One node, with its documents in PostgreSQL. The line COMPOSE_FILE=compose.postgres.yaml in .env selects this file; see DEPLOYING.md.
x-required: ${DISTRI_SECRET:?see DEPLOYING.md}
services:
  app:
    build: .
    hostname: app
    restart: unless-stopped
    init: true # reaps the child processes of a stopped worker
    stop_grace_period: 60s # time for the gateway, and then the node, to finish running requests
    mem_limit: 1g # the node scales its limits to this
    # The secrets, and any other variable. "raw" leaves each $ as it is, and requires Compose 2.30.
    env_file: [{ path: .env, format: raw }]
    logging: { driver: local } # rotates at 100 MB; the default driver has no limit
    depends_on: { postgres: { condition: service_healthy } }
    environment:
      DISTRI_SELF: app:7400
      DISTRI_KEY: /run/secrets/cloud.key
      # The server below, unless .env names another.
      DISTRI_ENGINE: ${DISTRI_ENGINE:-postgres://distri:${POSTGRES_PASSWORD:?see DEPLOYING.md}@postgres/distri?sslmode=disable}
      # These are the container's interfaces. "ports" publishes the dashboard only on 127.0.0.1.
      DISTRI_DASHBOARD: ${DISTRI_DASHBOARD:-0.0.0.0:7300}
      # A reverse proxy on this machine connects from Docker's network.
      DISTRI_TRUST_PROXY: ${DISTRI_TRUST_PROXY:-172.16.0.0/12}
      # A bucket survives this machine. For a trial, /storage uses the volume below.
      DISTRI_STORAGE: ${DISTRI_STORAGE:?name a bucket in .env; see DEPLOYING.md}
    secrets: [cloud.key]
    volumes: ["storage:/storage"]
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:7300:7300"]
  postgres:
    image: postgres:17
    restart: unless-stopped
    stop_grace_period: 60s # time for a checkpoint
    shm_size: 256m
    logging: { driver: local }
    environment:
      POSTGRES_USER: distri
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?see DEPLOYING.md}
    volumes: ["postgres:/var/lib/postgresql/data"]
    # By TCP, because the server that creates the database listens only on a socket.
    healthcheck: { test: pg_isready --host 127.0.0.1 --username distri, interval: 2s, retries: 60 }
secrets: { cloud.key: { file: cloud.key } }
volumes: { postgres: {}, storage: {} }
