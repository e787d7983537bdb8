/**
 * Reads what `rollcall status` needs from the HTTP API, within one deadline. Each request can fail
 * on its own.
 */
import type {
  ACLReplicationStatus,
  BackupStatus,
  CatalogSummary,
  KvReplicationState,
  Member,
  OperatorHealthReply,
  Peering,
  StorageUsage,
} from "@rollcall/client";
import { messageOf } from "../../errors/index.ts";
import type { ServerReports } from "../../model/index.ts";
import { deadlineSignal, type Clock } from "../../platform/index.ts";
import { ApiClient, type ApiResponse } from "../api/api-client.ts";
import { readApiConfig } from "../api/api-config.ts";
import type { CommandContext } from "../command.ts";

/** A response, or the reason why there is none. `isPartial`: the token may not see all of it. */
export type Fact<T> =
  | Readonly<{ value: T; isPartial: boolean; error?: undefined }>
  | Readonly<{ value?: undefined; isPartial?: undefined; error: string; httpStatus?: number }>;

export interface Facts {
  /** The datacenter that the facts describe, if the agent belongs to another datacenter. */
  readonly remoteDatacenter: string | undefined;
  readonly nowWallMs: number;
  /** The address of the leader; "" without one. */
  readonly leader: Fact<string>;
  readonly members: Fact<readonly Member[]>;
  readonly reports: Fact<ServerReports>;
  readonly catalog: Fact<CatalogSummary>;
  readonly health: Fact<OperatorHealthReply>;
  readonly backup: Fact<BackupStatus>;
  readonly storage: Fact<StorageUsage>;
  readonly peerings: Fact<readonly Peering[] | null>;
  /** All datacenters that the agent's servers know, including their own, sorted by name. */
  readonly datacenters: Fact<readonly DatacenterFacts[]>;
}

export interface DatacenterFacts {
  readonly name: string;
  readonly leader: Fact<string>;
  readonly acls: Fact<ACLReplicationStatus>;
  readonly replications: Fact<readonly KvReplicationState[] | null>;
}

/**
 * The HTTP status with which autopilot's endpoint sends a complete response in which a server is
 * unhealthy.
 */
const UNHEALTHY = 429;

/**
 * The share of the timeout within which another datacenter must name its leader. A request to a
 * datacenter that has just failed gets no response until gossip has noticed the failure.
 */
const PROBE_SHARE = 0.4;

/** The error of an agent or a server without ACLs. */
export const ACLS_DISABLED = "ACL support disabled";

interface ReadOptions {
  /** "" selects the datacenter of the agent. */
  readonly dc?: string;
  readonly isStale?: boolean;
  /** An earlier deadline than that of the command. */
  readonly deadline?: Deadline;
}
type Read = <T>(path: string, options?: ReadOptions) => Promise<Fact<T>>;

interface Deadline extends Disposable {
  readonly signal: AbortSignal;
  /** Resolves with an error when the time is over. */
  readonly late: Promise<Fact<never>>;
}

function startDeadline(clock: Clock, timeoutMs: number): Deadline {
  const deadline = deadlineSignal(clock, timeoutMs, { countsPauses: true });
  const { signal } = deadline;
  const late = new Promise<Fact<never>>((resolve) => {
    const error = `No response within ${Math.round(timeoutMs) / 1000} s`;
    signal.addEventListener("abort", () => resolve({ error }));
  });
  return { signal, late, [Symbol.dispose]: () => deadline[Symbol.dispose]() };
}

function createReader(api: ApiClient, overall: Deadline): Read {
  return <T>(path: string, options: ReadOptions = {}): Promise<Fact<T>> => {
    const { dc = "", isStale, deadline = overall } = options;
    const query: [string, string][] = dc === "" ? [] : [["dc", dc]];
    if (isStale) query.push(["stale", ""]);
    const reading = api
      .send({ method: "GET", path: `/v1/${path}`, query, signal: overall.signal })
      .then(toFact<T>)
      .catch((error: unknown) => ({ error: messageOf(error) }));
    return Promise.race([overall.late, deadline.late, reading]);
  };
}

/**
 * Reads a fact only if there is a leader. Without one, the agent would delay the request for
 * seconds before it fails.
 */
async function ifLeader<T>(
  leader: Promise<Fact<string>>,
  read: () => Promise<Fact<T>>,
): Promise<Fact<T>> {
  const { value, error } = await leader;
  return value ? read() : { error: error ?? "Only a leader knows this" };
}

/**
 * Reads the facts about the datacenter of `-datacenter` or of the agent, as far as they arrive
 * within `timeoutMs`.
 *
 * @throws {RollcallError} if the settings of the connection are invalid
 */
