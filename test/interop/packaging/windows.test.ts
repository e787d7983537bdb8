/**
 * The executable for Windows, under Wine. It contains Node 22 here, because Node 24 crashes in
 * Debian's Wine 8.
 *
 * @module-tag wine
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { X509Certificate } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { copyFileSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { nodeProgram } from "../../../scripts/build/node-programs.ts";
import { createDirectory, eventually, http, Program, run } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";
import { findProgram } from "../harness/requirements.ts";

const NODE_VERSION = "22.21.1";
const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
/** The first of the five ports of an agent. */
const PORTS = { first: 8500, second: 9500 };

const toWinePath = (path: string): string => `Z:${path.replaceAll("/", "\\")}`;

/** Returns a registry file that adds an authority to one of the machine's certificate stores. */
function toRegistryFile(pem: Buffer, store: string): string {
  const { raw, fingerprint } = new X509Certificate(pem);
  // A serialized property: its ID (32 is the certificate itself), the encoding, and the length.
  const header = Buffer.from(Uint32Array.of(32, 1, raw.length).buffer);
  const bytes = Buffer.concat([header, raw]).toString("hex").match(/../g) ?? [];
  const stores = String.raw`HKEY_LOCAL_MACHINE\Software\Microsoft\SystemCertificates`;
  const key = `${stores}\\${store}\\Certificates\\${fingerprint.replaceAll(":", "")}`;
  return `REGEDIT4\r\n\r\n[${key}]\r\n"Blob"=hex:${bytes.join()}\r\n`;
}

