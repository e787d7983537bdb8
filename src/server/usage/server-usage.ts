/**
 * The record of usage on one server: its table, its file, and its exchange with the other servers.
 *
 * A server tells the others of its run when it starts, and copies their rows if it has no file.
 * When it stops, it saves its rows, and also hands them to another server, because it may never
 * return. A report merges the rows of all servers.
 */
import { join } from "node:path";
import type { ResolvedToken } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import type {
  AclToken,
  ServerReport,
  UsageExchange,
  UsageReport,
  UsageRequest,
} from "../../model/index.ts";
import {
  backoffMs,
  every,
  everyAligned,
  pause,
  SerialQueue,
  SerialQueues,
  verifiedText,
  waitAtMost,
  withChecksum,
} from "../../platform/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import { isConsul, isUnknownMethod, knownServer } from "../../rpc/index.ts";
import type { KnownServer, PoolMember, RpcPool } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import type { Store } from "../state/index.ts";
import { buildReport, concerns } from "./build-report.ts";
import { DeletedTokens } from "./deleted-tokens.ts";
import { SAVE_INTERVAL_MS, ServerRuns, type Run } from "./server-runs.ts";
import type { RemoteQueries } from "./service-references.ts";
import { decodeTable, encodeRows, encodeSummary, type Summary } from "./table-text.ts";
import { UsageRecorder } from "./usage-recorder.ts";
import { RESOLUTION_MS, UsageTable, type Row } from "./usage-table.ts";

const FILE_NAME = "usage.jsonl";
/** Each server rewrites this file after its start: Rollcall with a checksum, and Consul without. */
const METADATA_NAME = "server_metadata.json";
const CALL_LIMITS = { timeoutMs: 5000 };
const TOKEN_DELAY_MS = 500;
const SHUTDOWN_MAX_MS = 3000;
/**
 * The interval at which a server looks for lost services that its file lacks. It also limits how
 * often services that come and go make the server write that file.
 */
const LOSS_CHECK_MS = 30_000;

type Question = Pick<UsageExchange, "Question" | "Name">;
const NO_ROWS: Question = { Question: "", Name: "" };
const ALL_ROWS: Question = { Question: "copy", Name: "" };

const hasChecksum = (file: Uint8Array): boolean =>
  Buffer.from(withChecksum(Buffer.from(file).toString().trimEnd())).equals(file);

interface ServerUsageOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  readonly nodeId: string;
  readonly store: Store;
  readonly rpc: RpcPool;
  /** Resolves tokens to their permissions. Undefined if access control is disabled. */
  readonly tokens: TokenResolver | undefined;
  /** Returns the token of the servers; "" until the first leader has created it. */
  readonly serverToken: () => string;
  /** Returns the servers of the LAN pool that have not left. */
  readonly servers: () => readonly KnownServer[];
  readonly raftIds: () => readonly string[];
  readonly hasState: () => boolean;
  /** Returns whether this server has left the gossip pool, or is leaving it. */
  readonly hasLeft: () => boolean;
  readonly hasOtherDatacenters: () => boolean;
  readonly readRemoteQueries: (token: string, caller?: ResolvedToken) => Promise<RemoteQueries[]>;
}

