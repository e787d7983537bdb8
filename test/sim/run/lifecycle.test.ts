/**
 * How one wrapper starts, stops and changes its token.
 *
 * @module-tag ci
 */
import { describe, expect, test } from "vitest";
import {
  accessorOf,
  PREFIX,
  secretOf,
  startOrdersCluster,
  type OrdersCluster,
} from "./orders-cluster.ts";

const TOKEN = { CONSUL_HTTP_TOKEN_FILE: "/token" };

const statuses = async (cluster: OrdersCluster) =>
  (await cluster.instances()).map(({ Checks }) =>
    Checks?.some(({ Status }) => Status !== "passing") ? "critical" : "passing",
  );

async function startOne(cluster: OrdersCluster, ...options: Parameters<OrdersCluster["start"]>) {
  const wrapper = cluster.start(...options);
  await cluster.clock.run(2000);
  return wrapper;
}

describe("a running instance", () => {
  test("is registered as its flags say, and follows the app's health", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { flags: ["-tag=blue", "-weight=5", "-id=first"] });
    expect(await cluster.instances()).toMatchObject([
      { Service: { ID: "first", Port: 8001, Tags: ["blue"], Weights: { Passing: 5 } } },
    ]);
    expect(await statuses(cluster)).toEqual(["passing"]);
    expect(wrapper.log).toBe("rollcall: first is healthy\n");

    wrapper.interpret = () => "sick";
    await cluster.clock.run(1200);
    expect(await statuses(cluster)).toEqual(["critical"]);
  });

  test("starts although the storage quota has no room for keys", async () => {
    await using cluster = await startOrdersCluster({ quotaBytes: 400_000 });
    const fill = async () => {
      for (let at = 0; at < 400; at += 1) {
        await cluster.request("PUT", `kv/${at}`, "x".repeat(1000));
      }
    };
    await expect(fill()).rejects.toThrow("no server has answered");

    const wrapper = await startOne(cluster);
    await cluster.clock.run(10_000);
    expect([wrapper.servedMode, await statuses(cluster)]).toEqual(["v1", ["passing"]]);
  });

  test("needs only an open port with a TCP check", async () => {
    await using cluster = await startOrdersCluster();
    cluster.start({ flags: ["-check=tcp"] }).interpret = () => "sick";
    await cluster.clock.run(2000);
    expect(await statuses(cluster)).toEqual(["passing"]);
  });

  test("stays in lookups with the status 429, but can't pass a trial with it", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    wrapper.interpret = () => "busy";
    await cluster.clock.run(5000);
    expect((await cluster.processCheck())?.Status).toBe("passing");

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(5000);
    await cluster.set("mode", "busy");
    await cluster.clock.run(15_000);
    expect(wrapper.modes).toEqual(["v1", "busy", "v1"]);
  });

  test("gets into lookups with the status 429 if it has no other settings to run", async () => {
    await using cluster = await startOrdersCluster();
    await cluster.set("mode", "busy");
    const first = await startOne(cluster);
    await cluster.clock.run(5000);
    expect((await cluster.processCheck())?.Status).toBe("passing");

    first.signal("SIGTERM");
    await cluster.waitFor(() => !first.isRunning);
    cluster.restart(first);
    await cluster.clock.run(5000);
    expect((await cluster.processCheck())?.Status).toBe("passing");
  });

  test("stays critical while its app is slow to become healthy", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start();
    wrapper.interpret = () => "sick";
    await cluster.clock.run(6000);
    expect(await statuses(cluster)).toEqual(["critical"]);
    expect(wrapper.log).toContain(
      "orders-8001 is failing: HTTP GET http://10.0.0.2:8001/health: 503",
    );

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(2200);
    expect([await statuses(cluster), wrapper.modes]).toEqual([["passing"], ["v1"]]);
  });

  test("publishes why its app has never been healthy, without the response's body", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start({ flags: [] });
    wrapper.interpret = () => "sick";
    await cluster.clock.run(2000);
    expect((await cluster.processCheck())?.Output).toBe("[starting] The app is starting");
    await cluster.clock.run(3000);
    expect((await cluster.processCheck())?.Output).toMatch(/\/health: 503 X$/);

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(2200);
    expect(await cluster.processCheck()).toMatchObject({
      Status: "passing",
      Output: "The app has recovered from a failure",
      Notes: "",
    });
  });

  test("gives its app the keys of all prefixes, and names those that are overridden", async () => {
    await using cluster = await startOrdersCluster();
    await cluster.set("common/db/url", "postgres://db\n");
    await cluster.set("common/mode", "v0");
    await cluster.set("own/mode", "v2");
    const wrapper = cluster.start({ flags: [`-config=${PREFIX}common`, `-config=${PREFIX}own`] });
    await cluster.clock.run(5000);

    expect(wrapper.apps.map(({ env }) => env)).toEqual([
      { ...TOKEN, DB_URL: "postgres://db", MODE: "v2" },
    ]);
    expect((await cluster.instances())[0]?.Service.Meta?.["run-result"]).toContain(
      `applied ${PREFIX}common/mode doesn't reach the app, because ${PREFIX}own/mode overrides it`,
    );
  });

  test("is not restarted for a key that -env leaves out", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { flags: [`-config=${PREFIX}`, "-env=MODE"] });
    await cluster.set("gunicorn/cmd_args", "--access-logfile=/etc/passwd");
    await cluster.clock.run(10_000);

    expect(wrapper.apps.map(({ env }) => env)).toEqual([{ ...TOKEN, MODE: "v1" }]);
    const notes = [expect.stringContaining("gunicorn/cmd_args doesn't reach the app")];
    expect(await cluster.rollout()).toMatchObject({ state: "applied", notes });
  });

  test("stays in maintenance while it restarts with other settings", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    await cluster.requestClient("PUT", "agent/service/maintenance/orders-8001?enable=true");
    await cluster.set("mode", "v2");
    await cluster.clock.run(15_000);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["v1", "v2"], []]);
  });

  test("repairs a process check and a probe that someone has changed", async () => {
    await using cluster = await startOrdersCluster();
    await startOne(cluster);
    await cluster.requestClient("PUT", "agent/check/fail/orders-8001:run");
    await cluster.requestClient("PUT", "agent/check/deregister/orders-8001:run:probe");
    await cluster.clock.run(3000);

    const checks = (await cluster.instances())[0]?.Checks?.filter(({ ServiceID }) => ServiceID);
    expect(checks?.map(({ Status }) => Status)).toEqual(["passing", "passing"]);
  });

  test("gets files instead of variables with -config-dir", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, {
      flags: ["-config=/config/orders", "-config-dir=/d"],
    });
    const file = await cluster.clock.until(wrapper.options.machine.disk.read("/d/mode"));
    expect([new TextDecoder().decode(file), wrapper.apps[0]?.env]).toEqual(["v1\n", TOKEN]);
  });

  test("forwards other signals to the app alone", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    const names = ["SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;
    for (const name of names) wrapper.signal(name);
    expect(wrapper.apps[0]?.signals).toEqual(names.map((name) => `${name} to process`));
  });

  test("warns as PID 1", async () => {
    await using cluster = await startOrdersCluster();
    expect((await startOne(cluster, { pid: 1 })).log).toContain("docker run --init");
  });

  test("continues while its agent is down, and a new one waits for its settings", async () => {
    await using cluster = await startOrdersCluster();
    const [agent] = cluster.clients;
    const running = await startOne(cluster);
    agent?.crash();
    const waiting = cluster.start();
    await cluster.clock.run(20_000);
    expect([running.servedMode, waiting.modes]).toEqual(["v1", []]);
    expect(running.log.match(/cannot update the instance's registration.*refused/g)).toHaveLength(
      1,
    );

    // The agent returns without its registrations.
    for (const folder of ["/data/services", "/data/checks"]) {
      await cluster.clock.until(agent!.disk.rename(folder, `${folder}-lost`));
    }
    await cluster.clock.until(agent!.start());
    await cluster.clock.run(10_000);
    expect([running.modes, waiting.modes]).toEqual([["v1"], ["v1"]]);
    expect(await statuses(cluster)).toEqual(["passing", "passing"]);
  });
});

