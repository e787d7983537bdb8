/** Random log commands of every type. They use few names, so that they affect the same records. */
import * as fc from "fast-check";
import { decodeConfigEntry, normalizeConfigEntry } from "../../../src/mesh/config-entries/index.ts";
import * as model from "../../../src/model/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  NODE_IDS,
  NODES,
  randomCommand,
  SERVICES,
  STATUSES,
} from "../../../src/server/endpoints/random-commands.testkit.ts";
import { registration } from "../../../src/server/endpoints/testkit.ts";
import * as state from "../../../src/server/state/index.ts";
import { pick } from "../harness/pick.ts";
import { drawRecord, MAP_KEY, TEXTS } from "./random-records.ts";
import { legacyIntentionCommand } from "../../../src/server/state/legacy/testkit.ts";

type Command = model.Command;

const idOf = (number: number): string =>
  `${number}`.padEnd(8, "0") + "-0000-4000-8000-000000000000";
/** The IDs of tokens, policies, roles, binding rules, intentions and peerings. */
export const IDS = [idOf(51), idOf(52)] as const;
/** The names of policies, roles and auth methods. */
export const ACL_NAMES = ["first", "second", "third"] as const;
export const ADMIN_SECRET = idOf(60);
export const secretOf = (accessor: string): string => accessor.replace(/^5/, "6");
export const PEERS = ["eu", "us"] as const;
export const GATEWAYS = ["ingress", "egress"] as const;
export const ADDRESSES = ["10.0.0.1", "10.0.0.2"] as const;
export const DATACENTERS = ["dc1", "dc2"] as const;

const ALL_NODES = 'node_prefix "" { policy = "read" }';
const ALL_SERVICES = 'service_prefix "" { policy = "read" }';
const RULES = [
  `${ALL_NODES} ${ALL_SERVICES} acl = "read" operator = "read"`,
  `${ALL_NODES} service "web" { policy = "write" } key_prefix "a/" { policy = "read" }`,
  `${ALL_SERVICES} node_prefix "n1" { policy = "read" } session "n1" { policy = "read" }`,
  'node "n2" { policy = "read" } service_prefix "web" { policy = "read" } mesh = "read"',
  'node "n1" { policy = "deny" } key "a" { policy = "read" } query_prefix "find" { policy = "read" }',
];
const ADMIN_RULES = [
  ...["node", "key", "session", "query"].map((kind) => `${kind}_prefix "" { policy = "write" }`),
  'service_prefix "" { policy = "write" intentions = "write" }',
  ...["acl", "operator", "mesh", "peering"].map((kind) => `${kind} = "write"`),
].join("\n");

function setPolicy(ID: string, Name: string, Rules: string): Command {
  const policy = { ...model.ZERO_POLICY, ID, Name, Rules };
  return state.aclCommand.setPolicy({ ...policy, Hash: model.policyHash(policy) });
}

/** The commands that create the token with `ADMIN_SECRET`, which no random command changes. */
export const CREATE_ADMIN: readonly Command[] = [
  setPolicy(idOf(50), "admin", ADMIN_RULES),
  state.aclCommand.setToken({
    ...model.ZERO_TOKEN,
    AccessorID: idOf(50),
    SecretID: ADMIN_SECRET,
    Policies: [{ ID: idOf(50), Name: "" }],
  }),
];

/** The source of the choices in one command. */
interface Draw {
  readonly random: SimRandom;
  readonly store: state.Store;
  readonly oneOf: <T>(...values: readonly T[]) => T;
  /** Returns a command of this type from the generator of the property tests. */
  readonly common: (type: Command["type"]) => Command;
}

function drawService({ random, oneOf }: Draw): model.NodeService {
  const drawn = drawRecord(random, model.NodeService);
  const Kind = oneOf("", "", "", "connect-proxy", "connect-proxy", "gateway");
  const gateway = oneOf(
    { Kind: "ingress-gateway", Service: "ingress" },
    { Kind: "terminating-gateway", Service: "egress" },
    { Kind: "mesh-gateway", Service: "db" },
  );
  return {
    ...drawn,
    ID: oneOf("one", "two", "three"),
    ...(Kind === "gateway" ? gateway : { Kind, Service: oneOf(...SERVICES) }),
    Address: oneOf("", ...ADDRESSES),
    PeerName: "",
    Proxy:
      Kind === "connect-proxy"
        ? { ...drawn.Proxy, DestinationServiceName: oneOf(...SERVICES) }
        : model.ZERO_PROXY,
    Connect: { ...drawn.Connect, Native: Kind === "" && oneOf(false, false, true) },
  };
}

