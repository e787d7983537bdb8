/** `/v1/operator` (Consul HTTP API, "Operator"). The keyring is in keyring.ts. */
import { MILLISECOND, parseUint } from "../../encoding/go/index.ts";
import {
  AutopilotConfig,
  BackupStatus,
  bool,
  DEFAULT_AUTOPILOT,
  described,
  duration,
  failureTolerance,
  int,
  isNearlyFull,
  KvReplicationState,
  list,
  map,
  NO_BACKUPS,
  NODE_MEANINGS,
  NotifyTest,
  omitEmpty,
  pointer,
  ServerReports,
  StorageUsage,
  struct,
  text,
  Verification,
} from "../../model/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";
import { isUnknownMethod, UNKNOWN_HEALTH } from "../../rpc/index.ts";
import { auditKind } from "../audit.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS, writeOptions } from "../query-options.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, textBody, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit, type Operation } from "../route.ts";

/** The fields that several records of a server have. */
const SERVER_MEANINGS = {
  ID: "The server's Raft ID, which is the same as its node ID.",
  Name: "The server's node name.",
  Address: "The address that other servers use to reach this one, as `host:port`.",
  Leader: "True if this server is the current leader.",
  Voter: "True if the server votes in elections and counts toward quorum.",
  LastIndex: "The index of the last entry in the server's Raft log.",
  LastTerm: "The Raft term (election number) of the last entry in the server's log.",
  LastContact:
    "The time since the server's last contact with the leader. Always `0s` for the leader.",
  Version: "The Consul version that the server advertises.",
  SerfStatus: "The server's state in the gossip pool: `alive`, `failed` or `left`.",
  Healthy:
    "True if the server is alive, has had recent contact with the leader, and is not too far behind the leader's log.",
  StableSince: "When `Healthy` last changed, in RFC 3339 format.",
  AllHealthy: "True if all servers in the datacenter are healthy.",
  FailureTolerance:
    "How many more voters can fail before the cluster loses quorum and stops accepting writes.",
};

const RaftConfiguration = struct("RaftConfiguration", {
  Servers: list(
    struct("RaftServer", {
      ID: text({ description: SERVER_MEANINGS.ID }),
      Node: text({ description: SERVER_MEANINGS.Name }),
      Address: text({ description: SERVER_MEANINGS.Address }),
      Leader: bool({ description: SERVER_MEANINGS.Leader }),
      ProtocolVersion: text({
        description: "The Raft protocol version that the server uses, normally `3`.",
      }),
      Voter: bool({ description: SERVER_MEANINGS.Voter }),
      LastIndex: int({ description: SERVER_MEANINGS.LastIndex }),
    }),
    { description: "All Raft peers, both voters and non-voters." },
  ),
  Index: int({ description: "The index of the log entry that contains this configuration." }),
});
/**
 * The fields that report what is wrong with a server. A server in the condition `current` omits
 * them, and Consul does not have them.
 */
const CONDITION = {
  Condition: omitEmpty(
    text({
      description:
        "The server's problem: `behind` (lagging the leader), `stalled` (blocked on its disk), `full`, `damaged` or `different` (its data has diverged and it can't repair itself). Omitted if nothing is wrong.",
    }),
  ),
  Reason: omitEmpty(text({ description: "An explanation of what caused the `Condition`." })),
};
const OperatorHealth = struct("OperatorHealthReply", {
  Healthy: bool({ description: SERVER_MEANINGS.AllHealthy }),
  FailureTolerance: int({ description: SERVER_MEANINGS.FailureTolerance }),
  Servers: list(
    struct("ServerHealth", {
      ID: text({ description: SERVER_MEANINGS.ID }),
      Name: text({ description: SERVER_MEANINGS.Name }),
      Address: text({ description: SERVER_MEANINGS.Address }),
      SerfStatus: text({ description: SERVER_MEANINGS.SerfStatus }),
      Version: text({ description: SERVER_MEANINGS.Version }),
      Leader: bool({ description: SERVER_MEANINGS.Leader }),
      LastContact: duration({ output: "string", description: SERVER_MEANINGS.LastContact }),
      LastTerm: int({ description: SERVER_MEANINGS.LastTerm }),
      LastIndex: int({ description: SERVER_MEANINGS.LastIndex }),
      Healthy: bool({ description: SERVER_MEANINGS.Healthy }),
      Voter: bool({ description: SERVER_MEANINGS.Voter }),
      StableSince: text({ description: SERVER_MEANINGS.StableSince }),
      ...CONDITION,
    }),
    { description: "The health of each server in the Raft configuration." },
  ),
  Backup: described(
    "The status of scheduled backups. Omitted if none are configured.",
    omitEmpty(pointer(BackupStatus)),
  ),
  // Only from 80 % of the quota on.
  Storage: described(
    "The data size and storage quota. Included only when at least 80% of the quota is used.",
    omitEmpty(pointer(StorageUsage)),
  ),
});

