/**
 * The requests that http-fixtures.test.ts adds to the recorded ones, to check every response
 * against `/v1/openapi.json`.
 */

/** Requests to operations that no recorded case calls successfully in one datacenter. */
export const EXTRA_REQUESTS: ReadonlyArray<
  readonly [method: string, path: string, body?: unknown]
> = [
  ["GET", "/v1/session/list"],
  ["GET", "/v1/query"],
  ["GET", "/v1/coordinate/datacenters"],
  ["GET", "/v1/agent/host"],
  ["GET", "/v1/internal/ui/nodes"],
  ["GET", "/v1/internal/ui/services"],
  ["GET", "/v1/internal/ui/gateway-services-nodes/fx"],
  ["GET", "/v1/connect/ca/roots"],
  ["GET", "/v1/connect/ca/configuration"],
  ["GET", "/v1/agent/connect/ca/roots"],
  ["GET", "/v1/agent/connect/ca/leaf/fx"],
  ["GET", "/v1/connect/intentions"],
  [
    "POST",
    "/v1/agent/connect/authorize",
    { Target: "fx", ClientCertURI: "spiffe://other.consul/ns/default/dc/dc1/svc/web" },
  ],
  ["GET", "/v1/connect/intentions/match?by=source&name=fx"],
  ["GET", "/v1/connect/intentions/check?source=a&destination=b"],
  ["GET", "/v1/config/service-defaults"],
  ["PUT", "/v1/config", { Kind: "service-defaults", Name: "fx" }],
  ["GET", "/v1/discovery-chain/fx"],
  ["POST", "/v1/discovery-chain/fx", {}],
  ["DELETE", "/v1/config/service-defaults/fx"],
  ["GET", "/v1/internal/federation-states"],
  ["GET", "/v1/operator/replication"],
  ["GET", "/v1/operator/backup"],
  ["GET", "/v1/operator/storage"],
  ["GET", "/v1/operator/reports"],
  ["GET", "/v1/operator/features"],
  ["GET", "/v1/operator/top?duration=1ms"],
  ["GET", "/v1/agent/top?duration=1ms"],
  ["PUT", "/v1/operator/verify"],
  ["GET", "/v1/internal/federation-states/mesh-gateways"],
  [
    "PUT",
    "/v1/agent/service/register",
    { Name: "fx-healthy", Check: { TTL: "1m", Status: "passing" } },
  ],
  ["GET", "/v1/agent/health/service/name/fx-healthy"],
  ["GET", "/v1/health/service/fx-healthy?explain"],
  ["GET", "/v1/health/service/fx-healthy?explain=dns"],
  ["PUT", "/v1/agent/service/deregister/fx-healthy"],
  ["GET", "/v1/agent/version"],
  ["GET", "/v1/agent/ready"],
  ["PUT", "/v1/internal/service-virtual-ip", { Service: "fx", ManualVIPs: [] }],
  ["GET", "/v1/operator/autopilot/state"],
  ["GET", "/v1/operator/usage"],
  ["GET", "/v1/usage/service/fx"],
  ["GET", "/v1/usage/key/fx"],
  ["GET", "/v1/usage/list"],
  ["GET", "/v1/usage/graph"],
  ["GET", "/v1/history"],
  ["DELETE", "/v1/history"],
  ["GET", "/v1/internal/ui/summary"],
  ["GET", "/v1/connect/troubleshoot?source=fx&destination=fx"],
  ["GET", "/v1/internal/ui/catalog-overview"],
  ["GET", "/v1/internal/ui/gateway-intentions/fx"],
  ["GET", "/v1/internal/ui/service-topology/fx"],
  ["POST", "/v1/peering/token", { PeerName: "fx", ServerExternalAddresses: ["10.0.0.1:8503"] }],
  ["GET", "/v1/peering/fx"],
  ["GET", "/v1/peerings"],
  ["GET", "/v1/internal/ui/exported-services?peer=fx"],
  ["GET", "/v1/exported-services"],
  ["GET", "/v1/imported-services"],
  ["DELETE", "/v1/peering/fx"],
];

/** Operations with their own tests, because they need other programs or servers, or do not end. */
export const TESTED_ELSEWHERE: ReadonlySet<string> = new Set([
  "GET /v1/agent/metrics/stream",
  // These need ACLs.
  "GET /v1/usage/token/{id}",
  "GET /v1/usage/policy/{id}",
  "GET /v1/internal/federation-state/{datacenter}",
  "GET /v1/internal/ui/metrics-proxy/{path}",
  "POST /v1/peering/establish",
  "PUT /v1/operator/raft/transfer-leader",
  "POST /v1/operator/raft/transfer-leader",
]);
