/** The survey's commands. */
import { call, calls, own, type Call, type Step } from "./call.ts";
import { LIVES, LOGIN } from "./http-calls.ts";
import { keysBelow, MANAGEMENT_TOKEN, WRITES } from "./records.ts";

type Life = readonly [Step, Step];
const creating = (line: string, [, remove]: Life) => call(line, { after: [remove] });
const deleting = (line: string, [create]: Life) => call(line, { before: [create] });
const DELETE_TREE = "DELETE kv/new/?recurse";
const SAVE = "rollcall snapshot save state.snap";

// oxfmt-ignore
export const COMMAND_CALLS: readonly Call[] = [
  ...calls(`rollcall acl auth-method list
    rollcall acl auth-method read -name=method-$k
    rollcall acl auth-method update -name=method-$k -description=$mark
    rollcall acl binding-rule list
    rollcall acl binding-rule read -id=$rule
    rollcall acl binding-rule update -id=$rule -description=$mark
    rollcall acl policy list
    rollcall acl policy read -name=policy-$k
    rollcall acl policy update -id=$policy -description=$mark
    rollcall acl role list
    rollcall acl role read -name=role-$k
    rollcall acl role update -id=$role -description=$mark
    rollcall acl set-agent-token agent ${MANAGEMENT_TOKEN}
    rollcall acl token read -accessor-id=$token
    rollcall acl token update -accessor-id=$token -description=$mark
    rollcall catalog datacenters
    rollcall config list -kind=service-defaults
    rollcall config read -kind=service-defaults -name=$service
    rollcall connect ca get-config
    rollcall connect ca set-config -config-file=ca.json
    rollcall event -name=deploy-$k $mark
    rollcall exec -wait=500ms -wait-repl=1ms true
    rollcall info
    rollcall intention check web $service
    rollcall intention get web $service
    rollcall intention match $service
    rollcall join $host
    rollcall keyring -list
    rollcall kv get apps/$key
    rollcall kv put apps/$key $mark
    rollcall lock locks/$mark true
    rollcall maint
    rollcall members
    rollcall operator autopilot get-config
    rollcall operator autopilot set-config -max-trailing-logs=30$k
    rollcall operator autopilot state
    rollcall operator raft list-peers
    rollcall operator usage instances
    rollcall peering list
    rollcall peering read -name=peer-0
    rollcall reload
    rollcall rtt $node $node
    rollcall services export -name=$service -consumer-peers=peer-0
    rollcall watch -type=service -service=web
    ${SAVE}`),
  call("rollcall acl token list", { write: WRITES.token, has: "$token" }),
  call("rollcall catalog nodes -detailed", { write: WRITES.node, has: "$node" }),
  call("rollcall catalog services -tags", { write: WRITES.instance, has: "$service" }),
  call("rollcall intention list", { write: WRITES.intention, has: "$service" }),
  ...calls(`rollcall kv get -recurse apps/
    rollcall kv export apps/`, { write: WRITES.key, has: "$key" }),
  creating("rollcall acl auth-method create -name=$mark -type=jwt -config=@jwt.json", LIVES.method),
  deleting("rollcall acl auth-method delete -name=$mark", LIVES.method),
  creating("rollcall acl binding-rule create -method=method-1 -bind-type=service -bind-name=$mark -format=json", LIVES.rule),
  deleting("rollcall acl binding-rule delete -id=$id", LIVES.rule),
  creating("rollcall acl policy create -name=$mark -rules=@rules.hcl -format=json", LIVES.policy),
  deleting("rollcall acl policy delete -name=$mark", LIVES.policy),
  creating("rollcall acl role create -name=$mark -policy-name=policy-$k -format=json", LIVES.role),
  deleting("rollcall acl role delete -name=$mark", LIVES.role),
  creating("rollcall acl token create -policy-name=policy-$k -format=json", LIVES.token),
  creating("rollcall acl token clone -accessor-id=$token -format=json", LIVES.token),
  deleting("rollcall acl token delete -accessor-id=$id", LIVES.token),
  call("rollcall config write entry.hcl", { after: ["DELETE config/service-resolver/new"] }),
  deleting("rollcall config delete -kind=service-resolver -name=$mark", LIVES.resolver),
  call("rollcall intention create $mark legacy-$k", { after: ["DELETE connect/intentions/exact?source=$mark&destination=legacy-$k"] }),
  deleting("rollcall intention delete $mark $service", LIVES.intention),
  deleting("rollcall kv delete new/$mark", LIVES.key),
  call("rollcall login -method=method-0 -bearer-token-file=jwt.txt -token-sink-file=$mark.txt"),
  call("rollcall logout", { before: [LOGIN], token: "$secret" }),
  creating("rollcall peering generate-token -name=$mark", LIVES.peering),
  deleting("rollcall peering delete -name=$mark", LIVES.peering),
  creating("rollcall services register -id=$mark -name=new -port=80", LIVES.service),
  deleting("rollcall services deregister -id=$mark", LIVES.service),

  ...own(
    ...calls(`rollcall acl explain -who service $service write
      rollcall acl templated-policy list
      rollcall acl templated-policy preview -name=builtin/service -var=name:$service
      rollcall acl templated-policy read -name=builtin/service
      rollcall health
      rollcall health web
      rollcall history
      rollcall kv diff apps/ apps/
      rollcall kv restore -list apps/$key
      rollcall kv tree apps/
      rollcall migrate check
      rollcall operator verify
      rollcall peering exported-services -name=peer-0
      rollcall query list
      rollcall query read query-$k
      rollcall query run all-web
      rollcall query update query-$k -failover=$mark
      rollcall services exported-services
      rollcall services fail-open $service
      rollcall top -duration=10ms
      rollcall usage graph
      rollcall usage key apps/
      rollcall usage service $service
      rollcall usage token $token
      rollcall usage unused`),
    call("rollcall status", { mayFail: true, has: "Services" }),
    call("rollcall troubleshoot web $service", { mayFail: true, has: "$service" }),
    call("rollcall history purge -yes new/$mark", { before: LIVES.key }),
    call("rollcall kv cp -recurse apps/ml/ new/", { after: [DELETE_TREE] }),
    call("rollcall kv mv -recurse new/a/ml/ new/b/", { before: (scale) => keysBelow("new/a/", scale), after: [DELETE_TREE] }),
    call("rollcall kv sync -yes -batches tree new/", { after: [DELETE_TREE] }),
    call("rollcall query create $mark -service=$service", { after: ["rollcall query delete $mark"] }),
    deleting("rollcall query delete $mark", LIVES.query),
    call("rollcall undo -yes $index", { before: [LIVES.key[0], "GET history?prefix=new/$mark"] }),
  ),
];

/** The commands that leave something behind that changes the cost of later calls. */
// oxfmt-ignore
export const LASTING_COMMAND_CALLS: readonly Call[] = [
  call("rollcall connect expose -ingress-gateway=edge -service=$mark -port=9000 -protocol=tcp", { after: ["DELETE config/ingress-gateway/edge"] }),
  call("rollcall connect envoy -sidecar-for=meshed -bootstrap -grpc-addr=$host:8502", { before: [["PUT agent/service/register", { Name: "meshed", Port: 80, Connect: { SidecarService: { Check: { TTL: "1h" } } } }]] }),
  call("rollcall snapshot restore state.snap", { before: [SAVE] }),
];