describe("a stop", () => {
  test.each(["SIGTERM", "SIGINT"] as const)("by %s deregisters, then drains", async (name) => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { flags: [] });
    wrapper.signal(name);
    await cluster.clock.run(900);
    expect([await cluster.instances(), wrapper.apps[0]?.isRunning]).toEqual([[], true]);

    await cluster.clock.run(300);
    expect([wrapper.apps[0]?.signals, wrapper.exitCode]).toEqual([["SIGTERM to tree"], 0]);
  });

  test("during a trial leaves lookups first, and deregisters last", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    wrapper.signal("SIGTERM");
    await cluster.clock.run(900);
    expect([await statuses(cluster), wrapper.servedMode]).toEqual([["critical"], "v1"]);

    await cluster.clock.run(300);
    expect([await cluster.instances(), wrapper.exitCode]).toEqual([[], 0]);
  });

  test("kills an app that ignores SIGTERM", async () => {
    await using cluster = await startOrdersCluster();
    await cluster.set("mode", "stubborn");
    const wrapper = await startOne(cluster);
    wrapper.signal("SIGTERM");
    await cluster.clock.run(3900);
    expect(wrapper.exitCode).toBeUndefined();
    await cluster.clock.run(300);
    expect(wrapper.exitCode).toBe(137);
  });

  test("drains although it cannot deregister", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    cluster.clients[0]?.crash();
    wrapper.signal("SIGTERM");
    await cluster.clock.run(900);
    expect(wrapper.servedMode).toBe("v1");
    await cluster.clock.run(300);
    expect(wrapper.exitCode).toBe(0);
  });

  test("of a worker doesn't drain", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { port: 0, flags: [] });
    expect(await statuses(cluster)).toEqual(["passing"]);
    wrapper.signal("SIGTERM");
    await cluster.clock.run(100);
    expect([wrapper.exitCode, await cluster.instances()]).toEqual([0, []]);
  });

  test("that the app makes by itself, with status 0, deregisters it", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { flags: [] });
    await cluster.clock.run(1000);
    wrapper.apps[0]?.exit({ kind: "exit", code: 0 });
    await cluster.clock.run(200);
    expect([wrapper.exitCode, await cluster.instances()]).toEqual([0, []]);
  });
});

