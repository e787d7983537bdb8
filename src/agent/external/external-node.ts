/**
 * Monitors one external node: runs the checks that the catalog has for it and writes the results to
 * the catalog. If several servers monitor the node at the same time, their writes do not conflict:
 * each is a compare-and-set.
 */
import { classifyError, messageOf, RollcallError } from "../../errors/index.ts";
import {
  dueForDeregistration,
  OutputSchedule,
  startCheck,
  type CheckResult,
  type RunningCheck,
  type Timetable,
} from "../../checks/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  EXTERNAL_NODE_HEALTH,
  ZERO_CHECK,
  DEFAULT_SERVICE,
  CheckDefinition,
  checkTypeOf,
  jsonDecoder,
  sameRecord,
  type HealthCheck,
  type HealthCheckDefinition,
  type Node,
  type TxnOp,
} from "../../model/index.ts";
import {
  answersPing,
  deadlineSignal,
  followQuery,
  type Clock,
  type Instant,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { DEFAULT_QUERY, type Answer, type Delegate, type QueryOptions } from "../../rpc/index.ts";
import { NOT_PERMITTED, permittedAddresses } from "./check-targets.ts";

/**
 * The key in a node's `Meta` that requests a ping. This and the following constants have the values
 * of consul-esm, so that nodes registered for it work unchanged.
 */
const PROBE_META = "external-probe";
const NODE_HEALTH = { CheckID: EXTERNAL_NODE_HEALTH, Name: "External Node Status" } as const;
const OUTPUTS = {
  passing: "Node alive or reachable",
  critical: "Node not live or unreachable",
} as const;
const DEFAULT_INTERVAL_MS = 30_000;
const PROBE_INTERVAL_MS = 10_000;
/** Number of probes in a row without a result, after which an earlier result no longer counts. */
const INCONCLUSIVE_PROBE_LIMIT = 3;
/**
 * Supported check types. A registration must not run programs on a server, and each type must obey
 * `CheckContext.permitted`.
 */
const SUPPORTED_TYPES: ReadonlySet<string | undefined> = new Set(["http", "tcp", "grpc"]);

export interface ExternalNodeOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  /** Adds the agent's token to calls without one. */
  readonly delegate: Delegate;
  readonly serverToken: WatchOptions["serverToken"];
  readonly datacenter: string;
  readonly timetable: Timetable;
  readonly outputMaxBytes: number;
  readonly apiPorts: readonly number[];
  /** Returns the current `external_check_targets`. */
  readonly targets: () => readonly string[];
  readonly checkUpdateIntervalMs: number;
  readonly discardCheckOutput: boolean;
}

const BLANK_CHECK_DEFINITION = jsonDecoder(CheckDefinition, { unknown: "refuse" })("{}");

const NO_OP = { KV: null, Node: null, Service: null, Check: null } as const;

interface ActiveCheck {
  readonly definition: HealthCheckDefinition;
  readonly running: RunningCheck;
  isCritical: boolean;
  /**
   * When this server first saw the check as critical in the catalog. Its own results do not count,
   * because a partitioned server finds every check critical, but cannot write that.
   */
  knownCriticalSince: Instant | undefined;
}

export class ExternalNode implements Disposable {
  readonly #options: ExternalNodeOptions;
  readonly #node: Node;
  readonly #abort = new AbortController();
  /** The checks in the catalog, by CheckID. */
  #records: ReadonlyMap<string, HealthCheck> = new Map();
  readonly #checks = new Map<string, ActiveCheck>();
  readonly #outputs: OutputSchedule;
  #probeTimer: Disposable | undefined;
  /** Number of probes without a result since the last one that had a result. */
  #inconclusiveProbes = 0;