const FeatureGates = list(
  struct("FeatureGate", {
    Name: text({ description: "The name of a feature that can be enabled or disabled." }),
  }),
);

const AUTOPILOT_STATE = struct("AutopilotState", {
  Healthy: bool({ description: SERVER_MEANINGS.AllHealthy }),
  FailureTolerance: int({ description: SERVER_MEANINGS.FailureTolerance }),
  OptimisticFailureTolerance: int({
    description: "Always equal to `FailureTolerance`, because Rollcall has no redundancy zones.",
  }),
  Servers: map(
    struct("AutopilotServer", {
      ID: text({ description: SERVER_MEANINGS.ID }),
      Name: text({ description: SERVER_MEANINGS.Name }),
      Address: text({ description: SERVER_MEANINGS.Address }),
      NodeStatus: text({ description: SERVER_MEANINGS.SerfStatus }),
      Version: text({ description: SERVER_MEANINGS.Version }),
      LastContact: duration({ output: "string", description: SERVER_MEANINGS.LastContact }),
      LastTerm: int({ description: SERVER_MEANINGS.LastTerm }),
      LastIndex: int({ description: SERVER_MEANINGS.LastIndex }),
      Healthy: bool({ description: SERVER_MEANINGS.Healthy }),
      StableSince: text({ description: SERVER_MEANINGS.StableSince }),
      ReadReplica: bool({
        description: "True if the server is configured to serve reads without voting.",
      }),
      Status: text({
        description: "The server's current Raft role: `leader`, `voter` or `non-voter`.",
      }),
      Meta: map(text(), { description: NODE_MEANINGS.Meta }),
      NodeType: text({
        description: "The role that the server is configured for: `voter` or `read-replica`.",
      }),
      ...CONDITION,
    }),
    { description: "The state of each server in the Raft configuration, keyed by ID." },
  ),
  Leader: text({ description: "The current leader's ID." }),
  Voters: list(text(), { description: "The IDs of the servers that vote in elections." }),
  ReadReplicas: omitEmpty(
    list(text(), {
      description: "The IDs of the servers that are configured to serve reads without voting.",
    }),
  ),
});

const Transferred = struct("RaftTransferLeaderReply", {
  Success: bool({
    description: "True if leadership was transferred to another server.",
  }),
});

const raftBody = jsonBody(RaftConfiguration);
const transferredBody = jsonBody(Transferred);
const autopilotBody = jsonBody(AutopilotConfig);
const replicationsBody = jsonBody(list(KvReplicationState));
const backupBody = jsonBody(BackupStatus);
const healthBody = jsonBody(OperatorHealth);
const stateBody = jsonBody(AUTOPILOT_STATE);
const writtenBody = jsonBody(bool());
const readConfig = jsonBodyReader(AutopilotConfig, {
  unknown: "refuse",
  errorPrefix: "Error parsing autopilot config: ",
  initial: DEFAULT_AUTOPILOT,
});

