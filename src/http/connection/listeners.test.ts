import { expect, test } from "vitest";
import { lineLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { closeListeners, openListeners } from "./listeners.ts";
import type { HttpContext } from "../local-agent.ts";
import { TEST_CONFIG } from "../testkit.ts";

function setUp(httpAddrs: readonly string[], port = 8500) {
  const platform = simPlatform({ seed: 1 });
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line.replace(/^\S+ /, ""));
  const logger = lineLogger({ clock: platform.clock, level: "info", json: false, write });
  const ports = { ...TEST_CONFIG.ports, http: port };
  const config = { ...TEST_CONFIG, httpAddrs, ports };
  const context: Pick<HttpContext, "platform" | "logger" | "config"> = {
    platform,
    logger,
    config: () => config,
  };
  const open = () =>
    openListeners(context, {
      http: (stream) => stream.end("hello"),
      https: (stream) => stream.end("secure"),
    });
  return { platform, lines, open };
}

test("listens on TCP addresses and Unix sockets, and logs them", async () => {
  const { open, lines, platform } = setUp(["127.0.0.1", "::1", "unix:///run/a.sock"]);
  const listeners = await open();
  expect(lines).toEqual([
    "[INFO]  Starting server: address=127.0.0.1:8500 network=tcp protocol=http",
    "[INFO]  Starting server: address=[::1]:8500 network=tcp protocol=http",
    "[INFO]  Starting server: address=/run/a.sock network=unix protocol=http",
  ]);
  const { signal } = new AbortController();
  (await platform.network.connect({ path: "/run/a.sock" }, { signal })).destroy();
  await closeListeners(listeners);
  await expect(platform.network.connect({ path: "/run/a.sock" }, { signal })).rejects.toThrow();
});

test("does not listen without a port, not even on Unix sockets", async () => {
  const { open } = setUp(["127.0.0.1", "unix:///run/a.sock"], -1);
  expect(await open()).toEqual([]);
});

test("replaces a stale socket file", async () => {
  const { open, lines, platform } = setUp(["unix:///run/a.sock"]);
  await platform.disk.makeDirectory("/run");
  await platform.disk.replace("/run/a.sock", new Uint8Array());
  const listeners = await open();
  expect(lines[0]).toBe("[WARN]  Replacing socket: path=/run/a.sock");
  expect(await platform.disk.read("/run/a.sock")).toBeUndefined();
  await closeListeners(listeners);
});

test("closes the other listeners if an address is in use", async () => {
  const { open, platform } = setUp(["127.0.0.1", "127.0.0.2"]);
  const local = { host: "127.0.0.2", port: 8500 };
  const taken = await platform.network.listen(local, () => {});
  await expect(open()).rejects.toThrow("listen tcp 127.0.0.2:8500: bind: address already in use");
  await taken[Symbol.asyncDispose]();
  await closeListeners(await open());
});
