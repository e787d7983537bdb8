/** Writes keys in the background, to find acknowledged writes that a cluster has lost. */
import { http } from "./http.ts";
import { eventually } from "./programs.ts";

/**
 * Concurrent clients that write numbered keys to the servers in turn, and record the acknowledged
 * ones. Failed writes are not retried: they may or may not have been applied.
 */
export class BackgroundWriters {
  readonly acknowledged = new Map<string, string>();
  /** Errors of the writes that were not acknowledged. */
  failures: string[] = [];
  /** Selects failed writes that are not recorded. */
  isExcused: (address: string, error: string) => boolean = () => false;
  readonly #addresses: () => readonly string[];
  readonly #prefix: string;
  readonly #running: Promise<void>[];
  #isStopped = false;

  constructor(addresses: () => readonly string[], count: number, prefix = "w") {
    this.#addresses = addresses;
    this.#prefix = prefix;
    this.#running = Array.from({ length: count }, (_, i) => this.#write(i));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  /** Waits until `count` more writes are acknowledged. */
  async waitForWrites(count: number): Promise<void> {
    const wanted = this.acknowledged.size + count;
    await eventually(
      `${count} more writes; last failures: ${this.failures.slice(-3).join(" | ")}`,
      async () => this.acknowledged.size,
      (size) => size >= wanted,
    );
  }

  async #write(writer: number): Promise<void> {
    for (let number = 0; !this.#isStopped; number += 1) {
      const addresses = this.#addresses();
      const address = addresses[(writer + number) % addresses.length] as string;
      const key = `${this.#prefix}/${writer}/${number}`;
      try {
        const { status, body } = await http(address, `/v1/kv/${key}`, { method: "PUT", body: key });
        if (status === 200 && body.trim() === "true") this.acknowledged.set(key, key);
        else if (!this.isExcused(address, body)) this.failures.push(body);
      } catch (error) {
        this.failures.push(String(error));
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }

  /** Returns the acknowledged keys that this agent does not have. */
  async findLostKeys(address: string): Promise<readonly string[]> {
    const { status, body } = await http(address, `/v1/kv/${this.#prefix}/?keys&consistent`);
    if (status !== 200) throw new Error(body);
    const present = new Set(JSON.parse(body) as string[]);
    return [...this.acknowledged.keys()].filter((key) => !present.has(key));
  }
}
