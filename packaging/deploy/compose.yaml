# A three-member cluster on one machine, without TLS or authentication: docker compose up --build --wait
# The members serve clients on localhost:2379, 22379 and 32379. See docs/operating/deployment.md.
name: nightjar

x-member: &member
  image: nightjar:local
  pull_policy: never
  user: "2379:2379"
  restart: unless-stopped
  mem_limit: 1g
  stop_grace_period: 40s # 7 s of draining, 20 s of --backup-shutdown-timeout, and closing the store
  read_only: true
  tmpfs:
    - /tmp:exec,mode=1777 # Netty extracts its native libraries here
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, curl, --fail, --silent, --noproxy, "*", "http://127.0.0.1:2381/readyz"]
    interval: 5s
    timeout: 5s
    start_period: 2m
  environment:
    NIGHTJAR_DATA_DIR: /var/lib/nightjar/data
    NIGHTJAR_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    NIGHTJAR_LISTEN_PEER_URLS: http://0.0.0.0:2380
    NIGHTJAR_LISTEN_METRICS_URLS: http://0.0.0.0:2381
    NIGHTJAR_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
    NIGHTJAR_INITIAL_CLUSTER_STATE: auto # a member whose volume is lost rejoins automatically
    NIGHTJAR_AUTO_COMPACTION_RETENTION: 1h

services:
  m1:
    <<: *member
    build: ../.. # all members use this image
    command:
      - nightjar
      - --name=m1
      - --advertise-client-urls=http://m1:2379
      - --initial-advertise-peer-urls=http://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/nightjar"]

  m2:
    <<: *member
    command:
      - nightjar
      - --name=m2
      - --advertise-client-urls=http://m2:2379
      - --initial-advertise-peer-urls=http://m2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["m2:/var/lib/nightjar"]

  m3:
    <<: *member
    command:
      - nightjar
      - --name=m3
      - --advertise-client-urls=http://m3:2379
      - --initial-advertise-peer-urls=http://m3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["m3:/var/lib/nightjar"]

volumes:
  m1:
  m2:
  m3:
