import { expect, onTestFinished, test } from "vitest";
import { RUN_META, runCheckId, settingsOf } from "../../../status/index.ts";
import { SimWrapper } from "../../run/testkit.ts";
import { runScripted } from "../../testkit.ts";
import { ACLS, startSyncLab } from "./testkit.ts";

const PREFIX = "config/orders/";
const KEYS = 'key_prefix "config/" { policy = "write" }';
const SERVICE = 'service "orders" { policy = "read" }';
const NODES = 'node_prefix "" { policy = "read" }';
const COMPLETE = "Success! The rollout is complete.\n";

/** Starts an agent with ACLs, and two settled instances of `orders` with `mode=one`. */
async function startOrders() {
  const lab = await startSyncLab({ keys: { [`${PREFIX}mode`]: "one" }, hcl: ACLS });
  const { clock, disk } = lab.platform;
  const wrappers: SimWrapper[] = [];
  onTestFinished(async () => {
    for (const wrapper of wrappers) wrapper.kill();
    await lab[Symbol.asyncDispose]();
  });

  const addInstance = (...more: string[]): SimWrapper => {
    const flags = ["-token=root", `-config=${PREFIX}`, "-drain=1s", "-settle=5s", ...more];
    const port = 9001 + wrappers.length;
    const wrapper = new SimWrapper({ machine: lab.platform, host: "127.0.0.1", port, flags });
    wrappers.push(wrapper);
    return wrapper;
  };
  const [first, second] = [addInstance(), addInstance()];
  const token = await lab.createToken(`${KEYS} ${SERVICE} ${NODES}`);
  await clock.run(10_000);

  await disk.makeDirectory("/repo/orders");
  const startSync = async (mode: string, flags = "-wait", place = `/repo/orders ${PREFIX}`) => {
    await disk.replace("/repo/orders/mode", Buffer.from(mode));
    return await lab.start(`kv sync -yes -token=${token} ${flags} ${place}`);
  };
  const sync = (...args: Parameters<typeof startSync>) => clock.until(startSync(...args));
  const served = () => wrappers.map(({ servedMode }) => servedMode);
  return { lab, clock, first, second, addInstance, startSync, sync, served };
}

const result = (exitCode: number, text: string | RegExp) => ({
  exitCode,
  output: typeof text === "string" ? expect.stringContaining(text) : expect.stringMatching(text),
});

test("prints progress, and succeeds only once all instances have the settings", async () => {
  const { sync, served } = await startOrders();
  const { exitCode, output } = await sync("two");

  expect([exitCode, ...served()], output).toEqual([0, "two", "two"]);
  expect(output).toMatch(/orders: applied by 1 of 2, orders-900\d on \S+ is taking its turn\n/);
  expect(output).toContain(`orders: applied by 2 of 2\n${COMPLETE}`);
});

test("fails on a rejection, again with an empty plan, and succeeds after a fix", async () => {
  const { sync } = await startOrders();
  const rejection = result(1, /Error! orders: rejected by orders-900\d on \S+: exit status 3/);

  const rejected = await sync("crash");
  expect(rejected).toEqual(rejection);
  expect(rejected.output).not.toContain("Success");
  expect(await sync("crash")).toEqual(rejection);
  expect(await sync("one")).toEqual(result(0, COMPLETE));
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
    result(1, "after 5s. orders: applied by 2 of 2, but the check is failing for orders-9002"),
  );
});

test("waits for an instance that is still trying reverted settings", async () => {
  const { clock, sync, served } = await startOrders();
  await sync("two", "-prune");
  await clock.run(5000);
  expect(served()).toContain("two");

  expect(await sync("one")).toEqual(result(0, "is finishing its turn"));
  expect(served()).toEqual(["one", "one"]);
});

test("lists a killed wrapper instead of waiting, but needs one running instance", async () => {
  const { clock, first, second, sync } = await startOrders();
  second.kill();
  await clock.run(7000);
  expect(await sync("one")).toEqual(result(0, "applied by 1 of 1, not counting orders-9002"));

  first.kill();
  await clock.run(7000);
  expect(await sync("one", "-wait -timeout=2s")).toEqual(result(1, "no instance is running"));
});

