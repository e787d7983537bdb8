/**
 * Applies random commands to one server while clients repeat and watch random queries. After each
 * command, these invariants must hold:
 *
 * 1. Each answer equals that of a server that has the same records, but no caches. That covers the
 *    caches of results, compiled queries, tokens, and results that ACLs have filtered.
 * 2. Each blocking query whose result has changed has returned, with the new result.
 * 3. No blocking query has returned with the index that it was sent with.
 *
 * allowed-differences.ts lists the exceptions.
 */
import { inspect, isDeepStrictEqual } from "node:util";
import { messageOf } from "../../../src/errors/index.ts";
import type { Command } from "../../../src/model/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { METHODS, type Answer, type Delegate } from "../../../src/rpc/index.ts";
import { aclContextOf } from "../../../src/server/access/testkit.ts";
import type { CaContext } from "../../../src/server/endpoints/index.ts";
import { localDelegate } from "../../../src/server/endpoints/local-delegate.ts";
import { SERVICES } from "../../../src/server/endpoints/random-commands.testkit.ts";
import {
  endpointsUnderTest,
  registration,
  UncachedStore,
  type EndpointsUnderTest,
} from "../../../src/server/endpoints/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import { pick } from "../harness/pick.ts";
import {
  drawRead,
  findSelectors,
  QUERY_NAMES,
  type Outcome,
  type Read,
  type Selectors,
} from "./random-reads.ts";
import { ADMIN_SECRET, CREATE_ADMIN, createCommandSource } from "./random-writes.ts";
import { mayCacheOtherIndex, mayKeepWaiting } from "./allowed-differences.ts";

const COMMAND_COUNT = 40;
const FILTERS_PER_METHOD = 2;
/** Longer than the time for which a blocking query combines changes. */
const SETTLE_MS = 1100;
/** More nodes than a result lists as separate dependencies. */
const CROWD_SIZE = 70;

export interface Violation {
  readonly kind: "stale" | "not woken" | "woken with another result" | "woken early";
  readonly read: Read;
  /** The command after which the invariant failed; undefined after a restore. */
  readonly command: Command | undefined;
  readonly actual: Outcome;
  readonly expected: Outcome;
}

export interface CachedReadsResult {
  /** The first violation of each read. */
  readonly violations: readonly Violation[];
  /** The reads whose results have changed at least once. */
  readonly changed: readonly Read[];
  /** The number of blocking queries that returned a new index, but the same result. */
  readonly equalReturnCount: number;
}

/** A client that repeats one query, and also watches it. */
interface Client {
  readonly read: Read;
  /** The result before the last command. */
  known: Outcome;
  watch: { readonly stopping: AbortController; returned?: Outcome } | undefined;
}

async function call(delegate: Delegate, { method, args }: Read, signal?: AbortSignal) {
  try {
    const answer = await delegate.call(method, args, signal && { signal });
    const { value, meta } = answer as Answer<object>;
    const isFiltered = meta.IsFilteredByAcls;
    return { value: comparable(method, value), index: meta.Index, isFiltered } as Outcome;
  } catch (error) {
    return { value: messageOf(error), index: 0 } as Outcome;
  }
}

function comparable(method: string, value: object): object {
  // The index of a prefix is cached with its keys. It is compared as the index of the answer.
  if ("highestIndex" in value) return { ...value, highestIndex: 0 };
  if (!method.startsWith("PreparedQuery.Execute") || !("Nodes" in value)) return value;
  // Each execution shuffles the instances.
  return { ...value, Nodes: new Set(value.Nodes as readonly object[]) };
}

/** The commands of the CA are drawn like all others, so no authority runs. */
const NO_AUTHORITY: CaContext = {
  authority: () => Promise.reject(new Error("no query needs the authority")),
  created: () => Promise.resolve(),
  signsAgents: false,
};

