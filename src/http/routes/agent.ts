/**
 * `/v1/agent`: the agent itself, its members and its log. Services, checks and metrics have files
 * of their own.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { goQuote, parseBool } from "../../encoding/go/index.ts";
import {
  any,
  bool,
  BUILD_DATE,
  CONSUL_VERSION,
  described,
  filterIndirectTag,
  filterSyncErrorTag,
  INDIRECT_TAG,
  int,
  list,
  map,
  meaningOf,
  NodeCoordinate,
  omitEmpty,
  pointer,
  struct,
  SYNC_ERROR_TAG,
  text,
  type TSchema,
} from "../../model/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import { parseLogLevel } from "../../platform/index.ts";
import { auditKind, auditName, maintenanceVerb } from "../audit.ts";
import type { MaintenanceOptions } from "../local-agent.ts";
import { callerOf, operator, ownNode } from "../permission.ts";
import { FILTER_PARAMETERS, givenTokenOf, tokenOf, TOKEN_PARAMETERS } from "../query-options.ts";
import { filteredHeaders } from "../read.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import {
  BACKLOG_MAX_BYTES,
  EMPTY_RESPONSE,
  jsonBody,
  plainJsonBody,
  respond,
  streamPiece,
  textBody,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Parameters } from "../route.ts";

const Member = struct("Member", {
  Name: text({
    description:
      "The member's node name. In the WAN pool, it's followed by a dot and the datacenter name.",
  }),
  Addr: text({ description: "The member's gossip IP address." }),
  Port: int({
    description: "The member's gossip port, usually 8301 (LAN) or 8302 (WAN).",
  }),
  Tags: map(text(), {
    description:
      "Metadata that the member advertises, such as `role` (`consul` for a server, `node` for a client agent), `dc` and `build`.",
  }),
  Status: int({
    description: "The member's state: 0 (none), 1 (alive), 2 (leaving), 3 (left) or 4 (failed).",
  }),
  ProtocolMin: int({
    description: "The oldest gossip (memberlist) protocol version that the member supports.",
  }),
  ProtocolMax: int({
    description: "The newest gossip (memberlist) protocol version that the member supports.",
  }),
  ProtocolCur: int({
    description: "The gossip (memberlist) protocol version that the member uses.",
  }),
  DelegateMin: int({
    description: "The oldest event and query (Serf) protocol version that the member supports.",
  }),
  DelegateMax: int({
    description: "The newest event and query (Serf) protocol version that the member supports.",
  }),
  DelegateCur: int({
    description: "The event and query (Serf) protocol version that the member uses.",
  }),
});
const MEMBERS = list(Member);
/**
 * The facts about the build that Consul reports. Those that Rollcall's builds do not have are
 * empty.
 */
