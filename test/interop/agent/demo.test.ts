/**
 * `rollcall demo` as a real process. src/cli/demo/demo.test.ts tests its keys in virtual time.
 *
 * @module-tag extended
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { createDirectory, eventually, Program, ROLLCALL, run } from "../harness/index.ts";

const DEMO = [ROLLCALL, "demo", "-http-port=0", "-dns-port=0", "-shop-port=0"];

/** Returns the command lines of the processes that have inherited this `TMPDIR`, by process ID. */
function listProcesses(directory: string): ReadonlyMap<number, string> {
  const read = (pid: string, name: string): string[] => {
    try {
      return readFileSync(`/proc/${pid}/${name}`, "utf8").split("\0");
    } catch {
      // The process has exited.
      return [];
    }
  };
  const pids = readdirSync("/proc").filter((pid) =>
    read(pid, "environ").includes(`TMPDIR=${directory}`),
  );
  return new Map(pids.map((pid) => [Number(pid), read(pid, "cmdline").join(" ").trim()]));
}

const waitForStart = (demo: Program): Promise<string> =>
  eventually(
    "the demo runs",
    async () => demo.output,
    (output) => output.includes("The demo is running."),
  );

test("the tour passes, ignores the variables of another cluster, and leaves no file", async () => {
  const directory = createDirectory();
  const variables = [
    `TMPDIR=${directory}`,
    "CONSUL_HTTP_TOKEN=other",
    "CONSUL_HTTP_SSL=true",
    "CONSUL_CACERT=/missing.pem",
    "HTTP_PROXY=127.0.0.1:1",
    "NODE_OPTIONS=--require=missing",
  ];
  const { code, stdout, stderr } = await run(["env", ...variables, ...DEMO, "-tour"]);

  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain("The tour passed.");
  expect(stdout).toContain("The app was killed by SIGKILL");
  expect(stdout).toContain("rolled back: the app exited with status 1.");
  // The apps' output would break the panel.
  expect(stderr).toBe("");
  expect(readdirSync(directory)).toEqual([]);
  expect(listProcesses(directory)).toEqual(new Map());
});

test("serves the web UI and the shop without a terminal, until Ctrl-C", async () => {
  const directory = createDirectory();
  await using demo = new Program(DEMO, { TMPDIR: directory });
  await waitForStart(demo);

  const [ui = "", shop = ""] = demo.output.match(/http:\S+/g) ?? [];
  expect(await (await fetch(ui)).text()).toContain("<html");
  expect(await (await fetch(shop)).json()).toMatchObject({ total: "$18.00" });
  expect(readdirSync(directory)).toHaveLength(1);

  // The empty page Peerings offers this command.
  const flags = [`-http-addr=${new URL(ui).origin}`, "-name=other-cluster"];
  expect(await run([ROLLCALL, "peering", "generate-token", ...flags])).toMatchObject({ code: 0 });

  expect(await demo.kill("SIGINT")).toBe(0);
  expect(readdirSync(directory)).toEqual([]);
});

test("runs each app as a process, and leaves none behind when it is killed", async () => {
  const directory = createDirectory();
  await using demo = new Program(DEMO, { TMPDIR: directory });
  await waitForStart(demo);
  const apps = [...listProcesses(directory).values()].filter((line) => line.includes("demo-app"));
  expect(apps).toHaveLength(8);

  await demo.kill("SIGKILL");
  await eventually(
    "all processes have ended",
    async () => [...listProcesses(directory).values()],
    (lines) => lines.length === 0,
  );
});

test("bundles its apps without any other code than Node's", () => {
  const code = readFileSync(new URL("../../../dist/bin/demo-app.cjs", import.meta.url), "utf8");
  const imports = [...code.matchAll(/require\w*\("([^"]+)"\)/g)].map(([, name = ""]) => name);

  expect(imports).toContain("node:http");
  expect(imports.filter((name) => !name.startsWith("node:"))).toEqual([]);
});

test("refuses the address of another machine", async () => {
  const { code, stderr } = await run([...DEMO, "-client=192.0.2.1"]);
  expect(stderr).toMatch(/^-client must be an IP address of this machine/);
  expect(code).toBe(1);
});
