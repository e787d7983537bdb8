/** The file of the setting `pid_file`, which contains the agent's process ID while it runs. */
import { messageOf } from "../../errors/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";

const PID_FILE_MODE = 0o644;

export class PidFile {
  readonly #platform: Platform;
  readonly #path: string;
  readonly #log: Logger;
  #isWritten = false;

  /** @param path the empty string if the agent has no such file */
  constructor(platform: Platform, path: string, log: Logger) {
    this.#platform = platform;
    this.#path = path;
    this.#log = log;
  }

  async write(): Promise<void> {
    if (this.#path === "") return;
    await writePid(this.#platform, this.#path);
    this.#isWritten = true;
  }

  /** Removes the file if this process has written it. Logs an error instead of throwing it. */
  async remove(): Promise<void> {
    if (!this.#isWritten) return;
    try {
      await this.#platform.disk.remove(this.#path);
    } catch (error) {
      this.#log.error("Could not delete pid file", { error: messageOf(error) });
    }
  }
}

async function writePid({ disk, host }: Platform, path: string): Promise<void> {
  const text = new TextEncoder().encode(`${host.pid}`);
  if ((await disk.read(path)) === undefined) {
    await disk.replace(path, text, { mode: PID_FILE_MODE });
    return;
  }

  // Write in place: the agent may not be allowed to create files in this directory.
  await using file = await disk.open(path);
  await file.truncate(0);
  await file.write(0, text);
}
