/**
 * Three servers and their client agents on a stepped clock, with mTLS, ACLs, gossip encryption, the
 * service mesh, `auto_encrypt` and backups. All lifetimes have their default values.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { required } from "../../../../scripts/required.ts";
import {
  Cluster,
  createDirectory,
  eventually,
  ROLLCALL,
  run,
  type AgentProcess,
} from "../../harness/index.ts";
import { SteppedClock } from "./stepped-clock.ts";

export const HTTPS_PORT = 8501;
export const PEERING_PORT = 8503;
/** The settings of `backup`. */
export const BACKUPS = { intervalHours: 12, retain: 4 } as const;

export class SteppedCluster implements AsyncDisposable {
  readonly clock = new SteppedClock();
  readonly backupDirectory: string;
  readonly #directory = createDirectory();
  readonly #token = randomUUID();
  #cluster: Cluster | undefined;

  constructor() {
    this.backupDirectory = join(this.#directory, "backups");
    mkdirSync(this.backupDirectory, { mode: 0o700 });
  }

  get servers(): readonly AgentProcess[] {
    return this.#cluster?.servers ?? [];
  }

  /** The client agent that runs until the end. */
  get client(): AgentProcess {
    return required(this.#cluster?.clients[0], "the client agent");
  }

  /** @param clientProgram the program of the first client agent */
  async start(clientProgram: string): Promise<void> {
    await this.#run("tls", "ca", "create");
    await this.#run("tls", "cert", "create", "-server");

    const path = (name: string): string => JSON.stringify(join(this.#directory, name));
    const token = this.#token;
    const common = `ca_file = ${path("consul-agent-ca.pem")}
      verify_outgoing = true verify_server_hostname = true
      encrypt = "${randomBytes(32).toString("base64")}"
      acl { enabled = true default_policy = "deny"
        tokens { initial_management = "${token}" agent = "${token}" } }`;
    const server = `cert_file = ${path("dc1-server-consul-0.pem")}
      key_file = ${path("dc1-server-consul-0-key.pem")} verify_incoming_rpc = true
      connect { enabled = true } auto_encrypt { allow_tls = true }
      ports { grpc_tls = ${PEERING_PORT} }
      backup { path = ${path("backups")}
        interval = "${BACKUPS.intervalHours}h" retain = ${BACKUPS.retain} }`;

    const { env } = this.clock;
    this.#cluster = new Cluster({
      servers: [{ env }, { env }, { env }],
      clients: [{ env, command: [clientProgram] }],
      token,
      flags: [`-hcl=${common}`],
      serverFlags: [`-hcl=${server}`],
      clientFlags: [`-hcl=auto_encrypt { tls = true } ports { https = ${HTTPS_PORT} }`],
    });
    await this.#cluster.waitForLeader();
  }

  /** Starts another client agent, and waits until it is in the catalog. */
  async addClient(name: string): Promise<AgentProcess> {
    const cluster = required(this.#cluster, "the cluster");
    const agent = cluster.addClient({ name, env: this.clock.env });
    await eventually(`${name} has joined`, () => this.read(`/v1/catalog/node/${name}`), Boolean);
    return agent;
  }

  /**
   * Reads through the client agent.
   *
   * @returns the JSON of the response; null for status 404
   * @throws {Error} for other errors
   */
  async read<T>(path: string): Promise<T> {
    const { status, body } = await this.client.request(path);
    if (status === 404) return null as T;
    if (status !== 200) throw new Error(`${path}: ${status} ${body}`);
    return JSON.parse(body) as T;
  }

  /** Repeats a write until it succeeds, because each step causes an election. */
  async write(method: string, path: string, json: unknown = {}): Promise<void> {
    await eventually(
      `${method} ${path} succeeds`,
      () => this.client.request(path, { method, body: JSON.stringify(json) }),
      ({ status }) => status === 200,
    );
  }

  /**
   * Returns the number of records of each type in a snapshot. Unlike the API, it also shows
   * tombstones and expired tokens. The client agent opens a new connection for a snapshot, so the
   * server must accept its current certificate.
   */
  async countRecords(): Promise<Readonly<Record<string, number>>> {
    const headers = { "X-Consul-Token": this.#token };
    const response = await fetch(`http://${this.client.address}:8500/v1/snapshot`, { headers });
    if (!response.ok) throw new Error(await response.text());
    writeFileSync(join(this.#directory, "state.snap"), Buffer.from(await response.arrayBuffer()));

    const text = await this.#run("snapshot", "inspect", "-format=json", "state.snap");
    const { Stats } = JSON.parse(text) as { Stats: { Name: string; Count: number }[] };
    return Object.fromEntries(Stats.map(({ Name, Count }) => [Name, Count]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster?.[Symbol.asyncDispose]();
  }

  async #run(...args: readonly string[]): Promise<string> {
    const command = ["env", `--chdir=${this.#directory}`, ROLLCALL, ...args];
    const { code, stdout, stderr } = await run(command);
    if (code !== 0) throw new Error(stderr);
    return stdout;
  }
}
