/** The routes and commands that the survey does not time, by the reason. */

// oxfmt-ignore
export const UNTIMED: Readonly<Record<string, readonly string[]>> = {
  "It stops the agent.": ["PUT /v1/agent/leave", "leave"],
  "It succeeds only once in a cluster.": ["PUT /v1/acl/bootstrap", "PUT /v1/agent/cluster", "acl bootstrap"],
  "It runs until it is stopped, or for a given time, so it has no cost for one operation.": [
    "GET /v1/agent/monitor", "GET /v1/agent/metrics/stream",
    "acl record", "connect proxy", "debug", "forward", "monitor", "run",
  ],
  "It needs a second agent in the cluster.": [
    "PUT /v1/agent/force-leave/:node", "PUT /v1/operator/raft/transfer-leader",
    "POST /v1/operator/raft/transfer-leader", "DELETE /v1/operator/raft/peer",
    "force-leave", "operator raft remove-peer", "operator raft transfer-leader",
  ],
  "It needs a second cluster or datacenter.": [
    "POST /v1/peering/establish", "PUT /v1/operator/replication/accept", "GET /v1/internal/federation-state/:datacenter",
    "migrate compare", "operator accept-source", "peering establish",
  ],
  "It waits for another program, such as Envoy, Prometheus, a webhook or an identity provider.": [
    "GET /v1/internal/ui/metrics-proxy/:path", "PUT /v1/operator/notify/test",
    "POST /v1/acl/oidc/auth-url", "POST /v1/acl/oidc/callback",
    "connect redirect-traffic", "notify test", "troubleshoot proxy", "troubleshoot upstreams",
  ],
  "Rollcall refuses each request.": [
    "GET /v1/internal/ui/gateway-services-nodes/:gateway",
    "GET /v1/internal/ui/gateway-intentions/:gateway",
    "GET /v1/internal/ui/service-topology/:service",
  ],
  "It needs the directory of `secure init` with its cluster, or automatic backups.": [
    "backup restore", "secure add-client", "secure add-datacenter", "secure add-server",
    "secure add-service", "secure add-user", "secure create-tokens", "secure enable-auto-config",
    "secure export", "secure install", "secure issue-jwt", "secure push", "secure remove", "secure renew",
    "secure replace-management-token", "secure rotate-backup-keys", "secure rotate-ca", "secure upgrade",
  ],
  "It sends no request to an agent.": [
    "agent", "backup list", "backup verify", "demo", "keygen", "licenses", "man", "recover",
    "secure init", "snapshot decode", "snapshot inspect", "tls ca create", "tls cert create",
    "troubleshoot ports", "validate", "version",
  ],
};
