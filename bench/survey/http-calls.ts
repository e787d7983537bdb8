/** The survey's HTTP requests. */
import { range } from "../harness/workload-data.ts";
import { call, calls, own, type Call, type Step } from "./call.ts";
import {
  CA_CONFIG,
  coordinateOf,
  entry,
  GOSSIP_KEY,
  JWT,
  JWT_CONFIG,
  MANAGEMENT_TOKEN,
  OTHER_GOSSIP_KEY,
  RECOVERY_TOKEN,
  rulesOf,
  WRITES,
} from "./records.ts";

/** The writes that create a record, and those that delete it again. */
// oxfmt-ignore
export const LIVES = {
  key: [["PUT kv/new/$mark", "$address"], "DELETE kv/new/$mark"],
  node: [["PUT catalog/register #new node", { Node: "$mark", Address: "10.9.0.1", Service: { Service: "$service", Port: 80 }, Check: { Name: "ready", ServiceID: "$service" } }], ["PUT catalog/deregister", { Node: "$mark" }]],
  service: [["PUT agent/service/register", { ID: "$mark", Name: "new", Port: 80, Check: { TTL: "1h" } }], "PUT agent/service/deregister/$mark"],
  check: [["PUT agent/check/register", { Name: "$mark", TTL: "1h" }], "PUT agent/check/deregister/$mark"],
  session: [["PUT session/create", { Node: "$node", NodeChecks: [], TTL: "30s" }], "PUT session/destroy/$id"],
  query: [["POST query", { Name: "$mark", Service: { Service: "$service" } }], "DELETE query/$id"],
  policy: [["PUT acl/policy", { Name: "$mark", Rules: rulesOf("$mark") }], "DELETE acl/policy/$id"],
  role: [["PUT acl/role", { Name: "$mark", Policies: [{ ID: "$policy" }] }], "DELETE acl/role/$id"],
  token: [["PUT acl/token", { Description: "$mark", Policies: [{ ID: "$policy" }] }], "DELETE acl/token/$id"],
  method: [["PUT acl/auth-method", { Name: "$mark", Type: "jwt", Config: JWT_CONFIG }], "DELETE acl/auth-method/$mark"],
  rule: [["PUT acl/binding-rule", { AuthMethod: "method-1", BindType: "service", BindName: "$mark" }], "DELETE acl/binding-rule/$id"],
  resolver: [entry("service-resolver", "$mark", { ConnectTimeout: "7s" }), "DELETE config/service-resolver/$mark"],
  intention: [["PUT connect/intentions/exact?source=$mark&destination=$service", { Action: "deny" }], "DELETE connect/intentions/exact?source=$mark&destination=$service"],
  legacyIntention: [["POST connect/intentions", { SourceName: "$mark", DestinationName: "legacy-$k", Action: "deny" }], "DELETE connect/intentions/$id"],
  peering: [["POST peering/token", { PeerName: "$mark" }], "DELETE peering/$mark"],
} satisfies Record<string, [Step, Step]>;

export const LOGIN: Step = ["POST acl/login", { AuthMethod: "method-0", BearerToken: JWT }];
const OTHER_KEY = { Key: OTHER_GOSSIP_KEY };
const AUTOPILOT = { CleanupDeadServers: true, LastContactThreshold: "200ms", MaxTrailingLogs: 250 };
const setKey = (i: number) => ({ KV: { Verb: "set", Key: `txn/$k/${i}`, Value: btoa(`${i}`) } });

/** The calls that change the servers' state. They are also timed beside watchers. */
// oxfmt-ignore
export const HTTP_WRITES: readonly Call[] = [
  ...Object.values(WRITES).map((write) => call(write)),
  ...Object.values(LIVES).flatMap(([create, remove]) => [call(create, { after: [remove] }), call(remove, { before: [create] })]),
  call("PUT kv/locks/$mark?acquire=$session", { after: ["DELETE kv/locks/$mark"] }),
  call("PUT kv/locks/$mark?release=$session", { before: ["PUT kv/locks/$mark?acquire=$session"], after: ["DELETE kv/locks/$mark"] }),
  call("PUT kv/new/$mark?cas=0", { after: [LIVES.key[1]] }),
  call("DELETE kv/new/$mark?recurse", { before: [LIVES.key[0]] }),
  call(["PUT txn #20 writes", range(20).map(setKey)]),
  call("PUT session/renew/$session"),
  call("PUT agent/check/warn/service:local-$k?note=$mark", { after: [WRITES.localCheck] }),
  call("PUT agent/check/fail/service:local-$k?note=$mark", { after: [WRITES.localCheck] }),
  call(["PUT agent/check/update/service:local-$k", { Status: "passing", Output: "$mark" }]),
  call("PUT agent/maintenance?enable=true", { after: ["PUT agent/maintenance?enable=false"], count: 1 }),
  call("PUT agent/service/maintenance/local-$k?enable=true", { after: ["PUT agent/service/maintenance/local-$k?enable=false"], count: 5 }),
  call(["PUT coordinate/update", { Node: "$node", Coord: coordinateOf(3) }]),
  call(["PUT acl/token/$token/clone", { Description: "$mark" }], { after: [LIVES.token[1]] }),
  call(LOGIN, { after: [LIVES.token[1]] }),
  call("POST acl/logout", { before: [LOGIN], token: "$secret" }),
  call(["PUT operator/autopilot/configuration", AUTOPILOT]),
  call(["PUT internal/service-virtual-ip", { Service: "$service", ManualVIPs: ["10.8.0.$k"] }]),
  ...own(
    call("PUT kv/new/$mark?ttl=1h", { after: [LIVES.key[1]] }),
    call(["PUT connect/intentions/restore", { Kind: "service-intentions", Name: "$mark", Sources: [{ Name: "web", Action: "deny" }] }], { after: ["DELETE config/service-intentions/$mark"] }),
    call(["PUT acl/restore", { Policy: { ID: "$id", Name: "$mark", Rules: rulesOf("$mark") } }], { before: LIVES.policy, after: [LIVES.policy[1]] }),
    call("PUT acl/record/$token?for=1s"),
    call("PUT history/purge?key=new/$mark", { before: LIVES.key, count: 2 }),
  ),
];

