/**
 * Everything that the state machine of Consul 1.16.4 applies: each type of command, with each of
 * its operations and verbs.
 *
 * The list comes from Consul's source, not from what a Rollcall leader proposes: the message types
 * in agent/structs/structs.go, and the switches in agent/consul/fsm/commands_ce.go,
 * agent/consul/state/{txn,intention,peering}.go and internal/storage/raft/backend.go. The message
 * types 10, 14 to 16, 29 and 32 to 34 are no commands: they belong to snapshots or to Consul
 * Enterprise.
 */
import type { Command, OpaqueRecord, TxnOp } from "../../../../src/model/index.ts";
import type { Entry } from "../../../../src/raft/index.ts";
import { decodeCommand, isChunk } from "../../../../src/server/state/index.ts";
import { getRecord, getText } from "../../../../src/server/state/opaque-record.ts";

const each = (prefix: string, names: string): string[] =>
  names.split(/\s+/).map((name) => `${prefix} ${name}`);

const CATALOG_VERBS = "get set cas delete delete-cas";

/** The operations of transactions that the HTTP API accepts. */
export const TRANSACTION_ITEMS = [
  ...each("Txn KV", "set cas lock unlock delete delete-cas delete-tree"),
  ...each("Txn KV", "get get-or-empty get-tree check-index check-session check-not-exists"),
  ...each("Txn Node", CATALOG_VERBS),
  ...each("Txn Service", CATALOG_VERBS),
  ...each("Txn Check", CATALOG_VERBS),
];

export const LOG_ITEMS = [
  ...each("Register", "node service check imported"),
  ...each("Deregister", "node service check imported"),
  ...each("KVS", "set cas lock unlock delete delete-cas delete-tree"),
  ...each("Session", "create destroy"),
  "ACL",
  "Tombstone reap",
  "CoordinateBatchUpdate",
  ...each("PreparedQuery", "create update delete"),
  ...TRANSACTION_ITEMS,
  "Txn Session delete",
  ...each("Txn Intention", "create update delete"),
  ...each("Autopilot", "set cas"),
  ...each("ACLBootstrap", "first reset"),
  ...each("Intention mutation", "create update upsert delete"),
  ...each("Intention", "create update delete delete-all"),
  ...each("ConnectCA", "set-config set-roots set-roots-config increment-provider-serial"),
  ...each("ConnectCA", "set-provider-state delete-provider-state"),
  "ConnectCALeaf increment-index",
  "ACLTokenSet",
  ...each("ACLTokenSet", "CAS AllowMissingLinks ProhibitUnprivileged FromReplication"),
  "ACLTokenDelete",
  "ACLPolicySet",
  "ACLPolicyDelete",
  "ACLRoleSet",
  "ACLRoleSet AllowMissingLinks",
  "ACLRoleDelete",
  "ACLBindingRuleSet",
  "ACLBindingRuleDelete",
  "ACLAuthMethodSet",
  "ACLAuthMethodDelete",
  ...each("ConfigEntry", "upsert upsert-cas upsert-with-status-cas delete delete-cas"),
  ...each(
    "ConfigEntry of kind",
    `service-defaults proxy-defaults service-router service-splitter service-resolver
    ingress-gateway terminating-gateway service-intentions mesh exported-services sameness-group
    api-gateway bound-api-gateway inline-certificate http-route tcp-route
    control-plane-request-limit jwt-provider`,
  ),
  ...each("FederationState", "upsert delete"),
  ...each("SystemMetadata", "upsert delete"),
  "PeeringWrite",
  "PeeringDelete",
  "PeeringTerminate",
  ...each("peering secret", "GenerateToken ExchangeSecret PromotePending Establish"),
  "PeeringSecretsWrite",
  "TrustBundleWrite",
  "TrustBundleDelete",
  ...each("Resource", "write delete"),
  "UpdateVirtualIP",
  "chunk of a large command",
  "checkpoint of the log verifier",
];

const OLD_INTENTIONS =
  "Its leader writes intentions as mutations of config entries, and only replays these from older logs.";