/** Returns a delegate that reads the server's records and history, but none of its caches. */
function createReference({ store, platform, endpointContext }: EndpointsUnderTest) {
  const uncached = new UncachedStore(store.tables);
  Object.defineProperty(uncached, "lastIndex", { get: () => store.lastIndex });
  // To save time, each token is resolved only once for each state.
  const tokenStore = new Store(store.tables);
  const acl = endpointContext.acl && aclContextOf({ platform, store: tokenStore });
  const delegate = localDelegate({ ...endpointContext, store: uncached, acl });
  return (reads: readonly Read[]): Promise<Outcome[]> => {
    tokenStore.clearCache();
    // Arguments that are not frozen are compiled again.
    return Promise.all(reads.map((read) => call(delegate, { ...read, args: { ...read.args } })));
  };
}

let selectors: Promise<ReadonlyMap<Read["method"], Selectors>> | undefined;
export const selectorsByMethod = () => (selectors ??= findSelectors(new SimRandom("selectors")));

/** Draws one call of each query, and some more with filters. */
async function drawReads(random: SimRandom, seed: number): Promise<readonly Read[]> {
  const reads = QUERY_NAMES.map((method) => drawRead(random, method));
  const add = (method: Read["method"], Filter: string): void =>
    void reads.push({ method, args: { ...drawRead(random, method).args, Filter } });

  for (const [method, all] of await selectorsByMethod()) {
    for (let count = 0; count < FILTERS_PER_METHOD; count += 1) {
      // Consecutive seeds take turns through the selectors, so that none is left out by chance.
      const own = all[(seed * FILTERS_PER_METHOD + count) % all.length] ?? [];
      add(method, pick(random, own));
    }
    // Most selectors are settings of proxies, so one more filter prefers the outer fields.
    const outer = all.filter(([first = ""]) => !/Proxy|Connect/.test(first));
    add(method, pick(random, pick(random, outer)));
  }
  return reads.map(({ method, args }) => ({ method, args: Object.freeze(args) }));
}

/** Starts a server with a random state. */
function startServer(random: SimRandom, seed: number) {
  const store = new Store(undefined, pick(random, [16_384, 2 ** 26, 2 ** 26, 2 ** 26]));
  const createAcl = random.float() < 0.75 ? aclContextOf : undefined;
  const server = endpointsUnderTest(seed, store, createAcl, () => NO_AUTHORITY);
  const drawCommand = createCommandSource(random.fork("commands"), store);

  for (const command of CREATE_ADMIN) server.apply(command);
  const crowdSize = random.float() < 0.05 ? CROWD_SIZE : 0;
  for (let at = 0; at < crowdSize; at += 1) {
    const fields = { service: { ID: "one", Service: "crowd" }, checks: [{ CheckID: "c1" }] };
    server.apply({ type: "Register", body: registration(`crowd${at}`, fields) });
  }
  for (let left = pick(random, [0, 40, 120, 120]); left > 0; left -= 1) server.apply(drawCommand());
  return { server, drawCommand };
}

/** Subscribes to feeds, whose incremental joins share their cached results with the queries. */
function startFeeds(server: EndpointsUnderTest, signal: AbortSignal): void {
  const feeds = server.createFeeds();
  feeds.setCurrent(true);
  for (const ServiceName of SERVICES) {
    for (const Connect of [false, true]) {
      const subject = { ServiceName, Connect, Token: ADMIN_SECRET };
      feeds.subscribe(subject, { send: () => {} }, signal).catch(() => {});
    }
  }
}

/** Sends a blocking query with the index that the client knows, unless one is waiting. */
function keepWatching(delegate: Delegate, client: Client): void {
  const { read, known } = client;
  if (client.watch !== undefined || known.index === 0 || !METHODS[read.method].canBlock) return;
  const watch: Client["watch"] = { stopping: new AbortController() };
  const args = { ...read.args, MinQueryIndex: known.index };
  void call(delegate, { ...read, args }, watch.stopping.signal).then((outcome) => {
    watch.returned = outcome;
  });
  client.watch = watch;
}

