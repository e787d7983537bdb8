/**
 * A development server never takes the client agents of another server. Complete agents in virtual
 * time.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { simulatedMachines } from "./testkit.ts";

type Machines = ReturnType<typeof simulatedMachines>;

const [SERVER, SECOND, CLIENT, DEV] = ["10.0.1.1", "10.0.1.2", "10.0.1.9", "10.0.2.1"];
const LONE_SERVER = "server = true, bootstrap_expect = 1";
const REFUSAL = "runs with -dev, but this agent already has another server";

const join = (dc: Machines, from: string, to: string) => dc.send(from, `PUT /v1/agent/join/${to}`);

/** Starts a server, a client agent that has joined it, and a separate development server. */
async function startMachines(mode?: "-dev"): Promise<Machines> {
  const dc = simulatedMachines("development servers");
  await dc.start(SERVER, "s", mode === undefined ? LONE_SERVER : "", ...(mode ? [mode] : []));
  await dc.start(CLIENT, "c", "");
  await dc.start(DEV, "d", "", "-dev");
  await join(dc, CLIENT, SERVER);
  await dc.clock.run(10_000);
  return dc;
}

/** Expects that the client calls only this server, also after it has rebalanced its connections. */
async function expectClientOf(dc: Machines, server: string): Promise<void> {
  const { consul } = (await dc.get<{ Stats: Record<string, object> }>(CLIENT, "/v1/agent/self"))
    .Stats;
  expect(consul).toMatchObject({ known_servers: "1" });
  await dc.send(CLIENT, "PUT /v1/kv/probe", server);
  expect(await dc.send(server, "GET /v1/kv/probe?raw")).toBe(server);
}

async function expectJoinThroughClient(dc: Machines): Promise<void> {
  await dc.start(SECOND, "s2", "server = true");
  await join(dc, SECOND, CLIENT);
  await dc.clock.run(20_000);
  expect(await dc.get(SERVER, "/v1/status/peers")).toHaveLength(2);
}

test.each([undefined, "-dev"] as const)(
  "the client of a server in the mode %s refuses a development server, whichever side joins",
  async (mode) => {
    await using dc = await startMachines(mode);
    await expect(join(dc, DEV, CLIENT)).rejects.toThrow("must be the only server in its cluster");
    await dc.clock.run(5000);
    await expectClientOf(dc, SERVER);
    await expect(join(dc, CLIENT, DEV)).rejects.toThrow(REFUSAL);

    await dc.clock.run(40_000);
    expect((await dc.members(CLIENT)).map(({ Name }) => Name).toSorted()).toEqual(["c", "s"]);
    await expectClientOf(dc, SERVER);
    if (mode === undefined) await expectJoinThroughClient(dc);
  },
);

test("a client without a live server accepts a development server, until its own returns", async () => {
  await using dc = await startMachines();
  await dc.stop(SERVER);
  await dc.clock.run(60_000);
  await join(dc, CLIENT, DEV);
  await dc.clock.run(5000);
  await expectClientOf(dc, DEV);

  await dc.start(SERVER, "s", LONE_SERVER);
  await dc.clock.run(60_000);
  await expectClientOf(dc, SERVER);
  await expectJoinThroughClient(dc);
});

test("the client of a development server follows it through a restart", async () => {
  await using dc = await startMachines("-dev");
  await dc.stop(SERVER);
  await dc.start(SERVER, "s", "", "-dev");
  await join(dc, SERVER, CLIENT);
  await dc.clock.run(5000);
  await expectClientOf(dc, SERVER);
});

test("development servers of two datacenters join over the WAN", async () => {
  await using dc = await startMachines("-dev");
  await dc.start(SECOND, "far", 'datacenter = "far"', "-dev");
  await join(dc, SECOND, `${SERVER}?wan=1`);
  await dc.clock.run(5000);
  await dc.send(CLIENT, "PUT /v1/kv/probe?dc=far", "far");
  expect(await dc.send(SECOND, "GET /v1/kv/probe?raw")).toBe("far");
});
