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

const statuses = async (cluster: OrdersCluster) =>
  (await cluster.instances()).map(({ Checks }) => Checks?.find((one) => one.ServiceID)?.Status);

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
    expect(wrapper.log).toBe("rollcall: first on c1 is healthy\n");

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

  test("stays critical while its app is slow to become healthy", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start();
    wrapper.interpret = () => "sick";
    await cluster.clock.run(6000);
    expect(await statuses(cluster)).toEqual(["critical"]);
    expect(wrapper.log).toContain("the app is not healthy after 3s");

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(1200);
    expect([await statuses(cluster), wrapper.modes]).toEqual([["passing"], ["v1"]]);
  });

  test("publishes why its app has never been healthy", async () => {
    await using cluster = await startOrdersCluster();
    const check = async () => (await cluster.instances())[0]?.Checks?.find((one) => one.ServiceID);
    const wrapper = cluster.start({ flags: [] });
    wrapper.interpret = () => "sick";
    await cluster.clock.run(5000);
    expect((await check())?.Output).toContain("/health returned 503");

    wrapper.interpret = (mode) => mode;
    await cluster.clock.run(2000);
    expect(await check()).toMatchObject({ Status: "passing", Output: "", Notes: "" });
  });

  test("lets inherited variables win", async () => {
    await using cluster = await startOrdersCluster();
    await cluster.set("db/url", "postgres://db\n");
    cluster.clients[0]?.machine.host.setEnv("MODE", "");
    const wrapper = await startOne(cluster);
    expect(wrapper.apps[0]?.env).toEqual({ DB_URL: "postgres://db" });
    expect(wrapper.log).toContain("MODE is already set");
  });

  test("gets files instead of variables with -config-dir", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster, {
      flags: ["-config=/config/orders", "-config-dir=/d"],
    });
    const file = await cluster.clock.until(wrapper.options.machine.disk.read("/d/mode"));
    expect([new TextDecoder().decode(file), wrapper.apps[0]?.env]).toEqual(["v1\n", {}]);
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
    const waiting = cluster.start({ flags: [`-config=${PREFIX}`, "-timeout=1m"] });
    await cluster.clock.run(20_000);
    expect([running.servedMode, waiting.modes]).toEqual(["v1", []]);
    expect(running.log.match(/health updates are failing.*refused/g)).toHaveLength(1);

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
    const wrapper = await startOne(cluster);
    wrapper.signal(name);
    await cluster.clock.run(900);
    expect([await cluster.instances(), wrapper.servedMode]).toEqual([[], "v1"]);

    await cluster.clock.run(300);
    expect([wrapper.apps[0]?.signals, wrapper.exitCode]).toEqual([["SIGTERM to group"], 0]);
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

  test("waits for the check to expire if it cannot deregister", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    cluster.clients[0]?.crash();
    wrapper.signal("SIGTERM");
    await cluster.clock.run(5900);
    expect(wrapper.servedMode).toBe("v1");
    await cluster.clock.run(300);
    expect(wrapper.exitCode).toBe(0);
  });

  test.each([
    [{ kind: "exit", code: 0 }, 0],
    [{ kind: "exit", code: 7 }, 7],
    [{ kind: "signal", signal: "SIGTERM" }, 143],
  ] as const)("of the app itself, %o, ends the wrapper with %d", async (end, code) => {
    await using cluster = await startOrdersCluster();
    const wrapper = await startOne(cluster);
    wrapper.apps[0]?.exit(end);
    await cluster.clock.run(200);
    expect([wrapper.exitCode, await cluster.instances()]).toEqual([code, []]);
  });
});

describe("a failed start", () => {
  const FAULTS: Record<string, (cluster: OrdersCluster) => unknown> = {
    "the ACL token needs service:write on orders": (it) => it.revoke("service"),
    [`the ACL token needs key:read on all keys under ${PREFIX}`]: (it) => it.revoke("settings"),
    [`the ACL token needs key:write on ${PREFIX}.run/orders/`]: (it) => it.revoke("state"),
    "the ACL token does not exist": (it) => it.writeTokenFile(secretOf(9)),
    "cannot reach the agent": (it) => it.clients[0]?.crash(),
    [`the settings under ${PREFIX} are invalid: ld_preload`]: (it) => it.set("ld_preload", "x"),
  };

  test.each(Object.keys(FAULTS))("reports that %s, and leaves nothing behind", async (text) => {
    await using cluster = await startOrdersCluster();
    await FAULTS[text]?.(cluster);
    const wrapper = cluster.start();
    await cluster.clock.run(5000);
    expect(wrapper.log.match(/(Error|Warning).*/g)).toEqual([expect.stringContaining(text)]);
    expect([wrapper.exitCode, wrapper.apps, await cluster.instances()]).toEqual([1, [], []]);
  });

  test("reports a missing executable", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start();
    wrapper.startError = "ENOENT";
    await cluster.clock.run(1000);
    expect(wrapper.log).toMatch(/^Error: cannot start the app: .*orders: no such file.*\n$/);
    expect([wrapper.exitCode, await cluster.instances()]).toEqual([1, []]);
  });

  test("on a taken port leaves the registration of the port's owner alone", async () => {
    await using cluster = await startOrdersCluster();
    await startOne(cluster);
    const before = await cluster.instances();
    const second = await startOne(cluster, { port: 8001 });
    expect(second.log).toMatch(/^Error: another process is listening on 10.0.0.2:8001.*\n$/);
    expect([second.exitCode, second.apps, await cluster.instances()]).toEqual([1, [], before]);
  });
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
    expect(/keeping the previous token/i.test(wrapper.log)).toBe(text !== "");
  });
});