function stopWatching(client: Client): void {
  client.watch?.stopping.abort("stopped");
  client.watch = undefined;
}

/** Checks the second and the third invariant. */
function checkWatch(
  { read, known, watch }: Client,
  expected: Outcome,
  command: Command | undefined,
): Violation["kind"] | undefined {
  if (watch === undefined) return undefined;
  const { returned } = watch;
  if (returned === undefined) {
    if (command === undefined) return "not woken";
    const isChanged = !isDeepStrictEqual(known.value, expected.value);
    return isChanged && !mayKeepWaiting(read, command, known, expected) ? "not woken" : undefined;
  }

  // A revoked token ends a query with a text of its own.
  if (returned.index === 0 && expected.index === 0) return undefined;
  if (!isDeepStrictEqual(returned.value, expected.value)) return "woken with another result";
  return command !== undefined && returned.index === known.index ? "woken early" : undefined;
}

export async function runCachedReads(seed: number): Promise<CachedReadsResult> {
  const random = new SimRandom(seed);
  const { server, drawCommand } = startServer(random, seed);
  const { store, delegate } = server;
  const { clock } = server.platform;
  const evaluate = createReference(server);
  const reads = await drawReads(random.fork("reads"), seed);
  const callAll = () => clock.until(Promise.all(reads.map((read) => call(delegate, read))));
  const stopping = new AbortController();
  if (random.float() < 0.3) startFeeds(server, stopping.signal);
  const backup = store.snapshot();
  const restoreAt = random.between(0, 10 * COMMAND_COUNT);

  const first = await callAll();
  const clients = reads.map((read, at): Client => ({
    read,
    known: first[at] as Outcome,
    watch: undefined,
  }));
  const violations = new Map<Read, Violation>();
  const changed = new Set<Read>();
  let equalReturnCount = 0;
  let isReaped = false;
  for (let step = 0; step < COMMAND_COUNT; step += 1) {
    for (const client of clients) keepWatching(delegate, client);
    await clock.run(1);
    const command = step === restoreAt ? undefined : drawCommand();
    if (command === undefined) store.restore({ tables: backup, lastIndex: store.lastIndex + 1 });
    else server.apply(command);
    isReaped ||= command?.type === "Tombstone";
    await clock.run(SETTLE_MS);

    const answers = await callAll();
    const references = await clock.until(evaluate(reads));
    for (const [at, client] of clients.entries()) {
      const { read, known, watch } = client;
      const [actual, expected] = [answers[at], references[at]] as [Outcome, Outcome];
      const isIndexFree = mayCacheOtherIndex(read, actual, expected, { store, isReaped });
      const isStale = !isDeepStrictEqual(
        isIndexFree ? { ...actual, index: expected.index } : actual,
        expected,
      );
      const kind = isStale ? "stale" : checkWatch(client, expected, command);
      if (kind !== undefined && !violations.has(read)) {
        const seen = isStale ? actual : (watch?.returned ?? known);
        violations.set(read, { kind, read, command, actual: seen, expected });
      }

      const isChanged = !isDeepStrictEqual(known.value, actual.value);
      if (isChanged && known.index > 0 && actual.index > 0) changed.add(read);
      if (!isChanged && watch?.returned !== undefined) equalReturnCount += 1;
      if (!isChanged && watch !== undefined && watch.returned === undefined) continue;
      stopWatching(client);
      client.known = actual;
    }
  }

  stopping.abort();
  for (const client of clients) stopWatching(client);
  await clock.until(server.history[Symbol.asyncDispose]());
  return { violations: [...violations.values()], changed: [...changed], equalReturnCount };
}

export function describeViolation({ kind, read, command, ...outcomes }: Violation): string {
  const details = inspect({ args: read.args, command, ...outcomes }, { depth: 6, compact: 6 });
  return `${read.method}: ${kind} after ${command?.type ?? "a restore"}\n${details}`;
}
