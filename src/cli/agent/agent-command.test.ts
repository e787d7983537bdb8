/** The agent as a process: output, signals and exit codes, as in Consul 1.8.7. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { loadServer } from "../../agent/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
// Loaded before the simulated clock starts: loading takes real time.
import "./agent-command.ts";
import type { SignalName } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

await loadServer();

function start(platform: SimPlatform, ...flags: readonly string[]) {
  const syslog: string[] = [];
  const signals = new Map<SignalName, () => void>();
  const immediateExitCodes: number[] = [];
  const argv = ["agent", "-bind=127.0.0.1", "-node=n1", "-log-level=info", ...flags];
  const { host, output } = createTestHost(platform, {
    onSignal: (name, fire) => {
      signals.set(name, fire);
      return { [Symbol.dispose]: () => signals.delete(name) };
    },
    exit: (code) => void immediateExitCodes.push(code),
    startChild: async ({ argv }) => {
      if (argv[0] !== "logger") throw new Error("unexpected program");
      return {
        pid: 7,
        kill: () => {},
        ended: new Promise(() => {}),
        unref: () => {},
        write: (text) => void syslog.push(text),
        endInput: () => void syslog.push("end"),
      };
    },
  });
  const exited = runCli(argv, host);
  const waitUntilRunning = async (): Promise<void> => {
    for (let turns = 0; !output.stdout.includes("agent running!"); turns++) {
      if (turns > 1000) throw new Error(`the agent does not run: ${output.stdout}${output.stderr}`);
      await platform.clock.settle();
    }
  };
  /** Runs the clock until the agent has stopped. */
  const exitCode = async (): Promise<number> => {
    const end: { code?: number } = {};
    void exited.then((code) => (end.code = code));
    for (let seconds = 0; end.code === undefined && seconds < 30; seconds++) {
      await platform.clock.run(1000);
    }
    return end.code ?? -1;
  };
  return { output, syslog, signals, immediateExitCodes, exitCode, waitUntilRunning };
}

const createPlatform = (): SimPlatform => simPlatform({ seed: 1, hostname: "n1" });
const SERVER = ["-server", "-bootstrap-expect=1", "-data-dir=/data"];
/** Returns the agent's log messages about the shutdown, without time and level. */
const shutdownLines = (stdout: string): string[] =>
  stdout
    .slice(stdout.indexOf("agent running!"))
    .split("\n")
    .flatMap((line) => /\[INFO\]  agent: (.*)/.exec(line)?.[1] ?? [])
    .filter((line) => /^(Caught|Grace|Requesting|shutdown|Exit)/.test(line));

test("the banner names the version of Rollcall before that of Consul", async () => {
  const { output, signals, exitCode, waitUntilRunning } = start(createPlatform(), "-dev");
  await waitUntilRunning();
  signals.get("SIGINT")?.();
  await exitCode();
  expect(output.stdout).toMatch(/^==> .*\n +Rollcall: '[\d.]+'\n +Version: '1.16.4'\n/m);
});

