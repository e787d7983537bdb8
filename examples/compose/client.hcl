retry_join     = ["server-1", "server-2", "server-3"]
retry_interval = "2s"
client_addr    = "0.0.0.0"

# DNS continues while no server responds, also after a restart of this agent.
dns_config {
  use_cache = true
}
cache {
  persist = "24h"
}

ui_config {
  enabled = true
}

services {
  name = "api"
  port = 9090
  check {
    http     = "http://localhost:9090/"
    interval = "2s"
  }
}

services {
  name = "web"
  port = 8080
  check {
    tcp      = "localhost:8080"
    interval = "2s"
  }
}