/** Returns a registration that changes a node, an instance, a check, or several of them. */
function drawRegistration(draw: Draw): model.RegisterRequest {
  const { random, oneOf } = draw;
  const Node = oneOf(...NODES);
  const Service = oneOf(true, false) ? drawService(draw) : null;
  const check = {
    ...drawRecord(random, model.HealthCheck),
    Node,
    CheckID: oneOf("c1", "c2"),
    Status: oneOf(...STATUSES),
    ServiceID: oneOf("", Service?.ID ?? "one"),
    PeerName: "",
  };
  return {
    ...registration(Node, { id: oneOf("", "", ...NODE_IDS), address: oneOf(...ADDRESSES) }),
    Datacenter: oneOf(...DATACENTERS),
    NodeMeta: oneOf(null, { [MAP_KEY]: oneOf(...TEXTS) }),
    TaggedAddresses: oneOf(null, { [MAP_KEY]: oneOf(...TEXTS) }),
    Locality: oneOf(null, { Region: oneOf(...TEXTS), Zone: oneOf(...TEXTS) }),
    SkipNodeUpdate: oneOf(true, false),
    Service,
    Checks: oneOf(null, [check]),
  };
}

function drawCatalogTxn(draw: Draw): Command {
  const request = drawRegistration(draw);
  const { Node, Service } = request;
  const Verb = draw.oneOf("set", "set", "delete");
  const op = Service
    ? { Service: { Verb, Node, Service } }
    : { Node: { Verb, Node: state.nodeOf(request) } };
  const Ops = [{ KV: null, Node: null, Service: null, Check: null, ...op }];
  return { type: "Txn", body: { Datacenter: "dc1", Ops } };
}

function drawEntry({ oneOf }: Draw): object {
  const [Name, other] = [oneOf(...SERVICES), oneOf(...SERVICES)];
  const [Protocol, target] = [oneOf("tcp", "http"), oneOf(other, "*")];
  const settings = oneOf<object>(
    { Meta: { [MAP_KEY]: oneOf(...TEXTS) }, ExternalSNI: oneOf("", ...TEXTS) },
    { MeshGateway: { Mode: "local" }, MaxInboundConnections: oneOf(1, 2) },
    { Destination: { Addresses: ["10.9.0.1"], Port: oneOf(1, 2) } },
  );
  const listener = { Port: 80, Protocol: target === "*" ? "http" : Protocol };
  const exported = { Name: target, Consumers: [{ Peer: oneOf(...PEERS) }] };
  const source = { Name: target, Action: oneOf("allow", "deny") };
  return oneOf<object>(
    { Kind: "service-defaults", Name, Protocol, ...settings },
    { Kind: "service-defaults", Name, Protocol },
    { Kind: "proxy-defaults", Name: "global", Config: { protocol: Protocol } },
    { Kind: "service-resolver", Name, ...oneOf({}, { Redirect: { Service: other } }) },
    { Kind: "service-splitter", Name, Splits: [{ Weight: 100, Service: other }] },
    { Kind: "service-intentions", Name: oneOf(Name, "*"), Sources: [source] },
    {
      Kind: "ingress-gateway",
      Name: "ingress",
      Listeners: [{ ...listener, Services: [{ Name: target }] }],
    },
    { Kind: "terminating-gateway", Name: "egress", Services: [{ Name: target }] },
    { Kind: "exported-services", Name: "default", Services: [exported] },
  );
}

function drawEntryCommand(draw: Draw): Command {
  const entry = decodeConfigEntry(JSON.stringify(drawEntry(draw)));
  const op = draw.oneOf<"upsert" | "delete">("upsert", "upsert", "upsert", "delete");
  try {
    return state.configEntryCommand(op, normalizeConfigEntry(entry), { isValidated: false });
  } catch {
    // The leader refuses this entry, for example a redirect to the service itself.
    return drawEntryCommand(draw);
  }
}