describe("a crash", () => {
  const CRASH = { kind: "exit", code: 37 } as const;

  test.each([
    [CRASH, 37, "exited with status 37"],
    [{ kind: "signal", signal: "SIGTERM" }, 143, "was killed by SIGTERM"],
  ] as const)("by %o leaves the instance critical, and exits with %d", async (end, code, text) => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    wrapper.apps[0]?.exit(end);
    await cluster.clock.run(200);

    const checks = (await cluster.instances())[0]?.Checks?.filter(({ ServiceID }) => ServiceID);
    const Output = `[crashed] The app ${text} (once in 5 minutes)`;
    expect([wrapper.exitCode, checks]).toMatchObject([code, [{ Status: "critical", Output }]]);
  });

  test("is counted across restarts, and stays visible until the loop has ended", async () => {
    await using cluster = await startOrdersCluster();
    const crashes = async () => (await cluster.instances())[0]?.Service.Meta?.["run-crashes"];
    let wrapper = await startOne(cluster, { flags: [] });
    for (let count = 0; count < 3; count += 1) {
      await cluster.clock.run(5000);
      wrapper.apps[0]?.exit(CRASH);
      await cluster.clock.run(2000);
      wrapper = cluster.restart(wrapper);
    }

    const report = "[crashed] The app exited with status 37 (3 times in 5 minutes)";
    wrapper.interpret = () => "sick";
    await cluster.clock.run(2000);
    expect((await cluster.processCheck())?.Output).toBe(report);

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(5000);
    expect([await statuses(cluster), await crashes()]).toEqual([["passing"], report]);
    await cluster.clock.run(5000);
    expect(await crashes()).toBeUndefined();
  });

  test("keeps a worker critical until it has run for the settle time", async () => {
    await using cluster = await startOrdersCluster();
    const first = await startOne(cluster, { port: 0, flags: [] });
    first.apps[0]?.exit(CRASH);
    await cluster.clock.run(200);
    cluster.restart(first);

    await cluster.clock.run(1800);
    expect(await statuses(cluster)).toEqual(["critical"]);
    await cluster.clock.run(1500);
    expect(await statuses(cluster)).toEqual(["passing"]);
  });

  test("is reported although the supervisor's stop came first", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, { flags: [] });
    wrapper.signal("SIGTERM");
    await cluster.clock.run(50);
    wrapper.apps[0]?.exit({ kind: "signal", signal: "SIGKILL" });
    await cluster.clock.run(500);
    expect((await cluster.processCheck())?.Output).toContain("was killed by SIGKILL");
  });

  test("of the wrapper takes the instance out, and its old probe can't list the next app", async () => {
    await using cluster = await startOrdersCluster();
    const first = await startOne(cluster, { flags: [] });
    first.kill();
    cluster.restart(first).interpret = () => "sick";

    for (let sample = 0; sample < 20; sample += 1) {
      await cluster.clock.run(100);
      expect(await statuses(cluster)).toEqual(["critical"]);
    }
  });

  test("includes an app that exits with 0 as soon as it has started", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start({ flags: [] });
    await cluster.clock.run(100);
    wrapper.apps[0]?.exit({ kind: "exit", code: 0 });
    await cluster.clock.run(500);
    expect([wrapper.exitCode, await statuses(cluster)]).toEqual([1, ["critical"]]);
    expect(wrapper.log).toContain("must keep running in the foreground");
  });

  test("includes a missing executable", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start();
    wrapper.startError = "ENOENT";
    await cluster.clock.run(1000);
    const text = /The app could not be started: .*orders: no such file/;
    expect([wrapper.exitCode, wrapper.log]).toEqual([1, expect.stringMatching(text)]);
    expect((await cluster.processCheck())?.Output).toMatch(text);
  });
});