export async function readFacts(context: CommandContext, timeoutMs: number): Promise<Facts> {
  const { platform, flags } = context;
  const config = await readApiConfig(context);
  // Each request selects its datacenter, because some of them go to the other datacenters.
  const query = config.query.filter(([name]) => name !== "dc");
  using api = new ApiClient({ ...config, query }, platform, context.setAdvice);
  using deadline = startDeadline(platform.clock, timeoutMs);
  const read = createReader(api, deadline);
  const dc = flags.text("datacenter");

  const leader = read<string>("status/leader", { dc });
  const readFromLeader = <T>(path: string) => ifLeader(leader, () => read<T>(path, { dc }));
  const ownMembers = read<readonly Member[]>("agent/members");
  const reports = read<ServerReports>("operator/reports", { dc });
  const names = read<readonly string[]>("catalog/datacenters");
  const catalog = leader.then(({ value }) =>
    read<CatalogSummary>("internal/ui/summary", { dc, isStale: !value }),
  );
  const health = readFromLeader<OperatorHealthReply>("operator/autopilot/health");
  const backup = readFromLeader<BackupStatus>("operator/backup");
  const storage = readFromLeader<StorageUsage>("operator/storage");
  const peerings = readFromLeader<readonly Peering[] | null>("peerings");
  const datacenters = readDatacenters(read, {
    clock: platform.clock,
    probeMs: PROBE_SHARE * timeoutMs,
    dc,
    names,
    leader,
    ownMembers,
  });

  const own = (await ownMembers).value?.[0]?.Tags?.["dc"] ?? (await names).value?.[0];
  const remoteDatacenter = dc === "" || dc === own ? undefined : dc;
  const facts: Facts = {
    remoteDatacenter,
    leader: await leader,
    members: await ownMembers,
    reports: await reports,
    catalog: await catalog,
    health: await health,
    backup: await backup,
    storage: await storage,
    peerings: await peerings,
    datacenters: await datacenters,
    nowWallMs: platform.clock.wallMs(),
  };
  const isAnonymous = config.headers["X-Consul-Token"] === undefined;
  return markPartialLists(withoutLocalFacts(facts), { isAnonymous });
}

interface DatacentersOptions {
  readonly clock: Clock;
  /** The time within which each of the other datacenters must name its leader. */
  readonly probeMs: number;
  /** The datacenter of `leader`; "" for that of the agent. */
  readonly dc: string;
  readonly leader: Promise<Fact<string>>;
  /** The names of all datacenters, beginning with that of the agent. */
  readonly names: Promise<Fact<readonly string[]>>;
  readonly ownMembers: Promise<Facts["members"]>;
}

async function readDatacenters(
  read: Read,
  options: DatacentersOptions,
): Promise<Facts["datacenters"]> {
  const names = await options.names;
  if (names.error !== undefined) return names;
  // Without ACLs, the agent would log an error for each request about their replication.
  const hasAcls = !(await options.ownMembers).value?.some(isServerWithoutAcls);
  const asked = options.dc || names.value[0];

  using deadline = startDeadline(options.clock, options.probeMs);
  const all = names.value.toSorted().map((dc) => {
    const leader = dc === asked ? options.leader : read<string>("status/leader", { dc, deadline });
    return readDatacenter(read, { dc, leader, hasAcls });
  });
  return { value: await Promise.all(all), isPartial: false };
}

/** Reads one request after the other, so that each datacenter needs only one connection. */
async function readDatacenter(
  read: Read,
  {
    dc,
    leader,
    hasAcls,
  }: Readonly<{ dc: string; leader: Promise<Fact<string>>; hasAcls: boolean }>,
): Promise<DatacenterFacts> {
  const readFromLeader = <T>(path: string) => ifLeader(leader, () => read<T>(path, { dc }));
  return {
    name: dc,
    leader: await leader,
    acls: hasAcls ? await readFromLeader("acl/replication") : { error: ACLS_DISABLED },
    replications: await readFromLeader("operator/replication"),
  };
}

/** Removes the facts that describe the agent's datacenter, if the command asks about another. */
function withoutLocalFacts(facts: Facts): Facts {
  const { remoteDatacenter, reports } = facts;
  if (remoteDatacenter === undefined) return facts;
  const local = { error: `Only an agent of ${remoteDatacenter} knows this` };
  // An agent of Consul, which has no reports, ignores the datacenter of a request for peerings.
  const isConsul = reports.error !== undefined && reports.httpStatus === 404;
  return { ...facts, members: local, peerings: isConsul ? local : facts.peerings };
}

/** Marks the lists of which the token may see only a part. */
function markPartialLists(facts: Facts, { isAnonymous }: { readonly isAnonymous: boolean }): Facts {
  const { leader, members, reports, catalog } = facts;
  // An agent does not mark a filtered list for an anonymous caller, so the report of the servers
  // decides too. We assume a filter if that report is denied, or if a working cluster that may have
  // ACLs gives none, as with Consul servers. A list without any node also shows a filter, because
  // the servers are nodes.
  const isDenied = reports.error !== undefined && reports.httpStatus === 403;
  const mayHaveAcls = !members.value?.some(isServerWithoutAcls);
  const seesAll = !(isAnonymous && (isDenied || (mayHaveAcls && Boolean(leader.value))));
  const { MayReadAllNodes = seesAll, MayReadAllServices = seesAll } = reports.value ?? {};
  return {
    ...facts,
    members: partialIf(members, (all) => !MayReadAllNodes || all.length === 0),
    catalog: partialIf(
      catalog,
      ({ Nodes }) => !MayReadAllNodes || !MayReadAllServices || !Nodes?.length,
    ),
  };
}

const isServerWithoutAcls = ({ Tags }: Member): boolean =>
  Tags?.["role"] === "consul" && Tags["acls"] === "0";

const partialIf = <T>(fact: Fact<T>, isPartial: (value: T) => boolean): Fact<T> =>
  fact.error === undefined && isPartial(fact.value) ? { ...fact, isPartial: true } : fact;

function toFact<T>({ status, body, headers }: ApiResponse): Fact<T> {
  if (status === 200 || (status === UNHEALTHY && body.startsWith("{"))) {
    const isPartial = headers.get("x-consul-results-filtered-by-acls") === "true";
    return { value: JSON.parse(body) as T, isPartial };
  }
  const permission = /lacks permission '(.*?)'/.exec(body)?.[1];
  const denial = permission && `The token may not see this: it needs ${permission}`;
  const text = status === 404 ? "The agent is too old to report this" : body.trim();
  return {
    error: denial ?? (text || `The agent responded with status ${status}`),
    httpStatus: status,
  };
}
