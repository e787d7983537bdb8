/**
 * Three servers and two clients of Consul 1.16.4 become Rollcall with the steps of docs/moving-from-consul.md, and Consul again.
 * `RECORD=1` rewrites the recording that `src/server/mixed-log.test.ts` replays.
 */
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import type { Report } from "../src/cli/migrate/report.ts";
import { Certificates } from "./certificates.ts";
import { CONSUL_1_16 } from "./consul-1.16.ts";
import { MoveRecording, readLog } from "./move-recording.ts";
import { LIMIT_MS, MoveWorkload, request, send, TOKEN } from "./move-workload.ts";
import { ServerFleet, waitForLeader } from "./server-fleet.ts";
import { eventually, ROLLCALL, run, type Program } from "./testkit.ts";

type Kind = "consul-1.16" | "rollcall-1.16";
const SERVERS = ["s1", "s2", "s3"];
const CLIENTS = ["c1", "c2"];
const NAMES = [...SERVERS, ...CLIENTS];

/** Generous, for a busy machine. */
const TIMING = `
  performance { raft_multiplier = 5 leave_drain_time = "1s" }
  gossip_lan { probe_timeout = "900ms" suspicion_mult = 30 }
  autopilot { server_stabilization_time = "1s" last_contact_threshold = "5s" }`;

type Settings = Readonly<Record<"server" | "client", string>>;

async function secureSettings(certificates: Certificates): Promise<Settings> {
  await certificates.createCa();
  await certificates.create("server");
  const common = `encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
    acl { enabled = true default_policy = "deny" tokens { initial_management = "${TOKEN}" agent = "${TOKEN}" } }`;
  const tls = (own: string): string =>
    `tls { internal_rpc { ${certificates.ca} verify_outgoing = true verify_server_hostname = true ${own} } }`;
  return {
    server: `${common} ${tls(`verify_incoming = true ${certificates.files("server")}`)}
      auto_encrypt { allow_tls = true }
      raft_logstore { backend = "wal" verification { enabled = true interval = "2s" } }`,
    client: `${common} ${tls("")} auto_encrypt { tls = true }`,
  };
}

class MovingCluster implements AsyncDisposable {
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

describe.skipIf(CONSUL_1_16 === undefined)("a cluster moves to Rollcall and back", () => {
  test.each([
    { title: "the default settings", network: "127.0.49.1", isSecure: false },
    {
      title: "ACLs, TLS, auto_encrypt and a verified write-ahead log",
      network: "127.0.49.2",
      isSecure: true,
    },
  ])("loses nothing with $title", { timeout: 1_800_000 }, async ({ network, isSecure }) => {
    using certificates = new Certificates();
    const settings = isSecure ? await secureSettings(certificates) : { server: "", client: "" };
    await using cluster = new MovingCluster(network, settings);
    const at = (name: string): string => cluster.addressOf(name);
    for (const name of NAMES) cluster.start(name, "consul-1.16");
    await waitForLeader(NAMES.map(at), LIMIT_MS);
    await cluster.waitUntilReady();
    await using workload = new MoveWorkload([at("c1"), at("c2")]);
    await workload.start(isSecure ? NAMES.map(at) : []);

    const settle = async (step: string): Promise<Report> => {
      console.log(`${new Date().toISOString()} ${step}`);
      const ready = await cluster.waitUntilReady();
      await workload.waitForProgress();
      await cluster.verify();
      expect([...workload.violations, ...(await workload.findLosses(at("c1")))], step).toEqual([]);
      return ready;
    };
    const leaderOf = ({ Servers }: Report): string =>
      Servers.find(({ Role }) => Role === "leader")?.Name ?? "";

    const recording = isSecure && process.env["RECORD"] === "1" ? new MoveRecording() : undefined;
    let firstMoved: string | undefined;
    await settle("started");
    // The check takes a snapshot, which shortens the leader's log.
    let report = await cluster.waitUntilReady();
    for (const [from, to] of [
      ["consul-1.16", "rollcall-1.16"],
      ["rollcall-1.16", "consul-1.16"],
    ] as const) {
      if (leaderOf(report) === firstMoved) {
        await cluster.transferLeadership(SERVERS.find((name) => name !== firstMoved) ?? "");
        report = await cluster.waitUntilReady();
      }
      for (let count = 1; count <= SERVERS.length; count += 1) {
        const leader = leaderOf(report);
        const follower = cluster.serversOf(from).find((name) => name !== leader) ?? leader;
        const next = to === "rollcall-1.16" ? report.NextServer : follower;
        if (to === "rollcall-1.16" && next === leader) await recording?.addSnapshot(at(leader));
        const old = await cluster.replaceServer(next, to);
        if (to === "consul-1.16" && next === firstMoved) {
          const log = await readLog(old);
          // Consul's write-ahead log still returns entries that it has compacted, so such a leader needs no snapshot.
          if (!isSecure)
            expect(log[0]?.index, "the log starts after a snapshot of Consul").toBeGreaterThan(1);
          recording?.save("mixed-log.json.gz", log);
        }
        firstMoved ??= next;
        report = await settle(`${next} runs ${to}`);
        if (to === "rollcall-1.16" && count === 1) await recording?.addSnapshot(at(leader));
        if (count > 1) continue;
        for (const name of [next, leader]) {
          await cluster.transferLeadership(name);
          report = await settle(`${name} leads`);
        }
      }
      for (const name of CLIENTS) {
        await cluster.replaceClient(name, to);
        report = await settle(`${name} runs ${to}`);
      }
      const programs = new Set(
        [...report.Servers, ...report.Clients].map(({ Program }) => Program),
      );
      expect([...programs]).toEqual([to === "consul-1.16" ? "Consul 1.16.4" : "Rollcall"]);
    }

    const outputs = (kind: Kind): readonly string[] =>
      cluster.programs
        .filter((one) => one.kind === kind && SERVERS.includes(one.name))
        .map(({ program }) => program.output);
    for (const { name, program } of cluster.programs) {
      expect(
        program.output.match(/.*(?:panic|checksum FAILED|skipped a log entry).*/g),
        name,
      ).toBeNull();
    }
    const firstBack = outputs("consul-1.16")[SERVERS.length] ?? "";
    expect(
      firstBack.includes("Installed remote snapshot"),
      "Consul installs a snapshot of Rollcall",
    ).toBe(true);
    if (isSecure)
      for (const output of outputs("consul-1.16"))
        expect(output).toContain("verification checksum OK");
  });
});
