/**
 * How agents route, limit and measure the calls of a method. No other file decides this by the name
 * of a method.
 */
import type { ReturnedServices } from "../top/index.ts";

/** The limit of `limits.request_limits` against which a call counts. */
export type Rate = "read" | "write" | "exempt";

/** The traits of all methods, also of those that servers call on each other. */
export interface CallTraits {
  readonly rate: Rate;
  /**
   * The priority of the call. One with `liveness` starts before other waiting calls, and even a
   * server with a full heap accepts it.
   */
  readonly priority?: "liveness" | undefined;
  /**
   * Marks a method whose reply can be large. HTTP aborts such a call when its client disconnects. A
   * `bulk` call also has a connection of its own, where it delays no other reply.
   */
  readonly replySize?: "large" | "bulk";
  readonly returnsServices?: ReturnedServices;
}

/**
 * The servers that may respond: only the leader, every server, or as `QueryOptions.Consistency`
 * says.
 */
type Routed =
  | { readonly routing: "leader" | "any-server"; readonly reads?: never; readonly canBlock?: never }
  | {
      readonly routing: "by-consistency";
      /**
       * The source of the result, which decides the servers that may answer. `store`: followers
       * answer too. `leader`: the result contains memory that is not replicated, such as the state
       * of streams. `ca`: as `store`, after the leader has created the certificate authority at the
       * first such read.
       */
      readonly reads: "store" | "leader" | "ca";
      /**
       * Whether the handler waits for `MinQueryIndex`. The agent cache refreshes only such results
       * in the background.
       */
      readonly canBlock: boolean;
    };
export type Routing = Routed["routing"];

export type MethodTraits<A> = CallTraits &
  Routed & {
    /**
     * Whether a call to the leader may be repeated when its outcome is unknown. Calls to other
     * servers always may. Do not set it for a write to a name that clients choose: its repetition
     * could undo the write of another client.
     */
    readonly isIdempotent?: boolean;
    /** Marks a call that is never ended and sent to another server once it is in progress. */
    readonly isPinned?: true;
    /**
     * Marks a call that does not wait for the end of a cut between datacenters, because its caller
     * can continue with a cached result.
     */
    readonly failsFast?: true;
    /**
     * Marks a call that even a server with a full heap accepts, because it frees memory, or because
     * its refusal would look like a failure.
     */
    readonly isVital?: true;
    /**
     * Marks a call to which `limits.rpc_rate` does not apply, because operators need it to find out
     * why that limit is reached.
     */
    readonly ignoresRpcRate?: true;
    /** The metric for the duration of the handler. */
    readonly timer?: string;
    /**
     * Marks a query in which `PeerName` selects an imported catalog. The access rule and the
     * handler then get the permissions for imported records.
     */
    readonly readsImports?: true;
    /**
     * Marks a query that DNS caches with `dns_config.use_cache`, and that `cache.persist` saves.
     */
    readonly isCachedForDns?: true;
    /** Marks a query whose cached results `cache.persist` saves on disk. */
    readonly isSavedInCache?: true;
    /**
     * The result depends on a token in a record, which can be deleted while the agent cache has the
     * result.
     */
    readonly usesStoredToken?: true;
    /** The arguments of this query may be as large as those of a write. */
    readonly hasLargeArgs?: true;
    /**
     * Returns whether a call can change the permissions of an existing token. A server applies such
     * a change before it replies.
     */
    changesPermissions?(args: A): boolean;
  };

export const WRITE = { routing: "leader", rate: "write" } as const;
export const DELETE = { ...WRITE, isVital: true } as const;
export const READ = {
  routing: "by-consistency",
  rate: "read",
  reads: "store",
  canBlock: false,
} as const;
export const BLOCKING_READ = { ...READ, canBlock: true } as const;
export const CATALOG_READ = { ...BLOCKING_READ, readsImports: true, isSavedInCache: true } as const;
/** Operators need the calls about the cluster itself most when a server is overloaded. */
export const ABOUT_CLUSTER = { rate: "exempt", priority: "liveness" } as const;
