/** Runs the checks of this agent, and passes their results to the local state. */
import { DENY_ALL, type Authorizer, type PermissionSource } from "../../acl/index.ts";
import {
  OutputSchedule,
  Timetable,
  startCheck,
  type CatalogChecks,
  type CheckResult,
  type LocalChecks,
  type RunningCheck,
} from "../../checks/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { SERF_HEALTH, type CheckDefinition, type HealthCheck } from "../../model/index.ts";
import type { IpAddress, TlsOptions } from "../../platform/index.ts";
import { AliasedNodes } from "./aliased-nodes.ts";
import { AliasedServices } from "./aliased-services.ts";
import { CriticalServices, type CriticalServicesOptions } from "./critical-services.ts";

/**
 * How long a new status of an alias waits for the permission to quote the output.
 * `check_update_interval` delays an output that follows its status.
 */
const AUTHORIZATION_WAIT_MS = 500;
/**
 * The uptime of the machine, in seconds, below which a starting agent assumes that its services
 * have restarted too.
 */
const BOOT_S = 120;

export interface CheckRunnersOptions extends CriticalServicesOptions {
  /** Resolves the tokens of alias checks; undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  /** Returns the TLS options of all checks. */
  readonly checkTls: () => TlsOptions;
  /** Returns the address of the proxy through which a check runs; undefined if it runs directly. */
  readonly exposedAt: (checkId: string) => IpAddress | undefined;
  /** Called when a status changed: the catalog should be updated at once. */
  readonly onStatusChange: () => void;
  /** Called when the catalog should get an output that has changed without its status. */
  readonly onOutputDue: (checkId: string) => void;
  /** Called when a TTL check has become critical because it got no update. */
  readonly onTtlExpiry: (checkId: string) => void;
}

export class CheckRunners implements Disposable {
  readonly #options: CheckRunnersOptions;
  readonly #running = new Map<string, RunningCheck>();
  /** IDs of the checks that have had a result. Undefined after `resume`. */
  #checked: Set<string> | undefined = new Set();
  /**
   * IDs of the checks that were healthy before the restart, and have had no result since. They run
   * at once, also if they are registered again, as those of containers are at each start.
   */
  readonly #unconfirmed = new Set<string>();
  readonly #isAfterBoot: boolean;
  readonly #timetable: Timetable;
  readonly #aliased: AliasedServices;
  readonly #aliasedNodes: AliasedNodes;
  readonly #outputs: OutputSchedule;
  readonly #criticalServices: CriticalServices;

