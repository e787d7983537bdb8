/**
 * The session of `lock` and `exec`, which holds their keys: created with a TTL, renewed until
 * disposed, then destroyed (Consul docs: "Sessions").
 */
import { RollcallError } from "../../errors/index.ts";
import { deadlineSignal, pause, type Clock } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";

const TTL_MS = 15_000;
/** The delay before a failed renewal is repeated. */
const RETRY_MS = 1000;
/** Limits how long an agent that does not respond delays the end of the command. */
const DESTROY_TIMEOUT_MS = 5000;

export interface KeySession extends AsyncDisposable {
  readonly id: string;
  renew(signal: AbortSignal): Promise<"renewed" | "ended" | "failed">;
}

/** Fields of `PUT /v1/session/create`. */
export interface SessionFields {
  readonly Name?: string;
  /** The node of the session, by default the agent's node. It is required in other datacenters. */
  readonly Node?: string;
  /**
   * The checks whose failure ends the session. With an empty list, the session does not depend on
   * the health of its node.
   */
  readonly Checks?: readonly string[];
  readonly Behavior?: "delete";
  readonly LockDelay?: string;
  /** The TTL of the session. It is at least the default of 15 s. */
  readonly TTL?: string;
}

/**
 * Creates a session, and renews it until it is disposed.
 *
 * @throws {RollcallError} if the session cannot be created. Disposing it never throws.
 */
export async function openSession(
  api: ApiClient,
  clock: Clock,
  fields: SessionFields,
): Promise<KeySession> {
  const body = `${JSON.stringify({ ...fields, TTL: fields.TTL ?? `${TTL_MS / 1000}s` })}\n`;
  const { ID: id } = await api.call("PUT /v1/session/create", { body });
  const put = (action: "renew" | "destroy", signal: AbortSignal) =>
    ignoreFailure(api.request(`PUT /v1/session/${action}/:session`, { path: id, signal }));
  const renew: KeySession["renew"] = async (signal) => {
    const status = (await put("renew", signal))?.status;
    return status === 200 ? "renewed" : status === 404 ? "ended" : "failed";
  };
  const disposed = new AbortController();
  const renewing = renewUntilAborted(renew, clock, disposed.signal);
  return {
    id,
    renew,
    async [Symbol.asyncDispose]() {
      disposed.abort();
      await renewing;
      using deadline = deadlineSignal(clock, DESTROY_TIMEOUT_MS, { countsPauses: true });
      // If this fails, the session ends with its TTL.
      await put("destroy", deadline.signal);
    },
  };
}

/**
 * Renews the session until the signal aborts, or the session no longer exists. `monitorLock`
 * reports the loss of the lock in that case.
 */
async function renewUntilAborted(
  renew: KeySession["renew"],
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let waitMs = TTL_MS / 2;
  for (;;) {
    await pause(clock, waitMs, signal);
    if (signal.aborted) return;
    const outcome = await renew(signal);
    if (outcome === "ended") return;
    waitMs = outcome === "renewed" ? TTL_MS / 2 : RETRY_MS;
  }
}

async function ignoreFailure<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof RollcallError) return undefined;
    throw error;
  }
}