export class ServerUsage implements AsyncDisposable {
  readonly deletedTokens: DeletedTokens;
  readonly recorder: UsageRecorder;
  readonly #options: ServerUsageOptions;
  readonly #table: UsageTable;
  readonly #runs = new ServerRuns();
  /** The path of the file with the table. Undefined on a development agent. */
  readonly #path: string | undefined;
  /**
   * Runs the long loops over the table one at a time, because one loop must not move the rows that
   * another reads.
   */
  readonly #tableLoops = new SerialQueue();
  /** Builds reports one at a time, because each has a copy of the rows of all servers. */
  readonly #reports = new SerialQueue();
  /** The reports that each caller has requested, by the accessor ID of its token. */
  readonly #reportsOfCallers = new SerialQueues();
  readonly #writes = new SerialQueue();
  /** The IDs of the other servers that have not left the pool. */
  readonly #present = new Set<string>();
  /** The IDs of the servers that this one has seen leave the pool. */
  readonly #left = new Set<string>();
  /** The IDs of the servers that know of this run. */
  readonly #informed = new Set<string>();
  /**
   * The IDs of the servers whose rows were copied. Undefined if this server has started with its
   * own rows.
   */
  #copied: Set<string> | undefined = new Set();
  readonly #stopped = new AbortController();
  #run: Run;
  #saveTimer: Disposable | undefined;
  #retryTimer: Disposable | undefined;
  #lossTimer: Disposable | undefined;
  /** The lost services and the expired tokens that were in use at the last check. */
  #reportedLosses: ReadonlySet<string> = new Set();

