import { expect, onTestFinished, test } from "vitest";
import { revisionOf, RUN_META, runCheckId } from "../../../status/index.ts";
import { SimWrapper } from "../../run/testkit.ts";
import { runScripted } from "../../testkit.ts";
import { ACLS, startSyncLab } from "./testkit.ts";

const PREFIX = "config/orders/";
const KEYS = 'key_prefix "config/" { policy = "write" }';
const SERVICE = 'service "orders" { policy = "read" }';
const NODES = 'node_prefix "" { policy = "read" }';
const CRASH = { kind: "exit", code: 1 } as const;
const COMPLETE = "Success! The rollout is complete.\n";

/** Starts an agent with ACLs, and two settled instances of `orders` with `mode=one`. */
async function startOrders(flags: readonly string[] = []) {
  const lab = await startSyncLab({ keys: { [`${PREFIX}mode`]: "one" }, hcl: ACLS });
  const { clock, disk } = lab.platform;
  const wrappers: SimWrapper[] = [];
  onTestFinished(async () => {
    for (const wrapper of wrappers) wrapper.kill();
    await lab[Symbol.asyncDispose]();
  });

  const addInstance = (...more: string[]): SimWrapper => {
    const given = ["-token=root", `-config=${PREFIX}`, "-drain=1s", "-settle=5s", ...more];
    const port = 9001 + wrappers.length;
    given.push(`-id=orders-${port}`);
    const wrapper = new SimWrapper({
      machine: lab.platform,
      host: "127.0.0.1",
      port,
      flags: given,
    });
    wrappers.push(wrapper);
    return wrapper;
  };
  const [first, second] = [addInstance(...flags), addInstance(...flags)];
  const token = await lab.createToken(`${KEYS} ${SERVICE} ${NODES}`);
  await clock.run(10_000);

  await disk.makeDirectory("/repo/orders");
  const startSync = async (mode: string, flags = "-wait", place = `/repo/orders ${PREFIX}`) => {
    await disk.replace("/repo/orders/mode", Buffer.from(mode));
    return await lab.start(`kv sync -yes -token=${token} ${flags} ${place}`);
  };
  const sync = (...args: Parameters<typeof startSync>) => clock.until(startSync(...args));
  const served = () => wrappers.map(({ servedMode }) => servedMode);
  return { lab, clock, wrappers, first, second, addInstance, startSync, sync, served };
}

const result = (exitCode: number, text: string | RegExp) => ({
  exitCode,
  output: typeof text === "string" ? expect.stringContaining(text) : expect.stringMatching(text),
});

const ok = (value: unknown) => ({ status: 200, body: JSON.stringify(value) });

/** Returns the responses of an agent at which `web` has applied the keys under `app/`. */
function scriptedRollout() {
  const keys = ok([{ Key: "app/a", Value: btoa("1"), ModifyIndex: 5 }]);
  const revision = revisionOf([{ prefix: "app/", entries: [{ Key: "app/a", ModifyIndex: 5 }] }]);
  const Meta = { [RUN_META.prefixes]: "app/", [RUN_META.result]: `${revision} applied` };
  const Service = { ID: "web", Meta };
  const Checks = [{ CheckID: runCheckId("web"), Status: "passing" }];
  const instances = ok([{ Node: { Node: "n" }, Service, Checks }]);
  return { keys, instances };
}

test("prints progress, and succeeds only once all instances have the settings", async () => {
  const { sync, served } = await startOrders();
  const { exitCode, output } = await sync("two");

  expect([exitCode, ...served()], output).toEqual([0, "two", "two"]);
  expect(output).toMatch(/orders: applied by 1 of 2, orders-900\d on \S+ is taking its turn\n/);
  expect(output).toContain(`orders: applied by 2 of 2\n${COMPLETE}`);
});

test("fails on a rejection, again with an empty plan, and succeeds after a fix", async () => {
  const { sync } = await startOrders();
  const rejection = result(1, /Error! orders: rejected by orders-900\d on \S+: .*status 3/);

  const rejected = await sync("crash");
  expect(rejected).toEqual(rejection);
  expect(rejected.output).toMatch(/^orders: failed at orders-900\d on \S+: .*status 3/m);
  expect(rejected.output).not.toContain("Success");
  expect(await sync("crash")).toEqual(rejection);
  expect(await sync("one")).toEqual(result(0, COMPLETE));
});