  constructor(options: ExternalNodeOptions, node: Node) {
    this.#options = options;
    this.#node = node;
    this.#outputs = new OutputSchedule({
      platform: options.platform,
      intervalMs: () => options.checkUpdateIntervalMs,
      write: (checkId, result) => this.#writeResult(checkId, result),
    });
    void this.#watchChecks();
    if (node.Meta?.[PROBE_META] === "true") {
      this.#scheduleProbe(options.timetable.firstDelayMs(PROBE_INTERVAL_MS));
    }
  }

  [Symbol.dispose](): void {
    this.#abort.abort(new Error("the node is no longer monitored by this server"));
    this.#probeTimer?.[Symbol.dispose]();
    for (const id of this.#checks.keys()) this.#stop(id);
  }

  /**
   * Deregisters services whose check has been critical for longer than
   * `DeregisterCriticalServiceAfter`.
   */
  async reap(): Promise<void> {
    const { platform, logger } = this.#options;
    const checks = [...this.#checks].map(([checkId, active]) => ({
      checkId,
      serviceId: this.#records.get(checkId)?.ServiceID ?? "",
      criticalSince: active.isCritical ? active.knownCriticalSince : undefined,
      deregisterAfterMs: active.definition.DeregisterCriticalServiceAfter / MILLISECOND,
    }));
    const Node = this.#node.Node;
    for (const { serviceId, checkId } of dueForDeregistration(checks, platform.clock.now())) {
      const Check = this.#records.get(checkId);
      if (Check === undefined) continue;
      const details = { node: Node, service: serviceId, check: checkId };
      logger.info("Check has been critical for too long; deregistering its service", details);
      // The transaction fails if the check changed meanwhile, for example because another server
      // found it passing.
      const Service = { ...DEFAULT_SERVICE, ID: serviceId, Service: Check.ServiceName };
      const Ops = [
        { ...NO_OP, Check: { Verb: "delete-cas", Check } },
        { ...NO_OP, Service: { Verb: "delete", Node, Service } },
      ];
      await this.#apply(Ops);
    }
  }

  async #watchChecks(): Promise<void> {
    const { platform, logger, delegate, serverToken } = this.#options;
    const { signal } = this.#abort;
    await watchCatalog(
      { clock: platform.clock, logger, serverToken, signal },
      (options) =>
        delegate.call(
          "Health.NodeChecks",
          { ...options, Node: this.#node.Node, IsVisit: true },
          { signal },
        ),
      ({ HealthChecks }) => this.#updateChecks(HealthChecks),
    );
  }

  async #updateChecks(checks: readonly HealthCheck[]): Promise<void> {
    this.#records = new Map(checks.map((check) => [check.CheckID, check]));
    const now = this.#options.platform.clock.now();
    for (const [id, active] of this.#checks) {
      const record = this.#records.get(id);
      if (record !== undefined && sameRecord(record.Definition, active.definition)) {
        const isCritical = record.Status === "critical";
        active.knownCriticalSince = isCritical ? (active.knownCriticalSince ?? now) : undefined;
        continue;
      }
      this.#stop(id);
    }
    for (const check of checks) {
      await this.#options.platform.scheduler.yield("bulk", "external nodes");
      const isNew = check.CheckID !== NODE_HEALTH.CheckID && !this.#checks.has(check.CheckID);
      if (isNew && !this.#abort.signal.aborted) this.#start(check);
    }
  }

  #start(check: HealthCheck): void {
    const { platform, logger, timetable, outputMaxBytes, apiPorts } = this.#options;
    const { CheckID, Definition } = check;
    const definition = definitionForAgent(Definition);
    if (!SUPPORTED_TYPES.has(checkTypeOf(definition))) return;
    const running = startCheck({
      platform,
      logger,
      checkId: `${check.Node}/${CheckID}`,
      definition,
      timetable,
      group: check.Node,
      outputMaxBytes,
      apiPorts,
      permitted: (host) => this.#permittedAddresses(host),
      report: (result) => this.#report(CheckID, result),
    });
    const isCritical = check.Status === "critical";
    const knownCriticalSince = isCritical ? platform.clock.now() : undefined;
    this.#checks.set(CheckID, { definition: Definition, running, isCritical, knownCriticalSince });
  }

  #stop(checkId: string): void {
    this.#checks.get(checkId)?.running[Symbol.dispose]();
    this.#checks.delete(checkId);
    this.#outputs.forget(checkId);
  }

  #permittedAddresses(host: string): Promise<readonly [string, ...string[]]> {
    return permittedAddresses(this.#options.platform.network, this.#options.targets(), host);
  }

  #report(checkId: string, result: CheckResult): void {
    const active = this.#checks.get(checkId);
    const record = this.#records.get(checkId);
    if (active === undefined || record === undefined) return;
    // A refusal says nothing about the service, so it must not lead to its deregistration.
    active.isCritical = result.status === "critical" && !result.output.includes(NOT_PERMITTED);

    const stored = this.#options.discardCheckOutput ? { ...result, output: "" } : result;
    const isStatusNew = record.Status !== stored.status;
    this.#outputs.note(checkId, stored, !isStatusNew && record.Output !== stored.output);
    if (isStatusNew) this.#writeResult(checkId, stored);
  }

  #writeResult(checkId: string, { status: Status, output: Output }: CheckResult): void {
    const record = this.#records.get(checkId);
    if (record !== undefined) void this.#write({ ...record, Status, Output });
  }

  #scheduleProbe(delayMs: number): void {
    const { platform } = this.#options;
    this.#probeTimer = platform.clock.after(delayMs, () => void this.#probe());
  }

  async #probe(): Promise<void> {
    const { platform, logger } = this.#options;
    const { signal } = this.#abort;
    const result = await this.#permittedAddresses(this.#node.Address).then(
      (addresses) => probe(platform, addresses, signal),
      // An unknown name says nothing about the machine: the server's resolver may have failed.
      (error: unknown) =>
        error instanceof RollcallError
          ? error.message
          : ({ status: "critical", output: messageOf(error) } as const),
    );
    if (signal.aborted) return;
    this.#scheduleProbe(PROBE_INTERVAL_MS);
    if (typeof result !== "string") {
      this.#inconclusiveProbes = 0;
      await this.#writeNodeHealth(result);
      return;
    }
    const output = `Cannot check whether an external node is reachable: ${result}`;
    logger.warn(output, { node: this.#node.Node });
    this.#inconclusiveProbes += 1;
    // A node that has passed before may be dead now, and DNS would return its address forever. So
    // its check becomes critical. A node that never had a result gets no check: its firewall may
    // only drop the connections to the echo port.
    const hasOutdatedResult =
      this.#inconclusiveProbes >= INCONCLUSIVE_PROBE_LIMIT &&
      this.#records.has(NODE_HEALTH.CheckID);
    if (hasOutdatedResult) await this.#writeNodeHealth({ status: "critical", output });
  }

  async #writeNodeHealth({ status: Status, output: Output }: CheckResult): Promise<void> {
    const known = this.#records.get(NODE_HEALTH.CheckID);
    // With `discard_check_output`, the catalog has no output to compare.
    if (known?.Status === Status && [Output, ""].includes(known.Output)) return;
    const check = known ?? { ...ZERO_CHECK, ...NODE_HEALTH, Node: this.#node.Node };
    await this.#write({ ...check, Status, Output });
  }

  /**
   * Writes a check unless it changed in the catalog meanwhile. Then the next result is compared
   * with the new record.
   */
  #write(Check: HealthCheck): Promise<void> {
    return this.#apply([{ ...NO_OP, Check: { Verb: "cas", Check } }]);
  }

  /** Logs each failure, except a conflict with another write. */
  async #apply(Ops: readonly TxnOp[]): Promise<void> {
    const { delegate, datacenter: Datacenter, serverToken, logger } = this.#options;
    const error = await delegate
      .call("Txn.Apply", { Datacenter, Ops, Token: serverToken?.() ?? "" })
      .then(({ Errors }) => Errors?.[0]?.What, messageOf);
    if (error === undefined || classifyError(error).reason === "index-stale") return;
    logger.warn("Cannot update an external node's health", { node: this.#node.Node, error });
  }
}

