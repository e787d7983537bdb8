# Three servers, a client agent and two services (README.md). For trying Rollcall: it has neither encryption nor ACLs.
name: rollcall

x-image: &image
  image: rollcall:4.0.0
  # No registry has the image. It is loaded from a release, or built below.
  pull_policy: never

x-server: &server
  <<: *image
  command: agent -server -bootstrap-expect=3 -retry-join=server-1 -retry-join=server-2 -retry-join=server-3 -retry-interval=2s

# The services share the network of their agent, like programs on one machine.
x-service: &service
  <<: *image
  network_mode: service:client
  user: "100:1000"

services:
  server-1:
    <<: *server
    build: ../..
    hostname: server-1
    volumes: ["server-1:/consul/data"]
  server-2:
    <<: *server
    hostname: server-2
    volumes: ["server-2:/consul/data"]
  server-3:
    <<: *server
    hostname: server-3
    volumes: ["server-3:/consul/data"]

  client:
    <<: *image
    hostname: client
    command: agent
    volumes: ["client:/consul/data", "./client.hcl:/consul/config/client.hcl:ro"]
    ports:
      - 127.0.0.1:8500:8500 # HTTP API and web UI
      - 127.0.0.1:8600:8600/udp # DNS
      - 127.0.0.1:8080:8080 # the service web

  api:
    <<: *service
    command: httpd -f -p 9090 -h /srv
    volumes: ["./api:/srv:ro"]
  web:
    <<: *service
    command: httpd -f -p 8080 -h /srv
    volumes: ["./web:/srv:ro"]

volumes:
  server-1:
  server-2:
  server-3:
  client:
