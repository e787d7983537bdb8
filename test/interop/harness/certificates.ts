/** Creates certificates with `rollcall tls`. */
import { rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { createDirectory } from "./directories.ts";
import { ROLLCALL, run } from "./programs.ts";

/**
 * A new CA with certificates, in a directory that is deleted on disposal or when the test file
 * ends.
 */
export class Certificates implements Disposable {
  #directory: string | undefined;

  /** Is created at its first use, so that a file whose tests don't run leaves nothing. */
  get directory(): string {
    return (this.#directory ??= createDirectory());
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  async createCa(...flags: readonly string[]): Promise<void> {
    await this.#tls("ca", "create", ...flags);
  }

  /** Creates the files of `files(kind, datacenter)`. */
  async create(
    kind: "server" | "client",
    datacenter = "dc1",
    ...flags: readonly string[]
  ): Promise<void> {
    await this.#tls("cert", "create", `-${kind}`, `-dc=${datacenter}`, ...flags);
  }

  /** Returns the settings of an agent for this CA. */
  get ca(): string {
    return `ca_file = "${this.path("consul-agent-ca.pem")}"`;
  }

  /** Returns the settings of an agent for a certificate. */
  files(kind: "server" | "client", datacenter = "dc1"): string {
    const name = this.path(`${datacenter}-${kind}-consul-0`);
    return `cert_file = "${name}.pem" key_file = "${name}-key.pem"`;
  }

  [Symbol.dispose](): void {
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }

  async #tls(...args: readonly string[]): Promise<void> {
    const command = ["env", `--chdir=${this.directory}`, resolve(ROLLCALL), "tls", ...args];
    const { code, stderr } = await run(command);
    if (code !== 0) throw new Error(stderr);
  }
}