function drawIntention({ random, oneOf }: Draw): Command {
  if (random.float() < 0.15) return state.finishMigrationCommand();
  return legacyIntentionCommand(oneOf("create", "update", "delete"), {
    ...model.ZERO_INTENTION,
    ID: oneOf(...IDS),
    SourceNS: "default",
    DestinationNS: "default",
    SourceName: oneOf("*", ...SERVICES),
    DestinationName: oneOf("*", ...SERVICES),
    Action: oneOf("allow", "deny"),
    Description: oneOf(...TEXTS),
    Meta: oneOf(null, { [MAP_KEY]: oneOf(...TEXTS) }),
  });
}

function drawCaCommand({ store, oneOf }: Draw): Command {
  const roots = [{ ...model.ZERO_CA_ROOT, ID: oneOf(...TEXTS), Active: true }];
  const ClusterID = oneOf("", ...IDS);
  return oneOf(
    state.caCommand.setRoots(roots, store.indexes.index(state.indexRow.caRoots)),
    state.caCommand.setConfiguration({ ...model.zeroValue(model.CaConfiguration), ClusterID }),
  );
}

function drawPeering({ oneOf }: Draw): Command {
  const at = oneOf<0 | 1>(0, 1);
  const deleting = { State: model.PEERING_STATE.deleting, DeletedAt: { seconds: 1, nanos: 0 } };
  const Peering = {
    ...model.Peering.zero,
    ID: IDS[at],
    Name: PEERS[at],
    PeerServerName: oneOf(...TEXTS),
    ...oneOf<Partial<model.Peering>>({}, {}, deleting),
  };
  return { type: "PeeringWrite", body: { Peering, Secrets: undefined } };
}

/** Returns links to some of the records that exist. */
const drawLinks = ({ random }: Draw, records: readonly { readonly ID: string }[]) =>
  records
    .filter(({ ID }) => IDS.includes(ID) && random.float() < 0.7)
    .map(({ ID }) => ({ ID, Name: "" }));

function drawToken(draw: Draw): model.AclToken {
  const { acl } = draw.store.view();
  const AccessorID = draw.oneOf(...IDS);
  return {
    ...model.ZERO_TOKEN,
    AccessorID,
    SecretID: secretOf(AccessorID),
    Policies: drawLinks(draw, acl.policies()),
    Roles: drawLinks(draw, acl.roles()),
    ServiceIdentities: draw.oneOf(null, null, [
      { ServiceName: draw.oneOf(...SERVICES).toLowerCase(), Datacenters: null },
    ]),
  };
}

const { aclCommand } = state;
const inCatalog = ({ oneOf }: Draw) => ({ PeerName: oneOf("", "", "", "", ...PEERS) });

type Writer = readonly [weight: number, draw: (draw: Draw) => Command];

/**
 * The generator of each type of command, so a new type does not compile without one. `undefined`
 * marks the commands that change nothing that a query returns.
 */
