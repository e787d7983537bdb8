/**
 * Sources of the values that the configuration of proxies depends on: queries of the servers, and
 * certificates.
 */
import { memoryUpTo, type MemoryBudget, type LimitLog } from "../../limits/index.ts";
import { type CaRoots, type IssuedCertificate } from "../../model/index.ts";
import { messageOf, reasonOf, type ErrorReason } from "../../errors/index.ts";
import {
  clientOfToken,
  followQuery,
  pause,
  type Clock,
  type Logger,
  type Scheduler,
} from "../../platform/index.ts";
import {
  DEFAULT_QUERY,
  type Answer,
  type Delegate,
  type MethodName,
  type Methods,
  type QueryOptions,
} from "../../rpc/index.ts";
import type { CaRootsCache } from "./ca-roots.ts";
import type { LeafCertificates, LeafRequest } from "./leaf-certificates.ts";
import type { Dependencies, Source } from "./shared-sources.ts";

const WAIT_MS = 600_000;

export interface SourceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limitLog: LimitLog;
  readonly delegate: Delegate;
  readonly roots: CaRootsCache;
  readonly leaves: LeafCertificates;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
}

/** Methods that can block until their result changes. */
type QueryName = {
  [M in MethodName]: Methods[M]["reply"] extends Answer<object>
    ? Methods[M]["args"] extends QueryOptions
      ? M
      : never
    : never;
}[MethodName];
type ValueOf<M extends QueryName> = Extract<Methods[M]["reply"], Answer<object>>["value"];

/**
 * Returns the last result of a query, and follows it; undefined until there is one, and while it is
 * discarded.
 */
export const readQuery = <M extends QueryName>(
  options: SourceOptions,
  method: M,
  args: Methods[M]["args"],
  read: Dependencies["read"],
): ValueOf<M> | undefined =>
  read(JSON.stringify([method, args]), querySource(options, method, args));

/**
 * Reads one of the few query results without which a proxy gets no updates at all. Unlike those of
 * `readQuery`, these results are never discarded.
 */
export const readRequiredQuery: typeof readQuery = (options, method, args, read) =>
  read(JSON.stringify(["required", method, args]), {
    follow: (emit, signal) => querySource(options, method, args).follow(emit, signal, () => {}),
  });

export const querySource = <M extends QueryName>(
  options: SourceOptions,
  method: M,
  args: Methods[M]["args"],
): Source<ValueOf<M>> => ({
  token: args.Token ?? "",
  follow: (emit, signal, resize) =>
    repeat(options, { name: method, token: args.Token }, signal, async (minIndex) => {
      const query = { ...args, MinQueryIndex: minIndex } as Methods[M]["args"];
      const answer = await options.delegate.call(method, query, { signal });
      const { value, meta } = answer as Answer<ValueOf<M>>;
      if (meta.Index !== minIndex) {
        resize(memoryUpTo(value, options.memory.poolBytes("mesh")));
        emit(value);
      }
      return meta.Index;
    }),
});

/** Returns the names of all services that the token may read; undefined until they are known. */
export function readServiceNames(
  options: SourceOptions,
  Token: string,
  read: Dependencies["read"],
): readonly string[] | undefined {
  // The list is no use of a service, because a proxy looks up each service that it connects to.
  const query = { ...DEFAULT_QUERY, Token, NodeMetaFilters: {}, IsVisit: true };
  const result = readRequiredQuery(options, "Catalog.ListServices", query, read);
  return result && Object.keys(result.Services ?? {});
}

export const leafSource = (
  options: SourceOptions,
  request: Pick<LeafRequest, "service" | "token" | "dnsNames" | "isMeshGateway">,
): Source<IssuedCertificate> => ({
  follow: (emit, signal) =>
    repeat(options, { name: "certificate", token: request.token }, signal, async (minIndex) => {
      const { certificate } = await options.leaves.get(
        { ...request, minIndex, waitMs: WAIT_MS },
        signal,
      );
      if (certificate.ModifyIndex !== minIndex) emit(certificate);
      return certificate.ModifyIndex;
    }),
});

export const rootsSource = ({ roots }: SourceOptions): Source<CaRoots> => ({
  follow: async (emit, signal) => {
    const subscription = roots.follow((value) => {
      if (!signal.aborted) emit(value);
    });
    signal.addEventListener("abort", () => subscription[Symbol.dispose](), { once: true });
  },
});

const MISSING_FEATURE_RETRY_MS = 60_000;

/**
 * A required query that servers without its feature refuse with `reason`. Its result is `empty`
 * then.
 */
export const optionalSource = <M extends QueryName>(
  options: SourceOptions,
  method: M,
  args: Methods[M]["args"],
  reason: ErrorReason,
  empty: ValueOf<M>,
): Source<ValueOf<M>> => ({
  follow: (emit, signal) =>
    repeat(options, { name: method, token: args.Token }, signal, async (MinQueryIndex) => {
      try {
        const answer = await options.delegate.call(method, { ...args, MinQueryIndex }, { signal });
        const { value, meta } = answer as Answer<ValueOf<M>>;
        if (meta.Index !== MinQueryIndex) emit(value);
        return meta.Index;
      } catch (error) {
        if (reasonOf(error) !== reason) throw error;
        emit(empty);
        await pause(options.clock, MISSING_FEATURE_RETRY_MS, signal);
        return 0;
      }
    }),
});

/**
 * Calls `read` with the last index until `signal` aborts. After errors, it waits; the last value
 * stays in use.
 *
 * @param value its name for the log, and the token that reads it. Tokens are served round robin.
 */
export function repeat(
  { clock, logger, limitLog, scheduler }: SourceOptions,
  value: { readonly name: string; readonly token?: string | undefined },
  signal: AbortSignal,
  read: (minIndex: number) => Promise<number>,
): Promise<void> {
  const { name, token = "" } = value;
  return followQuery(clock, signal, {
    waitsAfterError: true,
    read: async (minIndex) => {
      // One proxy can need thousands of queries, and on a server they pass no other queue.
      await scheduler.wait("normal", clientOfToken(token), signal);
      return read(minIndex);
    },
    onError: (error) => {
      limitLog.report(error, name);
      logger.warn("Cannot read the service mesh state; proxies keep their configuration", {
        name,
        error: messageOf(error),
      });
    },
  });
}