const BUILD = { SHA: "", BuildDate: BUILD_DATE, FIPS: "" };
const Version = struct("VersionInfo", {
  SHA: text({
    description: "Always empty. In Consul, this is the commit that the binary was built from.",
  }),
  BuildDate: text({
    description: "The build date that the agent reports to clients, in RFC 3339 format.",
  }),
  HumanVersion: text({
    description:
      "The Consul release whose API the agent implements. This isn't the Rollcall version.",
  }),
  FIPS: text({
    description: "Always empty, because Rollcall has no FIPS 140 build.",
  }),
});
const versionBody = jsonBody(Version);
const SelfConfig = struct("AgentSelfConfig", {
  Datacenter: text({ description: "The agent's datacenter." }),
  NodeName: text({ description: "The name of the agent's node." }),
  NodeID: text({ description: "The ID of the agent's node." }),
  Revision: text(meaningOf(Version.properties.SHA)),
  Server: bool({ description: "True for a server, and false for a client agent." }),
  Version: text(meaningOf(Version.properties.HumanVersion)),
  PrimaryDatacenter: text({ description: "The datacenter that owns ACLs and config entries." }),
  BuildDate: text(meaningOf(Version.properties.BuildDate)),
  BindAddr: text({ description: "The `bind_addr` setting." }),
  RollcallVersion: text({ description: "The Rollcall version. A Consul agent omits it." }),
});
const AclSettings = struct("AgentACLSettings", {
  ACLDefaultPolicy: text({ description: "What applies if no rule matches: `allow` or `deny`." }),
});
const RpcTls = struct("AgentRPCTLSSettings", {
  VerifyIncoming: bool({ description: "Whether callers need a certificate." }),
  VerifyOutgoing: bool({ description: "Whether the agent connects with TLS." }),
});
/** Marks a record that has more fields than its schema lists. */
const open = <T extends TSchema>(record: T): T => ({ ...record, additionalProperties: true });
/** The settings that the commands read. The response has all others too. */
const DebugConfig = struct("AgentDebugConfig", {
  ACLsEnabled: bool({ description: "The `acl.enabled` setting." }),
  ACLResolverSettings: described("The settings for resolving tokens.", open(AclSettings)),
  DNSPort: int({ description: "The `ports.dns` setting." }),
  DNSDomain: text({ description: "The `domain` setting." }),
  GRPCAddrs: list(text(), { description: "The addresses of the gRPC port without TLS." }),
  GRPCTLSAddrs: list(text(), { description: "The addresses of the gRPC port with TLS." }),
  Logging: described(
    "The log settings.",
    open(
      struct("AgentLogSettings", {
        LogFilePath: text({
          description: "The `log_file` setting, or empty if the agent writes no file.",
        }),
      }),
    ),
  ),
  TLS: described(
    "The TLS settings of each protocol.",
    open(
      struct("AgentTLSSettings", {
        InternalRPC: described("The settings for port 8300.", open(RpcTls)),
      }),
    ),
  ),
});
const Self = struct("AgentSelf", {
  Config: described("The agent's identity.", SelfConfig),
  DebugConfig: described(
    "All settings in effect, without secrets. Its fields can change in any release.",
    open(DebugConfig),
  ),
  Coord: described(
    "The network coordinate, or null if coordinates are disabled.",
    pointer(NodeCoordinate.properties.Coord),
  ),
  Member: described("The agent's record in the LAN gossip pool.", Member),
  Stats: map(map(text()), { description: "The statistics that `rollcall info` prints." }),
  Meta: map(text(), { description: "The node's metadata." }),
  xDS: omitEmpty(
    map(any(), { description: "The gRPC ports and the supported Envoy versions, if enabled." }),
  ),
});
const membersBody = jsonBody(MEMBERS);

/** Responds with the agent's description of itself, whose fields are in Consul's order. */
function getSelf(request: HttpRequest): HttpResponse {
  return respond(plainJsonBody(request.context.agent.self()));
}

/**
 * Tells `rollcall status` and the web UI whether their token may read all nodes and all services.
 * An anonymous caller is not told whether a list was filtered, because that would show that hidden
 * records exist. Its own permissions show nothing of the kind.
 */
function readsAllHeaders(request: HttpRequest, caller: ResolvedToken): readonly string[] {
  if (!request.isVisit || caller.isUnresolved) return [];
  const resources = (["node", "service"] as const).filter((one) =>
    caller.authorizer.allowsAll(one, "read"),
  );
  return ["X-Rollcall-Reads-All", resources.join() || "none"];
}

async function listMembers(request: HttpRequest): Promise<HttpResponse> {
  const { query, config, context } = request;
  const isWan = query.get("wan") !== "";
  const segment = query.get("segment");
  const isSegment = segment !== "" && segment !== "_all";
  if (isWan && isSegment) throw badRequest("Cannot provide a segment with wan=true");
  if (isSegment) {
    const text = "Network segments are not supported in this version of Consul";
    throw refused(text);
  }
  const filter = query.get("filter");
  const matches = filter === "" ? undefined : compileFilter(filter, Member);
  // Only servers are in the WAN pool.
  if (isWan && !config.server) return respond(membersBody(null));
  const caller = await callerOf(request);
  const { authorizer } = caller;
  const readsAll = authorizer.allowsAll("node", "read") && authorizer.allowsAll("service", "read");
  const all = context.agent.members(isWan ? "wan" : "lan");
  const isVisible = (name: string): boolean => authorizer.allows("node", name, "read");
  const isServiceVisible = (name: string): boolean => authorizer.allows("service", name, "read");
  const withVisibleTags = (member: (typeof all)[number]): typeof member => {
    const { [INDIRECT_TAG]: indirect, [SYNC_ERROR_TAG]: error } = member.Tags;
    if (indirect === undefined && error === undefined) return member;
    const Tags = { ...member.Tags };
    if (indirect !== undefined) Tags[INDIRECT_TAG] = filterIndirectTag(indirect, isVisible);
    if (error !== undefined) Tags[SYNC_ERROR_TAG] = filterSyncErrorTag(error, isServiceVisible);
    return { ...member, Tags };
  };
  const members = readsAll ? all : all.filter(({ Name }) => isVisible(Name)).map(withVisibleTags);
  const headers = [
    ...filteredHeaders(request, caller, members.length < all.length),
    ...readsAllHeaders(request, caller),
  ];
  return respond(membersBody(matches === undefined ? members : members.filter(matches)), headers);
}

