# One node on this machine. The line COMPOSE_FILE=compose.single.yaml in .env selects this file; see DEPLOYING.md.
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
    environment:
      DISTRI_SELF: ${DISTRI_SELF:-app:7400}
      DISTRI_KEY: /run/secrets/cloud.key
      # These are the container's interfaces. "ports" publishes the dashboard only on 127.0.0.1.
      DISTRI_DASHBOARD: ${DISTRI_DASHBOARD:-0.0.0.0:7300}
      # A reverse proxy on this machine connects from Docker's network.
      DISTRI_TRUST_PROXY: ${DISTRI_TRUST_PROXY:-172.16.0.0/12}
      DISTRI_DATA: /data
      # A bucket survives this machine. For a trial, /storage uses the volume below.
      DISTRI_STORAGE: ${DISTRI_STORAGE:?name a bucket in .env; see DEPLOYING.md}
    secrets: [cloud.key]
    volumes: ["data:/data", "storage:/storage"]
    ports:
      - 127.0.0.1:8080:8080
      - 127.0.0.1:7300:7300
      # Other machines reach the node once .env has this machine's private IP address in DISTRI_SELF.
      - ${DISTRI_SELF:-127.0.0.1:7400}:7400
secrets: { cloud.key: { file: cloud.key } }
volumes: { data: {}, storage: {} }