  constructor(options: CheckRunnersOptions) {
    this.#options = options;
    const { clock, random, host } = options.platform;
    this.#isAfterBoot = host.uptimeS() < BOOT_S;
    this.#timetable = new Timetable(options.platform, random.fork("timetable of checks"));
    this.#aliased = new AliasedServices(options.state, clock);
    this.#aliasedNodes = new AliasedNodes(options.delegate);
    this.#outputs = new OutputSchedule({
      platform: { clock, random: random.fork("outputs of checks") },
      intervalMs: () => options.config().checkUpdateIntervalMs,
      write: options.onOutputDue,
    });
    this.#criticalServices = new CriticalServices(options);
  }

  get counts(): { checks: number; ttlChecks: number; monitors: number } {
    const ttlChecks = [...this.#running.values()].filter(({ setTtl }) => setTtl !== undefined);
    const checks = this.#running.size;
    return { checks, ttlChecks: ttlChecks.length, monitors: checks - ttlChecks.length };
  }

  /** Starts a check, after stopping the one with the same ID. */
  start(check: HealthCheck, definition: CheckDefinition, ttlLeftMs?: number): void {
    const { platform, config } = this.#options;
    const { checkOutputMaxSizeBytes: outputMaxBytes, ports } = config();
    const { CheckID } = check;
    this.#running.get(CheckID)?.[Symbol.dispose]();
    if (check.Output === "") this.#outputs.forget(CheckID);
    const ownMax = definition.OutputMaxSize;
    const running = startCheck({
      platform,
      logger: this.#options.logger,
      checkId: CheckID,
      definition,
      ttlLeftMs,
      onTtlExpiry: () => this.#options.onTtlExpiry(CheckID),
      isUnconfirmed: this.#unconfirmed.has(CheckID),
      timetable: this.#timetable,
      group: check.ServiceName.toLowerCase(),
      outputMaxBytes: ownMax > 0 ? Math.min(ownMax, outputMaxBytes) : outputMaxBytes,
      tls: this.#options.checkTls,
      exposedAt: () => this.#options.exposedAt(CheckID),
      apiPorts: [ports.http, ports.https],
      report: (result) => this.#report(CheckID, result),
      localChecks: this.#localChecks(CheckID, definition),
      catalogChecks: this.#catalogChecks(definition),
    });
    this.#running.set(CheckID, running);
  }

  stop(checkId: string): void {
    this.#running.get(checkId)?.[Symbol.dispose]();
    this.#running.delete(checkId);
    this.#checked?.delete(checkId);
    this.#unconfirmed.delete(checkId);
    this.#outputs.forget(checkId);
  }

  /**
   * Gives the checks that have no result yet their status from before the restart of the agent, and
   * starts them again. Otherwise the first sync would report them as critical, and remove healthy
   * instances. Only the first call has an effect.
   *
   * After a reboot or a failure of the node, a healthy status says nothing about the service any
   * more. Such a check keeps its initial status until its first result.
   *
   * A TTL check has its status from the data directory, which also knows its expiry. The results of
   * an alias do not count, because they can stem from checks without a result, or from the time
   * before the agent knew a server.
   */
  resume(catalogChecks: readonly HealthCheck[]): void {
    const { state } = this.#options;
    const checked = this.#checked;
    if (checked === undefined) return;
    this.#checked = undefined;

    const isOutdated = this.#isAfterBoot || this.#hasNodeFailed(catalogChecks);
    for (const { CheckID, ServiceID, Status, Output } of catalogChecks) {
      const { check, definition } = state.checks.get(CheckID) ?? {};
      if (definition === undefined || !this.#running.has(CheckID)) continue;
      if (check?.ServiceID !== ServiceID || check.Type === "ttl") continue;
      if (checked.has(CheckID) && check.Type !== "alias") continue;
      const isHealthy = Status === "passing" || Status === "warning";
      if (isHealthy) this.#unconfirmed.add(CheckID);
      if (!isHealthy) state.updateCheck(CheckID, "critical", Output);
      else if (!isOutdated) state.updateCheck(CheckID, Status, Output);
      this.start(check, definition);
    }
  }

  /**
   * Returns whether the node has failed since the last write of any of this agent's checks. The
   * leader may have marked the node as alive again already, so the index of that change counts
   * too.
   */
  #hasNodeFailed(catalogChecks: readonly HealthCheck[]): boolean {
    const health = catalogChecks.find(({ CheckID }) => CheckID === SERF_HEALTH);
    if (health === undefined) return false;
    if (health.Status !== "passing") return true;
    if (health.ModifyIndex === health.CreateIndex) return false;
    return !catalogChecks.some(
      ({ CheckID, ModifyIndex }) => this.#running.has(CheckID) && ModifyIndex > health.ModifyIndex,
    );
  }

  /** Returns the function that sets the status of a TTL check; undefined for other checks. */
  ttlSetter(checkId: string): ((result: CheckResult) => void) | undefined {
    return this.#running.get(checkId)?.setTtl;
  }

  [Symbol.dispose](): void {
    this.#criticalServices[Symbol.dispose]();
    for (const id of this.#running.keys()) this.stop(id);
  }

  #report(checkId: string, given: CheckResult): void {
    const { state, config } = this.#options;
    this.#checked?.add(checkId);
    this.#unconfirmed.delete(checkId);
    const result = config().discardCheckOutput ? { ...given, output: "" } : given;
    const isStatusNew = state.updateCheck(checkId, result.status, result.output);
    this.#outputs.note(checkId, result, state.checks.get(checkId)?.isOutputDeferred === true);
    if (isStatusNew) this.#options.onStatusChange();
  }

  /**
   * Returns the local checks as an alias check sees them. An alias from a configuration file shows
   * the output of all checks, and other aliases only what their token may read. The status does not
   * wait for the token, because resolving a token can need a server.
   */
  #localChecks(checkId: string, { Token, AliasService }: CheckDefinition): LocalChecks {
    const { state, permissions, config, node, platform } = this.#options;
    const isTrusted = permissions === undefined || state.checks.get(checkId)?.origin === "config";

    // Each version of a check is authorized by itself, because permissions can change.
    const readable = new WeakSet<object>();
    let notify: (() => void) | undefined;
    const refresh = async (source: PermissionSource): Promise<void> => {
      const checks = this.#aliased.decisiveChecks(AliasService);
      const authorizer = await authorizerOf(source, Token || config().tokens.default);
      const service = state.services.get(AliasService)?.service.Service ?? "";
      for (const check of checks) {
        const canRead =
          check.ServiceID === ""
            ? authorizer.allows("node", node().name, "read")
            : authorizer.allows("service", service, "read");
        if (canRead === readable.has(check)) continue;
        if (canRead) readable.add(check);
        else readable.delete(check);
        notify?.();
      }
    };

    return {
      read: () => {
        if (!isTrusted) void refresh(permissions);
        return {
          checks: this.#aliased.decisiveChecks(AliasService),
          hasService: (id) => state.services.has(id),
          isReadable: (check) => isTrusted || readable.has(check),
        };
      },
      onChange: (changed) => {
        notify = changed;
        let timer: Disposable | undefined;
        const endWait = (): void => {
          timer?.[Symbol.dispose]();
          timer = undefined;
          notify?.();
        };
        const subscription = this.#aliased.onChange(AliasService, () => {
          if (isTrusted) return changed();
          timer ??= platform.clock.after(AUTHORIZATION_WAIT_MS, endWait);
          void refresh(permissions).then(endWait);
        });
        return {
          [Symbol.dispose]: () => {
            notify = undefined;
            endWait();
            subscription[Symbol.dispose]();
          },
        };
      },
    };
  }

  #catalogChecks({ Token, AliasService }: CheckDefinition): CatalogChecks {
    // Without access control, the token makes no difference.
    const token = this.#options.permissions === undefined ? "" : Token;
    return (node, lastIndex, signal) =>
      this.#aliasedNodes.read({ node, token, serviceId: AliasService }, lastIndex, signal);
  }
}

async function authorizerOf(source: PermissionSource, token: string): Promise<Authorizer> {
  try {
    return (await source.resolve(token)).authorizer;
  } catch (error) {
    if (error instanceof RollcallError) return DENY_ALL;
    throw error;
  }
}
