/** The objects that each writing route concerns, for the audit log: only names, IDs and verbs, never values or secrets. */
import { parseBool } from "../go/index.ts";
import type {
  AclToken,
  AgentChange,
  ApiTxnOps,
  CheckDefinition,
  Intention,
  PreparedQuery,
  RegisterRequest,
  ServiceDefinition,
} from "../model/index.ts";
import type { AuditedObject } from "./local-agent.ts";
import type { HttpRequest } from "./request.ts";

/** The fields of bodies and results that name something. A body is empty if the request failed before it was decoded. */
type Names = Record<
  | "ID"
  | "Name"
  | "Kind"
  | "Node"
  | "Service"
  | "ServiceID"
  | "CheckID"
  | "AuthMethod"
  | "PeerName"
  | "Target",
  string
>;

interface Written<Body = Names> extends Pick<HttpRequest, "query" | "pathParameter"> {
  readonly method: string;
  readonly body: Partial<Body>;
  /** The body of the response, which has the ID of a new record. */
  readonly result: Partial<Pick<AclToken, "AccessorID"> & Pick<Names, "ID">>;
  /** The accessor of the request's token. */
  readonly accessor: string;
}
/** Falsy members stand for optional objects. */
type Objects = readonly (AuditedObject | "" | false | null | undefined)[];
type Row<Body = Names> = (written: Written<Body>) => Objects;

/** For the only object of its kind, and for secrets, which have no name. */
const only =
  (kind: string): Row =>
  () => [{ kind }];
const named =
  (kind: string): Row =>
  ({ pathParameter, body }) => [{ kind, name: pathParameter || body.Name }];
const withId =
  (kind: string): Row =>
  ({ pathParameter, body, result }) => [{ kind, id: pathParameter || result.ID, name: body.Name }];

const key: Row = ({ method, query, pathParameter: name }) => {
  const verbs =
    method === "DELETE"
      ? { recurse: "delete-tree", cas: "delete-cas" }
      : { release: "unlock", acquire: "lock", cas: "cas" };
  const verb = Object.entries(verbs).find(([parameter]) => query.has(parameter))?.[1];
  return [{ kind: "key", name, verb: verb ?? (method === "DELETE" ? "delete" : "set") }];
};

const transaction: Row<ApiTxnOps> = ({ body }) =>
  (Array.isArray(body) ? (body as NonNullable<ApiTxnOps>) : []).map((op) => {
    const { KV, Node, Service, Check } = op ?? {};
    if (KV) return { kind: "key", name: KV.Key, verb: KV.Verb };
    if (Node) return { kind: "node", name: Node.Node.Node, id: Node.Node.ID, verb: Node.Verb };
    if (Service) return { ...service(Service.Service), node: Service.Node, verb: Service.Verb };
    return Check && { ...check(Check.Check), node: Check.Check.Node, verb: Check.Verb };
  });

const service = ({ Service, ID }: Partial<Names>) => ({ kind: "service", name: Service, id: ID });
const check = ({ Name, CheckID }: Partial<Names>) => ({ kind: "check", name: Name, id: CheckID });

const registration: Row<RegisterRequest> = ({ body: { Node, ID, Service, Check, Checks } }) => [
  { kind: "node", name: Node, id: ID },
  Service && service(Service),
  ...[Check, ...(Checks ?? [])].map((one) => one && check(one)),
];

/** The request deletes only the first of these that it names. */
const deregistration: Row = ({ body: { Node: node, ServiceID, CheckID } }) => [
  (ServiceID && { kind: "service", id: ServiceID, node }) ||
    (CheckID && { kind: "check", id: CheckID, node }) || { kind: "node", name: node },
];

const localService: Row<ServiceDefinition> = ({ body: { Name, ID, Connect } }) => {
  const sidecar = Connect?.SidecarService as Partial<Names> | null | undefined;
  return [
    { kind: "service", name: Name, id: ID },
    sidecar && { kind: "sidecar", name: sidecar.Name, id: sidecar.ID },
  ];
};
const localCheck: Row<CheckDefinition> = ({ body }) => [
  check(body),
  body.ServiceID && { kind: "service", id: body.ServiceID },
];
const agentTask: Row<AgentChange> = ({
  pathParameter: node,
  body: { Action: verb, ServiceID: id },
}) => [id ? { kind: "service", id, node, verb } : { kind: "node", name: node, verb }];

/** The ID of a query lets anyone run it with its token, so the log gets none that the path does not have. */
const preparedQuery: Row<PreparedQuery> = ({ pathParameter: id, body }) => [
  { kind: "query", id, name: body.Name },
  body.Service && { kind: "service", name: body.Service.Service },
];

