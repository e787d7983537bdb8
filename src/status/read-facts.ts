/**
 * Reads the facts of `rollcall status` from the HTTP API, within one deadline. Each request can
 * fail on its own. The caller provides the requests and the clock, so that the command line, a
 * server that asks its own API, and a browser can all use this file.
 */
import type {
  BackupStatus,
  CatalogSummary,
  Member,
  OperatorHealthReply,
  Peering,
  ServerReports,
  ServiceNode,
  StorageUsage,
} from "@rollcall/client";
import { classifyError } from "../errors/index.ts";
import {
  isUnsupported,
  NEEDS_LEADER,
  type DatacenterFacts,
  type Fact,
  type Facts,
} from "./facts.ts";

/** A request for the HTTP API, with the method GET. */
export interface FactRequest {
  /** The path without a query, such as `/v1/status/leader`. */
  readonly path: string;
  readonly query: readonly (readonly [name: string, value: string])[];
  /** Aborts when the reader no longer waits for the response. */
  readonly signal: AbortSignal;
}

export interface FactResponse {
  readonly status: number;
  readonly body: string;
  /** The reader passes names in lower case. */
  readonly headers: { get(name: string): string | null | undefined };
}

export interface FactReaderOptions {
  /** Sends a request with the caller's token. It rejects only if there is no response at all. */
  readonly get: (request: FactRequest) => Promise<FactResponse>;
  /** The `Clock` of platform/ fits. */
  readonly clock: {
    wallMs(): number;
    after(delayMs: number, fire: () => void): Disposable;
  };
  /** Whether `get` sends no token. An agent does not tell such a caller that a list is filtered. */
  readonly isAnonymous: boolean;
  /** The datacenter to judge. Default: that of the agent. */
  readonly datacenter?: string;
}

export interface ReadFactsOptions {
  /** The time after which a missing response becomes an error in its fact. */
  readonly timeoutMs: number;
  /** The summary of the catalog, if the caller watches it. The reader then requests none. */
  readonly catalog?: Fact<CatalogSummary>;
  /** The facts about all datacenters, if the caller reads them itself, with `readLink`. */
  readonly datacenters?: Facts["datacenters"];
}

