/** The connections of one command, at most one for each SSH destination. */
import { SerialQueue } from "../../../platform/index.ts";
import type { CommandContext } from "../../base/command.ts";
import { SSH, SshSession, Unreachable } from "./ssh-session.ts";

/** By default, a jump host starts to refuse connections when ten are logging in. */
export const CONCURRENCY = 8;
/** A connection that stays open between the plan and the change saves a second upload. */
const KEPT_MAX = 64;

export class SshSessions implements AsyncDisposable {
  readonly #context: CommandContext;
  readonly #sessions = new Map<string, SshSession>();
  readonly #prompts = new SerialQueue();
  readonly #held = new Set<string>();

  constructor(context: CommandContext) {
    this.#context = context;
  }

  /**
   * Returns the connection to a machine, once that machine is locked.
   *
   * @throws {Failure} if the machine refuses, or `Unreachable`
   */
  async open(destination: string): Promise<SshSession> {
    try {
      return await this.#connect(destination);
    } catch (error) {
      const { isInteractive, startChild } = this.#context;
      if (!(error instanceof Unreachable && error.isHostUnknown && isInteractive?.())) throw error;
      // This `ssh` has the terminal, so it asks about the host key as it always does.
      await this.#prompts.run(async () => {
        const argv = [...SSH, "-n", "--", destination, "true"] as const;
        const child = await startChild({ argv, env: {}, stdin: "inherit" });
        await child.ended;
      });
      return await this.#connect(destination);
    }
  }

  /** Like `open`, for a lock that must last until disposal. */
  hold(destination: string): Promise<SshSession> {
    this.#held.add(destination);
    return this.open(destination);
  }

  /** Closes a connection that isn't needed for now, if too many are open. */
  async release(destination: string): Promise<void> {
    if (this.#sessions.size > KEPT_MAX && !this.#held.has(destination)) {
      await this.close(destination);
    }
  }

  async close(destination: string): Promise<void> {
    const session = this.#sessions.get(destination);
    this.#sessions.delete(destination);
    await session?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#sessions.keys()].map((destination) => this.close(destination)));
  }

  async #connect(destination: string): Promise<SshSession> {
    const session =
      this.#sessions.get(destination) ?? new SshSession(this.#context.platform, destination);
    this.#sessions.set(destination, session);
    try {
      await session.readFacts();
      return session;
    } catch (error) {
      await this.close(destination);
      throw error;
    }
  }
}

/**
 * Runs a job for each item, `limit` at a time, and returns the results in the order of the items.
 *
 * @throws the first error, after the running jobs have ended. No further job starts.
 */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  job: (item: T) => Promise<R>,
  limit = CONCURRENCY,
): Promise<R[]> {
  const results: R[] = [];
  const errors: unknown[] = [];
  const entries = items.entries();
  const work = async (): Promise<void> => {
    for (const [at, item] of entries) {
      if (errors.length > 0) return;
      results[at] = await job(item);
    }
  };
  const keepError = (error: unknown): void => void errors.push(error);
  await Promise.all(Array.from({ length: limit }, () => work().catch(keepError)));
  if (errors.length > 0) throw errors[0];
  return results;
}
