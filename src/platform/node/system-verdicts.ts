/**
 * Remembers which servers Windows or macOS trusts. Asking starts a process, which is too slow for
 * every connection.
 */
import { messageOf } from "../../errors/index.ts";
import type { Clock } from "../platform.ts";
import type { ServerChain } from "./certificate-store.ts";

/** How long a refusal or a failure counts. The system may have been unable to download a root. */
const RETRY_MS = 60_000;
/** After this time, a connection to a trusted server asks again, without waiting for the answer. */
const RENEW_MS = 10 * 60_000;
/** How long trust counts if it is not renewed. */
const TRUSTED_MS = 60 * 60_000;

interface Verdict {
  /** The result of the last question: "" if the system trusts the chain. */
  problem: string;
  trustedUntil: number;
  askAgainAt: number;
  asking: Promise<void> | undefined;
}

/** Returns why the system refuses a chain, or "". Rejects if the system cannot be asked. */
type Ask = (chain: ServerChain) => Promise<string>;

export class SystemVerdicts {
  readonly #clock: Pick<Clock, "now">;
  readonly #ask: Ask;
  readonly #verdicts = new Map<string, Verdict>();

  constructor(clock: Pick<Clock, "now">, ask: Ask) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** Returns why a chain must not be trusted, or "" if the system trusts it. Never rejects. */
  async problemOf(chain: ServerChain): Promise<string> {
    const [key, now] = [keyOf(chain), this.#clock.now()];
    const verdict = this.#verdicts.get(key) ?? {
      problem: "",
      trustedUntil: -Infinity,
      askAgainAt: -Infinity,
      asking: undefined,
    };
    this.#verdicts.set(key, verdict);

    if (now >= verdict.askAgainAt) verdict.asking ??= this.#renew(verdict, chain);
    if (now < verdict.trustedUntil) return "";
    await verdict.asking;
    return verdict.problem;
  }

  async #renew(verdict: Verdict, chain: ServerChain): Promise<void> {
    verdict.problem = await this.#ask(chain).then(
      (refusal) => {
        verdict.trustedUntil = refusal === "" ? this.#clock.now() + TRUSTED_MS : -Infinity;
        return refusal && `x509: the system doesn't trust it (${refusal})`;
      },
      (error: unknown) =>
        `cannot ask the system whether it is trusted, so set SSL_CERT_FILE: ${messageOf(error)}`,
    );
    const now = this.#clock.now();
    verdict.askAgainAt = now + (verdict.problem === "" ? RENEW_MS : RETRY_MS);
    verdict.asking = undefined;

    for (const [key, { trustedUntil, askAgainAt, asking }] of this.#verdicts) {
      if (!asking && now >= Math.max(trustedUntil, askAgainAt)) this.#verdicts.delete(key);
    }
  }
}

function keyOf({ certificates, host }: ServerChain): string {
  const { createHash } = process.getBuiltinModule("node:crypto");
  return `${createHash("sha256").update(Buffer.concat(certificates)).digest("hex")} ${host}`;
}
