import type { Duplex } from "node:stream";
import { gunzipSync } from "node:zlib";
import { beforeAll, expect, test } from "vitest";
import { startTestAgent } from "../agent/testkit.ts";
import { RollcallError } from "../errors/index.ts";
import type { Platform } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { runCli } from "./run-cli.ts";
import { createTestHost, startCommandFixture, runScripted } from "./testkit.ts";

// Loading takes real time, while the tests run in virtual time.
beforeAll(() => Promise.all([import("./debug.ts"), import("../http/pprof.ts")]));

const validation = async (...args: string[]): Promise<string> =>
  (await runScripted({ args: ["debug", ...args] })).stderr;

/** Returns a list to which each later connection is added. */
function collectStreams(network: Platform["network"]): readonly Duplex[] {
  const connect = network.connect.bind(network);
  const streams: Duplex[] = [];
  network.connect = async (...args) => {
    const stream = await connect(...args);
    streams.push(stream);
    return stream;
  };
  return streams;
}

test("refuses invalid flags with Consul's messages", async () => {
  const failed = "==> Capture validation failed:";
  expect(await validation("-duration=1s")).toBe(`${failed} duration must be longer than 10s\n`);
  expect(await validation("-interval=1s")).toBe(`${failed} interval must be longer than 5s\n`);
  expect(await validation("-capture=x")).toBe(`${failed} target not found: x\n`);
  expect(await validation()).toMatch(
    /error querying target agent: Unexpected response code: 500 \(no response was scripted\)\. verify/,
  );
});

test("writes the files of consul debug to a directory or an archive", async () => {
  await using fixture = await startCommandFixture();
  const { clock, disk } = fixture.platform;
  const times = ["-duration=20s", "-interval=10s"];
  const running = fixture.run("debug", ...times, "-archive=false", "-output=/out");
  await fixture.waitFor(() => running.stdout().includes("Capture: 'metrics, logs, pprof"));
  await clock.run(21_000);
  expect([await running.exitCode, running.stderr()]).toEqual([0, ""]);
  const entries = (await disk.list("/out")) ?? [];
  const files = entries.filter(({ kind }) => kind === "file").map(({ name }) => name);
  expect(files).toEqual([
    "agent.json",
    "consul.log",
    "host.json",
    "index.json",
    "members.json",
    "metrics.json",
    "profile.prof",
    "trace.out",
  ]);
  const folders = entries.filter(({ kind }) => kind === "directory");
  expect(folders).toHaveLength(2);
  for (const { name } of folders) {
    const captured = await disk.list(`/out/${name}`);
    expect(captured?.map((file) => file.name)).toEqual(["goroutine.prof", "heap.prof"]);
  }

  const packing = fixture.run(
    "debug",
    ...times,
    "-capture=host",
    "-capture=metrics",
    "-output=/packed",
  );
  await fixture.waitFor(() => packing.stdout().includes("Capture: 'host, metrics'"));
  await clock.run(5000);
  packing.signal("SIGINT");
  expect(await packing.exitCode).toBe(0);
  const tar = gunzipSync((await disk.read("/packed.tar.gz")) ?? "").toString("latin1");
  expect(tar.slice(0, tar.indexOf("\0"))).toBe("/packed/index.json");
  expect(tar).toContain('"CPU"');
});

test("-since collects the log files that contain lines of this time", async () => {
  const nowMs = simPlatform({ seed: 1 }).clock.wallMs();
  const logOf = (hoursAgo: number): string => `consul-${nowMs - hoursAgo * 3_600_000}000000.log`;
  const self = {
    Config: { Version: "1.8.7" },
    DebugConfig: { Logging: { LogFilePath: "/log/" } },
  };
  const { exitCode, stderr, disk } = await runScripted({
    args: ["debug", "-since=2h", "-capture=logs", "-archive=false", "-output=/out"],
    files: Object.fromEntries(
      [...[5, 3, 1].map(logOf), "consul.log"].map((name) => [`/log/${name}`, "line\n"]),
    ),
    responses: [self, self].map((body) => ({ status: 200, body: JSON.stringify(body) })),
  });
  expect([exitCode, stderr]).toEqual([0, ""]);
  const logs = (await disk.list("/out/logs")) ?? [];
  expect(logs.map(({ name }) => name)).toEqual([logOf(1), "consul.log"]);
});

test("says that the log is incomplete if its connection is lost", async () => {
  const agent = await startTestAgent("");
  const { clock, network } = agent.platform;
  const streams = collectStreams(network);
  const times = ["-duration=20s", "-interval=10s"];
  const { host, output } = createTestHost(agent.platform);
  const exitCode = runCli(["debug", ...times, "-capture=logs", "-output=/out"], host);
  await clock.run(1000);
  // The agent logs this change.
  await agent.call("PUT /v1/agent/maintenance?enable=true");
  await clock.run(4000);
  for (const stream of streams) stream.destroy();
  await clock.run(16_000);
  expect([await clock.until(exitCode), output.stderr]).toEqual([
    0,
    "==> consul.log is incomplete: the connection to the agent was closed early\n",
  ]);
  await clock.until(agent.stop());
});

test("keeps the recorded data if the agent stops during the recording", async () => {
  await using fixture = await startCommandFixture();
  const { clock, disk, network } = fixture.platform;
  const streams = collectStreams(network);
  const times = ["-duration=20s", "-interval=10s"];
  const running = fixture.run("debug", ...times, "-capture=metrics", "-output=/out");
  await fixture.waitFor(() => running.stdout().includes("Capture: 'metrics'"));
  await clock.run(5000);
  network.connect = () => Promise.reject(new RollcallError("net/dial"));
  for (const stream of streams) stream.destroy();
  await clock.run(16_000);
  expect(await running.exitCode).toBe(0);
  expect(running.stderr()).toMatch(/==> metrics\.json is missing: /);
  const archive = gunzipSync((await disk.read("/out.tar.gz")) ?? "");
  expect(archive.toString("latin1")).toContain('"Gauges"');
});