async function reload(request: HttpRequest): Promise<HttpResponse> {
  try {
    await request.context.agent.reload();
  } catch (error) {
    if (error instanceof RollcallError) throw error;
    throw new RollcallError("config/invalid", error instanceof Error ? error.message : undefined, {
      cause: error,
    });
  }
  return EMPTY_RESPONSE;
}

async function leave(request: HttpRequest): Promise<HttpResponse> {
  await request.context.agent.leave();
  return EMPTY_RESPONSE;
}

async function setMaintenance(request: HttpRequest): Promise<HttpResponse> {
  await request.context.agent.setNodeMaintenance(maintenanceOptions(request));
  return EMPTY_RESPONSE;
}

async function join(request: HttpRequest): Promise<HttpResponse> {
  const pool = request.query.get("wan") !== "" ? "wan" : "lan";
  await request.context.agent.join(request.pathParameter, pool, request.signal);
  return EMPTY_RESPONSE;
}

async function forceLeave(request: HttpRequest): Promise<HttpResponse> {
  await request.context.agent.forceLeave(request.pathParameter, {
    prune: request.query.has("prune"),
    pools: request.query.has("wan") ? "wan" : "all",
  });
  return EMPTY_RESPONSE;
}

function streamLog(request: HttpRequest): HttpResponse {
  const { query, context } = request;
  const name = query.get("loglevel") || "info";
  const level = parseLogLevel(name);
  if (level === undefined) throw badRequest(`Unknown log level: ${name}`);
  const json = query.has("logjson");
  return {
    status: 200,
    headers: [],
    body: undefined,
    stream: (sink) => {
      let droppedCount = 0;
      return context.logs.subscribe({
        level,
        json,
        write: (record) => {
          if (sink.backlogBytes > BACKLOG_MAX_BYTES) {
            droppedCount += 1;
            return;
          }
          if (droppedCount > 0) {
            sink.write(
              streamPiece(`Monitor dropped ${droppedCount} logs during monitor request\n`),
            );
          }
          droppedCount = 0;
          sink.write(streamPiece(`${record}\n`));
        },
      });
    },
  };
}

export const maintenanceParameters: Parameters = {
  ...TOKEN_PARAMETERS,
  enable: {
    description:
      "Set to `true` to enable maintenance mode, which adds a critical check, or `false` to disable it. Required.",
    type: "text",
  },
  reason: {
    description: "The reason for the maintenance, stored in the maintenance check's notes.",
    type: "text",
  },
};

/**
 * Parses the parameters `?enable` and `?reason` of a request for maintenance mode.
 *
 * @throws {RollcallError} `request/bad`
 */
export function maintenanceOptions(request: HttpRequest): MaintenanceOptions {
  const { query } = request;
  if (!query.has("enable")) throw badRequest("Missing value for enable");
  const text = query.get("enable");
  const { value } = parseBool(text);
  if (value === undefined) throw badRequest(`Invalid value for enable: ${goQuote(text)}`);
  return {
    enable: value,
    reason: query.get("reason"),
    token: givenTokenOf(request),
    callerToken: tokenOf(request),
  };
}

const notReady = (reason: string): HttpResponse => respond(textBody(reason), [], 503);

async function checkReadiness({ context }: HttpRequest): Promise<HttpResponse> {
  const fault = context.agent.serverFault();
  if (fault !== undefined) return notReady(fault);
  const leader = await context.delegate.call("Status.Leader", { Datacenter: "" });
  return leader === "" ? notReady("No cluster leader") : EMPTY_RESPONSE;
}

const TAG = "Agent";

