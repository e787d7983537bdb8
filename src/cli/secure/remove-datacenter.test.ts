/** `rollcall secure remove datacenters/NAME`, on simulated machines. */
import { expect, test } from "vitest";
import { COMMANDS } from "../registry.ts";
import { readDirectory } from "./directory/index.ts";
import { copyKey, findAccepting } from "./keys.testkit.ts";
import { CLIENT, SERVERS, SimFleet } from "./push/testkit.ts";
import { initCluster, interruptWrite } from "./testkit.ts";

// Loading a command takes real time, during which virtual time would run out.
await COMMANDS["catalog datacenters"]?.load();

const ONE = [SERVERS[0]];
const REMOTE = ["10.2.0.1", "10.2.0.2", "10.2.0.11"] as const;

test("takes back the keys and tokens, and a push stops its agents", { tags: "ci" }, async () => {
  await using fleet = await SimFleet.running(ONE);
  for (const address of REMOTE) fleet.add(address);
  await fleet.secure("add-datacenter", "dc2", REMOTE[0], REMOTE[1]);
  await fleet.secure("add-client", "-datacenter=dc2", `-ssh=${REMOTE[2]}`, "app-1");
  await fleet.pushAll();
  await copyKey(fleet, "secure/dc2-server-1/tls", "server");
  await copyKey(fleet, "secure/dc2-nodes/app-1/tls", "client");
  for (const copy of ["server", "client"]) {
    expect(await findAccepting(fleet, copy, ONE)).toEqual(ONE);
  }
  fleet.destroy(REMOTE[1]);

  await fleet.secure("remove", "datacenters/dc2");
  expect(await fleet.request("GET /v1/acl/tokens")).not.toContain("dc2");
  await fleet.pushAll();
  for (const copy of ["server", "client"]) {
    expect(await findAccepting(fleet, copy, ONE)).toEqual([]);
  }
  const running = [...fleet.machines].filter(([, { agent }]) => agent.isUp);
  expect(running.map(([address]) => address)).toEqual([...ONE, CLIENT]);
  // A server counts as leaving until gossip has noticed its stop.
  await fleet.world.clock.run(240_000);
  expect(JSON.parse(await fleet.request("GET /v1/catalog/datacenters"))).toEqual(["dc1"]);
  expect(await fleet.request("GET /v1/agent/members")).toContain("app-1");
});

async function withSecondDatacenter() {
  const operator = await initCluster(SERVERS[0]);
  await operator.secure("add-datacenter", "dc2", REMOTE[0], REMOTE[1]);
  await operator.secure("add-client", "-datacenter=dc2", "app-2");
  await operator.secure("enable-auto-config", "-datacenter=dc2");
  return operator;
}

test("finishes when it is repeated after an interruption at each write", async () => {
  for (let write = 1, isInterrupted = true; isInterrupted; write += 1) {
    const { platform, secure, readAll } = await withSecondDatacenter();
    const { replace } = platform.disk;
    interruptWrite(platform, write);
    isInterrupted = (await secure("remove", "-offline", "datacenters/dc2")).exitCode !== 0;
    expect(isInterrupted || write > 3).toBe(true);
    platform.disk.replace = replace;

    expect((await secure("remove", "-offline", "datacenters/dc2")).exitCode).toBe(0);
    expect(Object.keys(await readAll()).join()).not.toContain("dc2");
    expect((await readDirectory(platform.disk, "secure")).record.removed).toHaveLength(3);
  }
});

test("changes nothing unless a secondary datacenter is named alone", async () => {
  const { secure, readAll } = await withSecondDatacenter();
  const before = await readAll();
  for (const [line, error] of [
    ["datacenters/dc1", "is the primary datacenter"],
    ["datacenters/dc3", "no datacenter named dc3"],
    ["app-2 datacenters/dc2", "alone"],
    ["dc2-server-1 dc2-server-2 app-2", "pass datacenters/dc2"],
  ] as const) {
    expect((await secure("remove", "-offline", ...line.split(" "))).stderr).toContain(error);
  }
  expect(await readAll()).toEqual(before);
});
