/**
 * Three servers and two clients of Consul 1.16.4 become Rollcall, and Consul again. Each server
 * leaves, and returns without its log. `RECORD=1` rewrites the recording that
 * `src/server/consensus/mixed-log.test.ts` replays.
 *
 * @module-tag consul-1_16
 * @module-tag envoy
 */
import { describe, expect, test } from "vitest";
import type { Report } from "../../../src/cli/migrate/report.ts";
import { Certificates } from "../harness/index.ts";
import { MoveRecording, readLog } from "./move-recording.ts";
import { MoveWorkload, TOKEN } from "./move-workload.ts";
import {
  CLIENTS,
  MovingCluster,
  NAMES,
  SERVERS,
  type Kind,
  type Settings,
} from "./moving-cluster.ts";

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

describe("a cluster moves to Rollcall and back", () => {
  test.each([
    { title: "the default settings", isSecure: false },
    {
      title: "ACLs, TLS, auto_encrypt and a verified write-ahead log",
      isSecure: true,
    },
  ])("loses nothing with $title", { timeout: 1_800_000 }, async ({ isSecure }) => {
    using certificates = new Certificates();
    const settings = isSecure ? await secureSettings(certificates) : { server: "", client: "" };
    await using cluster = new MovingCluster(settings);
    const at = (name: string): string => cluster.addressOf(name);
    await cluster.waitForLeader();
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
      ["consul-1.16", "rollcall"],
      ["rollcall", "consul-1.16"],
    ] as const) {
      if (leaderOf(report) === firstMoved) {
        await cluster.transferLeadership(SERVERS.find((name) => name !== firstMoved) ?? "");
        report = await cluster.waitUntilReady();
      }
      for (let count = 1; count <= SERVERS.length; count += 1) {
        const leader = leaderOf(report);
        const follower = cluster.serversOf(from).find((name) => name !== leader) ?? leader;
        const next = to === "rollcall" ? report.NextServer : follower;
        if (to === "rollcall" && next === leader) await recording?.addSnapshot(at(leader));
        const old = await cluster.replaceServer(next, to);
        if (to === "consul-1.16" && next === firstMoved) {
          const log = await readLog(old);
          // Consul's write-ahead log still returns entries that it has compacted, so such a leader
          // needs no snapshot.
          if (!isSecure) {
            expect(log[0]?.index, "the log starts after a snapshot of Consul").toBeGreaterThan(1);
          }
          recording?.save("mixed-log.json.gz", log);
        }
        firstMoved ??= next;
        report = await settle(`${next} runs ${to}`);
        if (to === "rollcall" && count === 1) await recording?.addSnapshot(at(leader));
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
    if (isSecure) {
      for (const output of outputs("consul-1.16")) {
        expect(output).toContain("verification checksum OK");
      }
    }
  });
});
