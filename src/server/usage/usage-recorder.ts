/**
 * Turns the calls that a server receives into rows. Unknown tokens, denied calls and names that do
 * not exist create none, except for lost services, whose callers an operator must find.
 */
import type { Authorizer, ResolvedToken } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { LostService, PreparedQuery } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { PoolMember } from "../../rpc/index.ts";
import { LISTING, listingOfNode, type UsageSink, type UsingCall } from "../../rpc/top/index.ts";
import type { TokenResolver } from "../access/index.ts";
import type { Store } from "../state/index.ts";
import { ExpiringTokens } from "./expiring-tokens.ts";
import { LostServices } from "./lost-services.ts";
import type { SavedLoss } from "./table-text.ts";
import { dayOf, kindAndName, MANY, RESOLUTION_MS, VISIT } from "./usage-table.ts";
import type { LastUse, UsageTable } from "./usage-table.ts";

/** The start of the subject of a lookup. */
const SERVICE = "service ";
const LOCAL_SOURCES: ReadonlySet<string> = new Set(["", "127.0.0.1", "::1"]);

/**
 * The token that made a call. If it has no authorizer, each call that has not failed counts as
 * allowed.
 */
type Caller = Pick<ResolvedToken, "accessor"> & { readonly authorizer?: Authorizer };
const WITHOUT_ACLS: Caller = { accessor: "" };
/**
 * The caller of every call in a secondary datacenter without token replication. Its tokens are not
 * told apart, because the server would have to ask the primary datacenter for each accessor.
 */
const UNRESOLVED: Caller = { accessor: MANY };

/**
 * Returns whether the rules allow the name of a subject. A token can also read single keys of a
 * group for which this is false.
 */
function mayRead(authorizer: Authorizer, subject: string): boolean {
  if (subject.startsWith(LISTING)) return authorizer.allowsAny("service", "read");
  const resource = subject.startsWith(SERVICE) ? "service" : "key";
  return authorizer.allows(resource, subject.slice(subject.indexOf(" ") + 1), "read");
}

interface UsageRecorderOptions {
  readonly clock: Clock;
  readonly store: Store;
  readonly table: UsageTable;
  readonly datacenter: string;
  readonly nodeName: string;
  /** Resolves the secrets of calls to tokens. Undefined if access control is disabled. */
  readonly tokens: TokenResolver | undefined;
}

export class UsageRecorder implements UsageSink {
  /**
   * The number of the current round; `recordWaiting` starts the next one. The rows of the calls
   * that are waiting now have it as their `watchRound`. Rows from other servers have 0 or 1.
   */
  round = 2;
  /** It must observe the store. */
  readonly lostServices: LostServices;
  /** It must observe the store too. */
  readonly expiringTokens: ExpiringTokens;
  readonly #options: UsageRecorderOptions;
  readonly #waiting = new Set<UsingCall>();
  /**
   * The live members at each IP address, in the form `node NAME` that rows have for their agent.
   */
  readonly #agents = new Map<string, readonly string[]>();
  readonly #ownAgent: string;

  constructor(options: UsageRecorderOptions) {
    this.#options = options;
    this.lostServices = new LostServices(options.clock, options.store);
    this.expiringTokens = new ExpiringTokens(options.clock, options.store, options.table);
    this.#ownAgent = `node ${options.nodeName}`;
  }

  start(call: UsingCall): void {
    if (!call.isWaiting) return;
    this.#waiting.add(call);
    this.#record(call, false);
  }

  end(call: UsingCall, isDenied = false): void {
    if (call.isWaiting) this.#waiting.delete(call);
    this.#record(call, isDenied);
  }