export const agentRoutes = [
  defineRoute("/v1/agent/self", TAG, {
    scope: "cluster",
    GET: {
      summary: "Get this agent's configuration, member record and statistics",
      permission: ownNode("agent", "read"),
      query: TOKEN_PARAMETERS,
      responses: {
        200: { description: "The agent's description of itself", schema: Self },
      },
      handle: getSelf,
    },
  }),
  /** Consul has had this endpoint since version 1.14. */
  defineRoute("/v1/agent/version", TAG, {
    scope: "cluster",
    GET: {
      summary: "Get this agent's version",
      permission: "none",
      query: TOKEN_PARAMETERS,
      responses: { 200: { description: "The version", schema: Version } },
      handle: () => respond(versionBody({ ...BUILD, HumanVersion: CONSUL_VERSION })),
    },
  }),
  /** Consul does not have this endpoint. */
  defineRoute("/v1/agent/ready", TAG, {
    scope: "cluster",
    GET: {
      summary: "Check whether this agent is ready for requests",
      description: "Use this for readiness probes and load balancers.",
      permission: "none",
      query: TOKEN_PARAMETERS,
      responses: {
        200: {
          description:
            "The agent has a known leader. A server must also be caught up (or be the leader), and be a voter or read replica",
        },
        503: { description: "The reason the agent isn't ready" },
      },
      handle: checkReadiness,
    },
  }),
  defineRoute("/v1/agent/members", TAG, {
    scope: "partition",
    GET: {
      summary: "List cluster members as seen by this agent",
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        ...FILTER_PARAMETERS,
        wan: {
          description:
            "Set to any value, such as `1`, to list servers in all datacenters (the WAN pool) instead of agents in this one.",
          type: "text",
        },
        segment: {
          description:
            "Rollcall has no network segments, so the only accepted value is `_all`, which lists all members.",
          type: "text",
        },
      },
      responses: {
        200: { description: "The members; null for `wan` on a client agent", schema: MEMBERS },
        400: { description: "Both `segment` and `wan` are set" },
      },
      handle: listMembers,
    },
  }),
  defineRoute("/v1/agent/reload", TAG, {
    scope: "cluster",
    audit: auditKind("agent"),
    PUT: {
      summary: "Reload the configuration",
      permission: ownNode("agent", "write"),
      query: TOKEN_PARAMETERS,
      responses: EMPTY_SUCCESS,
      handle: reload,
    },
  }),
  defineRoute("/v1/agent/leave", TAG, {
    scope: "cluster",
    isVital: true,
    audit: auditKind("agent"),
    PUT: {
      summary: "Leave the cluster and stop the agent",
      permission: ownNode("agent", "write"),
      query: TOKEN_PARAMETERS,
      responses: EMPTY_SUCCESS,
      handle: leave,
    },
  }),
  defineRoute("/v1/agent/maintenance", TAG, {
    scope: "cluster",
    audit: ({ query }) => [{ kind: "agent", verb: maintenanceVerb(query) }],
    PUT: {
      summary: "Enable or disable maintenance mode for this agent's node",
      permission: ownNode("node", "write"),
      query: maintenanceParameters,
      responses: EMPTY_SUCCESS,
      handle: setMaintenance,
    },
  }),
  defineRoute("/v1/agent/join/:address", TAG, {
    scope: "partition",
    audit: auditName("node"),
    PUT: {
      summary: "Join a cluster through the agent at the given address",
      permission: ownNode("agent", "write"),
      query: {
        ...TOKEN_PARAMETERS,
        wan: {
          description:
            "Set to any value, such as `1`, to join servers in another datacenter (the WAN pool). The agent must be a server.",
          type: "text",
        },
      },
      responses: { ...EMPTY_SUCCESS, 500: { description: "The join failed" } },
      handle: join,
    },
  }),
  defineRoute("/v1/agent/force-leave/:node", TAG, {
    scope: "partition",
    audit: auditName("node"),
    PUT: {
      summary: "Force a failed member into the left state",
      permission: operator("write"),
      query: {
        ...TOKEN_PARAMETERS,
        prune: {
          description:
            "Removes the node from the member list immediately. By default, it stays listed as `left` for a while.",
          type: "flag",
        },
        wan: {
          description:
            "Removes the node only from the WAN pool, which connects servers across datacenters. The agent must be a server.",
          type: "flag",
        },
      },
      responses: { ...EMPTY_SUCCESS, 500: { description: "Unknown member" } },
      handle: forceLeave,
    },
  }),
  defineRoute("/v1/agent/monitor", "Agent", {
    scope: "cluster",
    GET: {
      summary: "Stream this agent's logs",
      permission: ownNode("agent", "read"),
      query: {
        ...TOKEN_PARAMETERS,
        loglevel: {
          description:
            "The minimum log level: `trace`, `debug`, `info` (the default), `warn` or `error`.",
          type: "text",
        },
        logjson: { description: "Sends each log line as a JSON object.", type: "flag" },
      },
      responses: { 200: { description: "Log lines", contentType: "text/plain" } },
      handle: streamLog,
    },
  }),
];