// oxfmt-ignore
export const HTTP_CALLS: readonly Call[] = [
  ...calls(`GET catalog/service/web
    GET catalog/service/web?tag=canary
    GET health/service/web
    GET health/service/web?passing
    GET health/service/web?tag=canary&stale
    GET health/service/web?node-meta=rack:r7
    GET health/service/web?filter=Service.Meta.version=="2.1.5"
    GET health/service/web?near=$node
    GET health/checks/web
    GET health/state/any
    GET health/state/critical
    GET health/node/$node
    GET internal/ui/nodes
    GET internal/ui/node/$node
    GET internal/ui/services`, { write: WRITES.webCheck }),
  call("GET query/all-web/execute?limit=3", { write: WRITES.webCheck, has: "Nodes", mayDiffer: true }),
  ...calls(`GET catalog/services
    GET catalog/services?node-meta=zone:b
    GET catalog/service/$service
    GET catalog/node/$node
    GET catalog/node-services/$node
    GET health/service/$service
    GET health/service/$service?consistent
    GET health/checks/$service
    GET query/$query/execute
    GET operator/usage`, { write: WRITES.instance }),
  ...calls(`GET catalog/nodes
    GET catalog/nodes?near=$node
    GET catalog/nodes?filter=Meta.rack==r7`, { write: WRITES.node }),
  ...calls(`GET catalog/connect/$service
    GET health/connect/$service
    GET health/connect/$service?merge-central-config
    GET health/ingress/$service
    GET catalog/gateway-services/ingress`, { write: WRITES.sidecarCheck }),
  ...calls(`GET kv/apps/$key
    GET kv/apps/$key?raw
    GET kv/apps/$folder?recurse
    GET kv/apps/?recurse
    GET kv/apps/?keys
    GET kv/apps/?keys&separator=/
    GET snapshot`, { write: WRITES.key }),
  call(["PUT txn #read", [{ KV: { Verb: "get-tree", Key: "apps/$folder" } }]], { write: WRITES.key }),
  ...calls(`GET agent/services
    GET agent/checks
    GET agent/service/local-$k
    GET agent/health/service/id/local-$k
    GET agent/health/service/name/local-$k`, { write: WRITES.localCheck }),
  ...calls(`GET session/list
    GET session/info/$session
    GET session/node/$node`, { write: "PUT kv/locks/$k?acquire=$session" }),
  ...calls(`GET query
    GET query/$query
    GET query/query-$k/explain`, { write: WRITES.query }),
  ...calls(`GET acl/tokens
    GET acl/tokens?role=$role
    GET acl/token/$token
    GET acl/token/$token?expanded=true
    GET acl/token/self`, { write: WRITES.token }),
  ...calls(`GET acl/policies
    GET acl/policy/$policy
    GET acl/policy/name/policy-$k`, { write: WRITES.policy }),
  ...calls(`GET acl/roles
    GET acl/roles?policy=$policy
    GET acl/role/$role
    GET acl/role/name/role-$k`, { write: WRITES.role }),
  ...calls(`GET acl/auth-methods
    GET acl/auth-method/method-$k`, { write: WRITES.method }),
  ...calls(`GET acl/binding-rules
    GET acl/binding-rule/$rule`, { write: WRITES.rule }),
  ...calls(`GET config/service-defaults
    GET config/service-defaults/$service
    GET discovery-chain/$service`, { write: WRITES.defaults }),
  call(["POST discovery-chain/$service", { OverrideConnectTimeout: "3s" }], { write: WRITES.defaults }),
  ...calls(`GET connect/intentions
    GET connect/intentions/match?by=destination&name=$service
    GET connect/intentions/match?by=source&name=web
    GET connect/intentions/check?source=web&destination=$service
    GET connect/intentions/exact?source=web&destination=$service
    GET config/service-intentions/$service`, { write: WRITES.intention }),
  call("GET connect/intentions/$intention", { write: WRITES.legacyIntention }),
  ...calls(`GET agent/self
    GET agent/version
    GET agent/members
    GET agent/host
    GET catalog/datacenters
    GET status/leader
    GET status/peers
    GET coordinate/datacenters
    GET operator/raft/configuration
    GET operator/autopilot/configuration
    GET operator/autopilot/state
    GET operator/autopilot/health
    GET operator/keyring
    GET acl/replication
    GET connect/ca/roots
    GET connect/ca/configuration
    GET agent/connect/ca/roots
    GET agent/connect/ca/leaf/$service
    GET peering/peer-0
    GET internal/ui/exported-services?peer=peer-0
    GET /debug/pprof/cmdline`),
  // The servers store coordinates, and delete peerings, some seconds after the request.
  ...calls(`GET coordinate/nodes
    GET coordinate/node/$node
    GET peerings
    GET event/list
    GET event/list?name=deploy-$k`, { mayDiffer: true }),
  ...calls(`GET internal/federation-states
    GET internal/federation-states/mesh-gateways`, { mayDiffer: true, has: "" }),
  call(["POST internal/acl/authorize", [{ Resource: "service", Segment: "$service", Access: "write" }]]),
  call(["PUT event/fire/deploy-$k", "$mark"], { count: 10 }),
  call(["PUT agent/token/agent", { Token: MANAGEMENT_TOKEN }]),
  call("PUT agent/join/$host"),
  call("PUT agent/reload"),
  call(["POST operator/keyring", OTHER_KEY], { after: [["DELETE operator/keyring", OTHER_KEY]], count: 1 }),
  call(["PUT operator/keyring", { Key: GOSSIP_KEY }]),
  call(["DELETE operator/keyring", OTHER_KEY], { before: [["POST operator/keyring", OTHER_KEY]], count: 1 }),
  call(["PUT connect/ca/configuration", CA_CONFIG]),

  ...own(
    ...calls(`GET health/service/web?explain
      GET internal/ui/summary
      GET connect/troubleshoot?source=web&destination=$service
      GET history?service=web`, { write: WRITES.webCheck, has: "" }),
    ...calls(`GET kv/apps/$key?versions
      GET kv/apps/?keys&search=replicas&limit=50
      GET kv/apps/?recurse&limit=50
      GET kv/apps/?keys&count
      GET history
      GET history?prefix=apps/$folder&values
      GET operator/storage
      GET internal/hidden-readers?prefix=apps/`, { write: WRITES.key, has: "" }),
    ...calls(`GET acl/explain?resource=service&name=$service&access=write&accessor=$token
      GET acl/explain/tokens?resource=service&name=$service&access=write`, { write: WRITES.token }),
    ...calls(`GET agent/ready
      GET agent/drains
      GET agent/top?duration=1ms
      GET operator/top?duration=1ms
      GET operator/replication
      GET operator/backup
      GET operator/reports
      GET operator/features
      GET usage/service/$service
      GET usage/key/apps/
      GET usage/token/$token
      GET usage/policy/$policy
      GET usage/list
      GET usage/graph
      GET acl/templated-policies
      GET acl/templated-policy/name/builtin/service
      GET acl/oidc/methods
      GET exported-services
      GET imported-services
      GET openapi.json
      PUT operator/verify`, { has: "" }),
    ...calls(`GET watch/services
      GET watch/service/web
      GET watch/kv/apps/`, { isStream: true, has: "\n" }),
    call(["POST acl/templated-policy/preview/builtin/service", { Name: "$service" }]),
    call("GET agent/cluster", { token: RECOVERY_TOKEN }),
    call("GET history/purge?key=new/$mark", { before: [...LIVES.key, "PUT history/purge?key=new/$mark"], count: 3 }),
    call(["PUT internal/ui/agent/$agent", { Action: "end-maintenance", ServiceID: "local-$k" }], { count: 3 }),
    call("PUT agent/drain/$mark", { before: [LIVES.service[0]], after: [LIVES.service[1]], count: 1 }),
  ),
];

/** The calls that leave something behind that makes later writes cost more. */
// oxfmt-ignore
export const LASTING_HTTP_CALLS: readonly Call[] = [
  ...calls(`GET health/service/$service?cached
    GET catalog/service/$service?cached
    GET catalog/services?cached
    GET discovery-chain/$service?cached
    GET health/service/web?cached`),
  call(["POST agent/connect/authorize", { Target: "$service", ClientCertURI: "spiffe://$domain/ns/default/dc/dc1/svc/web" }]),
  call(["PUT snapshot", "@state.snap"], { before: ["rollcall snapshot save state.snap"], count: 1 }),
  ...own(call("DELETE history", { before: [WRITES.key], count: 1 })),
];