/** The items that Consul 1.16.4 neither writes nor applies, with the reason. */
export const REFUSED_ITEMS: Readonly<Record<string, string>> = {
  ACL: "It has no legacy ACL system, and its state machine refuses the command.",
  "ConfigEntry of kind sameness-group": "Only Consul Enterprise accepts the kind.",
  "ConfigEntry of kind control-plane-request-limit": "Only Consul Enterprise decodes the kind.",
};

/**
 * The items that a test cannot make Consul 1.16.4 write, with the reason. prepared-log.ts lets
 * Consul apply those that it doesn't refuse.
 */
export const UNWRITTEN_ITEMS: Readonly<Record<string, string>> = {
  ...REFUSED_ITEMS,
  "Intention create": OLD_INTENTIONS,
  "Intention update": OLD_INTENTIONS,
  "Intention delete": OLD_INTENTIONS,
  "ACLTokenSet CAS": "No caller sets the flag, which served the upgrade of legacy tokens.",
  "SystemMetadata delete": "The function that proposes the command has no caller.",
  "ConnectCA set-roots":
    "Only an hourly task writes it, for a root that was replaced at least two hours before. No setting shortens these times.",
};

const CHECKPOINT_CODE = 41;
const SECRET_REQUESTS = ["GenerateToken", "ExchangeSecret", "PromotePending", "Establish"];
const ACL_FLAGS = ["CAS", "AllowMissingLinks", "ProhibitUnprivileged", "FromReplication"];

/** Returns the items of `LOG_ITEMS` that a log entry is an example of. */
export function itemsOf({ data, extensions }: Entry): readonly string[] {
  if (isChunk(extensions)) return ["chunk of a large command"];
  if (((data[0] ?? 0) & 0x7f) === CHECKPOINT_CODE) return ["checkpoint of the log verifier"];
  const command = decodeCommand(data);
  return command === undefined ? [`ignored type ${data[0]}`] : itemsOfCommand(command);
}

function itemsOfCommand({ type, body }: Command): readonly string[] {
  const record = body as OpaqueRecord;
  const op = getText(record, "Op");
  const setFields = (of: object = {}, names: readonly string[]) =>
    names.filter((name) => Boolean((of as OpaqueRecord)[name]));
  const secretsOf = (request: object | undefined) =>
    setFields(request, SECRET_REQUESTS).map((name) => `peering secret ${name}`);

  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- most types need no rule
  switch (type) {
    case "Register": {
      const hasCheck = body.Check !== null || Boolean(body.Checks?.length);
      const part = hasCheck ? "check" : body.Service === null ? "node" : "service";
      return [`${type} ${body.PeerName ? "imported" : part}`];
    }
    case "Deregister": {
      const part = body.ServiceID ? "service" : body.CheckID ? "check" : "node";
      return [`${type} ${body.PeerName ? "imported" : part}`];
    }
    case "Txn":
      return (body.Ops ?? []).map(itemOfOperation);
    case "Autopilot":
      return [`${type} ${body.CAS ? "cas" : "set"}`];
    case "ACLBootstrap":
      return [`${type} ${record["ResetIndex"] ? "reset" : "first"}`];
    case "Intention":
      return [record["Mutation"] ? `${type} mutation ${op}` : `${type} ${op}`];
    case "ACLTokenSet":
    case "ACLRoleSet":
      return [type, ...setFields(record, ACL_FLAGS).map((flag) => `${type} ${flag}`)];
    case "ConfigEntry":
      return [`${type} ${op}`, `${type} of kind ${getText(getRecord(record, "Entry"), "Kind")}`];
    case "PeeringWrite":
      return [type, ...secretsOf(body.Secrets)];
    case "PeeringSecretsWrite":
      return [type, ...secretsOf(body)];
    case "Resource":
      return [`${type} ${body.write === undefined ? "delete" : "write"}`];
    default:
      return [op === "" ? type : `${type} ${op}`];
  }
}

/** Returns the item of a transaction's operation, in the form of the log or of the HTTP API. */
export function itemOfOperation(op: TxnOp | object): string {
  const [kind, part] = Object.entries(op).find(([, value]) => value) ?? ["nothing", {}];
  const { Verb, Op } = part as { readonly Verb?: string; readonly Op?: string };
  return `Txn ${kind} ${Verb ?? Op}`;
}
