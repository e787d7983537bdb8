/** The interface between the agent and its checks. */
import type { PermittedAddresses } from "../http-client/index.ts";
import type { CheckDefinition, CheckStatus, HealthCheck } from "../model/index.ts";
import type { IpAddress, Logger, Platform, TlsOptions } from "../platform/index.ts";
import type { Timetable } from "./timetable.ts";

export interface CheckResult {
  readonly status: CheckStatus;
  readonly output: string;
}

export interface CheckContext {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly checkId: string;
  readonly definition: CheckDefinition;
  /** The rest of the TTL of a check whose status was restored after a restart. */
  readonly ttlLeftMs?: number | undefined;
  /** Called after a TTL check has reported its expiry. */
  readonly onTtlExpiry?: () => void;
  /**
   * Whether the check was healthy before the restart of the agent. Its service may have failed
   * since, so the first run starts within a second, and there is no start period.
   */
  readonly isUnconfirmed?: boolean;
  /** Schedules the runs. Shared by all checks of the agent. */
  readonly timetable: Timetable;
  /** The checks that share a part of the limit of runs, such as those of a service. Default: "". */
  readonly group?: string;
  /** The lower of the agent's and the definition's limit. */
  readonly outputMaxBytes: number;
  /** Returns the TLS options of all checks, which those of a definition override. Default: none. */
  readonly tls?: () => TlsOptions;
  /** Ports of the agent's API, with and without TLS. HTTP checks are not redirected to them. */
  readonly apiPorts?: readonly number[];
  /**
   * Limits the addresses of HTTP, TCP and gRPC checks; other types ignore it. Default: no limit.
   */
  readonly permitted?: PermittedAddresses;
  /**
   * Returns the address of a proxy to which the next run of an HTTP or gRPC check connects instead
   * of its target.
   */
  readonly exposedAt?: () => IpAddress | undefined;
  /** Receives every result that passes the thresholds, even if nothing changed. */
  readonly report: (result: CheckResult) => void;
  /** Access to this agent's checks. Alias checks without `AliasNode` require it. */
  readonly localChecks?: LocalChecks;
  /**
   * Access to the checks of other nodes in the catalog. Alias checks with `AliasNode` require it.
   */
  readonly catalogChecks?: CatalogChecks;
}

/**
 * A check that has been started. Dispose it to stop its timers, connections and processes. It
 * reports nothing afterwards.
 */
export interface RunningCheck extends Disposable {
  /** Sets status and output. Only TTL checks have it. */
  readonly setTtl?: (result: CheckResult) => void;
}

/** Starts a check. It reports nothing before this returns. */
export type StartCheck = (context: CheckContext) => RunningCheck;

export interface AliasedChecks {
  readonly checks: Iterable<AliasedCheck>;
  /** Whether the alias may contain the name and output of this check. */
  readonly isReadable: (check: AliasedCheck) => boolean;
  readonly hasService: (serviceId: string) => boolean;
}
export type AliasedCheck = Pick<
  HealthCheck,
  "CheckID" | "Name" | "ServiceID" | "Status" | "Output"
>;

export interface LocalChecks {
  /** Returns the agent's current checks and services. */
  read(): AliasedChecks;
  /** Calls `changed` after each change, possibly during a call of `report`. */
  onChange(changed: () => void): Disposable;
}

/**
 * Runs a blocking query for the checks and services of `node` in the catalog, which may be stale.
 * Resolves when their index exceeds `minIndex`, or after a minute. Rejects if the query fails or
 * the signal aborts.
 */
export type CatalogChecks = (
  node: string,
  minIndex: number,
  signal: AbortSignal,
) => Promise<AliasedChecks & { readonly index: number }>;