/** Converts the definition of a check from the catalog's form to the agent's. */
function definitionForAgent(of: HealthCheckDefinition): CheckDefinition {
  return {
    ...BLANK_CHECK_DEFINITION,
    HTTP: of.HTTP,
    Header: of.Header,
    Method: of.Method,
    Body: of.Body,
    TLSSkipVerify: of.TLSSkipVerify,
    TCP: of.TCP,
    GRPC: of.GRPC,
    GRPCUseTLS: of.GRPCUseTLS,
    Interval: of.Interval > 0 ? of.Interval : DEFAULT_INTERVAL_MS * MILLISECOND,
    Timeout: of.Timeout,
    OutputMaxSize: of.OutputMaxSize,
  };
}

/** Port of the echo service. It is usually closed, and a refused connection is an answer too. */
const ECHO_PORT = 7;
const CONNECT_TIMEOUT_MS = 2000;

/**
 * Checks whether a host is up. A host that accepts or refuses a TCP connection is up. Otherwise the
 * result of the `ping` program applies, since sending ICMP requires privileges.
 *
 * @returns the reason if there is no result, because `ping` is missing or not permitted
 */
async function probe(
  platform: Pick<Platform, "clock" | "host" | "network" | "processes">,
  addresses: readonly [string, ...string[]],
  signal: AbortSignal,
): Promise<CheckResult | string> {
  let isUp: boolean | undefined;
  for (const address of addresses) isUp ||= await answersTcp(platform, address, signal);
  isUp ||= await answersPing(platform, addresses[0], signal);
  if (isUp === undefined) return "it does not answer over TCP, and ping failed to run";
  const status = isUp ? "passing" : "critical";
  return { status, output: OUTPUTS[status] };
}

