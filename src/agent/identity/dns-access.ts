/**
 * Warns when DNS responses become empty because their token may read nothing, for example after its
 * policy was deleted. Nothing else would show it: DNS answers as for a service that does not
 * exist.
 */
import type { PermissionSource, ResolvedToken } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { pause, type Clock, type LogFields, type Logger } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { describeToken } from "./describe-token.ts";

/**
 * The interval at which the token of DNS is checked. It is long because a client agent may have to
 * ask a server for the token each time.
 */
const INTERVAL_MS = 60_000;
const RETRY_MS = 10_000;
/**
 * The number of refusals in a row after which the DNS token is reported as invalid. One is not
 * enough, because the initial tokens reach the other servers shortly after the first election.
 */
const ATTEMPTS_MAX = 3;

export interface DnsAccess {
  /** The value for the gossip tag `DNS_TAG`, or "" without a fault. */
  fault: "" | "lost" | "none";
}

export interface DnsAccessOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => RuntimeConfig;
  readonly permissions: PermissionSource;
  readonly delegate: Delegate;
  /** The record of whether DNS lacks access, which `checkDnsAccess` updates. */
  readonly access: DnsAccess;
  /** Returns whether a DNS client has asked this agent for a service. */
  readonly isUsed: () => boolean;
}

/** A line for the log. */
type Fault = readonly [text: string, fields: LogFields];

/**
 * Waits for a leader, then checks the token every minute, and logs each change. Stops when `signal`
 * aborts.
 */
export async function checkDnsAccess(
  options: DnsAccessOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, config, permissions, delegate, access, isUsed } = options;
  let hasWorked = false;
  let hasLeader = false;
  let refusalCount = 0;
  let reported: Fault | undefined;
  const report = (fault: Fault | undefined): void => {
    hasWorked ||= fault === undefined;
    if (fault === undefined) access.fault = "";
    else if (hasWorked) access.fault = "lost";
    // Many clusters do not use DNS, and then need no token for it.
    else if (isUsed()) access.fault = "none";
    if (JSON.stringify(fault) === JSON.stringify(reported)) return;
    reported = fault;
    if (fault === undefined) logger.info("The DNS token can read services again");
    else logger.warn(...fault);
  };
  while (!signal.aborted) {
    const { datacenter: Datacenter, acl, tokens } = config();
    try {
      // While no server responds, `acl.down_policy` decides the permissions, which then say nothing
      // about the token. So each round first needs a response of a server.
      hasLeader = (await delegate.call("Status.Leader", { Datacenter })) !== "";
      const token = hasLeader ? await permissions.resolve(tokens.dns) : undefined;
      refusalCount = 0;
      // Without a server, the permissions are unknown.
      if (token !== undefined && !token.isUnresolved) report(faultOf(token));
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      if (error.code === "request/forbidden" && ++refusalCount >= ATTEMPTS_MAX) {
        const described = await describeToken(permissions, acl.tokens, tokens.dns);
        const text = "DNS requests will fail: their token is invalid";
        report([text, { error: messageOf(error), ...described }]);
      }
    }
    const isUndecided = !hasLeader || (refusalCount > 0 && refusalCount < ATTEMPTS_MAX);
    await pause(clock, isUndecided ? RETRY_MS : INTERVAL_MS, signal);
  }
}

function faultOf({ accessor, authorizer }: ResolvedToken): Fault | undefined {
  const missing = (["node", "service"] as const).filter(
    (resource) => !authorizer.allowsAny(resource, "read"),
  );
  if (missing.length === 0) return undefined;
  return [
    "DNS responses will contain no services: set acl.tokens.dns, or give the DNS token the builtin/dns templated policy",
    {
      accessor,
      missing: missing.map((resource) => `${resource}:read`).join(","),
      hint: "if DNS used to work, see docs/runbooks/tokens.md#a-deleted-policy",
    },
  ];
}
