/**
 * Tells why a token is missing: it is new, it was revoked, or a restore has undone its creation.
 *
 * The directory records each token that has existed, with the time of its first creation. The
 * cluster records the latest such time, so each backup has that time too. A missing token with a
 * later time is newer than the restored backup. Any other was revoked, or may have been.
 *
 * An edit can bring back an earlier time too. But only a restore also brings back an earlier Raft
 * index, so the cluster's record must have last changed before the token's creation.
 */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { formatTime, parseTime, timeAt, wallMsOf } from "../../encoding/go/index.ts";
import type { Disk } from "../../platform/index.ts";
import { COMPLETE_RECORD_LINE, TOKEN_RECORD_FILE } from "./cluster-files.ts";
import { readOptionalFile } from "./directory/index.ts";

export interface TokenCreation {
  /** In milliseconds since 1970. */
  readonly wallMs: number;
  readonly index: number;
}
/** A token's creation, or what is known instead. */
export type TokenFact = TokenCreation | "existed" | "revoked";

const suffixOf = (fact: TokenFact): string =>
  typeof fact === "object" ? ` ${fact.wallMs} ${fact.index}` : fact === "revoked" ? " revoked" : "";

const hashOf = (secret: string): string => createHash("sha256").update(secret).digest("hex");

/** The directory's record. Each line has a secret's hash and a fact, and the last line counts. */
export class TokenRecord {
  readonly #disk: Disk;
  readonly #root: string;
  readonly #facts = new Map<string, TokenFact>();
  /** Whether the record has all tokens that have existed. */
  readonly isComplete: boolean;

  private constructor(disk: Disk, root: string, text: string) {
    this.#disk = disk;
    this.#root = root;
    this.isComplete = text.includes(COMPLETE_RECORD_LINE);
    const lines = text.matchAll(/([\da-f]{64})(?: (?:(\d+) (\d+)|(revoked))$)?/gm);
    for (const [, hash = "", time, index, revoked] of lines) {
      const creation = time && { wallMs: Number(time), index: Number(index) };
      this.#facts.set(hash, creation || (revoked ? "revoked" : "existed"));
    }
  }

  static async read(disk: Disk, root: string): Promise<TokenRecord> {
    return new TokenRecord(
      disk,
      root,
      await readOptionalFile(disk, `${root}/${TOKEN_RECORD_FILE}`),
    );
  }

  get isEmpty(): boolean {
    return this.#facts.size === 0;
  }

  factOf(secret: string): TokenFact | undefined {
    return this.#facts.get(hashOf(secret));
  }

  /** Records facts, by secret. */
  async add(facts: readonly (readonly [secret: string, fact: TokenFact])[]): Promise<void> {
    const changed = facts.filter(([secret, fact]) => !isDeepStrictEqual(this.factOf(secret), fact));
    await this.#append(changed.map(([secret, fact]) => hashOf(secret) + suffixOf(fact)));
    for (const [secret, fact] of changed) this.#facts.set(hashOf(secret), fact);
  }

  async markComplete(): Promise<void> {
    if (!this.isComplete) await this.#append([COMPLETE_RECORD_LINE]);
  }

  /** Appending loses no line if several commands run at once. */
  async #append(lines: readonly string[]): Promise<void> {
    if (lines.length === 0) return;
    await this.#disk.makeDirectory(`${this.#root}/operator`);
    const path = `${this.#root}/${TOKEN_RECORD_FILE}`;
    await this.#disk.append(path, Buffer.from(`${lines.join("\n")}\n`));
  }
}

/**
 * The cluster's record is a note in the description of the DNS policy, which any version of the
 * servers can store. If someone deletes the note, a restore recreates no token without its name.
 */
const NOTE = / ?\(newest token of rollcall secure: ([\d:.TZ-]+)\)/;

/** Returns the time in a policy's description, or undefined if it has none. */
export function readNewestTime(description: string): number | undefined {
  const time = parseTime(NOTE.exec(description)?.[1] ?? "");
  return time && Math.round(wallMsOf(time));
}

export const withNewestTime = (description: string, wallMs: number): string =>
  `${description.replace(NOTE, "")} (newest token of rollcall secure: ${formatTime(timeAt(wallMs))})`.trim();