test("follows each service under the prefix, and skips a retired one", async () => {
  const { lab, clock, addInstance, sync, served } = await startOrders();
  await lab.call("PUT", "kv/config/old/.run/old/good", {});
  // It has not settled, so only the catalog knows it.
  addInstance("-name=worker", "-settle=20s");
  await clock.run(2000);

  const { exitCode, output } = await sync("two", "-wait -token=root", "/repo config");
  expect([exitCode, ...served()], output).toEqual([0, "two", "two", "two"]);
  expect(output).toMatch(/old: skipped.*orders: applied by 2 of 2.*worker: applied by 1 of 1/s);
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
});

test.for([
  ["service:read", NODES],
  ["node:read", SERVICE],
] as const)("names the missing %s permission", async ([permission, rules]) => {
  const { lab, sync } = await startOrders();
  const token = await lab.createToken(`${rules} ${KEYS}`);

  expect(await sync("two", `-wait -token=${token}`)).toEqual(
    result(1, new RegExp(`To follow orders, the token needs .*${permission}`)),
  );
});

test("mentions -wait only if an app reads the keys, and can't wait otherwise", async () => {
  const { sync } = await startOrders();
  expect(await sync("two", "-prune")).toEqual(result(0, "add -wait"));
  expect(await sync("two", "-prune", `/repo/orders ${PREFIX}db`)).toEqual(result(0, "add -wait"));

  const elsewhere = '/repo/orders config/order./"`é';
  expect((await sync("two", "-prune", elsewhere)).output).not.toContain("-wait");
  expect(await sync("two", "-wait", elsewhere)).toEqual(result(1, "No visible instance reads"));
});

test("a rollout's writes are no conflict, and are not pruned", async () => {
  const [turn, good] = ["app/.run/web/turn", "app/.run/web/good"];
  await using lab = await startSyncLab({ keys: { [good]: "1" }, files: { a: "1" } });
  lab.writeBefore("/v1/txn", good);
  const readLine = () => lab.send("PUT", `kv/${turn}`, 1).then(() => "y");

  expect(await lab.run("kv sync -prune /repo app", { readLine })).toEqual(result(0, "Success!"));
  expect(await lab.readKeys()).toEqual({ "app/a": "1", [turn]: "1", [good]: "7" });
});

test.for(["-wait -dry-run", "-timeout=1s", "-wait -timeout=0s"])("refuses %s", async (flags) => {
  const { stderr } = await runScripted({ args: `kv sync ${flags} /repo app`.split(" ") });
  expect(stderr).toMatch(/-wait.*Nothing was written/);
});

test.for([
  [500, "No cluster leader", 0],
  [429, "rate limit exceeded", 0],
  [403, "ACL not found", 1],
] as const)("after a %d (%s), exits with %d", async ([status, body, exitCode]) => {
  const ok = (value: unknown) => ({ status: 200, body: JSON.stringify(value) });
  const keys = ok([{ Key: "app/a", Value: btoa("1") }]);
  const { version } = settingsOf("", [{ Key: "a", Value: Buffer.from("1") }]);
  const Service = { ID: "web", Meta: { [RUN_META.prefix]: "app/", [RUN_META.version]: version } };
  const Checks = [{ CheckID: runCheckId("web"), Status: "passing" }];
  const instances = ok([{ Node: { Node: "n" }, Service, Checks }]);

  const run = await runScripted({
    args: ["kv", "sync", "-wait", "/repo", "app"],
    files: { "/repo/a": "1" },
    responses: [keys, ok({ web: [] }), instances, { status, body }, keys, instances],
    onStderr: (_text, { clock }) => void clock.settle().then(() => clock.run(1000)),
  });
  expect(run).toMatchObject({ exitCode, stderr: expect.stringContaining(body) });
  // The reads don't count as using the service.
  for (const headers of run.headers.slice(1)) expect(headers["x-rollcall-visit"]).toBe("true");
});