const SIGNAL_TEXTS: Partial<Record<SignalName, string>> = {
  SIGINT: "interrupt",
  SIGTERM: "terminated",
  SIGUSR2: '"user defined signal 2"',
};
const GRACEFUL = ["Gracefully shutting down agent...", "Graceful exit completed"];
const IMMEDIATE = ["Graceful shutdown disabled. Exiting"];
test.each<[flags: readonly string[], SignalName, code: number, messages: readonly string[]]>([
  [["-dev"], "SIGINT", 1, IMMEDIATE],
  [["-dev"], "SIGTERM", 1, IMMEDIATE],
  [SERVER, "SIGINT", 1, IMMEDIATE],
  [SERVER, "SIGTERM", 1, IMMEDIATE],
  [["-data-dir=/data"], "SIGUSR2", 1, IMMEDIATE],
  [[...SERVER, "-hcl=leave_on_terminate=true"], "SIGUSR2", 1, IMMEDIATE],
  [[...SERVER, "-hcl=skip_leave_on_interrupt=false"], "SIGINT", 0, GRACEFUL],
  [[...SERVER, "-hcl=leave_on_terminate=true"], "SIGTERM", 0, GRACEFUL],
  [[...SERVER, "-hcl=leave_on_terminate=true"], "SIGINT", 1, IMMEDIATE],
  [[...SERVER, "-hcl=skip_leave_on_interrupt=false"], "SIGTERM", 1, IMMEDIATE],
])("%j, %s: exits with %i", async (flags, signal, code, messages) => {
  const { output, signals, exitCode, waitUntilRunning } = start(createPlatform(), ...flags);
  await waitUntilRunning();
  signals.get(signal)?.();
  expect(await exitCode()).toBe(code);
  expect(shutdownLines(output.stdout)).toEqual([
    `Caught: signal=${SIGNAL_TEXTS[signal]}`,
    ...messages,
    "Requesting shutdown",
    "shutdown complete",
    `Exit code: code=${code}`,
  ]);
});

test("a server exits with 0 after SIGTERM if ROLLCALL_STOP_IS_SUCCESS is 1", async () => {
  const platform = createPlatform();
  platform.host.setEnv("ROLLCALL_STOP_IS_SUCCESS", "1");
  const { output, signals, exitCode, waitUntilRunning } = start(platform, ...SERVER);
  await waitUntilRunning();
  signals.get("SIGTERM")?.();
  expect(await exitCode()).toBe(0);
  expect(shutdownLines(output.stdout)).toEqual(expect.arrayContaining(IMMEDIATE));
});

const KEY = "pUqJrVyVRj5jsiYEkM/tFQ==";
test.each<[flags: readonly string[], lines: readonly string[]]>([
  [
    ["-dev"],
    [
      "Client Addr: [127.0.0.1] (HTTP: 8500, HTTPS: -1, gRPC: 8502, DNS: 8600)",
      "Cluster Addr: 127.0.0.1 (LAN: 8301, WAN: 8302)",
      "Encrypt: Gossip: false, TLS-Outgoing: false, TLS-Incoming: false, Auto-Encrypt-TLS: false",
      "Web UI: http://127.0.0.1:8500/ui/",
    ],
  ],
  [["-dev", `-encrypt=${KEY}`], ["Encrypt: Gossip: true, TLS-Outgoing: false"]],
  [["-dev", `-encrypt=${KEY}`, "-hcl=encrypt_verify_outgoing=false"], ["Encrypt: Gossip: false"]],
  [["-dev", "-http-port=-1", "-https-port=8501"], ["Web UI: https://127.0.0.1:8501/ui/"]],
  [["-data-dir=/data"], ["Cluster Addr: 127.0.0.1 (LAN: 8301, WAN: -1)"]],
  [
    ["-dev", "-dns-port=-1", '-hcl=addresses { http = "127.0.0.2 unix:///http.sock" }'],
    ["Client Addr: [127.0.0.2 unix:///http.sock] (HTTP: 8500, HTTPS: -1, gRPC: 8502, DNS: -1)"],
  ],
])("%j: the banner lists what the agent listens on and encrypts", async (flags, lines) => {
  const { output, signals, exitCode, waitUntilRunning } = start(createPlatform(), ...flags);
  await waitUntilRunning();
  for (const line of lines) expect(output.stdout).toContain(line);
  signals.get("SIGTERM")?.();
  await exitCode();
});

test("the banner reports encryption with the keys of a keyring file", async () => {
  const platform = createPlatform();
  await platform.disk.makeDirectory("/data/serf");
  await platform.disk.replace("/data/serf/local.keyring", Buffer.from(JSON.stringify([KEY])));
  const { output, signals, exitCode, waitUntilRunning } = start(platform, "-data-dir=/data");
  await waitUntilRunning();
  expect(output.stdout).toContain("Encrypt: Gossip: true");
  signals.get("SIGTERM")?.();
  await exitCode();
});

