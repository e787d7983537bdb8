/** The status of checks after a restart of their agent. Complete agents in virtual time. */
import { expect, test } from "vitest";
import { simulatedMachines } from "../pools/testkit.ts";

const [SERVER, CLIENT] = ["10.0.0.1", "10.0.1.1"];
const CLIENT_CONFIG = `retry_join = ["${SERVER}"]
  service { name = "web", check { http = "http://${CLIENT}/", interval = "20s" } }`;
const STEP_MS = 100;

/** Starts a server, and a client agent whose service `web` is healthy. */
async function startDatacenter() {
  const dc = simulatedMachines("restarts");
  const web = { isAnswering: true };
  await dc.machineAt(CLIENT).network.listen({ host: CLIENT, port: 80 }, (stream) => {
    stream.on("error", () => {}).resume();
    if (web.isAnswering) stream.end("HTTP/1.1 200 OK\r\n\r\n");
  });
  await dc.start(SERVER, "s", "server = true, bootstrap = true");
  await dc.start(CLIENT, "app", CLIENT_CONFIG);
  await dc.clock.run(30_000);

  const isHealthy = async (): Promise<boolean> =>
    (await dc.get<unknown[]>(SERVER, "/v1/health/service/web?passing")).length > 0;
  expect(await isHealthy()).toBe(true);

  /** Restarts the client agent. Returns for how much of the next three seconds `web` is healthy. */
  const restart = async (downMs: number): Promise<number> => {
    await dc.stop(CLIENT);
    await dc.clock.run(downMs);
    await dc.start(CLIENT, "app", CLIENT_CONFIG);
    let healthyMs = 0;
    for (let ms = 0; ms < 3000; ms += STEP_MS) {
      await dc.clock.run(STEP_MS);
      if (await isHealthy()) healthyMs += STEP_MS;
    }
    return healthyMs;
  };
  return { ...dc, web, isHealthy, restart };
}

test("after a failure of its node, a service is critical until its check has passed", async () => {
  await using dc = await startDatacenter();
  dc.web.isAnswering = false;
  expect(await dc.restart(40_000)).toBeLessThan(500);

  dc.web.isAnswering = true;
  await dc.clock.run(30_000);
  expect(await dc.isHealthy()).toBe(true);
});

test("a service is critical after a reboot that no other agent has noticed", async () => {
  await using dc = await startDatacenter();
  dc.web.isAnswering = false;
  dc.machineAt(CLIENT).host.uptimeS = () => 20;
  expect(await dc.restart(500)).toBeLessThan(500);
});

test("a working service returns at once after a failure, and stays healthy in short restarts", async () => {
  await using dc = await startDatacenter();
  expect(await dc.restart(500)).toBe(3000);
  expect(await dc.restart(40_000)).toBeGreaterThan(1500);
  expect(await dc.restart(500)).toBe(3000);
});