async function getRaftConfiguration(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  const raft = await request.context.delegate.call("Operator.RaftGetConfiguration", options);
  const Servers = raft.Servers.map(
    ({ ID, Name, Address, Leader, RaftProtocol, Voter, LastIndex }) => ({
      ID,
      Node: Name,
      Address,
      Leader,
      ProtocolVersion: RaftProtocol,
      Voter,
      LastIndex,
    }),
  );
  return respond(raftBody({ Servers, Index: raft.Index }));
}

async function transferLeader(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...writeOptions(request), ID: request.query.get("id") };
  await request.context.delegate.call("Operator.RaftTransferLeader", args);
  return respond(transferredBody({ Success: true }));
}

async function removePeer(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const [ID, Address] = [query.get("id"), query.get("address")];
  if (ID === "" && Address === "") {
    throw badRequest(
      "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
    );
  }
  if (ID !== "" && Address !== "") {
    throw badRequest("Must specify only one of ?id or ?address");
  }
  const args = { ...writeOptions(request), ID, Address };
  await request.context.delegate.call("Operator.RaftRemovePeer", args);
  return EMPTY_RESPONSE;
}

async function getAutopilotConfiguration(request: HttpRequest): Promise<HttpResponse> {
  const method = "Operator.AutopilotGetConfiguration";
  const config = await request.context.delegate.call(method, queryOptions(request));
  return respond(autopilotBody(config));
}

async function setAutopilotConfiguration(request: HttpRequest): Promise<HttpResponse> {
  const config = await readConfig(request);
  const cas = casOf(request);
  const Config = { ...config, CreateIndex: 0, ModifyIndex: cas ?? 0 };
  const args = { ...writeOptions(request), Config, CAS: cas !== undefined };
  const method = "Operator.AutopilotSetConfiguration";
  return respond(writtenBody(await request.context.delegate.call(method, args)));
}

/** Returns the index of a check-and-set write; undefined for other writes. */
function casOf({ query }: HttpRequest): number | undefined {
  if (!query.has("cas")) return undefined;
  const { value, error } = parseUint(query.get("cas"));
  if (value === undefined) throw badRequest(`Error parsing cas value: ${error}`);
  return Number(value);
}

const UNHEALTHY = 429;

/**
 * Returns the servers for a stale read while there is no leader, which alone knows their health;
 * otherwise undefined.
 */
async function findLeaderlessServers(request: HttpRequest) {
  const options = queryOptions(request);
  if (options.Consistency !== "stale") return undefined;
  const { Servers } = await request.context.delegate.call("Operator.RaftGetConfiguration", options);
  if (Servers.some(({ Leader }) => Leader)) return undefined;
  return Servers.map((server) => ({ ...server, ...UNKNOWN_HEALTH, Meta: {} }));
}

async function getHealth(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  const { delegate } = request.context;
  const leaderless = await findLeaderlessServers(request);
  const [servers, backup, storage] = await Promise.all([
    leaderless ?? delegate.call("Operator.Servers", args),
    leaderless === undefined ? delegate.call("Operator.Backups", args) : NO_BACKUPS,
    leaderless === undefined ? delegate.call("Operator.Storage", args) : undefined,
  ]);
  const Healthy = servers.every((server) => server.Healthy);
  const body = healthBody({
    Healthy,
    FailureTolerance: failureTolerance(servers),
    Servers: servers.map((server) => ({
      ...server,
      LastContact: server.LastContactMs * MILLISECOND,
      StableSince: secondsTimestamp(server.StableSinceMs),
    })),
    Backup: backup.Location === "" ? null : backup,
    Storage: storage !== undefined && isNearlyFull(storage) ? storage : null,
  });
  return respond(body, [], Healthy ? 200 : UNHEALTHY);
}