const intention: Row<Intention> = ({ pathParameter, body, result }) => {
  const name = body.SourceName && `${body.SourceName} => ${body.DestinationName ?? ""}`;
  return [{ kind: "intention", id: pathParameter || result.ID, name }];
};

/** A clone or a login has the new token in its result. */
const token: Row = ({ pathParameter, body, result: { AccessorID } }) => {
  const id = pathParameter.replace(/\/clone$/, "") || AccessorID;
  return [
    { kind: "token", id },
    AccessorID && AccessorID !== id && { kind: "token", id: AccessorID },
    body.AuthMethod && { kind: "auth-method", name: body.AuthMethod },
  ];
};

const maintenance = ({ query }: Written): string =>
  parseBool(query.get("enable")).value ? "start-maintenance" : "end-maintenance";

/** By the paths of routes, below `/v1/`. */
// oxfmt-ignore
const TABLE: readonly (readonly [paths: string, row: Row<never>])[] = [
  ["kv/:key", key],
  ["txn", transaction],
  ["catalog/register", registration],
  ["catalog/deregister", deregistration],
  ["agent/service/register", localService],
  ["agent/service/deregister/:service", withId("service")],
  ["agent/service/maintenance/:service", (one: Written) => [{ kind: "service", id: one.pathParameter, verb: maintenance(one) }]],
  ["agent/check/register", localCheck],
  ...["deregister", "pass", "warn", "fail", "update"].map((verb) => [`agent/check/${verb}/:check`, withId("check")] as const),
  ["agent/maintenance", (one: Written) => [{ kind: "agent", verb: maintenance(one) }]],
  ["agent/reload agent/leave", only("agent")],
  ["agent/join/:address agent/force-leave/:node", named("node")],
  ["agent/token/:slot", named("agent-token")],
  ["agent/connect/authorize", ({ body }: Written) => [{ kind: "service", name: body.Target }]],
  ["internal/ui/agent/:node", agentTask],
  ["internal/service-virtual-ip", ({ body }: Written) => [service(body)]],
  ["coordinate/update", ({ body }: Written) => [{ kind: "node", name: body.Node }]],
  ["event/fire/:name", named("event")],
  ["query query/:query", preparedQuery],
  ["session/create session/destroy/:session session/renew/:session", withId("session")],
  ["config config/:kindAndName", ({ pathParameter, body: { Kind, Name = "" } }: Written) =>
    [{ kind: "config-entry", name: Kind ? `${Kind}/${Name}` : pathParameter }]],
  ["discovery-chain/:service", named("service")],
  ["connect/intentions connect/intentions/:intention", intention],
  ["connect/intentions/exact", ({ query }: Written) =>
    [{ kind: "intention", name: `${query.get("source")} => ${query.get("destination")}` }]],
  ["connect/ca/configuration", only("ca-configuration")],
  ["peering/:name peering/token peering/establish", ({ pathParameter, body }: Written) =>
    [{ kind: "peering", name: pathParameter || body.PeerName }]],
  ["operator/raft/transfer-leader operator/raft/peer", ({ query }: Written) =>
    [{ kind: "server", id: query.get("id"), name: query.get("address") }]],
  ["operator/autopilot/configuration", only("autopilot-configuration")],
  ["operator/keyring", only("keyring")],
  ["operator/verify snapshot", only("state")],
  ["history", only("history")],
  ["acl/bootstrap acl/token acl/token/:accessor acl/record/:accessor acl/login acl/oidc/auth-url acl/oidc/callback", token],
  ["acl/logout internal/acl/authorize", ({ accessor }: Written) => [{ kind: "token", id: accessor }]],
  ["acl/create acl/update acl/destroy/:secret acl/clone/:secret", only("token")],
  ["acl/policy acl/policy/:policy acl/rules/translate", withId("policy")],
  ["acl/templated-policy/preview/:name", named("templated-policy")],
  ["acl/role acl/role/:role", withId("role")],
  ["acl/auth-method acl/auth-method/:method", named("auth-method")],
  ["acl/binding-rule acl/binding-rule/:rule", (one: Written) =>
    [...withId("binding-rule")(one), one.body.AuthMethod && { kind: "auth-method", name: one.body.AuthMethod }]],
];
const ROWS = new Map<string, Row>(
  TABLE.flatMap(([paths, row]) =>
    paths.split(" ").map((path) => [`/v1/${path}`, row as Row] as const),
  ),
);

/** @param path that of the route, such as `/v1/kv/:key` */
export const objectsOf = (path: string, written: Written): readonly AuditedObject[] | undefined =>
  ROWS.get(path)?.(written).filter((object) => !!object);
