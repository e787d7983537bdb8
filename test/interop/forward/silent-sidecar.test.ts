/**
 * `connect proxy` with two sidecars on machines of their own, of which one fails while the catalog
 * still lists it as healthy.
 *
 * @module-tag root-namespaces
 * @module-tag extended
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { expect, test } from "vitest";
import { eventually, Program, ROLLCALL, startDevAgent } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";
import { waitForMesh } from "../mesh/mesh-agent.ts";

const SIDECAR_PORT = 21_000;
const APP_PORT = 8080;

/** Opens a connection, and waits for the app's greeting. The delay is Infinity after a failure. */
function open(host: string, port: number): Promise<{ socket: Socket; delayMs: number }> {
  const beganMs = performance.now();
  const socket = connect(port, host).on("error", () => {});
  return new Promise((resolve) => {
    socket.on("data", () => resolve({ socket, delayMs: performance.now() - beganMs }));
    socket.on("close", () => resolve({ socket, delayMs: Infinity }));
  });
}

test("each new connection succeeds within a second while one sidecar fails", async () => {
  await using machines = await Machines.create(["good", "bad"]);
  const { hostAddress } = machines;
  await using agent = await startDevAgent({ address: hostAddress });
  await waitForMesh(agent);
  const app = createServer((socket) => socket.on("error", () => {}).write("hello"));
  await once(app.listen(APP_PORT, hostAddress).unref(), "listening");

  const startProxy = async (prefix: readonly string[], ...flags: readonly string[]) => {
    const command = [ROLLCALL, "connect", "proxy", `-http-addr=${hostAddress}:8500`];
    const proxy = new Program([...prefix, ...command, ...flags]);
    const isReady = (output: string) => output.includes("ready to serve");
    await eventually("the proxy is ready", async () => proxy.output, isReady);
    return proxy;
  };
  const startSidecar = async (ID: string) => {
    const body = JSON.stringify({
      Kind: "connect-proxy",
      ID,
      Name: "api-proxy",
      Address: machines.address(ID),
      Port: SIDECAR_PORT,
      Proxy: {
        DestinationServiceName: "api",
        LocalServiceAddress: hostAddress,
        LocalServicePort: APP_PORT,
      },
    });
    await agent.request("/v1/agent/service/register", { method: "PUT", body });
    return startProxy(machines.commandPrefix(ID), `-proxy-id=${ID}`);
  };
  await using _good = await startSidecar("good");
  await using bad = await startSidecar("bad");
  const listInstances = async () => (await agent.request("/v1/health/connect/api")).json();
  await eventually("both are listed", listInstances, (list) => (list as unknown[]).length === 2);

  // Each fault has its own listener, which has not yet learned to avoid the instance.
  const faults = [
    // The kernel still accepts connections for a stopped process.
    { name: "never answers", port: 9191, start: async () => bad.child.kill("SIGSTOP") },
    { name: "refuses", port: 9192, start: () => bad.kill("SIGKILL") },
    { name: "drops packets", port: 9193, start: () => machines.isolate(["bad"]) },
  ];
  const upstreams = faults.map(({ port }) => `-upstream=api:${hostAddress}:${port}`);
  await using web = await startProxy([], "-service=web", ...upstreams);

  for (const { name, port, start } of faults) {
    await start();
    // The connections stay open, so the failed instance always has the fewest.
    const opened = [];
    for (let i = 0; i < 3; i += 1) opened.push(await open(hostAddress, port));
    opened.push(...(await Promise.all(Array.from({ length: 20 }, () => open(hostAddress, port)))));
    for (const { socket } of opened) socket.destroy();

    const worstMs = Math.max(...opened.map(({ delayMs }) => delayMs));
    console.log(`An instance that ${name}: the worst delay is ${worstMs.toFixed(0)} ms`);
    expect(worstMs, name).toBeLessThan(1000);
  }
  const countWarnings = async () => web.output.match(/Cannot connect to an instance/g)?.length;
  await eventually("each fault is logged once", countWarnings, (count) => count === 3);
  app.close();
});