  /** Starts a round, and records each waiting call again. The caller may wait at each step. */
  *recordWaiting(): Generator<void, void> {
    this.round += 1;
    // A copy, because the calls that start meanwhile could keep the loop from ending.
    for (const call of Array.from(this.#waiting)) yield this.#record(call, false);
  }

  /** Returns the services that have lost their last instance, and are still looked up here. */
  listLostServices(): LostService[] {
    return this.lostServices.list(() => this.#watchedLostServices());
  }

  /** Returns all lost services, with the waiting calls counted as lookups. */
  saveLostServices(): SavedLoss[] {
    this.listLostServices();
    return this.lostServices.save();
  }

  *#watchedLostServices(): Generator<string> {
    for (const call of this.#waiting) {
      if (call.datacenter !== "" && call.datacenter !== this.#options.datacenter) continue;
      for (const subject of call.subjects) {
        const name = this.#lostServiceOf(call, subject);
        if (name === undefined) continue;
        const caller = this.#callerOf(call.token);
        if (caller !== undefined && caller.authorizer?.allows("service", name, "read") !== false) {
          yield name;
        }
      }
    }
  }

  /** Returns the service of a subject, if it has lost its last instance and a client asks. */
  #lostServiceOf(call: UsingCall, subject: string): string | undefined {
    if (call.isVisit || call.isRefresh || !subject.startsWith(SERVICE)) return undefined;
    const name = subject.slice(SERVICE.length);
    return this.lostServices.find(name) === undefined ? undefined : name;
  }

  #noteLostService(call: UsingCall, { authorizer }: Caller, subject: string): void {
    const name = this.#lostServiceOf(call, subject);
    if (name !== undefined && authorizer?.allows("service", name, "read") !== false) {
      this.lostServices.noteLookup(name);
    }
  }

  /** Returns whether the state has the subject of a row, such as `service web`. */
  exists(subject: string): boolean {
    const [kind, name] = kindAndName(subject);
    if (kind === "service") return this.#options.store.view().serviceName(name) !== undefined;
    if (kind === LISTING) return this.#findListing(WITHOUT_ACLS, name) !== undefined;
    if (kind !== "query") return this.#findKeys(WITHOUT_ACLS, kind, name) !== undefined;
    try {
      return this.#options.store.view().resolveQuery(name) !== undefined;
    } catch (error) {
      // A template matches the name, although it cannot be filled in.
      if (error instanceof RollcallError) return true;
      throw error;
    }
  }

  memberChanged({ name, address, status }: PoolMember): void {
    const agent = `node ${name}`;
    const others = this.#agents.get(address)?.filter((one) => one !== agent) ?? [];
    const all = status === "alive" ? [...others, agent] : others;
    if (all.length === 0) this.#agents.delete(address);
    else this.#agents.set(address, all);
  }

  #agentOf(source: string | undefined): string {
    if (source === undefined) return "";
    const agents = this.#agents.get(source);
    if (agents === undefined && LOCAL_SOURCES.has(source)) return this.#ownAgent;
    return (agents?.length === 1 ? agents[0] : undefined) ?? `address ${source}`;
  }

