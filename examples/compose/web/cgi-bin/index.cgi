#!/bin/sh
# The service web: asks its agent for a healthy instance of api, and calls it.
instance=$(curl -fsS 'localhost:8500/v1/health/service/api?passing' |
  jq -r '.[0] // empty | "\(.Node.Address):\(.Service.Port)"')
printf 'Content-Type: text/plain\r\n\r\n'
if [ -n "$instance" ]; then
  echo "web received: $(curl -fsS "$instance")"
else
  echo "api has no healthy instance"
fi