async function getAutopilotState(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  const servers =
    (await findLeaderlessServers(request)) ??
    (await request.context.delegate.call("Operator.Servers", args));
  const tolerance = failureTolerance(servers);
  const body = stateBody({
    Healthy: servers.every(({ Healthy }) => Healthy),
    FailureTolerance: tolerance,
    OptimisticFailureTolerance: tolerance,
    Servers: Object.fromEntries(
      servers.map((server) => [
        server.ID,
        {
          ...server,
          NodeStatus: server.SerfStatus,
          LastContact: server.LastContactMs * MILLISECOND,
          StableSince: secondsTimestamp(server.StableSinceMs),
          Status: server.Leader ? "leader" : server.Voter ? "voter" : "non-voter",
          NodeType: server.ReadReplica ? "read-replica" : "voter",
        },
      ]),
    ),
    Leader: servers.find(({ Leader }) => Leader)?.ID ?? "",
    Voters: servers.filter(({ Voter }) => Voter).map(({ ID }) => ID),
    ReadReplicas: servers.filter(({ ReadReplica }) => ReadReplica).map(({ ID }) => ID),
  });
  return respond(body);
}

async function acceptSource(request: HttpRequest): Promise<HttpResponse> {
  const From = request.query.get("from").toLowerCase();
  if (From === "") throw badRequest("Missing the source datacenter: set ?from");
  await request.context.delegate.call("Operator.AcceptSource", { ...writeOptions(request), From });
  return EMPTY_RESPONSE;
}

async function getReplicationStatus(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  try {
    return respond(
      replicationsBody(await request.context.delegate.call("Operator.Replications", args)),
    );
  } catch (error) {
    if (!isUnknownMethod(error)) throw error;
    // Monitors poll this endpoint during a migration too, and a thrown error would be logged.
    return respond(textBody("The server runs Consul, which does not report this"), [], 404);
  }
}

async function getBackupStatus(request: HttpRequest): Promise<HttpResponse> {
  const status = await request.context.delegate.call("Operator.Backups", writeOptions(request));
  return respond(backupBody(status));
}

const storageBody = jsonBody(StorageUsage);

async function getStorageUsage(request: HttpRequest): Promise<HttpResponse> {
  const usage = await request.context.delegate.call("Operator.Storage", writeOptions(request));
  return respond(storageBody(usage));
}

const reportsBody = jsonBody(ServerReports);

async function listReports(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...writeOptions(request), Forwarded: false };
  return respond(reportsBody(await request.context.delegate.call("Operator.Reports", args)));
}

const notifyTestBody = jsonBody(NotifyTest);

async function testReceivers(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...writeOptions(request), Forwarded: false };
  return respond(notifyTestBody(await request.context.delegate.call("Operator.NotifyTest", args)));
}

const featuresBody = jsonBody(FeatureGates);

async function listFeatureGates(request: HttpRequest): Promise<HttpResponse> {
  // The call only checks the token: the servers of Consul and of Rollcall both require
  // `operator:read` for it.
  await request.context.delegate.call("Operator.RaftGetConfiguration", queryOptions(request));
  return respond(featuresBody([]));
}

const verificationBody = jsonBody(Verification);

async function verifyReplicas(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  return respond(verificationBody(await request.context.delegate.call("Operator.Verify", args)));
}

const TAG = "Operator";

/** The operation that transfers the leadership. Consul has had it since version 1.14. */
const transfer: Operation = {
  summary: "Transfer leadership to another server",
  permission: "by-server",
  query: {
    ...DC_PARAMETERS,
    id: {
      description:
        "The Raft ID of the server that should become the leader. Default: the server with the most recent log.",
      type: "text",
    },
  },
  responses: { 200: { description: "The transfer has started", schema: Transferred } },
  handle: transferLeader,
};

const auditServer: Audit = ({ query }) => [
  { kind: "server", id: query.get("id"), name: query.get("address") },
];

