/**
 * Metrics of a server, with Consul's names (Consul docs: "Telemetry") and those of hashicorp/raft.
 * `raft.commitTime` includes the time until the command is applied to this server's store.
 */
import type { Steps } from "../../collections/index.ts";
import { timeCall, timed, type Labels, type Timing } from "../../platform/index.ts";
import { METHODS, type Delegate } from "../../rpc/index.ts";
import { COMMANDS, type ApplyResult, type Store } from "../state/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { RaftStorage } from "../consensus/raft-storage.ts";
import type { Command, OpaqueRecord } from "../../model/index.ts";
import { isHeartbeat, type Peer, type StateMachine, type Transport } from "../../raft/index.ts";

/** Precision of the age of the oldest log entry. */
const APPEND_MARK_MS = 10_000;
const SATURATION_MIN_MS = 1000;

export class ServerMetrics {
  readonly #timing: Timing;
  #blockingCount = 0;
  #isLeader: boolean | undefined;
  #lastRestoreMs = 0;
  /** When some entries of the log were appended, oldest first. Entries do not have their time. */
  #appendMarks: { readonly index: number; readonly at: number }[] = [];
  #wal: RaftStorage["wal"] | undefined;
  /** Start times of the writes to the log that have not returned, oldest first. */
  readonly #pendingWrites: number[] = [];
  #fsmBusyMs = 0;
  #lastSaturation: Readonly<Record<"at" | "loopBusyMs" | "fsmBusyMs", number>> | undefined;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  get blockingQueryCount(): number {
    return this.#blockingCount;
  }

  get lastRestoreMs(): number {
    return this.#lastRestoreMs;
  }

  /**
   * How long the oldest unfinished write to the log has been running. It shows a hung disk, which
   * the timings of completed writes cannot.
   */
  get pendingWriteAgeMs(): number {
    const [oldest] = this.#pendingWrites;
    return oldest === undefined ? 0 : this.#timing.clock.now() - oldest;
  }

  /**
   * The age of the oldest entry in the log. Entries from before the start of this server count as
   * appended at the start.
   */
  get oldestLogAgeMs(): number {
    this.#removeOldMarks();
    const [oldest] = this.#appendMarks;
    return oldest === undefined ? 0 : this.#timing.clock.now() - oldest.at;
  }

  /**
   * Records the shares of the time since the last call for which the event loop was busy, and for
   * which it applied commands. Call it when metrics are reported.
   */
  sampleSaturation(loopBusyMs: number): void {
    const { clock, meter } = this.#timing;
    const now = { at: clock.now(), loopBusyMs, fsmBusyMs: this.#fsmBusyMs };
    const last = (this.#lastSaturation ??= now);
    const elapsedMs = now.at - last.at;
    if (elapsedMs < SATURATION_MIN_MS) return;
    meter.sample(
      "raft.thread.main.saturation",
      Math.min(1, (now.loopBusyMs - last.loopBusyMs) / elapsedMs),
    );
    meter.sample(
      "raft.thread.fsm.saturation",
      Math.min(1, (now.fsmBusyMs - last.fsmBusyMs) / elapsedMs),
    );
    this.#lastSaturation = now;
  }

  /** Measures how long it takes to read a snapshot, from the disk or from the leader. */
  timeRestores<R>(machine: StateMachine<R>): StateMachine<R> {
    const { clock } = this.#timing;
    const timeRestore = async <T>(restoring: () => Promise<T>): Promise<T> => {
      const startedAt = clock.now();
      const result = await restoring();
      this.#lastRestoreMs = clock.now() - startedAt;
      return result;
    };
    const decode = machine.decode?.bind(machine);
    return {
      ...machine,
      restore: (slices) => timeRestore(() => machine.restore(slices)),
      ...(decode && { decode: (slices) => timeRestore(() => decode(slices)) }),
    };
  }

  /** Measures commands that this server proposes. */
  timeApply(apply: Consensus["apply"]): Consensus["apply"] {
    return (command, stamp) => {
      this.#timing.meter.count("raft.apply");
      return timed(this.#timing, "raft.commitTime", () => apply(command, stamp));
    };
  }

  /** Measures the application of log entries. */
  timeFsmApply<Args extends readonly unknown[]>(
    apply: (...args: Args) => Steps<ApplyResult>,
  ): (...args: Args) => Steps<ApplyResult> {
    const { clock, meter } = this.#timing;
    const record = (tookMs: number): void => {
      this.#fsmBusyMs += tookMs;
      meter.sample("raft.fsm.apply", tookMs);
    };
    return function* (...args) {
      const startedAt = clock.now();
      const result = yield* apply(...args);
      record(clock.now() - startedAt);
      return result;
    };
  }

  /**
   * Measures writes to the log. Replaces the log's own method, because its other methods use
   * private state.
   */
  timeLogWrites(storage: RaftStorage): RaftStorage {
    const { clock, meter } = this.#timing;
    const append = storage.wal.append.bind(storage.wal);
    this.#wal = storage.wal;
    this.#appendMarks = [{ index: 0, at: clock.now() }];
    storage.wal.append = async (entries) => {
      const startedAt = clock.now();
      if (startedAt - (this.#appendMarks.at(-1)?.at ?? 0) >= APPEND_MARK_MS) {
        this.#removeOldMarks();
        this.#appendMarks.push({ index: entries[0]?.index ?? 0, at: startedAt });
      }
      this.#pendingWrites.push(startedAt);
      try {
        await append(entries);
      } finally {
        this.#pendingWrites.shift();
      }
      const tookMs = clock.now() - startedAt;
      // Read after the write: a leader writes its first entry before it reports its election.
      const name = this.#isLeader ? "raft.leader.dispatchLog" : "raft.rpc.appendEntries.storeLogs";
      meter.sample(name, tookMs);
      // Report the same measurement under the names of Consul's default log store, which dashboards
      // use.
      meter.sample("raft.boltdb.storeLogs", tookMs);
      meter.sample("raft.boltdb.logsPerBatch", entries.length);
      if (tookMs > 0) meter.sample("raft.boltdb.writeCapacity", (1000 * entries.length) / tookMs);
    };
    return storage;
  }

  /** Keeps the last mark before the first entry of the log, and all later ones. */
  #removeOldMarks(): void {
    const firstIndex = this.#wal?.firstIndex ?? 0;
    while ((this.#appendMarks[1]?.index ?? Infinity) <= firstIndex) this.#appendMarks.shift();
  }

  /** Counts requests from other agents. */
  countRequests(delegate: Delegate): Delegate {
    const { meter } = this.#timing;
    return {
      call: async (method, args, options) => {
        meter.count("rpc.request");
        try {
          return await delegate.call(method, args, options);
        } catch (error) {
          meter.count("rpc.request_error");
          throw error;
        }
      },
    };
  }

  /**
   * Counts queries that are answered from this server's store, and measures the calls that it
   * handles.
   */
  countQueries(delegate: Delegate): Delegate {
    const { clock, meter } = this.#timing;
    return {
      call: (method, args, options) => {
        const name = METHODS[method].timer;
        const reply =
          name === undefined
            ? delegate.call(method, args, options)
            : timeCall(clock, meter, name, () => delegate.call(method, args, options));
        if (!("MinQueryIndex" in args)) return reply;
        meter.count("rpc.query");
        if (args.MinQueryIndex === 0) return reply;
        this.#blockingCount += 1;
        const ended = (): void => void (this.#blockingCount -= 1);
        void reply.then(ended, ended);
        return reply;
      },
    };
  }

  /** Counts changes between leader and follower, and elections that this server starts. */
  countStateChanges(consensus: Consensus): Disposable {
    let wasCandidate = false;
    const update = (): void => {
      const { isCandidate = false } = consensus;
      if (isCandidate && !wasCandidate) this.#timing.meter.count("raft.state.candidate");
      wasCandidate = isCandidate;
      if (consensus.isLeader === this.#isLeader) return;
      this.#isLeader = consensus.isLeader;
      this.#timing.meter.count(this.#isLeader ? "raft.state.leader" : "raft.state.follower");
    };
    update();
    return consensus.subscribe(update);
  }

  /** Records how long ago a follower had contact to this leader. */
  sampleLastContact(lastContactMs: number): void {
    this.#timing.meter.sample("raft.leader.lastContact", lastContactMs);
  }
}

const NO_LABELS: Labels = [];

export function timeCommands(
  apply: Store["applyInSteps"],
  { clock, meter }: Timing,
): Store["applyInSteps"] {
  return function* (index, command, stamp) {
    const startedAt = clock.now();
    const result = yield* apply(index, command, stamp);
    const tookMs = clock.now() - startedAt;
    const { metric: name, op: operation = operationOf(command) } = COMMANDS[command.type];
    // A refused command gets no label, so that the names of unknown operations cannot create
    // metrics.
    const hasLabel = operation !== undefined && result.kind === "done";
    meter.sample(metricName(name, command), tookMs, hasLabel ? [["op", operation]] : NO_LABELS);
    return result;
  };
}

function operationOf({ body }: Command): string | undefined {
  return body !== null && "Op" in body && typeof body.Op === "string" ? body.Op : undefined;
}

/**
 * Returns the metric's name; those of config entries and federation states include a field of the
 * record.
 */
function metricName(name: string, { type, body }: Command): string {
  if (type === "ConfigEntry") return `${name}.${stringField(body["Entry"], "Kind")}`;
  if (type === "FederationState") return `${name}.${stringField(body["State"], "Datacenter")}`;
  return name;
}

function stringField(record: OpaqueRecord[string] | undefined, field: string): string {
  const text = (record as OpaqueRecord | null | undefined)?.[field];
  return typeof text === "string" ? text : "";
}

/** Metrics of requests from other servers. */
const RECEIVED_RPC_METRICS = {
  appendEntries: "raft.rpc.appendEntries",
  requestVote: "raft.rpc.requestVote",
  preVote: "raft.rpc.requestVote",
  installSnapshot: "raft.rpc.installSnapshot",
} as const;

export function timeTransport(transport: Transport, timing: Timing): Transport {
  const { clock, meter } = timing;
  const known = new Map<string, SentRpcMetrics>();
  const metricsOf = ({ id }: Peer): SentRpcMetrics => {
    let metrics = known.get(id);
    if (metrics === undefined) known.set(id, (metrics = sentRpcMetrics(id)));
    return metrics;
  };
  const timeSent = async <T>(
    metric: PeerMetric,
    send: () => Promise<T>,
    onResponse?: () => void,
  ): Promise<T> => {
    const startedAt = clock.now();
    const response = await send();
    const tookMs = clock.now() - startedAt;
    meter.sample(metric.name, tookMs, metric.labels);
    meter.sample(metric.nameWithId, tookMs);
    onResponse?.();
    return response;
  };
  return {
    send: (to, request) => {
      if (request.kind !== "appendEntries") return transport.send(to, request);
      const { heartbeat, rpc, logs } = metricsOf(to);
      if (isHeartbeat(request)) return timeSent(heartbeat, () => transport.send(to, request));
      const count = (): void => {
        meter.count(logs.name, request.entries.length, logs.labels);
        meter.count(logs.nameWithId, request.entries.length);
      };
      return timeSent(rpc, () => transport.send(to, request), count);
    },
    sendSnapshot: (to, request, body) =>
      timeSent(metricsOf(to).snapshot, () => transport.sendSnapshot(to, request, body)),
    serve: (handler) =>
      transport.serve((request, body) => {
        if (request.kind === "timeoutNow") return handler(request, body);
        const isBeat = request.kind === "appendEntries" && isHeartbeat(request);
        const name = isBeat ? "raft.rpc.processHeartbeat" : RECEIVED_RPC_METRICS[request.kind];
        return timed(timing, name, () => handler(request, body));
      }),
  };
}

type SentRpcMetrics = ReturnType<typeof sentRpcMetrics>;

/**
 * The names of a metric of one follower. Consul reports it twice: with the follower's ID in a
 * label, and with that ID in the name.
 */
interface PeerMetric {
  readonly name: string;
  readonly labels: Labels;
  readonly nameWithId: string;
}

function sentRpcMetrics(id: string) {
  const labels: Labels = [["peer_id", id]];
  const metric = (name: string): PeerMetric => ({ name, labels, nameWithId: `${name}.${id}` });
  return {
    heartbeat: metric("raft.replication.heartbeat"),
    rpc: metric("raft.replication.appendEntries.rpc"),
    logs: metric("raft.replication.appendEntries.logs"),
    snapshot: metric("raft.replication.installSnapshot"),
  };
}
