/**
 * Remembers which servers Windows or macOS trusts. Asking starts a process, which is too slow for
 * every connection.
 */
import type { Clock, Instant } from "../platform.ts";
import type { ServerChain } from "./certificate-store.ts";

/** How long a refusal counts. It may be due to a root that the system could not download. */
const REFUSED_MS = 60_000;
/** After this time, a connection to a trusted server asks again, without waiting for the answer. */
const RENEW_MS = 10 * 60_000;
/** How long trust counts if it is not renewed. */
const TRUSTED_MS = 60 * 60_000;

interface Verdict {
  /** Why the system refuses the chain, or "". */
  readonly refusal: string;
  readonly at: Instant;
}

/** The chains for one run of the system's tool, by their keys. */
interface Batch {
  readonly chains: Map<string, ServerChain>;
  readonly done: Promise<void>;
}

type Ask = (chains: readonly ServerChain[]) => Promise<readonly string[]>;

export class SystemVerdicts {
  readonly #clock: Pick<Clock, "now">;
  readonly #ask: Ask;
  readonly #verdicts = new Map<string, Verdict>();
  /** One batch runs at a time, so that an agent with many checks starts few processes. */
  #running: Batch | undefined;
  #next: Batch | undefined;

  constructor(clock: Pick<Clock, "now">, ask: Ask) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /**
   * Returns why the system refuses a chain, or "" if it trusts it.
   *
   * @throws if the system cannot be asked
   */
  async refusalOf(chain: ServerChain): Promise<string> {
    const key = keyOf(chain);
    const known = this.#verdicts.get(key);
    if (known === undefined || this.#isExpired(known)) {
      await this.#request(key, chain);
      return this.#verdicts.get(key)?.refusal ?? "no answer";
    }
    if (this.#clock.now() - known.at >= RENEW_MS) this.#request(key, chain).catch(() => {});
    return known.refusal;
  }

  #isExpired({ refusal, at }: Verdict): boolean {
    return this.#clock.now() - at >= (refusal === "" ? TRUSTED_MS : REFUSED_MS);
  }

  #request(key: string, chain: ServerChain): Promise<void> {
    if (this.#running?.chains.has(key)) return this.#running.done;
    const start = (): Promise<void> => this.#runNext();
    this.#next ??= {
      chains: new Map(),
      done: (this.#running?.done ?? Promise.resolve()).then(start, start),
    };
    this.#next.chains.set(key, chain);
    return this.#next.done;
  }

  async #runNext(): Promise<void> {
    const chains = [...(this.#next?.chains ?? [])];
    [this.#running, this.#next] = [this.#next, undefined];
    try {
      const refusals = await this.#ask(chains.map(([, chain]) => chain));
      for (const [key, verdict] of this.#verdicts) {
        if (this.#isExpired(verdict)) this.#verdicts.delete(key);
      }
      const at = this.#clock.now();
      for (const [index, [key]] of chains.entries()) {
        this.#verdicts.set(key, { refusal: refusals[index] ?? "no answer", at });
      }
    } finally {
      this.#running = undefined;
    }
  }
}

function keyOf({ certificates, host }: ServerChain): string {
  const { createHash } = process.getBuiltinModule("node:crypto");
  return `${createHash("sha256").update(Buffer.concat(certificates)).digest("hex")} ${host}`;
}
