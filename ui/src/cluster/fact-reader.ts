/** Connects the `FactReader` of `rollcall status` to the browser. */
import { classifyError } from "../../../src/errors/index.ts";
import { FactReader, type FactRequest, type FactResponse } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { after, fetchText, wallMs } from "../browser.ts";
import { RemoteQueue } from "../api/remote-queue.ts";
import { token } from "../api/token.ts";

/**
 * The limit of a whole reading. It only is a last resort, because a request can wait in the queue
 * for long, and has its own limit from the time at which it is sent.
 */
export const READING_MAX_MS = 300_000;
/** The limit of the question for the leader, which decides whether a datacenter is reachable. */
const PROBE_MAX_MS = 3000;
const REQUEST_MAX_MS = 10_000;
/** The rate that sets how long a response is reused. Only large lists outlast a reading. */
const BYTES_PER_MS = 50;
/** The agent logs each request that it refuses, so a refused one is rarely repeated. */
const REFUSAL_REUSED_MS = 300_000;
/**
 * The pause after the catalog of another datacenter has not arrived in time. Prompt repetitions
 * would keep a slow link full, and fail in the same way.
 */
const LATE_CATALOG_REUSED_MS = 120_000;
const CATALOG_PATH = "/v1/internal/ui/summary";

interface Reused {
  readonly response: Promise<FactResponse>;
  readonly untilMs: number;
}

const queue = new RemoteQueue();
/** The responses that all readers share, by URL. They belong to one token. */
let shared = { secret: "", responses: new Map<string, Reused>() };

export interface ReaderOptions {
  readonly datacenter: string;
  /** Whether its requests to another datacenter go before those of other readers. */
  readonly isUrgent: boolean;
  /** Aborts when nobody needs the facts any longer. */
  readonly signal: AbortSignal;
}

/** Returns a reader that uses the current token. */
export function createFactReader({ datacenter, isUrgent, signal }: ReaderOptions): FactReader {
  if (shared.secret !== token.peek()) shared = { secret: token.peek(), responses: new Map() };
  const { secret, responses } = shared;

  async function get({ path, query }: FactRequest): Promise<FactResponse> {
    const search = new URLSearchParams(query.map((pair) => [...pair]));
    const url = `${agentSettings.apiPath}${path}?${search}`;
    const reused = responses.get(url);
    if (reused !== undefined && wallMs() < reused.untilMs) return await reused.response;

    const dc = search.get("dc") ?? agentSettings.datacenter;
    const isRemote = dc !== agentSettings.datacenter;
    const limitMs = isRemote && path === "/v1/status/leader" ? PROBE_MAX_MS : REQUEST_MAX_MS;
    const send = (): Promise<FactResponse | undefined> => {
      signal.throwIfAborted();
      return fetchText(url, secret, limitMs);
    };
    const late = new Error(`No response within ${limitMs / 1000} s`);
    const response = (isRemote ? queue.run({ datacenter: dc, isUrgent, send }) : send()).then(
      (received) => received ?? Promise.reject(late),
    );

    // The readers of all datacenters ask for the agent's members at the same time.
    if (!isRemote) responses.set(url, { response, untilMs: Infinity });
    const lateMs = isRemote && path === CATALOG_PATH ? LATE_CATALOG_REUSED_MS : 0;
    const reusedMs = await response.then(reuseMsOf, (error) => (error === late ? lateMs : 0));
    responses.set(url, { response, untilMs: wallMs() + reusedMs });
    return await response;
  }

  const clock = {
    wallMs,
    after: (delayMs: number, fire: () => void) => ({ [Symbol.dispose]: after(delayMs, fire) }),
  };
  return new FactReader({ get, clock, datacenter, isAnonymous: secret === "" });
}

function reuseMsOf({ status, body }: FactResponse): number {
  if (status === 404 || (status === 403 && classifyError(body).reason === "permission-denied")) {
    return REFUSAL_REUSED_MS;
  }
  return body.length / BYTES_PER_MS;
}
