/**
 * Waits for the replication of new tokens. A follower applies a write some time after the leader
 * has acknowledged it, and a secondary datacenter later still. Until then, they cannot tell a new
 * token from an unknown one.
 */
import { getOrCreate } from "../../collections/index.ts";
import { deadlineSignal, SerialQueue, type Clock } from "../../platform/index.ts";
import {
  changesPermissions,
  DEFAULT_QUERY,
  tokensNotReplicated,
  type Delegate,
} from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Store } from "../state/index.ts";

/**
 * The longest wait for a new token. Followers need up to 50 ms to get it, secondary datacenters
 * about a second.
 */
const WAIT_MS = 3000;
const POLL_MS = 10;

export interface TokenCatchUpOptions {
  readonly clock: Clock;
  readonly store: Store;
  readonly consensus: Pick<Consensus, "appliedIndex">;
  /**
   * Whether this server is the leader and has applied all writes acknowledged before its election.
   */
  readonly isReady: () => boolean;
  /**
   * Returns the index of the last entry in the leader's log.
   *
   * @throws if no leader responds in time
   */
  readonly leadersIndex: (timeoutMs: number) => Promise<number>;
  /**
   * The name of the primary datacenter, and the way to call it. Undefined if this is the primary
   * datacenter.
   */
  readonly primary: { readonly datacenter: string; readonly delegate: Delegate } | undefined;
}

export class TokenCatchUp {
  readonly #options: TokenCatchUpOptions;
  readonly #waits = new SerialQueue();
  #queued: Promise<boolean> | undefined;
  /** The waits for the replication of a token that are in progress, by the token's secret. */
  readonly #replicating = new Map<string, Promise<void>>();

  constructor(options: TokenCatchUpOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the state store has the token, if it existed at the time of the call. Also
   * resolves if no other server responds.
   *
   * @returns undefined if the state store is known to be current
   * @throws {RollcallError} `request/overloaded` if this server stays behind
   */
  waitFor(secret: string): Promise<void> | undefined {
    const { isReady, primary } = this.#options;
    return isReady() && primary === undefined ? undefined : this.#waitFor(secret);
  }

  /**
   * Waits for the writes that the leader has acknowledged. Concurrent callers share one call.
   *
   * @returns false if this server stays behind
   */
  async waitForLeader(): Promise<boolean> {
    if (this.#options.isReady()) return true;
    // A call that is already running may have been answered before the caller's write, so queue
    // another one.
    return (this.#queued ??= this.#waits.run(async () => {
      this.#queued = undefined;
      const { leadersIndex, consensus } = this.#options;
      const index = await leadersIndex(WAIT_MS / 3).catch(() => 0);
      return this.#waitUntil(() => consensus.appliedIndex >= index);
    }));
  }

  async #waitFor(secret: string): Promise<void> {
    const isCurrent = await this.waitForLeader();
    if (this.#has(secret)) return;
    if (!isCurrent) throw tokensNotReplicated();
    await getOrCreate(this.#replicating, secret, () =>
      this.#waitForPrimary(secret).finally(() => this.#replicating.delete(secret)),
    );
  }

  async #waitForPrimary(secret: string): Promise<void> {
    const { clock, primary } = this.#options;
    if (primary === undefined) return;
    const query = { ...DEFAULT_QUERY, Datacenter: primary.datacenter, Token: secret };
    const args = { ...query, TokenID: secret, TokenIDType: "secret" } as const;
    using deadline = deadlineSignal(clock, WAIT_MS / 3, { countsPauses: true });
    const { signal } = deadline;
    const isGlobal = await primary.delegate.call("ACL.TokenRead", args, { signal }).then(
      ({ value }) => value.Token?.Local === false,
      // A deleted token must stay unknown while the primary datacenter is unreachable.
      () => false,
    );
    if (isGlobal && !(await this.#waitUntil(() => this.#has(secret)))) throw tokensNotReplicated();
  }

  #has(secret: string): boolean {
    return this.#options.store.view().acl.tokenBySecret(secret) !== undefined;
  }

  async #waitUntil(isDone: () => boolean): Promise<boolean> {
    const { clock } = this.#options;
    const end = clock.now() + WAIT_MS;
    while (!isDone() && clock.now() < end) {
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
    }
    return isDone();
  }
}

/**
 * Delays the reply to a change of permissions until this server has applied it: its next request
 * may need them.
 */
export function withAppliedPermissions(delegate: Delegate, catchUp: TokenCatchUp): Delegate {
  return {
    call(method, args, options) {
      const replying = delegate.call(method, args, options);
      if (!changesPermissions(method, args)) return replying;
      return replying.then((reply) => catchUp.waitForLeader().then(() => reply));
    },
  };
}
