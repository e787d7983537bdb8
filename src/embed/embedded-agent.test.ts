import { expect, test, vi } from "vitest";
import { loadServer } from "../agent/index.ts";
import { ProcessLifetime, processPlatform, simPlatform } from "../platform/sim/index.ts";
import { startEmbedded, type EndReason } from "./index.ts";

const HOST = "10.0.0.1";

test("an agent that fails during the start calls onEnd, and is stopped", async () => {
  await loadServer();
  const machine = simPlatform({ seed: 1 });
  const platform = processPlatform({ life: new ProcessLifetime(), machine, host: HOST });
  const lock = platform.disk.lock.bind(platform.disk);
  vi.spyOn(platform.disk, "lock").mockImplementation((path, onLost) => {
    queueMicrotask(() => onLost("the lock is lost"));
    return lock(path, onLost);
  });
  const settings = { data_dir: "/data", bind_addr: HOST, client_addr: HOST, bootstrap_expect: 1 };
  const ended = new Promise<EndReason>((resolve, reject) => {
    startEmbedded(platform, { mode: "server", settings, onEnd: resolve }).catch(reject);
  });
  const reason = await machine.clock.until(ended, 60_000);
  expect(reason).toEqual({ kind: "failed", message: "the lock is lost" });
  const { signal } = new AbortController();
  const connecting = platform.network.connect({ host: HOST, port: 8500 }, { signal });
  await expect(machine.clock.until(connecting, 60_000)).rejects.toThrow("connection refused");
});

test("rejects settings that ask for a protection that is not supported", async () => {
  const platform = simPlatform({ seed: 1 });
  // Programs without type checks can pass every key of Consul.
  const settings: object = { tls: { grpc: { verify_outgoing: true } } };
  await expect(startEmbedded(platform, { ports: "standard", settings })).rejects.toThrow(
    "tls.grpc.verify_outgoing is not supported",
  );
});