export const operatorRoutes = [
  defineRoute("/v1/operator/raft/configuration", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "List the servers in the Raft configuration",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The servers", schema: RaftConfiguration } },
      handle: getRaftConfiguration,
    },
  }),
  defineRoute("/v1/operator/raft/transfer-leader", TAG, {
    scope: "partition",
    priority: "liveness",
    audit: auditServer,
    PUT: transfer,
    POST: transfer,
  }),
  defineRoute("/v1/operator/raft/peer", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: auditServer,
    DELETE: {
      summary: "Remove a server from the Raft configuration",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        id: {
          description:
            "The Raft ID of the server to remove. Specify either this parameter or `address`.",
          type: "text",
        },
        address: {
          description:
            "The address of the server to remove, as `host:port`. An alternative to `id`.",
          type: "text",
        },
      },
      responses: {
        ...EMPTY_SUCCESS,
        400: { description: "Exactly one of `id` and `address` is required" },
      },
      handle: removePeer,
    },
  }),
  defineRoute("/v1/operator/autopilot/configuration", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: auditKind("autopilot-configuration"),
    GET: {
      summary: "Get the Autopilot configuration",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The configuration", schema: AutopilotConfig } },
      handle: getAutopilotConfiguration,
    },
    PUT: {
      summary: "Replace the Autopilot configuration; omitted fields are set to zero",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        cas: {
          description:
            "Check-and-set: writes the configuration only if its `ModifyIndex` equals this number.",
          type: "integer",
        },
      },
      requestBody: { description: "The configuration", schema: AutopilotConfig },
      responses: { 200: { description: "Whether the configuration was written", schema: bool() } },
      handle: setAutopilotConfiguration,
    },
  }),
  defineRoute("/v1/operator/replication", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the replication status for keys, config entries and intentions",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: {
        200: {
          description: "One item per `replicate` block, plus two in a secondary datacenter",
          schema: list(KvReplicationState),
        },
        404: { description: "The request reached a Consul server" },
      },
      handle: getReplicationStatus,
    },
  }),
  defineRoute("/v1/operator/replication/accept", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: ({ query }) => [{ kind: "replication", name: query.get("from") }],
    PUT: {
      summary: "Resume replication from a datacenter that was rebuilt without its data",
      description:
        "Requires `operator:write`. The source's data then replaces this datacenter's copies.",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        from: { type: "text", description: "The name of the source datacenter." },
      },
      responses: EMPTY_SUCCESS,
      handle: acceptSource,
    },
  }),
  defineRoute("/v1/operator/verify", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: auditKind("state"),
    PUT: {
      summary: "Compare all servers' data and repair any that differ from the majority",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The result for each server", schema: Verification } },
      handle: verifyReplicas,
    },
  }),
  defineRoute("/v1/operator/backup", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the age of the leader's latest backup and its last error",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The status of scheduled backups", schema: BackupStatus } },
      handle: getBackupStatus,
    },
  }),
  defineRoute("/v1/operator/storage", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the data size and storage quota",
      description: "Both are 0 if the leader runs Consul.",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: {
        200: { description: "The values reported by the leader", schema: StorageUsage },
      },
      handle: getStorageUsage,
    },
  }),
  defineRoute("/v1/operator/reports", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get each server's condition, free disk space and certificates",
      description:
        "Also includes the lost services and expiring tokens that `rollcall status` reports. Works without a leader and waits up to 2 seconds for each server.",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The reports", schema: ServerReports } },
      handle: listReports,
    },
  }),
  defineRoute("/v1/operator/notify/test", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: auditKind("notifications"),
    PUT: {
      summary: "Send a test message to each notification receiver",
      description:
        "Requires `operator:write`. Receivers can be defined only in the server configuration. The request can take up to 30 seconds.",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The result for each receiver", schema: NotifyTest } },
      handle: testReceivers,
    },
  }),
  /** Consul has had this endpoint since version 2.1. */
  defineRoute("/v1/operator/features", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "List feature gates",
      description: "Rollcall has none.",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "An empty list", schema: FeatureGates } },
      handle: listFeatureGates,
    },
  }),
  /** Consul has had this endpoint since version 1.9. */
  defineRoute("/v1/operator/autopilot/state", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get Autopilot's view of the servers",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The state", schema: AUTOPILOT_STATE } },
      handle: getAutopilotState,
    },
  }),
  defineRoute("/v1/operator/autopilot/health", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get server health",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: {
        200: { description: "All servers are healthy", schema: OperatorHealth },
        429: { description: "Some servers are unhealthy", schema: OperatorHealth },
      },
      handle: getHealth,
    },
  }),
];
