x-node: &node
  build: .
  restart: unless-stopped
  stop_grace_period: 30s # time to finish running requests
  environment:
    DISTRI_NODES: a:7400,b:7400,c:7400
    DISTRI_KEY: /run/secrets/cloud.key
    DISTRI_DATA: /data
    DASHBOARD_TOKEN: ${DASHBOARD_TOKEN:-}
  secrets: [cloud.key]
services:
  a: { <<: *node, hostname: a, volumes: ["a:/data"], ports: ["127.0.0.1:7300:7300"] }
  b: { <<: *node, hostname: b, volumes: ["b:/data"], ports: ["127.0.0.1:7301:7300"] }
  c: { <<: *node, hostname: c, volumes: ["c:/data"], ports: ["127.0.0.1:7302:7300"] }
secrets: { cloud.key: { file: cloud.key } }
volumes: { a: {}, b: {}, c: {} }