/** The results of one reading. Neither promise rejects. */
export interface PendingFacts {
  /**
   * The facts without a wait for other datacenters. In a federation, `datacenters` is that of the
   * reader's last complete reading, and an error before the first one.
   */
  readonly early: Promise<Facts>;
  /** All facts. A datacenter that has just failed delays them by 40 % of the timeout. */
  readonly complete: Promise<Facts>;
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

interface ReadOptions<T> {
  /** "" selects the datacenter of the agent. */
  readonly dc?: string;
  readonly isStale?: boolean;
  /** An earlier deadline than that of the whole reading. */
  readonly deadline?: Deadline;
  readonly parse?: (body: string) => T;
}
type Read = <T>(path: string, options?: ReadOptions<T>) => Promise<Fact<T>>;

/** Resolves with an error when the time is over. */
type Deadline = Promise<Fact<never>>;

/** Runs `work` with a deadline, and stops the timer afterward. */
async function withDeadline<T>(
  clock: FactReaderOptions["clock"],
  timeoutMs: number,
  work: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  const error = `No response within ${Math.round(timeoutMs) / 1000} s`;
  let timer: Disposable | undefined;
  const deadline: Deadline = new Promise((resolve) => {
    timer = clock.after(timeoutMs, () => resolve({ error }));
  });
  try {
    return await work(deadline);
  } finally {
    timer?.[Symbol.dispose]();
  }
}

function createRead(get: FactReaderOptions["get"], overall: Deadline): Read {
  return async <T>(path: string, options: ReadOptions<T> = {}): Promise<Fact<T>> => {
    const { dc = "", isStale, deadline = overall, parse = JSON.parse } = options;
    const query: [string, string][] = dc === "" ? [] : [["dc", dc]];
    if (isStale) query.push(["stale", ""]);

    const request = new AbortController();
    const send = async (): Promise<Fact<T>> => {
      try {
        return toFact<T>(await get({ path: `/v1/${path}`, query, signal: request.signal }), parse);
      } catch (error) {
        return { error: error instanceof Error ? error.message : String(error) };
      }
    };
    const late = Promise.race([overall, deadline]);
    const fact = await Promise.race([late.then(() => undefined), send()]);
    if (fact !== undefined) return fact;
    request.abort();
    return await late;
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
  return value ? read() : { error: error ?? NEEDS_LEADER };
}

/**
 * Reads the facts about one datacenter. A caller that reads repeatedly should keep its reader:
 * while the catalog does not change, the servers do not summarize it again, and the reader returns
 * the same object, so the rules do not evaluate it again either.
 */
export class FactReader {
  readonly #options: FactReaderOptions;
  #catalog: Readonly<{ body: string; value: CatalogSummary }> | undefined;
  #datacenters: Facts["datacenters"] = { error: "The other datacenters have not responded yet" };

  constructor(options: FactReaderOptions) {
    this.#options = options;
  }

  read(options: ReadFactsOptions): PendingFacts {
    const { get, clock } = this.#options;
    let setEarly: (facts: Promise<Facts>) => void;
    const early = new Promise<Facts>((resolve) => (setEarly = resolve));
    const complete = withDeadline(clock, options.timeoutMs, (deadline) => {
      const pending = this.#start(createRead(get, deadline), options);
      setEarly(pending.early);
      return pending.complete;
    });
    return { early, complete };
  }

  /**
   * Reads only the leader and the replication of the reader's datacenter. A caller that reads each
   * datacenter in this way can show one without a wait for the others.
   */
  readLink(options: Readonly<{ timeoutMs: number; hasAcls: boolean }>): Promise<DatacenterFacts> {
    const { get, clock, datacenter: dc = "" } = this.#options;
    return withDeadline(clock, options.timeoutMs, (deadline) => {
      const read = createRead(get, deadline);
      const leader = read<string>("status/leader", { dc });
      return readDatacenter(read, { dc, leader, hasAcls: options.hasAcls });
    });
  }

  #start(read: Read, options: ReadFactsOptions): PendingFacts {
    const { clock, isAnonymous, datacenter: dc = "" } = this.#options;
    const leader = read<string>("status/leader", { dc });
    const readFromLeader = <T>(path: string) => ifLeader(leader, () => read<T>(path, { dc }));
    const ownMembers = read<readonly Member[]>("agent/members");
    const reports = read<ServerReports>("operator/reports", { dc });
    const names = read<readonly string[]>("catalog/datacenters");
    const parse = (body: string) => this.#parseCatalog(body);
    const catalog = leader.then(
      async ({ value }) =>
        options.catalog ?? (await read("internal/ui/summary", { dc, isStale: !value, parse })),
    );
    const health = readFromLeader<OperatorHealthReply>("operator/autopilot/health");
    const backup = readFromLeader<BackupStatus>("operator/backup");
    const storage = readFromLeader<StorageUsage>("operator/storage");
    const peerings = readFromLeader<readonly Peering[] | null>("peerings");
    const probeMs = PROBE_SHARE * options.timeoutMs;
    const datacenters = options.datacenters
      ? Promise.resolve(options.datacenters)
      : readDatacenters(read, { clock, probeMs, dc, names, leader, ownMembers });

    const collect = async (): Promise<Facts> => {
      const own = (await ownMembers).value?.[0]?.Tags?.["dc"] ?? (await names).value?.[0];
      const isFederation = ((await names).value?.length ?? 0) > 1;
      const facts: Facts = {
        remoteDatacenter: dc === "" || dc === own ? undefined : dc,
        leader: await leader,
        members: await ownMembers,
        reports: await reports,
        catalog: await catalog,
        health: await health,
        backup: await backup,
        storage: await storage,
        peerings: await peerings,
        datacenters: isFederation ? this.#datacenters : await datacenters,
        nowWallMs: clock.wallMs(),
      };
      return markPartialLists(withoutLocalFacts(facts), { isAnonymous });
    };
    const early = collect();
    const complete = datacenters.then(async (all) => {
      this.#datacenters = all;
      return { ...(await early), datacenters: all };
    });
    return { early, complete };
  }

  /**
   * Compares the text instead of the index, because a changed policy changes the text that a token
   * gets for the same index.
   */
  #parseCatalog(body: string): CatalogSummary {
    if (this.#catalog?.body !== body) {
      this.#catalog = { body, value: JSON.parse(body) as CatalogSummary };
    }
    return this.#catalog.value;
  }
}