  constructor(options: ServerUsageOptions) {
    const { platform, memory, config, nodeId: serverId } = options;
    const { clock } = platform;
    this.#options = options;
    this.#table = new UsageTable(memory.cache("usage"));
    const { datacenter, nodeName } = config;
    this.deletedTokens = new DeletedTokens(
      options.store,
      config.datacenter,
      memory.cache("deletedTokens"),
    );
    this.recorder = new UsageRecorder({
      ...options,
      clock,
      datacenter,
      nodeName,
      table: this.#table,
    });
    this.#path = config.devMode ? undefined : join(config.dataDir, FILE_NAME);
    const id = Buffer.from(platform.random.fork("usage").bytes(16)).toString("hex");
    this.#run = {
      id,
      serverId,
      name: nodeName,
      startMs: 0,
      seenMs: 0,
      state: "open",
      hasListings: true,
    };
  }

  /**
   * Loads the saved table, and begins a new run. Call it before the server receives calls. A file
   * that cannot be used causes only a warning.
   */
  async start(): Promise<void> {
    const { platform, nodeId } = this.#options;
    if (this.#isEnabled) await this.#load();
    // A clock that was set back must not change the order of the runs.
    const startMs = Math.max(this.#nowMs, (this.#runs.latestOf(nodeId)?.startMs ?? 0) + 1);
    const isFirst = this.#copied !== undefined;
    this.#run = {
      ...this.#run,
      id: `${startMs}-${this.#run.id}`,
      startMs,
      seenMs: startMs,
      isFirst,
    };
    this.#runs.add(this.#run);
    // If the run cannot be saved, delete the file. Without this run, it would look complete after a
    // crash.
    if (this.#path !== undefined && !(await this.#save())) {
      await platform.disk.remove(this.#path).catch((error) => this.#warn("delete", error));
    }
    this.#saveTimer = every(platform.clock, SAVE_INTERVAL_MS, () => {
      this.#informed.clear();
      this.#noteServers();
      this.#informSoon();
      void this.#expire().then(() => this.#save());
    });
    this.#lossTimer = everyAligned(platform.clock, LOSS_CHECK_MS, () => this.#saveNewLosses());
    this.#informSoon();
  }

  memberChanged(member: PoolMember): void {
    this.recorder.memberChanged(member);
    const server = knownServer(member);
    if (server === undefined || server.id === this.#options.nodeId) return;
    // The pool also reports servers that have left long ago. These receive no calls.
    const isPresent = !["left", "reaped", "foreign"].includes(server.status);
    // The first status of a member can be outdated, so only a return after a leave counts.
    if (server.status === "alive" && this.#left.delete(server.id)) {
      this.#runs.markJoined(server.id, this.#nowMs);
    }
    if (server.status === "left") this.#left.add(server.id);
    if (this.#present.delete(server.id) || isPresent) this.#runs.markSeen(server, this.#nowMs);
    if (isPresent) this.#present.add(server.id);
    this.#informed.delete(server.id);
    this.#informSoon();
  }

  /**
   * Announces this run, if that is still due. It needs the token of the servers, so call it when
   * the leader or the condition changes.
   */
  announce(): void {
    this.#informSoon();
  }

  /**
   * Handles `Internal.ExchangeUsage`: merges the runs that another server knows, and returns this
   * server's encoded record.
   */
  async exchange(request: UsageExchange): Promise<string> {
    this.#runs.merge(decodeTable(request.Table).summary, "without rows");
    return (await this.#encode(request)).join("\n");
  }

  /**
   * Handles `Internal.HandOverUsage`: merges the whole table of another server into this server's
   * table.
   */
  async takeOver({ Name, Table }: UsageExchange): Promise<void> {
    if (!this.#runs.isOpen(Name)) throw refused("Only a server can hand over its usage record");
    if (!this.#isEnabled) throw refused("This server has usage.enabled = false");
    await this.#tableLoops.run(() => this.#read(Table, this.#table, this.#runs));
  }

  /** Returns the parts of this server's report for `rollcall status` that its calls show. */
  findRisks(): Pick<ServerReport, "LostServices" | "ExpiringTokens"> {
    return {
      LostServices: this.recorder.listLostServices(),
      ExpiringTokens: this.recorder.expiringTokens.list(),
    };
  }

  /**
   * Builds a usage report. Each token has at most one report in the common queue, so that the
   * requests of one token cannot keep the others waiting.
   */
  report(query: UsageRequest, signal?: AbortSignal, caller?: ResolvedToken): Promise<UsageReport> {
    const accessor = caller?.accessor ?? "";
    const judgesServices =
      query.Question === "service" ||
      (query.Question === "list" && query.Kinds?.includes("service") !== false);
    return this.#reportsOfCallers.run(accessor, async () => {
      const remote = judgesServices
        ? await this.#options.readRemoteQueries(query.Token ?? "", caller)
        : [];
      return this.#enqueueReport(query, remote, signal, caller);
    });
  }

  #enqueueReport(
    query: UsageRequest,
    remoteQueries: readonly RemoteQueries[],
    signal?: AbortSignal,
    caller?: ResolvedToken,
  ): Promise<UsageReport> {
    return this.#reports.run(async () => {
      signal?.throwIfAborted();
      const { config, nodeId, raftIds, store, hasState, hasOtherDatacenters } = this.#options;
      const [table, runs, answering] = [new UsageTable(), new ServerRuns(), new Set<string>()];
      /**
       * The servers by ID, each with the reason why its rows are missing, or "" if it has sent
       * them.
       */
      const servers = new Map<string, Readonly<{ name: string; problem: string }>>();
      for (const id of raftIds()) {
        servers.set(id, { name: id, problem: "is not in the gossip pool" });
      }

      const ask = async (id: string, name: string, fetch: () => Promise<string>): Promise<void> => {
        const askedMs = this.#nowMs;
        let problem = "";
        try {
          const text = await fetch();
          const answeredMs = this.#nowMs;
          const { runId, nowMs } = await this.#read(text, table, runs);
          answering.add(runId);
          if (nowMs < askedMs - RESOLUTION_MS || nowMs > answeredMs + RESOLUTION_MS) {
            problem = "has a clock that differs by more than a minute";
          }
          if (runId === "") problem = "has usage.enabled = false";
        } catch (error) {
          const fields = { server: name, error: messageOf(error) };
          this.#options.logger.debug("A server did not send its usage record", fields);
          problem = isUnknownMethod(error) ? "runs Consul" : "is not responding";
        }
        servers.set(id, { name, problem });
      };
      await Promise.all([
        ask(nodeId, config.nodeName, async () => (await this.#encode(query)).join("\n")),
        ...this.#others.map((one) => ask(one.id, one.name, () => this.#call(one, query))),
      ]);
      if (!hasState()) servers.set(nodeId, { name: config.nodeName, problem: "has no state yet" });

      const sources = {
        table,
        servers: [...servers.values()],
        // A server that has a problem is reported for that problem, and not also for its gaps.
        gaps: runs.gaps(answering).filter(({ serverId }) => !servers.get(serverId)?.problem),
        recordedSinceMs: runs.sinceMs,
        listingsSinceMs: runs.listingsSinceMs,
        remoteQueries,
        nowMs: this.#nowMs,
        view: () => store.view(),
        hasOtherDatacenters: hasOtherDatacenters(),
        authorizerOf: ({ SecretID }: AclToken) => this.#options.tokens?.peek(SecretID)?.authorizer,
        findDeletedToken: (accessor: string) => this.deletedTokens.find(accessor),
        requiresKeyList: config.acl.enableKeyListPolicy,
      };
      return this.#pace(buildReport(query, sources, caller?.authorizer));
    });
  }

  /** Ends this server's run, and saves its table. Call it after the last call has ended. */
  async [Symbol.asyncDispose](): Promise<void> {
    const wasRunning = this.#saveTimer !== undefined;
    this.#saveTimer?.[Symbol.dispose]();
    this.#retryTimer?.[Symbol.dispose]();
    this.#lossTimer?.[Symbol.dispose]();
    this.#saveTimer = undefined;
    this.#stopped.abort();
    if (!wasRunning || !this.#isEnabled || this.#path === undefined) return;
    const stop = async (): Promise<void> => {
      // Mark the run as saved only after a save in progress has encoded the table. That save lacks
      // the last rows, so it must not contain the mark.
      const left = this.#options.hasLeft() && { leftMs: this.#nowMs };
      await this.#tableLoops.run(async () =>
        this.#runs.add({ ...this.#run, ...left, seenMs: this.#nowMs, state: "saved" }),
      );
      const lines = await this.#encode(ALL_ROWS);
      await Promise.all([this.#write(lines), this.#handOver(lines)]);
    };
    await waitAtMost(this.#options.platform.clock, SHUTDOWN_MAX_MS, stop());
  }

  get #isEnabled(): boolean {
    return this.#options.config.usage.isEnabled;
  }
  get #nowMs(): number {
    return Math.floor(this.#options.platform.clock.wallMs());
  }
  get #others(): readonly KnownServer[] {
    return this.#options.servers().filter(({ id }) => id !== this.#options.nodeId);
  }

  /** Runs a long loop, and lets other work go first between its steps. */
  async #pace<T>(steps: Generator<void, T>): Promise<T> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      const waiting = this.#options.platform.scheduler.yield("bulk", "usage");
      if (waiting !== undefined) await waiting;
    }
  }

  /** @param hasLosses whether it includes the lost services and the expired tokens */
  #summary(hasLosses = false): string {
    const { runs, floorMs } = this.#runs;
    const runId = this.#isEnabled ? this.#run.id : "";
    const losses = hasLosses ? this.recorder.saveLostServices() : [];
    const expired = hasLosses ? this.recorder.expiringTokens.save() : [];
    return encodeSummary({
      runs,
      floorMs,
      runId,
      nowMs: this.#nowMs,
      ...(losses.length > 0 && { losses }),
      ...(expired.length > 0 && { expired }),
    });
  }

  /** Returns the lines of the rows that a question needs, and the summary. */
  async #encode(question: Question): Promise<string[]> {
    if (question.Question === "") return [this.#summary(true)];
    return this.#tableLoops.run(() => this.#pace(this.#linesOf(question)));
  }

  *#linesOf(question: Question): Generator<void, string[]> {
    yield* this.recorder.recordWaiting();
    const [rows, lines]: [Row[], string[]] = [[], []];
    for (const accessor of this.#table.accessors()) {
      for (const row of this.#table.rowsOf(accessor)) {
        const watchRound = row.watchRound === this.recorder.round ? 1 : 0;
        if (concerns(question, row)) rows.push({ ...row, watchRound });
      }
      yield;
    }
    for (const line of encodeRows(rows)) yield void lines.push(line);
    return [...lines, this.#summary(question.Question === ALL_ROWS.Question)];
  }

  /**
   * Adds the rows of a text, and then its runs.
   *
   * @throws {Error} if the text is invalid
   */
  async #read(text: string, table: UsageTable, runs: ServerRuns): Promise<Summary> {
    const { summary, lines } = decodeTable(text);
    for (const rows of lines) {
      for (const row of rows) table.add(row);
      await this.#options.platform.scheduler.yield("bulk", "usage");
    }
    runs.merge(summary, "with rows");
    return summary;
  }

  async #call(server: KnownServer, { Question, Name }: Question): Promise<string> {
    const { platform, rpc, serverToken } = this.#options;
    // Do not call a Consul server, which logs each call of an unknown method as an error.
    if (isConsul(server)) throw refused("rpc: can't find method of usage");
    const args = { Datacenter: "", Question, Name, Table: this.#summary() };
    const call = (): Promise<string> =>
      rpc.call(server, "Internal.ExchangeUsage", { ...args, Token: serverToken() }, CALL_LIMITS);
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof RollcallError && error.code === "request/forbidden")) throw error;
      // Each election replaces the token of the servers, and the other server may have applied that
      // first.
      await pause(platform.clock, TOKEN_DELAY_MS, this.#stopped.signal);
      return call();
    }
  }

  #noteSilent({ id, name }: Pick<KnownServer, "id" | "name">, atMs = this.#nowMs): void {
    const times = { startMs: atMs, seenMs: atMs };
    this.#runs.add({ id: `silent ${id}`, serverId: id, name, ...times, state: "silent" });
  }

  /**
   * Notes that the servers of the cluster may still receive calls, also those that this one cannot
   * reach.
   */
  #noteServers(): void {
    const { servers, raftIds } = this.#options;
    for (const server of [...servers(), ...raftIds().map((id) => ({ id, name: id }))]) {
      this.#runs.markSeen(server, this.#nowMs);
    }
  }

  /** Tells the other servers of this run, and repeats that until each has answered. */
  #informSoon(failureCount = 0): void {
    if (this.#saveTimer === undefined) return;
    this.#retryTimer?.[Symbol.dispose]();
    const delayMs = failureCount === 0 ? 0 : backoffMs(failureCount, { firstMs: 250 });
    this.#retryTimer = this.#options.platform.clock.after(delayMs, () => {
      const pending = this.#others.filter(({ id }) => !this.#informed.has(id));
      void Promise.all(pending.map((server) => this.#inform(server))).then((results) => {
        if (results.includes(false)) this.#informSoon(failureCount + 1);
      });
    });
  }

  /** Informs another server of this server's runs. Returns false if that must be repeated. */
  async #inform(server: KnownServer): Promise<boolean> {
    const { tokens, serverToken } = this.#options;
    if (!isConsul(server)) {
      if (server.status !== "alive") return true;
      if (tokens !== undefined && serverToken() === "") return false;
    }
    const copies = this.#isEnabled && this.#copied?.has(server.id) === false;
    this.#informed.add(server.id);
    try {
      const text = await this.#call(server, copies ? ALL_ROWS : NO_ROWS);
      const { summary } = decodeTable(text);
      if (copies) await this.#tableLoops.run(() => this.#read(text, this.#table, this.#runs));
      else this.#runs.merge(summary, "without rows");
      if (this.#isEnabled) this.#mergeRisks(summary);
      this.#copied?.add(server.id);
    } catch (error) {
      // The server may be starting or stopping, so it is informed again later. A report names the
      // server if it stays unreachable.
      if (!isUnknownMethod(error)) return !this.#informed.delete(server.id);
      this.#noteSilent(server);
    }
    return true;
  }

  /**
   * Sends the rows to the first server that takes them. The runs go last, because they say that the
   * rows are complete.
   */
  async #handOver(lines: readonly string[]): Promise<void> {
    const withoutRuns = encodeSummary({ runs: [], floorMs: 0, runId: "", nowMs: 0 });
    const texts = lines.map((line, at) =>
      at < lines.length - 1 ? `${line}\n${withoutRuns}` : line,
    );
    for (const server of this.#others.filter((one) => one.status === "alive" && !isConsul(one))) {
      try {
        // Announce this run first, because a server takes rows only from a run that it knows.
        await this.#call(server, NO_ROWS).catch(() => {});
        for (const Table of texts) {
          const args = { Datacenter: "", Question: "", Name: this.#run.id, Table };
          await this.#options.rpc.call(server, "Internal.HandOverUsage", args, CALL_LIMITS);
        }
        return;
      } catch (error) {
        const fields = { server: server.name, error: messageOf(error) };
        this.#options.logger.debug("A server did not accept the usage record", fields);
      }
    }
  }

  #expire(): Promise<void> {
    const { store, hasState } = this.#options;
    const isDeleted = (accessor: string): boolean =>
      hasState() && store.view().acl.token(accessor) === undefined;
    const isGone = (subject: string): boolean => hasState() && !this.recorder.exists(subject);

    return this.#tableLoops.run(async () => {
      await this.#pace(this.#table.expire(this.#nowMs, isDeleted));
      const now = { wallMs: this.#nowMs, index: store.lastIndex };
      await this.#pace(this.#table.mergeDeletedSubjects(now, isGone));
    });
  }

  async #load(): Promise<void> {
    if (this.#path === undefined) return;
    const { platform, config, nodeId } = this.#options;
    try {
      const bytes = await platform.disk.read(this.#path);
      if (bytes === undefined) return;
      const metadata = await platform.disk.read(join(config.dataDir, METADATA_NAME));
      const hasConsulRun = metadata !== undefined && !hasChecksum(metadata);
      this.#mergeRisks(await this.#read(verifiedText(bytes), this.#table, this.#runs));
      this.#copied = undefined;
      if (hasConsulRun) this.#noteSilent({ id: nodeId, name: config.nodeName }, this.#nowMs - 1);
    } catch (error) {
      this.#warn("read", error);
    }
  }

  #mergeRisks({ losses = [], expired = [] }: Summary): void {
    this.recorder.lostServices.merge(losses);
    this.recorder.expiringTokens.merge(expired);
  }

  /**
   * Saves early for a new problem, so that a crash does not clear it. Listing the lost services
   * also drops the old ones, even if nobody asks for the status.
   */
  #saveNewLosses(): void {
    const names = [
      ...this.recorder.listLostServices().map(({ Name }) => `service ${Name}`),
      ...this.recorder.expiringTokens.listExpired().map(({ AccessorID }) => `token ${AccessorID}`),
    ];
    if (names.some((name) => !this.#reportedLosses.has(name))) void this.#save();
    this.#reportedLosses = new Set(names);
  }

  async #save(): Promise<boolean> {
    if (!this.#isEnabled) return false;
    if (this.#path !== undefined) return this.#write(await this.#encode(ALL_ROWS));
    // Nothing is written without a file. The waiting calls are still recorded again, because a call
    // that waits for days must count as a use on each of them.
    await this.#tableLoops.run(() => this.#pace(this.recorder.recordWaiting()));
    return true;
  }

  #write(lines: readonly string[]): Promise<boolean> {
    return this.#writes.run(async () => {
      try {
        const bytes = withChecksum(lines.join("\n"));
        await this.#options.platform.disk.replace(this.#path ?? "", bytes, { mode: 0o600 });
        return true;
      } catch (error) {
        this.#warn("write", error);
        return false;
      }
    });
  }

  #warn(verb: string, error: unknown): void {
    const text = `Failed to ${verb} the usage file; rollcall usage may report a gap`;
    this.#options.logger.warn(text, { path: this.#path ?? "", error: messageOf(error) });
  }
}
