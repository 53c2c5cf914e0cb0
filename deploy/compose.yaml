# Three nodes on this machine, each with six directories as disks:
#
#   make deb && docker compose -f deploy/compose.yaml up --build
#   docker compose -f deploy/compose.yaml logs node1 | grep -E 'Sign in|fingerprint'    # then open https://localhost:7490
#   docker compose -f deploy/compose.yaml exec node1 cloudsync admin cluster status
#
# The addresses are fixed so that nodes find each other after a full restart.
x-node: &node
  image: cloudsync
  build:
    context: ../dist
    dockerfile: ../deploy/Containerfile
  restart: unless-stopped
  stop_grace_period: 15s
  pids_limit: 4096
  environment: &environment
    FIRST_HOST: node1
    CLOUDSYNC_ZONE: zone1
  healthcheck:
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7402 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && grep -q '^ready' <&3"]
    interval: 5s
    start_period: 60s

services:
  node1:
    <<: *node
    hostname: node1
    # The web app and S3, with the node's own certificate. For other machines, also set CLOUDSYNC_HTTPS_NAMES.
    ports: ["127.0.0.1:7490:7490", "127.0.0.1:7480:7480"]
    volumes: ["data1:/var/lib/cloudsync", "join:/join:ro"]
    networks: { cluster: { ipv4_address: 172.30.74.11 } }

  # Creates the join token for the other nodes, once.
  token:
    image: cloudsync
    depends_on: { node1: { condition: service_healthy } }
    user: root # The volume of the token belongs to root.
    restart: on-failure
    command: ["sh", "-c", "[ -s /join/token ] || cloudsync admin token create --role meta --uses 2 >/join/token"]
    volumes: ["data1:/var/lib/cloudsync:ro", "join:/join"]
    networks: [cluster]

  node2:
    <<: *node
    hostname: node2
    environment: { <<: *environment, CLOUDSYNC_ZONE: zone2 }
    volumes: ["data2:/var/lib/cloudsync", "join:/join:ro"]
    networks: { cluster: { ipv4_address: 172.30.74.12 } }

  node3:
    <<: *node
    hostname: node3
    environment: { <<: *environment, CLOUDSYNC_ZONE: zone3 }
    volumes: ["data3:/var/lib/cloudsync", "join:/join:ro"]
    networks: { cluster: { ipv4_address: 172.30.74.13 } }

networks:
  cluster:
    ipam: { config: [{ subnet: 172.30.74.0/24 }] }

volumes:
  data1:
  data2:
  data3:
  join:
