/** Three servers and a client agent with the files of `secure init`, whose programs change. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import { createDirectory, eventually, nextAddress, Program } from "../harness/index.ts";
import { runOrThrow } from "./previous-release.ts";
import { readWhenAvailable } from "./release-records.ts";

export const SERVERS = [nextAddress(), nextAddress(), nextAddress()] as const;
export const CLIENT = nextAddress();
export const AGENTS = [...SERVERS, CLIENT];

/**
 * The times are generous, for a busy machine. With a short log, a restarted server receives a
 * snapshot from the other release.
 */
const SETTINGS = `
  raft_snapshot_threshold = 20 raft_snapshot_interval = "1s" raft_trailing_logs = 20
  connect { enabled = true }
  performance { raft_multiplier = 3 leave_drain_time = "200ms" }
  gossip_lan { probe_timeout = "900ms" suspicion_mult = 30 }
  autopilot { server_stabilization_time = "1s" last_contact_threshold = "10s" }`;

/** Agents are named by their addresses. */
export class UpgradingCluster implements AsyncDisposable {
  /** Every agent that has run. */
  readonly programs: Program[] = [];
  readonly directory = createDirectory();
  readonly #running = new Map<string, Program>();

  /** Writes the configuration with this program, and starts all agents with it. */
  async create(command: string): Promise<void> {
    const output = join(this.directory, "secure");
    await runOrThrow([command, "secure", "init", `-output=${output}`, ...SERVERS]);
    const environment = join(output, "operator/environment.sh");
    const token = /CONSUL_HTTP_TOKEN='(.+)'/.exec(readFileSync(environment, "utf8"))?.[1] ?? "";
    const edit = (path: string, change: (text: string) => string): void =>
      writeFileSync(path, change(readFileSync(path, "utf8").replaceAll(token, TOKEN)));
    edit(environment, (text) => text);
    for (const address of AGENTS) {
      const own = this.#configDir(address);
      edit(join(own, "agent.hcl"), (text) =>
        text
          .replaceAll(/\/etc\/rollcall(\.d)?/g, own)
          .replaceAll("/var/lib/rollcall", this.dataDir(address)),
      );
      const node = address === CLIENT ? `bind_addr = "${address}"` : "";
      writeFileSync(join(own, "test.hcl"), `client_addr = "${address}" ${node} ${SETTINGS}`);
      if (address !== CLIENT) this.start(address, command);
    }
    const script = `PATH="$1:$PATH"; . "$2/operator/environment.sh"
      rollcall secure create-tokens -directory="$2"
      rollcall secure add-client app-1 "$2"`;
    await runOrThrow(["sh", "-ec", script, "-", dirname(command), output]);
    cpSync(join(output, "nodes/app-1"), this.#configDir(CLIENT), { recursive: true });
    this.start(CLIENT, command);
    await this.waitUntilHealthy();
  }

  dataDir(address: string): string {
    return join(this.directory, address);
  }

  #configDir(address: string): string {
    const name = address === CLIENT ? "client" : `server-${AGENTS.indexOf(address) + 1}`;
    return join(this.directory, "secure", name);
  }

  start(address: string, command: string): void {
    const config = `-config-dir=${this.#configDir(address)}`;
    const program = new Program([command, "agent", config, "-retry-interval=1s"]);
    this.#running.set(address, program);
    this.programs.push(program);
  }

  async stop(address: string, signal: NodeJS.Signals): Promise<void> {
    await this.#running.get(address)?.kill(signal);
  }

  /** Restarts an agent as systemd does, with another program. */
  async replace(address: string, command: string): Promise<void> {
    await runOrThrow([command, "validate", this.#configDir(address)]);
    await this.stop(address, "SIGTERM");
    this.start(address, command);
    await this.waitUntilHealthy();
  }

  /** Waits until all agents report the same leader, and returns its address. */
  async waitForLeader(): Promise<string> {
    const [leader = ""] = await eventually(
      "one leader for all agents",
      () => Promise.all(AGENTS.map((address) => send<string>(address, "GET", "/v1/status/leader"))),
      (seen) => seen.every((address) => address !== "" && address === seen[0]),
    );
    return leader.replace(/:\d+$/, "");
  }

  async waitUntilHealthy(): Promise<void> {
    await this.waitForLeader();
    await eventually(
      "autopilot tolerates a failure",
      () => send<{ FailureTolerance: number }>(CLIENT, "GET", "/v1/operator/autopilot/health"),
      ({ FailureTolerance }) => FailureTolerance === 1,
    );
  }

  async transferLeadership(to: string): Promise<void> {
    if ((await this.waitForLeader()) === to) return;
    const { Servers } = await readWhenAvailable<{ Servers: { ID: string; Address: string }[] }>(
      to,
      "/v1/operator/raft/configuration",
    );
    const id = Servers.find(({ Address }) => Address === `${to}:8300`)?.ID;
    await send(to, "POST", `/v1/operator/raft/transfer-leader?id=${id}`);
    await eventually(
      `${to} leads`,
      () => this.waitForLeader(),
      (leader) => leader === to,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(AGENTS.map((address) => this.stop(address, "SIGKILL")));
  }
}
