/** An agent whose process is measured: it logs to a file, and may have limits. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { nonEmpty, required } from "../../scripts/required.ts";
import type { Place } from "../../test/interop/harness/starter.ts";
import { ControlGroup, type Limits } from "./control-group.ts";
import { Program, type Command } from "./processes.ts";

/** The configuration that all workloads share. */
export const COMMON_CONFIG = {
  log_level: "WARN",
  disable_update_check: true,
  limits: { http_max_conns_per_client: 10_000 },
};

interface StartOptions {
  /** Default: beside the configuration file. */
  readonly log?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Whether the agent runs with `-dev`, and so alone. */
  readonly isDev?: boolean;
}

/** Does not start at its creation, so that a workload can time the start. */
export class MeasuredAgent {
  readonly name: string;
  readonly role: Place["role"];
  readonly address: string;
  readonly settings: Place["settings"];
  readonly group: ControlGroup | undefined;
  #program: Program | undefined;

  constructor({ name, role, address, settings }: Place, limits?: Limits) {
    this.name = name;
    this.role = role;
    this.address = address;
    this.settings = settings;
    this.group = limits && new ControlGroup(address, limits);
  }

  get wasStarted() {
    return this.#program !== undefined;
  }

  /** The process of the last start. */
  get program() {
    return required(this.#program, `the process of ${this.name}`);
  }

  /**
   * Starts the agent with `config`, and with the settings of its place in the cluster.
   *
   * @param command the program, and its arguments before `agent`
   * @param path the path of the configuration file, without `.json`
   */
  startWith(command: readonly string[], path: string, config: object, options: StartOptions = {}) {
    const { log = `${path}.log`, env, isDev } = options;
    const identity = { node_name: this.name, bind_addr: this.address, client_addr: this.address };
    const file = `${path}.json`;
    writeFileSync(file, JSON.stringify({ ...identity, ...(!isDev && this.settings), ...config }));
    const words = [...command, "agent", ...(isDev ? ["-dev"] : []), "-config-file", file];
    this.spawn(nonEmpty(words), log, env);
  }

  /** Sends the signal, if the agent was started, and waits for its exit. */
  async kill(signal: NodeJS.Signals = "SIGKILL") {
    await this.#program?.stop(signal);
  }

  protected spawn(command: Command, log: string, env?: NodeJS.ProcessEnv) {
    this.#program = new Program(this.group?.wrap(command) ?? command, log, env);
  }
}

/** Runs the `tls` command of a product, which writes its files to `directory`. */
export const runTls = ([program, ...args]: Command, directory: string, ...words: string[]) =>
  promisify(execFile)(program, [...args, "tls", ...words], { cwd: directory });

/**
 * Returns the settings of mutual TLS with files of `runTls`.
 *
 * @param certificate the name of its file, without `.pem`
 */
export const mutualTlsOf = (directory: string, certificate: string) => ({
  ca_file: join(directory, "consul-agent-ca.pem"),
  cert_file: join(directory, `${certificate}.pem`),
  key_file: join(directory, `${certificate}-key.pem`),
  verify_incoming: true,
  verify_outgoing: true,
});