test("SIGHUP reloads a running agent, and one that still starts as soon as it runs", async () => {
  const platform = createPlatform();
  const { network } = platform;
  const listen = network.listen.bind(network);
  const { output, signals, exitCode, waitUntilRunning } = start(platform, "-dev");
  network.listen = (local, accept) => {
    signals.get("SIGHUP")?.();
    return listen(local, accept);
  };
  await waitUntilRunning();
  const reloadCount = () => output.stdout.split("agent: Reloading configuration...").length - 1;
  expect(reloadCount()).toBe(1);
  signals.get("SIGHUP")?.();
  expect(reloadCount()).toBe(2);
  signals.get("SIGTERM")?.();
  await exitCode();
});

test("SIGHUP is not lost while the agent reads its configuration", async () => {
  const platform = createPlatform();
  await platform.disk.replace("/a.hcl", Buffer.from("ui = false"));
  const { output, signals, exitCode, waitUntilRunning } = start(
    platform,
    "-dev",
    "-config-file=/a.hcl",
  );
  platform.disk.pace = async () => {
    if (output.stdout === "") signals.get("SIGHUP")?.();
  };
  await waitUntilRunning();
  expect(output.stdout).toContain("agent: Reloading configuration...");
  signals.get("SIGTERM")?.();
  await exitCode();
});

test("the reload of the systemd unit has the agent's result, and needs no token", async () => {
  const unit = readFileSync(
    new URL("../../../packaging/rollcall.service", import.meta.url),
    "utf8",
  );
  const platform = createPlatform();
  for (const [, name = "", value = ""] of unit.matchAll(/^Environment=(\w+)=(.*)$/gm)) {
    platform.host.setEnv(name, value);
  }
  const acl = 'acl { enabled = true default_policy = "deny" }';
  const write = (text: string) =>
    platform.disk.replace("/etc/rollcall.d/a.hcl", Buffer.from(`data_dir = "/d" ${acl} ${text}`));
  await platform.disk.makeDirectory("/etc/rollcall.d");
  await write("");
  const { signals, exitCode, waitUntilRunning } = start(platform, "-config-dir=/etc/rollcall.d");
  await waitUntilRunning();

  const reload = async () => {
    const { host, output } = createTestHost(platform);
    const argv = /^ExecReload=.*?\/rollcall (.*)$/m.exec(unit)?.[1]?.split(" ") ?? [];
    return [await platform.clock.until(runCli(argv, host)), output.stderr];
  };
  const read = platform.disk.read.bind(platform.disk);
  const denied = new RollcallError("disk/failed", "open /new.key: permission denied");
  platform.disk.read = (path) => (path.startsWith("/new.") ? Promise.reject(denied) : read(path));
  await write('tls { defaults { cert_file = "/new.pem" key_file = "/new.key" } }');
  expect(await reload()).toEqual([1, expect.stringContaining("permission denied")]);
  await write("");
  expect(await reload()).toEqual([0, ""]);

  signals.get("SIGTERM")?.();
  await exitCode();
});

test("SIGUSR1 prints the metrics to standard error", async () => {
  const { output, signals, exitCode, waitUntilRunning } = start(createPlatform(), "-dev");
  await waitUntilRunning();
  signals.get("SIGUSR1")?.();
  const time = "[2026-01-01 00:00:00 +0000 UTC]";
  expect(output.stderr).toContain(`${time}[G] 'consul.runtime.alloc_bytes': `);
  expect(output.stderr).toContain(`${time}[C] 'consul.raft.state.leader': Count: 1 Sum: 1.000\n`);
  signals.get("SIGTERM")?.();
  await exitCode();
});