// oxfmt-ignore
const WRITERS: Readonly<Record<Command["type"], Writer | undefined>> = {
  Register: [30, (draw) => draw.random.float() < 0.2 ? draw.common("Register")
    : { type: "Register", body: { ...drawRegistration(draw), ...inCatalog(draw) } }],
  Deregister: [6, (draw) => ({ type: "Deregister",
    body: { ...(draw.common("Deregister").body as model.DeregisterRequest), ...inCatalog(draw) } })],
  Txn: [4, (draw) => draw.oneOf(draw.common("Txn"), drawCatalogTxn(draw))],
  KVS: [6, ({ common }) => common("KVS")],
  ExpireKeys: [1, ({ common }) => common("ExpireKeys")],
  Tombstone: [1, ({ common }) => common("Tombstone")],
  Session: [4, ({ common }) => common("Session")],
  CoordinateBatchUpdate: [3, ({ common }) => common("CoordinateBatchUpdate")],
  PreparedQuery: [3, ({ common }) => common("PreparedQuery")],
  ConfigEntry: [16, drawEntryCommand],
  Intention: [4, drawIntention],
  ConnectCA: [2, drawCaCommand],
  SystemMetadata: [2, ({ oneOf }) => state.systemMetadataCommand(
    oneOf(model.SYSTEM_METADATA.virtualIps, model.SYSTEM_METADATA.gatewayVirtualIps), "true")],
  UpdateVirtualIP: [1, ({ oneOf }) => ({ type: "UpdateVirtualIP", body: {
    Service: { Peer: "", ServiceName: { Name: oneOf(...SERVICES) } },
    IP: null, ManualIPs: [oneOf(...ADDRESSES)], CreateIndex: 0, ModifyIndex: 0 } })],
  FederationState: [2, ({ random, oneOf }) => state.federationStateCommand(oneOf("upsert", "upsert", "delete"), {
    ...model.zeroValue(model.FederationState), Datacenter: oneOf(...DATACENTERS),
    MeshGateways: oneOf(null, [{ ...model.zeroValue(model.CheckServiceNode), Node: drawRecord(random, model.Node) }]) })],
  PeeringWrite: [3, drawPeering],
  PeeringDelete: [1, ({ oneOf }) => ({ type: "PeeringDelete", body: { ...model.PeeringKey.zero, Key: oneOf(...PEERS) } })],
  PeeringTerminate: [1, ({ oneOf }) => ({ type: "PeeringTerminate", body: { ...model.PeeringKey.zero, Key: oneOf(...IDS) } })],
  TrustBundleWrite: [2, ({ oneOf }) => ({ type: "TrustBundleWrite", body: {
    Bundle: { ...model.TrustBundle.zero, PeerName: oneOf(...PEERS), TrustDomain: oneOf(...TEXTS) } } })],
  TrustBundleDelete: [1, ({ oneOf }) => ({ type: "TrustBundleDelete", body: { ...model.PeeringKey.zero, Key: oneOf(...PEERS) } })],
  ACLBootstrap: [1, (draw) => aclCommand.bootstrap({ Token: drawToken(draw), ResetIndex: 0 })],
  ACL: [2, ({ oneOf }) => ({ type: "ACL", body: { Op: oneOf("set", "set", "delete"),
    ACL: { ID: secretOf(oneOf(...IDS)), Type: "client", Rules: `node "${oneOf("", "n2")}" { policy = "read" }` } } })],
  ACLTokenSet: [4, (draw) => aclCommand.setToken(drawToken(draw))],
  ACLTokenDelete: [1, ({ oneOf }) => aclCommand.deleteTokens(oneOf(...IDS))],
  ACLPolicySet: [4, ({ oneOf }) => setPolicy(oneOf(...IDS), oneOf(...ACL_NAMES), oneOf(...RULES))],
  ACLPolicyDelete: [1, ({ oneOf }) => aclCommand.deletePolicies(oneOf(...IDS))],
  ACLRoleSet: [2, (draw) => aclCommand.setRole({ ...model.zeroValue(model.AclRole),
    ID: draw.oneOf(...IDS), Name: draw.oneOf(...ACL_NAMES), Policies: drawLinks(draw, draw.store.view().acl.policies()) })],
  ACLRoleDelete: [1, ({ oneOf }) => aclCommand.deleteRoles(oneOf(...IDS))],
  ACLAuthMethodSet: [2, ({ oneOf }) => aclCommand.setAuthMethod({ ...model.zeroValue(model.AclAuthMethod),
    Name: oneOf(...ACL_NAMES), Type: "jwt" })],
  ACLAuthMethodDelete: [1, ({ oneOf }) => aclCommand.deleteAuthMethods(oneOf(...ACL_NAMES))],
  ACLBindingRuleSet: [2, ({ oneOf }) => aclCommand.setBindingRule({ ...model.zeroValue(model.AclBindingRule),
    ID: oneOf(...IDS), AuthMethod: oneOf(...ACL_NAMES) })],
  ACLBindingRuleDelete: [1, ({ oneOf }) => aclCommand.deleteBindingRules(oneOf(...IDS))],
  Autopilot: undefined,
  ConnectCALeaf: undefined,
  PeeringSecretsWrite: undefined,
  Resource: undefined,
};

/**
 * Returns a function that draws commands for the current state of a store. Each such function
 * prefers other types of commands.
 */
export function createCommandSource(random: SimRandom, store: state.Store): () => Command {
  const common = (type: Command["type"]): Command => {
    const ofType = randomCommand.filter((command) => command.type === type);
    return pick(random, fc.sample(ofType, { seed: random.between(0, 2 ** 30), numRuns: 1 }));
  };
  const draw: Draw = { random, store, common, oneOf: (...values) => pick(random, values) };
  const weighted = Object.values(WRITERS).flatMap((writer) => {
    if (writer === undefined) return [];
    const [weight, write] = writer;
    return Array.from({ length: weight * pick(random, [1, 1, 2, 5]) }, () => write);
  });

  return () => {
    // A store gets its commands from the log, in which they are encoded.
    const command = pick(random, weighted)(draw);
    return state.decodeCommand(state.encodeCommand(command)) ?? command;
  };
}