describe("the executable for Windows", () => {
  let directory = "";
  /**
   * Wine sends all datagrams on the loopback interface from 127.0.0.1, so it runs on a machine of
   * its own.
   */
  let machines: Machines;
  let address = "";
  let nodeDirectory = "";
  const environment = (): readonly string[] => [
    ...machines.commandPrefix("windows"),
    "env",
    // If the host sets these variables, they would replace the certificate store.
    "--unset=SSL_CERT_FILE",
    "--unset=SSL_CERT_DIR",
    `WINEPREFIX=${join(directory, "wine")}`,
    `WINEPATH=${toWinePath(nodeDirectory)}`,
    "WINEDEBUG=-all",
    "WINEDLLOVERRIDES=powershell.exe=native,builtin",
    "POWERSHELL_TELEMETRY_OPTOUT=1",
    // Wine reports an old version of Windows.
    "NODE_SKIP_PLATFORM_CHECK=1",
  ];
  /** Redirects the output to a file: Node cannot write to a pipe of Linux under Wine. */
  const commandOf = (log: string, flags: string, program = "rollcall.exe"): readonly string[] => [
    ...environment(),
    "sh",
    "-c",
    `cd ${directory} && exec wine ${program} ${flags} </dev/null >${log} 2>&1`,
  ];
  const outputOf = (log: string): string => readFileSync(join(directory, log), "utf8");
  const serverFlags = (port: number): string =>
    [
      `agent -server -bootstrap -node=windows -data-dir=data -bind=${address} -client=${address}`,
      ...["http", "dns", "server", "serf-lan", "serf-wan"].map(
        (name, at) => `-${name}-port=${port + 10 * at}`,
      ),
    ].join(" ");
  const waitForLeader = (): Promise<unknown> =>
    eventually(
      "the agent is leader",
      async () => (await http(address, "/v1/catalog/nodes?consistent")).body,
      (nodes) => nodes.includes('"Node":"windows"'),
    );

  beforeAll(async () => {
    directory = createDirectory();
    machines = await Machines.create(["windows"]);
    address = machines.address("windows");
    nodeDirectory = dirname(nodeProgram("windows-x64", NODE_VERSION));
    const build = join(ROOT, "scripts/build/build-exe.ts");
    const { code, stderr } = await run([
      "env",
      `NODE_VERSION_TO_EMBED=${NODE_VERSION}`,
      process.execPath,
      build,
      "windows-x64",
      join(directory, "rollcall.exe"),
    ]);
    expect(code, stderr).toBe(0);
  });

  afterAll(async () => {
    // Stops only the processes of this prefix.
    await run([...environment(), "wineserver", "--kill"]);
    await run([...environment(), "wineserver", "--wait"]);
    await machines[Symbol.asyncDispose]();
  });

  test("serves HTTP and DNS, and keeps its data after a crash", async () => {
    await using first = new Program(commandOf("first.log", serverFlags(PORTS.first)));
    await waitForLeader();
    expect((await http(address, "/v1/agent/host")).json()).toMatchObject({
      Host: { os: "windows" },
    });
    const dns = new Resolver();
    dns.setServers([`${address}:${PORTS.first + 10}`]);
    expect(await dns.resolve4("windows.node.consul")).toEqual([address]);
    await run(commandOf("put.log", `kv put -http-addr=${address}:${PORTS.first} color blue`));
    expect(outputOf("put.log")).toContain("Success! Data written to: color");

    const second = await run(commandOf("second.log", serverFlags(PORTS.second)));
    expect(outputOf("second.log")).toContain("in use");
    expect(second.code).toBe(1);

    await first.kill("SIGKILL");
    await using _restarted = new Program(commandOf("restarted.log", serverFlags(PORTS.first)));
    await waitForLeader();
    expect((await http(address, "/v1/kv/color?raw")).body).toBe("blue");
  });

  test("runs an app as a service, and rolls out its settings", async () => {
    await using _agent = new Program(commandOf("agent.log", serverFlags(PORTS.first)));
    await waitForLeader();
    const configure = (body: string) =>
      http(address, "/v1/kv/app/app.hcl", { method: "PUT", body });
    const readMeta = async (): Promise<Record<string, string>> => {
      const services = (await http(address, "/v1/agent/services")).json() as object;
      return Object.values(services)[0]?.Meta ?? {};
    };
    const waitForResult = (text: string) =>
      expect.poll(async () => (await readMeta())["run-result"] ?? "").toContain(text);
    const origin = `http://${address}:${PORTS.second}`;

    // The app is a second agent, because Wine has no other HTTP server.
    const app = `./rollcall.exe ${serverFlags(PORTS.second)} -data-dir=app-data -config-dir=app -log-level=err`;
    const flags = `-http-addr=${address}:${PORTS.first} -name=app -address=${address} -port=${PORTS.second}`;
    const settings =
      '-check=/v1/status/leader -check-command="exit 0" -config=app/ -config-dir=app -drain=0s -settle=1s';
    await configure('node_meta { color = "blue" }');
    await using wrapper = new Program(commandOf("run.log", `run ${flags} ${settings} -- ${app}`));
    await waitForResult("applied");

    const first = await readMeta();
    await configure('node_meta { color = "green" }');
    await expect.poll(async () => (await readMeta())["run-result"]).not.toBe(first["run-result"]);
    await waitForResult("applied");
    await configure("not valid");
    await waitForResult("failed the app exited with status 1");
    await eventually(
      "the app is back",
      () => fetch(`${origin}/v1/agent/self`),
      ({ ok }) => ok,
    );
    await expect
      .poll(async () => (await http(address, "/v1/health/service/app?passing")).body)
      .toContain("app-");
    const self = await (await fetch(`${origin}/v1/agent/self`)).json();
    expect(self).toMatchObject({ Meta: { color: "green" } });

    expect(await wrapper.kill("SIGINT"), outputOf("run.log")).toBe(0);
    expect((await http(address, "/v1/agent/services")).json()).toEqual({});
    await expect(fetch(origin)).rejects.toThrow("fetch failed");
  });

  test("plays the tour of the demo, and deletes its files", async () => {
    const { code } = await run(commandOf("tour.log", "demo -tour -http-port=0"));
    expect(outputOf("tour.log")).toContain("The tour passed.");
    expect(code, outputOf("tour.log")).toBe(0);

    const found = await run(["find", join(directory, "wine"), "-name", "rollcall-demo-*"]);
    expect(found.stdout).toBe("");
  });

  test("passes the smoke test: a lock, a watch, checks and a log directory", async () => {
    copyFileSync(join(ROOT, "scripts/release/smoke-test.ts"), join(directory, "smoke.mts"));

    const { code } = await run(commandOf("smoke.log", "smoke.mts rollcall.exe", "node.exe"));
    expect(outputOf("smoke.log")).toContain("the smoke test passed");
    expect(code).toBe(0);
  });

  // Wine's verifier ignores the store of untrusted certificates, so that one can't be tested here.
  test("an HTTPS check trusts only the roots that the certificate store trusts", async () => {
    const files = join(ROOT, "src/platform/node/testdata");
    const serve = `const [cert, key] = process.argv.slice(1).map((path) => fs.readFileSync(path));
      https.createServer({ cert, key }, (_, response) => response.end("true")).listen(8443)`;
    const pair = [join(files, "server.pem"), join(files, "server.key")];
    await using _target = new Program([...environment(), process.execPath, "-e", serve, ...pair]);

    const expectOutput = async (Name: string, expected: string): Promise<void> => {
      await using agent = new Program(commandOf("agent.log", serverFlags(PORTS.first)));
      await waitForLeader();
      const body = JSON.stringify({ Name, HTTP: "https://127.0.0.1:8443", Interval: "1s" });
      await http(address, "/v1/agent/check/register", { method: "PUT", body });
      await eventually(
        `the check reports ${expected}`,
        async () => (await http(address, "/v1/agent/checks")).body,
        (checks) => checks.includes(expected),
      );
      await http(address, `/v1/agent/check/deregister/${Name}`, { method: "PUT" });
      await agent.kill("SIGKILL");
    };
    await expectOutput("before", "unknown authority");

    const ca = readFileSync(join(files, "ca.pem"));
    const addTo = async (store: string): Promise<void> => {
      writeFileSync(join(directory, "ca.reg"), toRegistryFile(ca, store));
      const { code } = await run(commandOf("reg.log", "import ca.reg", "reg"));
      expect(code, outputOf("reg.log")).toBe(0);
    };
    await addTo("CA");
    await expectOutput("unasked", "cannot ask the system");

    const powerShell = join(directory, "wine/drive_c/windows/system32/WindowsPowerShell/v1.0");
    rmSync(powerShell, { recursive: true });
    symlinkSync(findProgram("windows-powershell") ?? "", powerShell);
    await expectOutput("intermediate", "the system doesn't trust it (");
    await addTo("Root");
    await expectOutput("root", "200 OK");

    // Only the wait for PowerShell keeps this command alive.
    await run(commandOf("put.log", "kv put -http-addr=https://127.0.0.1:8443 key value"));
    expect(outputOf("put.log")).toContain("Success!");
  });

  // This test is the last one, because its app runs until Wine stops.
  test("runs the README's first service in cmd", async () => {
    const readme = readFileSync(join(ROOT, "README.md"), "utf8");
    const [, args] = /^\$ bin\/rollcall (run .*) 2> blog.log &$/m.exec(readme) ?? [];
    expect(args).toBeDefined();
    const lines = [
      `set CONSUL_HTTP_ADDR=${address}:${PORTS.first}`,
      `cd /d "${toWinePath(ROOT)}"`,
      `bin\\rollcall ${args}`,
    ];
    writeFileSync(join(directory, "readme.cmd"), `${lines.join("\r\n")}\r\n`);

    await using _agent = new Program(commandOf("agent.log", serverFlags(PORTS.first)));
    await waitForLeader();
    await using _shell = new Program(commandOf("readme.log", "/C readme.cmd", "cmd"));
    await eventually(
      "the blog is passing",
      async () => (await http(address, "/v1/health/service/blog?passing")).body,
      (instances) => instances.includes('"Port":3000'),
    );
    expect(await (await fetch(`http://${address}:3000`)).text()).toBe("Hello");
  });
});
