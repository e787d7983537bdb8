/**
 * The client of the agent's API, and whether the agent and the leader respond. Without a leader all
 * reads are stale reads, because others would block for seconds and then fail.
 */
import { ApiError, Client, NoAnswerError, type Consistency } from "@rollcall/client";
import { batch, computed, signal } from "@preact/signals";
import { isAclNotFound, reasonOf } from "./errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { isTabActive, pause, randomSecret, runtime, wallMs } from "../browser.ts";
import { page } from "../navigation/location.ts";
import { isWrite } from "./is-write.ts";
import type { SendWrite } from "./run-write.ts";
import { rejectToken, token } from "./token.ts";

const HEARTBEAT_MS = 5000;
const HEARTBEAT_LIMIT_MS = 4000;

export const datacenter = computed(() => page.value.dc);

/**
 * Returns a client of a datacenter, with the current token.
 *
 * @param sendWrite sends each request that can change something
 */
export const createClient = (dc: string, sendWrite: SendWrite): Client =>
  new Client({
    address: location.origin + agentSettings.apiPath,
    datacenter: dc,
    token: token.value,
    attempts: 1,
    isVisit: true,
    runtime: {
      ...runtime,
      fetch(url, init) {
        if (!isWrite(init.method ?? "GET", url, init.body)) return runtime.fetch(url, init);
        // The agent recognizes a write that the browser repeats after a lost reply.
        const headers = new Headers(init.headers);
        headers.set("X-Rollcall-Write-ID", randomSecret());
        return sendWrite(() => runtime.fetch(url, { ...init, headers }));
      },
    },
  });

/**
 * The client for reads. It changes with the datacenter and the token, so that all queries start
 * again.
 */
export const client = computed(() => createClient(datacenter.value, refuseWrite));

function refuseWrite(): never {
  // The client would report an error of any other class as a lost connection.
  throw new RangeError("a write needs the client of an action");
}

export type ConnectionState = "connected" | "no-leader" | "no-agent";
export const connection = signal<ConnectionState>("connected");
/** Time at which the last state began. */
export const connectionSinceMs = signal(0);

export const consistency = computed<Consistency>(() =>
  connection.value === "no-leader" ? "stale" : "default",
);
/** Writes need a leader. Returns the reason why they are disabled, or "". */
export const writeObstacle = computed(() =>
  connection.value === "connected"
    ? ""
    : connection.value === "no-leader"
      ? "There is no leader, so changes can't be saved."
      : "The agent is not responding.",
);

let checkNow = new AbortController();
/** Called after a failed request, to find out the reason at once. */
export const checkConnection = (): void => checkNow.abort();

export async function observeConnection(): Promise<never> {
  for (;;) {
    if (isTabActive.value) setConnection(await connectionState());
    checkNow = new AbortController();
    await pause(HEARTBEAT_MS, checkNow.signal);
    // At most one request a second, also if all queries fail.
    await pause(HEARTBEAT_MS / 5, new AbortController().signal);
  }
}

/** Asks the agent for the leader of the page's datacenter. */
export async function connectionState(): Promise<ConnectionState> {
  try {
    const leader = await client.peek().status.leader({ timeoutMs: HEARTBEAT_LIMIT_MS });
    return leader === undefined ? "no-leader" : "connected";
  } catch (error) {
    const isOwn = datacenter.peek() === agentSettings.datacenter;
    if (error instanceof NoAnswerError) {
      if (!(await agentResponds())) return "no-agent";
      return isOwn ? "no-leader" : "connected";
    }

    // Any server can name the leader, so the agent's own error means that it reaches none.
    if (isOwn && error instanceof ApiError && error.status === 500) return "no-leader";

    // For example an unknown datacenter. The page shows the error.
    const reason = reasonOf(error);
    return reason === "no-leader" || reason === "no-servers" ? "no-leader" : "connected";
  }
}

/**
 * Whether the agent responds although a request of this page got no response. That happens while it
 * waits for servers that have just failed, so this request needs none.
 */
async function agentResponds(): Promise<boolean> {
  const request = { dc: agentSettings.datacenter, timeoutMs: HEARTBEAT_LIMIT_MS };
  return await client
    .peek()
    .call("GET /v1/agent/version", request)
    .then(
      () => true,
      (error: unknown) => !(error instanceof NoAnswerError),
    );
}

function setConnection(state: ConnectionState): void {
  if (state === connection.peek()) return;
  batch(() => {
    connection.value = state;
    connectionSinceMs.value = wallMs();
  });
}

/**
 * Handles errors that concern the whole UI. Returns whether the request can succeed later without a
 * change by the user.
 */
export function isTemporary(error: unknown, usedToken: string): boolean {
  if (error instanceof NoAnswerError) {
    checkConnection();
    return true;
  }
  if (!(error instanceof ApiError)) return false;
  if (error.reason === "token-unknown") {
    void rejectIfDeleted(usedToken);
    return true;
  }

  const isOutage = error.status >= 500 || error.reason === "token-unresolved";
  if (isOutage) checkConnection();
  return isOutage;
}

/**
 * Ends the login if the agent's datacenter confirms that the token is gone. A server or a
 * datacenter that lags doesn't know a new token yet, which must not cost the user their drafts.
 */
async function rejectIfDeleted(secret: string): Promise<void> {
  try {
    await client.peek().acl.token.self({ dc: agentSettings.datacenter, token: secret });
  } catch (error) {
    if (isAclNotFound(error)) rejectToken(secret);
  }
}
