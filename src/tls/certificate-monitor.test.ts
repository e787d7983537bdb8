import { X509Certificate } from "node:crypto";
import { expect, test, vi } from "vitest";
import { testConfig } from "../config/testkit.ts";
import { testMemory } from "../limits/testkit.ts";
import { lineLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { CertificateMonitor } from "./certificate-monitor.ts";
import { pem } from "./testkit.ts";
import { loadTls, TlsConfigurator } from "./tls-configurator.ts";
import { parseValidity } from "./tls-files.ts";

const FILES = { caFile: "/ca.pem", certFile: "/cert.pem", keyFile: "/key.pem" };

/** @param wallMs replaces the time of day */
async function monitored(certificate = "server", wallMs?: () => number) {
  const platform = simPlatform({ seed: 1 });
  const { clock, disk } = platform;
  const write = (path: string, text: string): Promise<void> =>
    disk.replace(path, new TextEncoder().encode(text));
  await write("/ca.pem", pem("ca.pem"));
  await write("/cert.pem", pem(`${certificate}.pem`));
  await write("/key.pem", pem(`${certificate}.key`));
  const lines: string[] = [];
  const logger = lineLogger({
    clock,
    level: "info",
    json: false,
    write: (line) => void lines.push(line.replace(/^\S+ /, "")),
  });
  const { tls: off } = testConfig;
  const settings = { ...off, rpc: { ...off.rpc, ...FILES }, https: { ...off.https, ...FILES } };
  const loaded = await loadTls(disk, settings);
  const tls = new TlsConfigurator({
    memory: testMemory(),
    platform,
    logger,
    config: testConfig,
    loaded,
  });
  const onChange = vi.fn<() => Promise<void>>();
  const monitor = new CertificateMonitor({
    platform: {
      disk,
      clock: {
        now: () => clock.now(),
        after: (delayMs, fire) => clock.after(delayMs, fire),
        wallMs: wallMs ?? (() => clock.wallMs()),
      },
    },
    logger,
    tls,
    onChange,
  });
  return { clock, disk, write, lines, tls, monitor, onChange };
}

test("uses changed certificates once all files fit together", async () => {
  const { clock, write, lines, tls, monitor, onChange } = await monitored();
  using _monitor = monitor;
  await clock.run(30_000);
  expect(lines).toEqual([]);
  await write("/cert.pem", pem("client.pem"));
  await clock.run(10_000);
  expect(tls.loaded.rpc.context.cert).toBe(pem("server.pem"));
  await write("/key.pem", pem("client.key"));
  await clock.run(10_000);
  expect(tls.loaded.rpc.context.cert).toBe(pem("client.pem"));
  expect(lines).toEqual(["[INFO]  TLS certificates changed; new connections use them"]);
  expect(onChange).toHaveBeenCalledOnce();
});

test("reads each unchanged file once for all kinds of connections, and checks no key", async () => {
  const { clock, disk, monitor } = await monitored();
  using _monitor = monitor;
  using reads = vi.spyOn(disk, "read");
  using checks = vi.spyOn(X509Certificate.prototype, "checkPrivateKey");
  await clock.run(15_000);
  expect([reads.mock.calls.length, checks.mock.calls.length]).toEqual([3, 0]);
});

test("logs once that changed files are invalid, and keeps the previous certificates", async () => {
  const { clock, write, lines, tls, monitor } = await monitored();
  using _monitor = monitor;
  await write("/ca.pem", "hello");
  await clock.run(60_000);
  expect(lines).toEqual([
    `[ERROR] cannot use the changed TLS files; the previous certificates stay in use: error="Couldn't parse PEM in /ca.pem"`,
  ]);
  expect(tls.loaded.rpc.context.ca).toBe(pem("ca.pem"));
});

test("logs a certificate 30, 7 and 1 days before it expires, and when it has expired", async () => {
  const expiry = parseValidity(new X509Certificate(pem("expired.pem")).validTo);
  let daysLeft = 31;
  const running = await monitored("expired", () => expiry - daysLeft * 86_400_000);
  using _monitor = running.monitor;
  const seen: string[] = [];
  for (daysLeft of [31, 30, 29, 8, 7, 6, 2, 1, 0.5, 0, -1, -2]) {
    await running.clock.run(10_000);
    for (const line of running.lines.splice(0)) seen.push(`${daysLeft} ${line.split(":")[0]}`);
  }
  expect(seen).toEqual([
    "30 [WARN]  TLS certificate expires soon",
    "7 [WARN]  TLS certificate expires soon",
    "1 [WARN]  TLS certificate expires soon",
    "0 [ERROR] TLS certificate has expired",
  ]);
});
