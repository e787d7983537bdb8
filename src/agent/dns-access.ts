/** Warns at startup if DNS responses will be empty, because their token may read nothing. Nothing else would show it. */
import type { PermissionSource, ResolvedToken } from "../acl/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import { pause, type Clock, type Logger } from "../platform/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { describeToken } from "./describe-token.ts";

const RETRY_MS = 10_000;
/** The initial tokens reach the other servers shortly after the first election. */
const ATTEMPTS_MAX = 3;

export interface DnsAccessOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => RuntimeConfig;
  readonly permissions: PermissionSource;
  readonly delegate: Delegate;
}

/** Waits for a leader, then checks the token once. Stops when `signal` aborts. */
export async function checkDnsAccess(
  { clock, logger, config, permissions, delegate }: DnsAccessOptions,
  signal: AbortSignal,
): Promise<void> {
  let attempts = 0;
  while (!signal.aborted) {
    try {
      const { datacenter: Datacenter, tokens } = config();
      if ((await delegate.call("Status.Leader", { Datacenter })) !== "") {
        attempts += 1;
        warnAboutAccess(await permissions.resolve(tokens.dns), logger);
        return;
      }
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      if (attempts === ATTEMPTS_MAX) {
        const { acl, tokens } = config();
        logger.warn("DNS requests will fail: their token is invalid", {
          error: messageOf(error),
          ...(await describeToken(permissions, acl.tokens, tokens.dns)),
        });
        return;
      }
    }
    await pause(clock, RETRY_MS, signal);
  }
}

function warnAboutAccess({ accessor, authorizer }: ResolvedToken, logger: Logger): void {
  const missing = (["node", "service"] as const).filter(
    (resource) => !authorizer.allowsAny(resource, "read"),
  );
  if (missing.length === 0) return;
  logger.warn(
    "DNS responses will contain no services: set acl.tokens.dns, or give their token the templated policy builtin/dns",
    { accessor, missing: missing.map((resource) => `${resource}:read`).join(",") },
  );
}
