/** Three servers and two clients that are replaced with the steps of docs/moving-from-consul.md. */
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { Report } from "../../src/cli/migrate/report.ts";
import { LIMIT_MS, request, send, TOKEN } from "./move-workload.ts";
import { ServerFleet, waitForLeader } from "../harness/server-fleet.ts";
import { eventually, ROLLCALL, run, type Program } from "../harness/testkit.ts";

export type Kind = "consul-1.16" | "rollcall-1.16";
export const SERVERS = ["s1", "s2", "s3"];
export const CLIENTS = ["c1", "c2"];
export const NAMES = [...SERVERS, ...CLIENTS];

/** Generous, for a busy machine. */
const TIMING = `
  performance { raft_multiplier = 5 leave_drain_time = "1s" }
  gossip_lan { probe_timeout = "900ms" suspicion_mult = 30 }
  autopilot { server_stabilization_time = "1s" last_contact_threshold = "5s" }`;

export type Settings = Readonly<Record<"server" | "client", string>>;

export class MovingCluster implements AsyncDisposable {
  /** Every agent that has run. */
  readonly programs: { readonly name: string; readonly kind: Kind; readonly program: Program }[] =
    [];
  readonly #fleet = new ServerFleet([]);
  readonly #directory = mkdtempSync(join(tmpdir(), "rollcall-move-"));
  readonly #network: string;
  readonly #settings: Settings;

  constructor(network: string, settings: Settings) {
    this.#network = network;
    this.#settings = settings;
  }

  addressOf(name: string): string {
    return `${this.#network}${NAMES.indexOf(name) + 1}`;
  }

  serversOf(kind: Kind): readonly string[] {
    return SERVERS.filter((name) =>
      this.#fleet.specs.some((one) => one.name === name && one.implementation === kind),
    );
  }

  start(name: string, kind: Kind): void {
    const spec = { name, address: this.addressOf(name), implementation: kind };
    const flags = [
      `-data-dir=${join(this.#directory, name)}`,
      `-hcl=${TIMING}`,
      ...SERVERS.map((server) => `-retry-join=${this.addressOf(server)}`),
    ];
    // With a short log, a leader sends a snapshot to each new server. The first Rollcall server keeps its log for the recording.
    const isFirst = kind === "rollcall-1.16" && !this.programs.some((one) => one.kind === kind);
    const log = isFirst
      ? ""
      : 'raft_trailing_logs = 20 raft_snapshot_threshold = 50 raft_snapshot_interval = "5s"';
    const program = SERVERS.includes(name)
      ? this.#fleet.start(spec, [
          ...flags,
          "-bootstrap-expect=3",
          `-hcl=${this.#settings.server} ${log}`,
        ])
      : this.#fleet.startClient(spec, [
          ...flags,
          "-grpc-port=8502",
          `-hcl=${this.#settings.client}`,
        ]);
    this.programs.push({ name, kind, program });
  }

  /** @returns the directory that has the server's old `raft` */
  async replaceServer(name: string, kind: Kind): Promise<string> {
    // The response is not awaited: a deadlock in Consul's replication can keep a former leader from exiting after it has left.
    request(this.addressOf(name), "PUT", "/v1/agent/leave").catch(() => {});
    const peers = () =>
      sleep(500).then(() => send<string[]>(this.addressOf("c1"), "GET", "/v1/status/peers"));
    const isRemoved = (addresses: readonly string[]): boolean =>
      !addresses.includes(`${this.addressOf(name)}:8300`);
    await eventually(`${name} has left`, peers, isRemoved, LIMIT_MS);
    await sleep(2000);
    await this.#fleet.kill(name, "SIGKILL");
    expect((await this.check())?.Ready).not.toBe(true);
    const old = join(this.#directory, `${name}-before-${kind}`);
    mkdirSync(old);
    renameSync(join(this.#directory, name, "raft"), join(old, "raft"));
    this.start(name, kind);
    return old;
  }

  async replaceClient(name: string, kind: Kind): Promise<void> {
    await this.#fleet.kill(name, "SIGKILL");
    this.start(name, kind);
    await waitForLeader([this.addressOf(name)], LIMIT_MS);
  }

  command(at: string, ...words: readonly string[]): ReturnType<typeof run> {
    return run([ROLLCALL, ...words, `-http-addr=${this.addressOf(at)}:8500`, `-token=${TOKEN}`]);
  }

  /** Returns undefined after an error, such as a missing leader. */
  async check(): Promise<Report | undefined> {
    const { code, stdout } = await this.command("c1", "migrate", "check", "-format=json");
    return code === 1 ? undefined : (JSON.parse(stdout) as Report);
  }

  async waitUntilReady(): Promise<Report> {
    const check = (): Promise<Report | undefined> => sleep(1000).then(() => this.check());
    return (await eventually(
      "migrate check passes",
      check,
      (one) => one?.Ready === true,
      LIMIT_MS,
    )) as Report;
  }

  async transferLeadership(to: string): Promise<void> {
    const { Servers } = await send<{ Servers: { ID: string; Node: string }[] }>(
      this.addressOf(to),
      "GET",
      "/v1/operator/raft/configuration",
    );
    const id = Servers.find(({ Node }) => Node === to)?.ID;
    // Consul accepts writes again before the election has ended. The target can lose it then, with a shorter log.
    const transfer = async (): Promise<string> => {
      await request(this.addressOf("c1"), "POST", `/v1/operator/raft/transfer-leader?id=${id}`);
      await sleep(2000);
      return waitForLeader(
        SERVERS.map((name) => this.addressOf(name)),
        LIMIT_MS,
      );
    };
    await eventually(
      `${to} leads`,
      transfer,
      (address) => address === this.addressOf(to),
      LIMIT_MS,
    );
  }

  async verify(): Promise<void> {
    const [at] = this.serversOf("rollcall-1.16");
    if (at === undefined) return;
    // 1: a server could not be compared, which a repetition can change.
    const verify = () => this.command(at, "operator", "verify");
    const result = await eventually("a comparison", verify, ({ code }) => code !== 1, LIMIT_MS);
    expect(result.code, result.stdout).toBe(0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#fleet[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
