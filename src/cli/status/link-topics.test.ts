/** `rollcall status` with several datacenters and with peers, in virtual time. */
import { expect, test } from "vitest";
import { peeringWorld } from "../../server/peering/testkit.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { simWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

const SLOW = { tags: "ci" };
const LEAST_RULES =
  'operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const REPLICATION_RULES = `acl = "write" operator = "write" key_prefix "" { policy = "read" }
  service_prefix "" { policy = "read" intentions = "read" }`;
const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`;
/** A datacenter with one server, a small disk and no backups would get warnings. */
const IGNORE = "-ignore=servers,backups,disks,peers";

const settings = (acl: string): string =>
  `primary_datacenter = "dc1" acl { enabled = true, default_policy = "deny", ${acl} }`;

async function runStatus({ platform }: SimAgent, host: string, ...flags: string[]) {
  const { clock } = platform;
  const cli = createTestHost(platform);
  const startedAt = clock.now();
  const exitCode = await clock.until(
    runCli(["status", `-http-addr=${host}:8500`, ...flags], cli.host),
  );
  const text = cli.output.stdout + cli.output.stderr;
  return { exitCode, text, elapsedMs: clock.now() - startedAt };
}

/** Starts `dc1` with a server and a client agent, and the secondary datacenter `dc2`. */
async function startFederation() {
  const world = simWorld();
  const hcl = settings('tokens { initial_management = "root", agent = "root" }');
  const [primary] = await world.start("s1", { hcl });
  await world.leader();
  const send = (method: string, path: string, body: object = {}) =>
    primary.json<Record<"ID" | "AccessorID" | "SecretID", string>>(
      `${method} /v1/${path}`,
      body,
      "root",
    );
  const createToken = async (Name: string, Rules: string) => {
    const { ID } = await send("PUT", "acl/policy", { Name, Rules });
    return { ...(await send("PUT", "acl/token", { Policies: [{ ID }] })), policyId: ID };
  };
  const least = await createToken("status", LEAST_RULES);
  const replication = await createToken("replication", REPLICATION_RULES);
  const client = await world.startClient(settings('tokens { agent = "root" }'));

  const tokens = `tokens { agent = "root", replication = "${replication.SecretID}" }`;
  const [secondary] = await world.start("b", {
    dc: "dc2",
    hcl: `${settings(`enable_token_replication = true, ${tokens}`)}
    replicate { from = "dc1", prefix = "config/" }`,
  });
  await world.clock.run(30_000);

  const flags = [`-token=${least.SecretID}`, IGNORE];
  return {
    world,
    send,
    least,
    replication,
    cut: () => world.network.links.partition([secondary.host], [primary.host]),
    askPrimary: (...more: string[]) => runStatus(client, client.host, ...flags, ...more),
    askSecondary: () => runStatus(secondary, secondary.host, ...flags),
    [Symbol.asyncDispose]: world[Symbol.asyncDispose],
  };
}

test("names an unreachable datacenter, and does not wait for it", SLOW, async () => {
  await using federation = await startFederation();
  const { world, askPrimary } = federation;
  const healthy = await askPrimary();
  expect(healthy.text).toContain(
    "Datacenters   ok        2 of 2 available\nReplication   ok        Working in dc2\n",
  );
  expect(healthy.exitCode).toBe(0);

  // Gossip has not noticed the failure yet, so a request to dc2 gets no response.
  using _cut = federation.cut();
  const early = await askPrimary();
  expect(early.text).toContain("  - dc2 is unreachable: No response within 2 s\n");
  expect(early.exitCode).toBe(1);
  expect(early.elapsedMs).toBeLessThan(2200);

  await world.clock.run(120_000);
  const late = await askPrimary();
  expect(late.text).toContain("warning   1 of 2 available\n  - dc2 is unreachable: ");
  expect(late.exitCode).toBe(1);
  expect(late.elapsedMs).toBeLessThan(200);

  const asked = await askPrimary("-datacenter=dc2");
  expect(asked.text).toMatch(/^Servers +critical\n {2}- dc2 is unreachable: /m);
  expect(asked.elapsedMs).toBeLessThan(200);
});