test("SIGTERM ends an agent that still joins, and removes its pid_file", async () => {
  const platform = createPlatform();
  // Accepts the connection, and does not respond.
  await platform.network.listen({ host: "127.0.0.2", port: 8301 }, () => {});
  const flags = ["-data-dir=/data", "-pid-file=/agent.pid", "-join=127.0.0.2"];
  const { signals, immediateExitCodes, exitCode } = start(platform, ...flags);
  while ((await platform.disk.read("/agent.pid")) === undefined) await platform.clock.settle();
  await platform.clock.run(1000);
  signals.get("SIGTERM")?.();
  await platform.clock.settle();
  expect([immediateExitCodes, await platform.disk.read("/agent.pid")]).toEqual([[1], undefined]);
  await exitCode();
});

test("keeps running if no agent of -join responds, and joins one that starts later", async () => {
  const platform = createPlatform();
  const flags = ["-data-dir=/data", "-join=127.0.0.2", "-retry-interval=5s"];
  const { output, signals, exitCode, waitUntilRunning } = start(platform, ...flags);
  await waitUntilRunning();
  expect(output.stdout).toContain("Join failed and will be retried");
  const argv = ["-dev", "-bind=127.0.0.2", "-client=127.0.0.2", "-node=n2"];
  await using _later = await startTestAgent("", { platform, argv });
  await platform.clock.run(6000);
  expect(output.stdout).toContain("EventMemberJoin: n2");
  signals.get("SIGTERM")?.();
  expect(await exitCode()).toBe(0);
});