async function answersTcp(
  { clock, network }: Pick<Platform, "clock" | "network">,
  host: string,
  signal: AbortSignal,
): Promise<boolean> {
  using deadline = deadlineSignal(clock, CONNECT_TIMEOUT_MS, { signal });
  try {
    const stream = await network.connect({ host, port: ECHO_PORT }, { signal: deadline.signal });
    stream.on("error", () => {}); // The connection was accepted, which is all that matters.
    stream.destroy();
    return true;
  } catch (error) {
    return messageOf(error).endsWith("connection refused");
  }
}

const WAIT_MS = 300_000;
/** Prevents a busy loop if queries return immediately, and combines a burst of changes. */
const PAUSE_MS = 100;
const RETRY_MS = 5000;

export interface WatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Returns the token that servers have for themselves, or "" until a leader has created it.
   * Undefined without ACLs.
   */
  readonly serverToken: (() => string) | undefined;
  readonly signal: AbortSignal;
}

/**
 * Passes the results of a blocking query to `onResult`, until the signal aborts.
 *
 * @param query sends it with the given options
 * @throws the error of `onResult`
 */
export function watchCatalog<T extends object>(
  { clock, logger, serverToken, signal }: WatchOptions,
  query: (options: QueryOptions) => Promise<Answer<T>>,
  onResult: (value: T) => void | Promise<void>,
): Promise<void> {
  let lastToken = "";
  return followQuery(clock, signal, {
    gapMs: PAUSE_MS,
    retryMs: () => RETRY_MS,
    read: async (minIndex) => {
      const Token = serverToken?.() ?? "";
      // Start over when the token changes, because the agent's token, which applies until the
      // server has its own, can read other records.
      const MinQueryIndex = Token === lastToken ? minIndex : 0;
      lastToken = Token;
      const MaxQueryTimeMs = serverToken !== undefined && Token === "" ? RETRY_MS : WAIT_MS;
      const options = { Token, MinQueryIndex, MaxQueryTimeMs };
      const { value, meta } = await query({ ...DEFAULT_QUERY, Consistency: "stale", ...options });
      return { value, index: meta.Index };
    },
    onResult: ({ value }) => onResult(value),
    onError: (error) =>
      logger.debug("Cannot read the catalog of external nodes", { error: messageOf(error) }),
  });
}
