/** Follows the file of `-token-file`, so that a running command survives a token rotation. */
import { basename, dirname } from "node:path";
import { invalidConfig, messageOf } from "../../errors/index.ts";
import { readUserText } from "../../limits/index.ts";
import { SerialQueue, type Disk } from "../../platform/index.ts";
import type { CliHost } from "../base/command.ts";

const MAX_AGE_MS = 1000;

/**
 * Returns the trimmed content of a file if it can be sent as a token.
 *
 * @throws {RollcallError} without the content, which can contain a secret
 */
export function requireSecret(text: string, name: string): string {
  if (!/[^ -~\xa0-\xff]/.test(text)) return text;
  throw invalidConfig(`${name} must contain only the secret`);
}

/** Returns the secret in a file, or "" if the file is blank. */
export const readTokenFile = async (disk: Disk, path: string): Promise<string> =>
  requireSecret((await readUserText(disk, path)).trim(), path);

export class TokenFile {
  readonly #host: CliHost;
  readonly #path: string;
  readonly #reads = new SerialQueue();
  #secret: string;
  #readAtMs: number;
  #isPipe: boolean | undefined;
  #hasWarned = false;
  #hasHadSecret = false;

  /** @param secret the token that the command has just read */
  constructor(host: CliHost, path: string, secret: string) {
    this.#host = host;
    this.#path = path;
    this.#secret = secret;
    this.#readAtMs = host.platform.clock.now();
  }

  /**
   * Returns the current secret. While the file is empty or unreadable, as it can be during a copy,
   * the last secret stays in use.
   *
   * @param maxAgeMs how long ago the file may have been read
   */
  read(maxAgeMs = MAX_AGE_MS): Promise<string> {
    return this.#reads.run(async () => {
      const nowMs = this.#host.platform.clock.now();
      if (nowMs - this.#readAtMs < maxAgeMs) return this.#secret;
      this.#readAtMs = nowMs;

      // A second read of a pipe would block, or take the input of a child process.
      this.#isPipe ??= await this.#detectPipe();
      if (!this.#isPipe) await this.#reload();
      return this.#secret;
    });
  }

  /**
   * Returns the secret that the command would get if it started again now.
   *
   * @throws if the file is unreadable or invalid, or has been emptied
   */
  readAfresh(): Promise<string> {
    return this.#reads.run(async () => {
      this.#isPipe ??= await this.#detectPipe();
      if (this.#isPipe) return this.#secret;

      const text = await readTokenFile(this.#host.platform.disk, this.#path);
      if (text === "" && this.#hasHadSecret) throw new Error(`${this.#path} is empty`);
      this.#hasHadSecret = text !== "";
      return text || this.#secret;
    });
  }

  async #detectPipe(): Promise<boolean> {
    const entries = await this.#host.platform.disk.list(dirname(this.#path)).catch(() => []);
    return entries?.find(({ name }) => name === basename(this.#path))?.kind === "other";
  }

  async #reload(): Promise<void> {
    const { stderr } = this.#host;
    try {
      this.#secret = (await readTokenFile(this.#host.platform.disk, this.#path)) || this.#secret;
      this.#hasWarned = false;
    } catch (error) {
      if (!this.#hasWarned) stderr(`Keeping the previous token: ${messageOf(error)}\n`);
      this.#hasWarned = true;
    }
  }
}