test("exits with 0 after a leave request over HTTP", async () => {
  const platform = createPlatform();
  const { output, exitCode, waitUntilRunning } = start(platform, "-dev");
  await waitUntilRunning();
  const address = { host: "127.0.0.1", port: 8500 };
  const stream = await platform.network.connect(address, { signal: new AbortController().signal });
  stream.resume();
  stream.write("PUT /v1/agent/leave HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  expect(await exitCode()).toBe(0);
  expect(shutdownLines(output.stdout)).toEqual([
    "Requesting shutdown",
    "shutdown complete",
    "Exit code: code=0",
  ]);
});

test("pid_file contains the process ID while the agent runs", async () => {
  const platform = createPlatform();
  const { signals, exitCode, waitUntilRunning } = start(platform, "-dev", "-pid-file=/agent.pid");
  await waitUntilRunning();
  await platform.clock.settle();
  expect(Buffer.from((await platform.disk.read("/agent.pid")) ?? []).toString()).toBe(
    String(platform.host.pid),
  );
  signals.get("SIGTERM")?.();
  await exitCode();
  expect(await platform.disk.read("/agent.pid")).toBeUndefined();
});

test("writes an existing pid_file in place, and logs an error if it cannot delete it", async () => {
  const platform = createPlatform();
  const { disk } = platform;
  await disk.replace("/agent.pid", Buffer.from("a longer text"));
  disk.replace = disk.remove = () => Promise.reject(new RollcallError("disk/failed"));
  const { output, signals, exitCode, waitUntilRunning } = start(
    platform,
    "-dev",
    "-pid-file=/agent.pid",
  );
  await waitUntilRunning();
  const written = Buffer.from((await disk.read("/agent.pid")) ?? []);
  expect(written.toString()).toBe(String(platform.host.pid));
  signals.get("SIGTERM")?.();
  expect(await exitCode()).toBe(1);
  expect(output.stdout).toContain("[ERROR] agent: Could not delete pid file");
});

test("does not start if the pid_file cannot be written", async () => {
  const platform = createPlatform();
  const { output, exitCode } = start(platform, "-dev", "-pid-file=/missing/agent.pid");
  expect(await exitCode()).toBe(1);
  expect(output.stdout).toContain("Error starting agent");
  // The failed start has released the ports.
  const { signals, waitUntilRunning } = start(platform, "-dev");
  await waitUntilRunning();
  signals.get("SIGTERM")?.();
});

test("a second signal exits immediately", async () => {
  const platform = createPlatform();
  const leaving = "-hcl=leave_on_terminate=true";
  const { signals, immediateExitCodes, exitCode, waitUntilRunning } = start(
    platform,
    ...SERVER,
    leaving,
  );
  await waitUntilRunning();
  signals.get("SIGTERM")?.();
  signals.get("SIGTERM")?.();
  expect(await exitCode()).toBe(1);
  expect(immediateExitCodes).toEqual([1]);
});

test("log_file contains every log line, without the banner", async () => {
  const platform = createPlatform();
  await platform.disk.makeDirectory("/log");
  const { output, signals, exitCode, waitUntilRunning } = start(
    platform,
    "-dev",
    "-log-file=/log/",
  );
  await waitUntilRunning();
  signals.get("SIGTERM")?.();
  await exitCode();
  const logged = Buffer.from((await platform.disk.read("/log/consul.log")) ?? []).toString();
  const printed = output.stdout
    .split("\n")
    .filter((line) => line.includes("Z ["))
    .map((line) => `${line}\n`);
  expect(printed.length).toBeGreaterThan(5);
  expect(logged).toBe(printed.join(""));
});

// The errors of `consul agent -dev`.
test.each([
  [
    "udp",
    8600,
    "1 error occurred:\n\t* listen udp 127.0.0.1:8600: bind: address already in use\n\n",
  ],
  [
    "tcp",
    8600,
    "1 error occurred:\n\t* listen tcp 127.0.0.1:8600: bind: address already in use\n\n",
  ],
  ["tcp", 8500, "listen tcp 127.0.0.1:8500: bind: address already in use"],
])("does not start if %s port %i is in use", async (kind, port, reason) => {
  const platform = createPlatform();
  const local = { host: "127.0.0.1", port };
  if (kind === "udp") await platform.network.bindDatagram(local, () => {});
  else await platform.network.listen(local, () => {});
  const { output, exitCode } = start(platform, "-dev");
  expect(await exitCode()).toBe(1);
  expect(output.stdout).toContain(`[ERROR] agent: Error starting agent: error="${reason}"`);
});

test.each([
  ["-log-rotate-bytes=1 -log-rotate-max-files=2", 3],
  ["-log-rotate-duration=1m", 2],
])("%s leaves %i log files", async (flags, count) => {
  const platform = createPlatform();
  await platform.disk.makeDirectory("/log");
  const agent = start(platform, "-dev", "-log-file=/log/", ...flags.split(" "));
  await agent.waitUntilRunning();
  await platform.clock.run(90_000);
  agent.signals.get("SIGTERM")?.();
  await agent.exitCode();
  expect(await platform.disk.list("/log")).toHaveLength(count);
});

test("reports an invalid log_file before the agent starts", async () => {
  const { output, exitCode } = start(createPlatform(), "-dev", "-log-file=/none/a.log");
  expect(await exitCode()).toBe(1);
  expect(output).toEqual({
    stdout: "",
    stderr: expect.stringMatching(
      /^==> Failed to setup logging: open \/none\/a\.log: no such file or directory\n$/,
    ) as string,
  });
});

test("enable_syslog: sends each log line to syslog, with syslog_facility", async () => {
  const flags = ["-dev", "-syslog", '-hcl=syslog_facility="LOCAL1"'];
  const { output, syslog, signals, exitCode, waitUntilRunning } = start(createPlatform(), ...flags);
  await waitUntilRunning();
  signals.get("SIGTERM")?.();
  expect(await exitCode()).toBe(1);
  const lines = output.stdout.match(/(?<=^\d{4}-\S+ \[\w+\] +)\S.*/gm);
  expect(lines?.length).toBeGreaterThan(5);
  expect(
    syslog.slice(0, -1).map((line) => line.replace(/^<(13[6-9]|14[0-3])>/, "").trim()),
  ).toEqual(lines);
  expect(syslog.at(-1)).toBe("end");
});
