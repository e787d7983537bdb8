/** `/v1/operator` (Consul HTTP API, "Operator"). The keyring is in keyring.ts. */
import { MILLISECOND, parseUint } from "../../go/index.ts";
import {
  AutopilotConfig,
  DEFAULT_AUTOPILOT,
  BackupStatus,
  isNearlyFull,
  ServerReports,
  StorageUsage,
  Verification,
  bool,
  duration,
  failureTolerance,
  int,
  KvReplicationState,
  list,
  map,
  NO_BACKUPS,
  omitEmpty,
  pointer,
  struct,
  text,
} from "../../model/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";
import { UNKNOWN_HEALTH } from "../../rpc/index.ts";
import { auditKind } from "../audit.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS, writeOptions } from "../query-options.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit, type Operation } from "../route.ts";

const RaftConfiguration = struct("RaftConfiguration", {
  Servers: list(
    struct("RaftServer", {
      ID: text(),
      Node: text(),
      Address: text(),
      Leader: bool(),
      ProtocolVersion: text(),
      Voter: bool(),
      LastIndex: int({ description: "Index of the last entry in its log" }),
    }),
  ),
  Index: int(),
});
/** Consul does not have these fields. A current server omits them. */
const CONDITION = {
  Condition: omitEmpty(text({ description: "behind, stalled, damaged, full or different" })),
  Reason: omitEmpty(text({ description: "Cause of the condition" })),
};
const OperatorHealth = struct("OperatorHealthReply", {
  Healthy: bool(),
  FailureTolerance: int({ description: "Servers that can fail without losing the quorum" }),
  Servers: list(
    struct("ServerHealth", {
      ID: text(),
      Name: text(),
      Address: text(),
      SerfStatus: text(),
      Version: text(),
      Leader: bool(),
      LastContact: duration({ output: "string" }),
      LastTerm: int(),
      LastIndex: int(),
      Healthy: bool(),
      Voter: bool(),
      StableSince: text(),
      ...CONDITION,
    }),
  ),
  Backup: omitEmpty(pointer(BackupStatus)),
  // Only from 80 % of the quota on.
  Storage: omitEmpty(pointer(StorageUsage)),
});

const FeatureGates = list(struct("FeatureGate", { Name: text() }));

const AUTOPILOT_STATE = struct("AutopilotState", {
  Healthy: bool(),
  FailureTolerance: int({ description: "Servers that can fail without losing the quorum" }),
  OptimisticFailureTolerance: int({ description: "The same number" }),
  Servers: map(
    struct("AutopilotServer", {
      ID: text(),
      Name: text(),
      Address: text(),
      NodeStatus: text({ description: "alive, failed or left" }),
      Version: text(),
      LastContact: duration({ output: "string" }),
      LastTerm: int(),
      LastIndex: int(),
      Healthy: bool(),
      StableSince: text(),
      ReadReplica: bool(),
      Status: text({ description: "leader, voter or non-voter" }),
      Meta: map(text(), { description: "Metadata of the node" }),
      NodeType: text({ description: "voter or read-replica" }),
      ...CONDITION,
    }),
    { description: "By ID" },
  ),
  Leader: text({ description: "ID of the leader" }),
  Voters: list(text(), { description: "IDs of the voters" }),
  ReadReplicas: omitEmpty(list(text(), { description: "IDs of the read replicas" })),
});

const Transferred = struct("RaftTransferLeaderReply", { Success: bool() });

const raftBody = jsonBody(RaftConfiguration);
const transferredBody = jsonBody(Transferred);
const autopilotBody = jsonBody(AutopilotConfig);
const replicationsBody = jsonBody(list(KvReplicationState));
const backupBody = jsonBody(BackupStatus);
const healthBody = jsonBody(OperatorHealth);
const stateBody = jsonBody(AUTOPILOT_STATE);
const writtenBody = jsonBody(bool());
const CONFIG_BODY = {
  unknown: "refuse",
  errorPrefix: "Error parsing autopilot config: ",
} as const;
const readWithDefaults = jsonBodyReader(AutopilotConfig, {
  ...CONFIG_BODY,
  initial: DEFAULT_AUTOPILOT,
});
const readWithZeros = jsonBodyReader(AutopilotConfig, CONFIG_BODY);
const readConfig = (request: HttpRequest) =>
  (request.follows("defaults of autopilot") ? readWithDefaults : readWithZeros)(request);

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

/** Returns the servers for a stale read while there is no leader, which alone knows their health; otherwise undefined. */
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

async function getReplicationStatus(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  return respond(
    replicationsBody(await request.context.delegate.call("Operator.Replications", args)),
  );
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

const featuresBody = jsonBody(FeatureGates);

async function listFeatureGates(request: HttpRequest): Promise<HttpResponse> {
  // The servers of both programs check `operator:read` for this method.
  await request.context.delegate.call("Operator.RaftGetConfiguration", queryOptions(request));
  return respond(featuresBody([]));
}

const verificationBody = jsonBody(Verification);

async function verifyReplicas(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  return respond(verificationBody(await request.context.delegate.call("Operator.Verify", args)));
}

const TAG = "Operator";

/** In Consul since version 1.14. */
const transfer: Operation = {
  summary: "Transfer the leadership to another server",
  permission: "by-server",
  query: {
    ...DC_PARAMETERS,
    id: { description: "ID of the new leader; default: the most up-to-date server", type: "text" },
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
        id: { description: "ID of the server", type: "text" },
        address: { description: "Address of the server, instead of its ID", type: "text" },
      },
      responses: {
        ...EMPTY_SUCCESS,
        400: { description: "Exactly one of id and address is required" },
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
      summary: "Replace the Autopilot configuration; omitted fields become zero",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        cas: { description: "Check-and-set: only if the ModifyIndex is this", type: "integer" },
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
      summary: "Get the status of the replication of keys, config entries and intentions",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: {
        200: {
          description: "One for each replicate block, and two more in a secondary datacenter",
          schema: list(KvReplicationState),
        },
      },
      handle: getReplicationStatus,
    },
  }),
  defineRoute("/v1/operator/verify", TAG, {
    scope: "cluster",
    priority: "liveness",
    audit: auditKind("state"),
    PUT: {
      summary: "Compare the state of all servers, and repair those that differ from a majority",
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
      summary: "Get the age of the newest backup, and the last error",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The state of scheduled backups", schema: BackupStatus } },
      handle: getBackupStatus,
    },
  }),
  defineRoute("/v1/operator/storage", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the size of the state, and the storage quota",
      description: "Both are 0 if the leader runs Consul.",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The numbers of the leader", schema: StorageUsage } },
      handle: getStorageUsage,
    },
  }),
  defineRoute("/v1/operator/reports", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the condition, the free disk space and the certificates of each server",
      description: "Needs no leader. Waits at most 2 seconds for each server.",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "The reports", schema: ServerReports } },
      handle: listReports,
    },
  }),
  /** In Consul since version 2.1. */
  defineRoute("/v1/operator/features", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "List the feature gates",
      description: "Rollcall has none.",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "An empty list", schema: FeatureGates } },
      handle: listFeatureGates,
    },
  }),
  /** In Consul since version 1.9. */
  defineRoute("/v1/operator/autopilot/state", TAG, {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the state of the servers as Autopilot knows it",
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
      summary: "Get the health of the servers",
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