  #callerOf(secret: string): Caller | undefined {
    const { tokens } = this.#options;
    if (tokens === undefined) return WITHOUT_ACLS;
    return tokens.hasTokens ? tokens.peek(secret) : UNRESOLVED;
  }

  #record(call: UsingCall, isDenied: boolean): void {
    const sender = this.#callerOf(call.token);
    if (sender === undefined) return this.expiringTokens.noteRefusal(call.token);
    // The token of an agent need not read the services whose lookups the agent reports.
    const isTrusted = call.isReport === true && sender.authorizer?.allowsAny("node", "write");
    const caller: Caller = isTrusted ? { accessor: sender.accessor } : sender;
    const { accessor, authorizer } = caller;
    const { table, datacenter } = this.#options;
    const agent = this.#agentOf(call.source);
    const isLocal = call.datacenter === "" || call.datacenter === datacenter;
    let hasRow = false;
    if (isLocal && !isDenied) {
      for (const subject of call.subjects) {
        if (subject === "" || (call.isVisit && subject.startsWith(LISTING))) continue;
        this.#noteLostService(call, caller, subject);
        // Only a plain call can renew an existing row. A prepared query can lead to another service
        // each time, and a visit in the web UI has a row of its own.
        const isPlain = !call.isVisit && !subject.startsWith("query ");
        const use = isPlain ? table.find(accessor, agent, subject) : undefined;
        const isKnown = use !== undefined && this.#renew(call, use, subject, authorizer);
        if (isKnown || this.#addSubject(call, caller, agent, subject)) hasRow = true;
      }
    }
    if (!hasRow) this.#addToken(call, sender, agent);
  }

  /**
   * Updates a row that was already used today, which is the usual case. Returns false if the call
   * needs all checks of a new row. It does not search the state for the subject, because that
   * search would be a third of the cost of recording. So the calls for a deleted subject still
   * count until the end of the day.
   */
  #renew(call: UsingCall, use: LastUse, subject: string, authorizer?: Authorizer): boolean {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    if (dayOf(nowMs) !== dayOf(use.lastMs)) return false;
    if (nowMs - use.lastMs >= RESOLUTION_MS) {
      if (authorizer !== undefined && !mayRead(authorizer, subject)) return false;
      use.lastMs = nowMs;
      use.isDns = call.isDns;
    }
    if (call.isWaiting && this.#waiting.has(call)) use.watchRound = this.round;
    return true;
  }

  #add(call: UsingCall, accessor: string, agent: string, used: string): void {
    const subject = call.isVisit && used !== "" ? VISIT + used : used;
    const use = this.#options.table.find(accessor, agent, subject);
    if (use !== undefined && this.#renew(call, use, subject)) return;
    const lastMs = Math.floor(this.#options.clock.wallMs());
    const watchRound = this.#waiting.has(call) ? this.round : 0;
    const { isDns } = call;
    this.#options.table.add({ accessor, agent, subject, lastMs, days: 1n, isDns, watchRound });
  }

  #addToken(call: UsingCall, caller: Caller | undefined, agent: string): void {
    if (caller?.authorizer !== undefined) this.#add(call, caller.accessor, agent, "");
  }

  /**
   * Records that a call has used a subject, such as a service or a key. Returns false if the
   * subject does not exist, or the caller may not read it.
   */
  #addSubject(call: UsingCall, caller: Caller, agent: string, subject: string): boolean {
    const [kind, name] = kindAndName(subject);
    if (kind === "query") return this.#addQuery(call, caller, agent, name);
    if (kind === LISTING) {
      const listing = this.#findListing(caller, name);
      if (listing !== undefined) this.#add(call, caller.accessor, agent, listing);
      return listing !== undefined;
    }
    const found =
      kind === "service" ? this.#findService(caller, name) : this.#findKeys(caller, kind, name);
    if (found !== undefined) this.#add(call, caller.accessor, agent, `${kind} ${found}`);
    return found !== undefined;
  }

  /** Returns the name as the catalog spells it, because lookups ignore case. */
  #findService({ authorizer }: Caller, asked: string): string | undefined {
    const name = this.#options.store.view().serviceName(asked) ?? this.lostServices.find(asked);
    return authorizer?.allows("service", asked, "read") === false ? undefined : name;
  }

  /**
   * Returns the subject of a listing, unless the caller can have seen nothing in it.
   *
   * @param asked the name or the ID of a node; "" for all nodes
   */
  #findListing({ authorizer }: Caller, asked: string): string | undefined {
    const readsServices = authorizer?.allowsAny("service", "read") !== false;
    if (asked === "") return readsServices ? LISTING : undefined;
    const node = this.#options.store.view().nodeByNameOrId(asked)?.Node;
    if (node === undefined) return undefined;
    // An agent reports the listings of its clients with its own token, which may read no service.
    return readsServices || authorizer?.allows("node", node, "write")
      ? listingOfNode(node)
      : undefined;
  }

  #findKeys({ authorizer }: Caller, kind: string, name: string): string | undefined {
    const view = this.#options.store.view();
    const isFound =
      kind === "key" && !name.endsWith("/")
        ? view.key(name) !== undefined && authorizer?.allows("key", name, "read") !== false
        : view.keysAfter(name, "", authorizer?.readableKeysUnder(name)).next().done === false;
    return isFound ? name : undefined;
  }

  /**
   * Records the use of a prepared query. That is also a use of its service, and of the token that
   * is stored in the query.
   */
  #addQuery(call: UsingCall, caller: Caller, agent: string, name: string): boolean {
    let query: PreparedQuery | undefined;
    try {
      query = this.#options.store.view().resolveQuery(name);
    } catch (error) {
      // Record nothing. The caller gets this error from the handler.
      if (!(error instanceof RollcallError)) throw error;
    }
    if (query === undefined) return false;
    const reader = query.Token === "" ? caller : this.#callerOf(query.Token);
    if (query.Token !== "") this.#addToken(call, reader, agent);
    if (reader !== undefined && query.Service.Peer === "") {
      const onBehalf = { ...reader, accessor: caller.accessor };
      const subject = SERVICE + query.Service.Service;
      this.#noteLostService(call, onBehalf, subject);
      this.#addSubject(call, onBehalf, agent, subject);
    }
    // The ID of a query without a name is a secret, so such a query is not recorded.
    if (query.Name !== "") this.#add(call, caller.accessor, agent, `query ${query.Name}`);
    return query.Name !== "";
  }
}