interface DatacentersOptions {
  readonly clock: FactReaderOptions["clock"];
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

  return await withDeadline(options.clock, options.probeMs, async (deadline) => {
    const all = names.value.toSorted().map((dc) => {
      const leader =
        dc === asked ? options.leader : read<string>("status/leader", { dc, deadline });
      return readDatacenter(read, { dc, leader, hasAcls });
    });
    return { value: await Promise.all(all), isPartial: false };
  });
}

const ACLS_DISABLED = { error: "ACL support disabled", reason: "acls-disabled" } as const;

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
  const facts: DatacenterFacts = {
    name: dc,
    leader: await leader,
    acls: hasAcls ? await readFromLeader("acl/replication") : ACLS_DISABLED,
    replications: await readFromLeader("operator/replication"),
  };
  if (!isUnsupported(facts.replications)) return facts;
  const servers = await readFromLeader<readonly ServiceNode[]>("catalog/service/consul");
  return { ...facts, consulServers: servers.value ?? [] };
}

/** Removes the facts that describe the agent's datacenter, if the caller asks about another. */
function withoutLocalFacts(facts: Facts): Facts {
  const { remoteDatacenter, reports } = facts;
  if (remoteDatacenter === undefined) return facts;
  const local = { error: `Only an agent in ${remoteDatacenter} can report this` };
  // An agent of Consul, which has no reports, ignores the datacenter of a request for peerings.
  const isConsul = reports.error !== undefined && reports.httpStatus === 404;
  return { ...facts, members: local, peerings: isConsul ? local : facts.peerings };
}

/** Marks the lists of which the token may see only a part. */
function markPartialLists(facts: Facts, { isAnonymous }: { readonly isAnonymous: boolean }): Facts {
  const { leader, members, reports, catalog } = facts;
  // An agent does not mark a filtered list for an anonymous caller, so the token's permissions
  // decide too. If neither the servers nor the agent report them, as with Consul, we assume a
  // filter in a working cluster that may have ACLs. A list without any node also shows a filter,
  // because the servers are nodes.
  const isDenied = reports.error !== undefined && reports.httpStatus === 403;
  const mayHaveAcls = !members.value?.some(isServerWithoutAcls);
  const seesAll = !(isAnonymous && (isDenied || (mayHaveAcls && Boolean(leader.value))));
  const {
    MayReadAllNodes = members.readsAll?.includes("node") ?? seesAll,
    MayReadAllServices = members.readsAll?.includes("service") ?? seesAll,
  } = reports.value ?? {};
  const isAssumed = !seesAll && reports.value === undefined && members.readsAll === undefined;
  const partialIf = <T>(fact: Fact<T>, isPartial: (value: T) => boolean): Fact<T> =>
    fact.error === undefined && isPartial(fact.value)
      ? { ...fact, isPartial: true, isAssumed }
      : fact;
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

function toFact<T>({ status, body, headers }: FactResponse, parse: (body: string) => T): Fact<T> {
  if (status === 200 || (status === UNHEALTHY && body.startsWith("{"))) {
    const isPartial = headers.get("x-consul-results-filtered-by-acls") === "true";
    const readsAll = headers.get("x-rollcall-reads-all")?.split(",");
    return { value: parse(body), isPartial, ...(readsAll && { readsAll }) };
  }
  const { reason, missingPermission } = classifyError(body);
  const permission = missingPermission?.access;
  const denial = permission && `The token cannot see this: it needs ${permission}`;
  const text = status === 404 ? "The agent is too old to report this" : body.trim();
  return {
    error: denial ?? (text || `The agent responded with status ${status}`),
    httpStatus: status,
    ...(reason && { reason }),
    ...(permission && { missingPermission: permission }),
  };
}