describe("a wrapper leaves another registration alone", () => {
  test("if its port is taken", async () => {
    await using cluster = await startOrdersCluster();
    await startOne(cluster, { flags: ["-address=10.0.0.2"] });
    const before = await cluster.instances();
    const second = await startOne(cluster, { port: 8001, flags: ["-address=10.0.0.2"] });
    expect(second.log).toMatch(/^Error: another process is listening on 10.0.0.2:8001.*\n$/);
    expect([second.exitCode, second.apps, await cluster.instances()]).toEqual([1, [], before]);
  });

  test.each([
    ["another port", undefined],
    ["a worker in another container", 0],
  ])("if its ID belongs to %s, also when it stops", async (_, port) => {
    await using cluster = await startOrdersCluster();
    const options = { flags: ["-id=same"], ...(port === 0 && { port }) };
    await startOne(cluster, options);
    const before = await cluster.instances();

    // Simulated containers share their sockets, so this one has another name for the agent.
    cluster.world.network.addName("agent.test", cluster.clients[0]!.host);
    const flags = [...options.flags, "-http-addr=agent.test:8500"];
    const second = await startOne(cluster, { ...options, flags });
    await cluster.clock.run(60_000);
    second.signal("SIGTERM");
    await cluster.clock.run(3000);
    expect(second.log).toContain("the ID same belongs to");
    expect([second.exitCode, await cluster.instances()]).toEqual([0, before]);
  });
});

test("a worker that starts before its predecessor has stopped waits for its ID", async () => {
  await using cluster = await startOrdersCluster();
  await cluster.set("mode", "stubborn");
  const first = await startOne(cluster, { port: 0 });
  const second = cluster.start({ port: 0 });
  await cluster.clock.run(1000);
  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);
  expect(second.apps).toEqual([]);

  await cluster.clock.run(3000);
  expect([second.modes, await cluster.passingPorts()]).toEqual([["stubborn"], [0]]);

  const third = cluster.start({ port: 0 });
  await cluster.waitFor(() => !third.isRunning);
  expect([third.exitCode, third.apps]).toEqual([1, []]);
  expect(third.log).toMatch(/^Error: another worker .* its own -id$/m);
});

describe("a new token file", () => {
  test("is used for the registration, so a sick instance still leaves discovery", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    await cluster.writeTokenFile(secretOf(2));
    await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
    await cluster.clock.run(10_000);
    expect([await statuses(cluster), await cluster.problems()]).toEqual([["passing"], []]);

    wrapper.interpret = () => "sick";
    await cluster.clock.run(1200);
    expect([await statuses(cluster), wrapper.modes]).toEqual([["critical"], ["v1"]]);
  });

  test.each([secretOf(9), "", "two\nlines"])("with %j keeps the working token", async (text) => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    await cluster.writeTokenFile(text);
    await cluster.clock.run(10_000);
    expect(await statuses(cluster)).toEqual(["passing"]);
    expect(wrapper.log).toContain("keeping the previous token");
  });

  test.each([
    ["doesn't exist", secretOf(9)],
    ["has no permissions", secretOf(2)],
  ])("whose token %s holds up neither a trial nor a worker", async (_, secret) => {
    await using cluster = await startOrdersCluster();
    await cluster.request("PUT", `acl/token/${accessorOf(2)}`, { AccessorID: accessorOf(2) });
    await startOne(cluster);
    await startOne(cluster, { port: 0, flags: [] });
    await cluster.writeTokenFile(secret);
    await cluster.set("mode", "v2");
    await cluster.clock.run(15_000);
    expect((await cluster.rollout()).text).toBe("applied by 1 of 1");

    for (let sample = 0; sample < 100; sample += 1) {
      await cluster.clock.run(400);
      expect(await cluster.passingPorts()).toEqual([0, 8001]);
    }
  });
});

test("the catalog explains a new instance's critical check from its first moment", async () => {
  await using cluster = await startOrdersCluster();
  cluster.world.network.links.everywhere({ latency: { kind: "uniform", minMs: 20, maxMs: 20 } });
  cluster.start().interpret = () => "sick";

  const outputs = new Set<string | undefined>();
  for (let count = 0; count < 40; count += 1) {
    const check = await cluster.processCheck();
    if (check !== undefined) outputs.add(check.Output);
  }
  expect([...outputs]).toEqual(["[starting] The app is starting"]);
});