test(
  "-datacenter checks another datacenter, without the members of the agent's own",
  SLOW,
  async () => {
    await using federation = await startFederation();
    const { text, exitCode } = await federation.askPrimary("-datacenter=dc2");
    expect(text).toMatch(/^Status: ok \(ignoring Servers, Members, /);
    expect(text).toContain("Members       unknown\n  - Only an agent in dc2 can report this\n");
    expect(text).toMatch(/Condition\nb +10\.1\.0\.1 +leader +current\n$/);
    expect(exitCode).toBe(0);

    const own = await federation.askPrimary("-datacenter=dc1");
    expect(own.text).toContain("Members       ok        2 alive, 0 failed");
    const missing = await federation.askPrimary("-datacenter=dc9");
    expect(missing.text).toMatch(/dc9 is unreachable: .*No path to datacenter/);
    expect(missing.exitCode).not.toBe(0);
  },
);

test("reports in both datacenters that the replication token was deleted", SLOW, async () => {
  await using federation = await startFederation();
  const { world, send, replication } = federation;
  await send("DELETE", `acl/token/${replication.AccessorID}`);
  await world.clock.run(5000);
  for (const ask of [federation.askSecondary, federation.askPrimary]) {
    const { text, exitCode } = await ask();
    expect(text).toMatch(
      new RegExp(`- dc2 cannot replicate ACLs from dc1: .*ACL not found. Last success: ${TIME}\n`),
    );
    expect(exitCode).toBe(2);
  }

  // The other replications notice the deletion when their blocking queries end.
  await world.clock.run(370_000);
  const { text } = await federation.askSecondary();
  for (const subject of ["config entries", "intentions", 'keys under "config/"']) {
    expect(text).toMatch(
      new RegExp(`dc2 cannot replicate ${subject} from dc1: .*success: ${TIME}\n`),
    );
  }

  const { SecretID, policyId } = replication;
  await send("PUT", "acl/token", { SecretID, Policies: [{ ID: policyId }] });
  await world.clock.run(130_000);
  expect((await federation.askSecondary()).exitCode).toBe(0);
});

test("a copied policy does not hide that the tokens cannot be copied", SLOW, async () => {
  await using federation = await startFederation();
  const { world, send, replication } = federation;
  const Rules = REPLICATION_RULES.replace('acl = "write"', 'acl = "read"');
  await send("PUT", `acl/policy/${replication.policyId}`, { Name: "replication", Rules });
  await send("PUT", "acl/token");
  await world.clock.run(40_000);
  for (const Name of ["a", "b", "c"]) {
    await send("PUT", "acl/policy", { Name });
    await world.clock.run(1000);
    expect((await federation.askSecondary()).text).toContain("dc2 cannot replicate ACLs from dc1");
  }
});

test("a token that works in only one datacenter finds no problem", SLOW, async () => {
  await using federation = await startFederation();
  const Policies = [{ ID: federation.least.policyId }];
  const { SecretID } = await federation.send("PUT", "acl/token", { Policies, Local: true });
  const { text, exitCode } = await federation.askPrimary(`-token=${SecretID}`);
  expect(text).toContain("Replication   ok        Only ACLs are checked in dc2\n");
  expect(exitCode).toBe(0);
});

test("omits a peering whose token is unused, or that the peer has deleted", SLOW, async () => {
  const { clock, startPeered } = peeringWorld();
  await using peers = await startPeered();
  const { east, west } = peers;
  await east.tokenFor("north");
  // `Remote` tells an unused token from a lost peer, which is `PENDING` too after an election.
  expect(await east.peering("west")).toMatchObject({ Remote: { Datacenter: "west" } });
  const ask = () => runStatus(east.agent, "10.0.0.1");
  expect((await ask()).text).toContain("Peers         ok        1 of 1 connected\n");

  await west.json("DELETE", "peering/east");
  await clock.run(5000);
  expect(await east.peering("west")).toMatchObject({ State: "TERMINATED" });
  expect((await ask()).exitCode).toBe(0);
});

test("names a peer that is not connected", SLOW, async () => {
  const { world, clock, startPeered } = peeringWorld();
  await using peers = await startPeered();
  const ask = () => runStatus(peers.west.agent, "10.0.0.2");
  const connected = await ask();
  expect(connected.text).toContain("Peers         ok        1 of 1 connected\n");
  expect(connected.text).not.toMatch(/Datacenters|Replication/);

  using _cut = world.network.links.partition(["10.0.0.1"], ["10.0.0.2"]);
  await clock.run(150_000);
  const { text, exitCode } = await ask();
  expect(text).toMatch(new RegExp(`east is not connected \\(FAILING\\). Last message: ${TIME}\n`));
  expect(exitCode).toBe(1);
});
