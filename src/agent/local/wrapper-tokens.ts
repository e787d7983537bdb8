/**
 * Notices that the token of an instance under `rollcall run` has stopped working.
 *
 * Other services reveal a bad token with their next refused write. A wrapper with a bad token can't
 * change its registration, so its instance would stay healthy and in sync, while it no longer
 * receives settings or reports crashes.
 */
import { hash } from "node:crypto";
import type { PermissionSource } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { isProcessCheck } from "../../model/index.ts";
import { everyAligned, followQuery } from "../../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import type { CheckEntry } from "./local-state.ts";
import { isForbidden } from "./refusals.ts";
import { tokenOf, type RegistrationContext } from "./registration-context.ts";

type Context = RegistrationContext & { readonly permissions?: PermissionSource | undefined };

const processChecksOf = ({ state }: Context): readonly CheckEntry[] =>
  [...state.checks.values()].filter(({ check }) => isProcessCheck(check));

/** Whether this is a process check, and the token has registered it. */
export function isWrapperToken(entry: CheckEntry | undefined, token: string): boolean {
  if (entry === undefined || !isProcessCheck(entry.check) || token === "") return false;
  // The time that it takes to compare hashes reveals nothing about the token.
  return hash("sha256", token) === hash("sha256", entry.token);
}

/**
 * Marks the process check of each instance whose token seems to be denied, so that the sync writes
 * the check again. The servers then decide, and their refusal is reported like any other.
 */
export async function markDeniedWrappers(context: Context): Promise<void> {
  const { state, permissions } = context;
  if (permissions === undefined) return;

  const marking = processChecksOf(context).map(async (entry) => {
    const { CheckID, ServiceName } = entry.check;
    const isDenied = await deniesWrite(permissions, tokenOf(context, entry), ServiceName);
    if (isDenied && state.checks.has(CheckID)) state.unsyncedChecks.add(CheckID);
  });
  await Promise.all(marking);
}

async function deniesWrite(
  permissions: PermissionSource,
  token: string,
  service: string,
): Promise<boolean> {
  try {
    return !(await permissions.resolve(token)).authorizer.allows("service", service, "write");
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return isForbidden(error);
  }
}

/** How often the watches are matched with the registered instances. */
const UPDATE_MS = 5000;
/** The pause of a watch after an error, or after it has found its token missing. */
const RETRY_MS = 10_000;
/** The least time between two queries, because a change of any token can end them. */
const QUERY_INTERVAL_MS = 2000;

interface WatchOptions extends Context {
  readonly delegate: Delegate;
  /** Writes the marked checks to the catalog. */
  readonly sync: () => Promise<void>;
}

/**
 * Keeps a blocking query open for each wrapper's token. A deletion is then noticed at once, and not
 * only after the cached token has expired and a full sync has run.
 */
export function watchWrapperTokens(options: WatchOptions): Disposable {
  const watches = new Map<string, AbortController>();
  const stopWatchesExcept = (tokens: ReadonlySet<string>): void => {
    for (const [token, watch] of watches) {
      if (tokens.has(token)) continue;
      watch.abort();
      watches.delete(token);
    }
  };

  const timer = everyAligned(options.platform.clock, UPDATE_MS, () => {
    const tokens = new Set(processChecksOf(options).map((entry) => tokenOf(options, entry)));
    stopWatchesExcept(tokens);
    for (const token of tokens) {
      // The anonymous token can't be deleted.
      if (token === "" || watches.has(token)) continue;
      const watch = new AbortController();
      watches.set(token, watch);
      void watchToken(options, token, watch.signal);
    }
  });
  return {
    [Symbol.dispose]() {
      timer[Symbol.dispose]();
      stopWatchesExcept(new Set());
    },
  };
}

function watchToken(options: WatchOptions, Token: string, signal: AbortSignal): Promise<void> {
  const { platform, delegate, state, sync } = options;
  const query = { ...DEFAULT_QUERY, Consistency: "stale", Token } as const;
  return followQuery(platform.clock, signal, {
    gapMs: QUERY_INTERVAL_MS,
    retryMs: () => RETRY_MS,
    read: async (MinQueryIndex) => {
      const args = { ...query, TokenID: Token, TokenIDType: "secret", MinQueryIndex } as const;
      const { value, meta } = await delegate.call("ACL.TokenRead", args, { signal });
      if (value.Token === null) throw new RollcallError("request/forbidden", "ACL not found");
      return meta.Index;
    },
    onError: (error) => {
      // A follower may not have a new token yet. So the leader decides, by refusing a write.
      for (const entry of isForbidden(error) ? processChecksOf(options) : []) {
        const { CheckID } = entry.check;
        if (tokenOf(options, entry) !== Token || state.refusedChecks.has(CheckID)) continue;
        state.unsyncedChecks.add(CheckID);
        void sync();
      }
    },
  });
}
