/**
 * The executable for Windows, under Wine. It contains Node 20 here, because Node 24 crashes in Debian's Wine 8.
 * `scripts/tools.sh wine` installs Wine.
 */
import { spawnSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, Program, run } from "../harness/programs.ts";

/** Wine sends all datagrams from this address, so the agents differ in their ports. */
const ADDRESS = "127.0.0.1";
const PORTS = { first: 23_500, second: 23_510 };
const API = `http://${ADDRESS}:${PORTS.first}/v1`;
const canRun = process.arch === "x64" && spawnSync("wine", ["--version"]).status === 0;
if (!canRun) console.warn("skipping the tests for Windows: they need Wine on x64");

describe.skipIf(!canRun)("the executable for Windows", () => {
  let directory = "";
  const environment = (): readonly string[] => [
    "env",
    `WINEPREFIX=${join(directory, "wine")}`,
    "WINEDEBUG=-all",
    // Wine reports an old version of Windows.
    "NODE_SKIP_PLATFORM_CHECK=1",
  ];
  /** Redirects the output to a file: Node cannot write to a pipe of Linux under Wine. */
  const commandOf = (log: string, flags: string): readonly string[] => [
    ...environment(),
    "sh",
    "-c",
    `cd ${directory} && exec wine rollcall.exe ${flags} </dev/null >${log} 2>&1`,
  ];
  const outputOf = (log: string): string => readFileSync(join(directory, log), "utf8");
  const serverFlags = (port: number): string =>
    [
      `agent -server -bootstrap -node=windows -data-dir=data -bind=${ADDRESS}`,
      ...["http", "dns", "server", "serf-lan", "serf-wan"].map(
        (name, at) => `-${name}-port=${port + at}`,
      ),
    ].join(" ");
  const waitForLeader = (): Promise<unknown> =>
    eventually(
      "the agent is leader",
      async () => (await fetch(`${API}/catalog/nodes?consistent`)).text(),
      (nodes) => nodes.includes('"Node":"windows"'),
      90_000,
    );

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "rollcall-windows-"));
    const build = fileURLToPath(new URL("../../scripts/build-exe.mjs", import.meta.url));
    const { code, stderr } = await run([
      "env",
      "NODE_VERSION_TO_EMBED=20.19.5",
      process.execPath,
      build,
      "windows-x64",
      join(directory, "rollcall.exe"),
    ]);
    expect(code, stderr).toBe(0);
  }, 600_000);

  afterAll(async () => {
    // Stops only the processes of this prefix.
    await run([...environment(), "wineserver", "--kill"]);
    await run([...environment(), "wineserver", "--wait"]);
    rmSync(directory, { recursive: true, force: true });
  });

  test("serves HTTP and DNS, and keeps its data after a crash", { timeout: 300_000 }, async () => {
    await using first = new Program(commandOf("first.log", serverFlags(PORTS.first)));
    await waitForLeader();
    expect(await (await fetch(`${API}/agent/host`)).json()).toMatchObject({
      Host: { os: "windows" },
    });
    const dns = new Resolver();
    dns.setServers([`${ADDRESS}:${PORTS.first + 1}`]);
    expect(await dns.resolve4("windows.node.consul")).toEqual([ADDRESS]);
    await run(commandOf("put.log", `kv put -http-addr=${ADDRESS}:${PORTS.first} color blue`));
    expect(outputOf("put.log")).toContain("Success! Data written to: color");

    const second = await run(commandOf("second.log", serverFlags(PORTS.second)));
    expect(outputOf("second.log")).toContain("in use");
    expect(second.code).toBe(1);

    await first.kill("SIGKILL");
    await using _restarted = new Program(commandOf("restarted.log", serverFlags(PORTS.first)));
    await waitForLeader();
    expect(await (await fetch(`${API}/kv/color?raw`)).text()).toBe("blue");
  });
});