test("-retry gives rejected settings a fresh trial, also from a parent folder", async () => {
  const { first, second, sync, served } = await startOrders();
  expect(await sync("crash")).toEqual(result(1, "add -retry"));

  for (const wrapper of [first, second]) wrapper.interpret = () => "repaired";
  expect(await sync("crash", "-wait -retry", "/repo config")).toEqual(result(0, COMPLETE));
  expect(served()).toEqual(["crash", "crash"]);
});

test("-retry reaches its own prefix although another service names a folder above it", async () => {
  const { lab, clock, first, second, addInstance, sync, served } = await startOrders();
  expect(await sync("crash")).toEqual(result(1, "add -retry"));
  addInstance("-name=shop", "-config=config/");
  await clock.run(5000);

  for (const wrapper of [first, second]) wrapper.interpret = () => "repaired";
  const rules = `key_prefix "${PREFIX}" { policy = "write" } service_prefix "" { policy = "read" }`;
  const token = await lab.createToken(`${NODES} ${rules}`);
  expect(await sync("crash", `-retry -token=${token}`)).toEqual(result(1, "config/.retry"));
  await clock.run(30_000);
  expect(served().slice(0, 2)).toEqual(["crash", "crash"]);
});

test("a service that only claims to read the keys is named, and hides no rejection", async () => {
  const { lab, sync, served } = await startOrders();
  const Meta = { [RUN_META.prefixes]: PREFIX };
  const Check = { CheckID: runCheckId("other"), TTL: "1h", Status: "passing" };
  await lab.call("PUT", "agent/service/register", { Name: "other", Meta, Check });
  expect(await sync("two")).toEqual(result(1, /can't see every instance[^]*Nothing was/));
  expect(served()).toEqual(["one", "one"]);

  const timedOut = await sync("two", "-wait -timeout=20s -token=root");
  expect(timedOut).toEqual(result(1, /Timed out .* other: /));
  expect(served()).toEqual(["two", "two"]);
  expect(await sync("crash", "-wait -token=root")).toEqual(result(1, "Error! orders: rejected"));
});

test("counts its time limit from the last progress", async () => {
  const { clock, addInstance, sync } = await startOrders();
  for (let count = 0; count < 4; count += 1) addInstance();
  await clock.run(10_000);

  const startedAt = clock.now();
  expect(await sync("two", "-wait -timeout=20s")).toEqual(result(0, COMPLETE));
  expect(clock.now() - startedAt).toBeGreaterThan(40_000);
});

test("names a changed key that doesn't reach an app, and exits with 2 if it reaches none", async () => {
  const { lab, clock, addInstance, sync } = await startOrders(["-env=MODE"]);
  await lab.call("PUT", "kv/config/own/mode", 1);
  const worker = addInstance("-name=worker", "-config=config/own/");
  await clock.run(10_000);

  const overridden = await sync("two", "-wait -token=root");
  expect(overridden).toEqual(
    result(0, `worker: ${PREFIX}mode doesn't reach the app, because config/own/mode overrides it`),
  );
  expect(overridden.output).not.toMatch(/Success|orders: config/);
  worker.signal("SIGTERM");
  await clock.run(10_000);

  await lab.platform.disk.replace("/repo/orders/user", Buffer.from("a"));
  expect(await sync("two")).toEqual(result(2, `orders: ${PREFIX}user doesn't reach the app`));
  expect(await sync("three")).toEqual(result(0, COMPLETE));

  // The wrappers' reports are cut off before they name the last key.
  for (const name of "abcdefghijkl") await lab.call("PUT", `kv/${PREFIX}${name}`, 1);
  await lab.platform.disk.replace("/repo/orders/user", Buffer.from("b"));
  expect(await sync("three")).toEqual(result(0, `${PREFIX}user may not reach the app`));
});

test("fails if another client changes the settings", async () => {
  const { lab, clock, startSync } = await startOrders();
  const syncing = startSync("two");
  await clock.run(3000);
  await lab.call("PUT", `kv/${PREFIX}mode`, 3);

  expect(await clock.until(syncing)).toEqual(result(1, "Error! orders: superseded"));
});

test("times out while an instance with the settings fails its check", async () => {
  const { clock, second, sync } = await startOrders();
  second.interpret = () => "sick";
  await clock.run(5000);

  expect(await sync("one", "-wait -timeout=5s")).toEqual(
    result(
      1,
      "after 5s without progress. orders: applied by 2 of 2, but the check is failing for orders-9002",
    ),
  );
});

test("waits for an instance that is still trying reverted settings", async () => {
  const { clock, sync, served } = await startOrders();
  await sync("two", "-prune");
  await clock.run(5000);
  expect(served()).toContain("two");

  expect(await sync("one")).toEqual(result(0, "is taking its turn"));
  expect(served()).toEqual(["one", "one"]);
});

test("lists a crashed instance instead of waiting, but needs one running instance", async () => {
  const { clock, wrappers, second, addInstance, sync } = await startOrders();
  addInstance();
  await clock.run(10_000);
  second.apps[0]?.exit(CRASH);
  await clock.run(7000);
  expect(await sync("two")).toEqual(result(0, "applied by 2 of 2, not counting orders-9002"));

  // The first crash only takes each instance back to its earlier settings.
  for (let count = 0; count < 2; count += 1) {
    for (const { apps } of wrappers) apps.at(-1)?.exit(CRASH);
    await clock.run(7000);
  }
  expect(await sync("three", "-wait -timeout=2s")).toEqual(result(1, "no instance is running"));
});

test("follows each service under the prefix", async () => {
  const { clock, addInstance, sync, served } = await startOrders();
  addInstance("-name=worker", "-settle=20s");
  await clock.run(2000);

  const { exitCode, output } = await sync("two", "-wait -token=root", "/repo config");
  expect([exitCode, ...served()], output).toEqual([0, "two", "two", "two"]);
  expect(output).toMatch(/orders: applied by 2 of 2\n/);
  expect(output).toMatch(/worker: applied by 1 of 1\n/);
});

test("doesn't succeed if a finished service crashes while another is still busy", async () => {
  const { clock, first, addInstance, startSync } = await startOrders();
  addInstance("-name=worker", "-settle=40s");
  await clock.run(45_000);

  const syncing = startSync("two", "-wait -token=root -timeout=40s");
  await clock.run(30_000);
  expect(first.servedMode).toBe("two");
  first.apps.at(-1)?.exit(CRASH);
  expect(await clock.until(syncing)).toEqual(
    result(1, /Error! .*check is failing for orders-9001/),
  );
});

test("doesn't wait for a finished service that has since stopped", async () => {
  const { clock, first, second, addInstance, startSync } = await startOrders();
  addInstance("-name=worker", "-settle=40s");
  await clock.run(45_000);

  const syncing = startSync("two", "-wait -token=root -timeout=40s");
  await clock.run(30_000);
  for (const wrapper of [first, second]) wrapper.signal("SIGTERM");
  expect(await clock.until(syncing)).toEqual(result(0, COMPLETE));
});

test("follows an app whose prefix is above that of the sync", async () => {
  const { lab, first, sync } = await startOrders();
  const place = `/repo/orders ${PREFIX}db`;
  expect(await sync("two", "-wait", place)).toEqual(result(0, COMPLETE));
  expect(first.apps.at(-1)?.env["DB_MODE"]).toBe("two");

  const token = await lab.createToken(`${SERVICE} ${NODES} ${KEYS.replace("/", "/orders/db/")}`);
  expect(await sync("two", `-wait -token=${token}`, place)).toEqual(
    result(1, `needs key:read on all keys under ${PREFIX}`),
  );
  expect(await sync("three", `-wait -token=${token}`, place)).toEqual(
    result(1, /needs key:read on all keys .* Nothing was written/),
  );
});

test.for([
  ["service:read", NODES],
  ["node:read", SERVICE],
] as const)("names the missing %s permission", async ([permission, rules]) => {
  const { lab, sync } = await startOrders();
  const token = await lab.createToken(`${rules} ${KEYS}`);

  expect(await sync("two", `-wait -token=${token}`)).toEqual(
    result(1, new RegExp(`can't see every instance .*${permission}.* Nothing was written`)),
  );
});

test("mentions -wait only if an app reads the keys, and can't wait otherwise", async () => {
  const { sync } = await startOrders();
  expect(await sync("two", "-prune")).toEqual(result(0, "add -wait"));
  expect(await sync("two", "-prune", `/repo/orders ${PREFIX}db`)).toEqual(result(0, "add -wait"));

  const elsewhere = '/repo/orders config/order./"`é';
  expect((await sync("two", "-prune", elsewhere)).output).not.toContain("-wait");
  expect(await sync("two", "-wait", elsewhere)).toEqual(result(1, "No instance reads"));
});

test("writes nothing if no instance would try the settings", async () => {
  await using lab = await startSyncLab({ keys: { "app/a": "good" }, files: { a: "bad" } });
  expect(await lab.run("kv sync -yes -wait /repo app")).toEqual(result(1, "omit -wait"));
  expect(await lab.readKeys()).toEqual({ "app/a": "good" });
});

test.for([PREFIX, "config/", `${PREFIX}db/`])(
  "writes nothing if a hidden service reads %s",
  async (read) => {
    const { lab, clock, sync } = await startOrders();
    const register = (prefix: string) =>
      lab.call("PUT", "agent/service/register", {
        Name: "billing",
        Meta: { [RUN_META.prefixes]: prefix },
      });
    await register("config/billing/");
    expect(await sync("two")).toEqual(result(0, COMPLETE));

    await register(read);
    await clock.run(1000);
    const { exitCode, output } = await sync("three");
    expect([exitCode, output]).toEqual([1, expect.stringContaining("can't see every instance")]);
    expect(output).not.toContain("billing");
    expect(await lab.readKeys()).toEqual({ [`${PREFIX}mode`]: "two" });
  },
);

test.for([
  [{}, 0],
  [{ "x-consul-results-filtered-by-acls": "true" }, 1],
] as const)("with a Consul agent that sends %j, exits with %d", async ([headers, exitCode]) => {
  const { keys, instances } = scriptedRollout();
  const services = { ...ok({ web: [] }), headers };
  const run = await runScripted({
    args: ["kv", "sync", "-wait", "/repo", "app"],
    files: { "/repo/a": "1" },
    responses: [keys, { status: 404, body: "" }, services, services, instances, keys, instances],
  });
  expect(run.exitCode, run.stderr).toBe(exitCode);
});

test("dot keys are no conflict, and are not pruned", async () => {
  const [retry, note] = ["app/.retry", "app/.notes/a"];
  await using lab = await startSyncLab({ keys: { [note]: "1" }, files: { a: "1" } });
  lab.writeBefore("/v1/txn", note);
  const readLine = () => lab.send("PUT", `kv/${retry}`, 1).then(() => "y");

  expect(await lab.run("kv sync -prune /repo app", { readLine })).toEqual(result(0, "Success!"));
  expect(await lab.readKeys()).toEqual({ "app/a": "1", [retry]: "1", [note]: "7" });
});

test.for(["-wait -dry-run", "-timeout=1s", "-wait -timeout=0s", "-retry -dry-run"])(
  "refuses %s",
  async (flags) => {
    const { stderr } = await runScripted({ args: `kv sync ${flags} /repo app`.split(" ") });
    expect(stderr).toMatch(/-(wait|retry).*Nothing was written/);
  },
);

test.for([
  [500, "No cluster leader", 0],
  [429, "rate limit exceeded", 0],
  [403, "ACL not found", 1],
] as const)("after a %d (%s), exits with %d", async ([status, body, exitCode]) => {
  const { keys, instances } = scriptedRollout();
  const run = await runScripted({
    args: ["kv", "sync", "-wait", "/repo", "app"],
    files: { "/repo/a": "1" },
    responses: [
      keys,
      ok({ Hidden: "no" }),
      ok({ web: [] }),
      instances,
      { status, body },
      keys,
      instances,
    ],
    onStderr: (_text, { clock }) => void clock.settle().then(() => clock.run(1000)),
  });
  expect(run).toMatchObject({ exitCode, stderr: expect.stringContaining(body) });
  // The reads don't count as using the service.
  for (const headers of run.headers.slice(1)) expect(headers["x-rollcall-visit"]).toBe("true");
});
