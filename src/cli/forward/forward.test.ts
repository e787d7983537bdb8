/**
 * `rollcall forward` beside a complete agent, in virtual time.
 *
 * @module-tag ci
 */
import type { Duplex } from "node:stream";
import { afterEach, describe, expect, test, vi } from "vitest";
import { unresolvedError } from "../../acl/index.ts";
import { Pools } from "../../agent/pools/pools.ts";
import { startTestAgent, writeFile } from "../../agent/testkit.ts";
import { resetConnection, type Clock } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { runScripted } from "../testkit.ts";
import { ask, askMany, askOn, connect, LOCAL_PORT, startApp, startForward } from "./testkit.ts";

const ACLS =
  'acl { enabled = true default_policy = "deny" tokens { initial_management = "root" agent = "root" } }';
const READS = 'service "db" { policy = "read" } node_prefix "" { policy = "read" }';
const HOSTS = { a: "10.0.2.1", b: "10.0.2.2" } as const;
type Member = ReturnType<Pools["members"]>[number];
type Name = keyof typeof HOSTS;

afterEach(() => void vi.restoreAllMocks());

/** Starts an agent, and the apps `a` and `b`, which the test registers on nodes of their own. */
async function setUp(hcl = "") {
  const agent = await startTestAgent(hcl);
  const { platform } = agent;
  const { clock } = platform;
  await clock.run(1000);
  const apps = {
    a: await startApp(platform, "a", HOSTS.a, 80),
    b: await startApp(platform, "b", HOSTS.b, 80),
  };

  /** Sends a request, and leaves time for its effect. */
  const send = async (method: string, path: string, json?: object): Promise<string> => {
    const { status, body } = await agent.call(`${method} /v1/${path}?token=root`, json);
    expect(status, body).toBe(200);
    await clock.run(2500);
    return body;
  };
  const register = (name: Name, service: object = {}, ...checks: readonly object[]) =>
    send("PUT", "catalog/register", {
      Node: name,
      Address: HOSTS[name],
      Service: { ID: "db", Service: "db", Port: 80, ...service },
      Checks: checks.map((check) => ({ Name: "check", ...check })),
    });
  const createToken = async (Name: string, Rules: string) => {
    const policy = JSON.parse(await send("PUT", "acl/policy", { Name, Rules })) as { ID: string };
    const body = await send("PUT", "acl/token", { Policies: [{ Name }] });
    return { ...(JSON.parse(body) as { AccessorID: string; SecretID: string }), policy: policy.ID };
  };
  /** Does what the agent of `a` does when it leaves. agent-faults.test.ts has real agents. */
  const leave = async () => {
    const [server] = await agent.json<[Member]>("GET /v1/agent/members");
    const left = { ...server, Name: "a", Status: 3, Tags: {} };
    vi.spyOn(Pools.prototype, "members").mockReturnValue([server, left]);
    return send("PUT", "catalog/deregister", { Node: "a" });
  };
  const stop = () => clock.until(agent.stop());
  return {
    platform,
    clock,
    apps,
    send,
    leave,
    register,
    createToken,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

const own = (Status: string, fields: object = {}) => ({
  CheckID: "own",
  ServiceID: "db",
  Status,
  Output: "output",
  ...fields,
});
const AGENT_FAILED = { CheckID: "serfHealth", Status: "critical" };
const AGENT_ALIVE = { CheckID: "serfHealth", Status: "passing" };

test("forwards to the passing instances, and keeps a connection whose instance has left", async () => {
  await using world = await setUp();
  const { platform, register } = world;
  await register("a");
  await register("b", {}, own("warning"));
  await using forward = await startForward(platform, "db:9191", "-metrics-addr=:9102");
  expect(forward.output.stdout).toBe("Forwarding 127.0.0.1:9191 to db (1 healthy instance)\n");
  expect(await askMany(platform)).toEqual(["a"]);
  const open = await connect(platform);
  await askOn(platform, open);

  await register("b", {}, own("passing"));
  await world.send("PUT", "catalog/deregister", { Node: "a" });
  expect([await askMany(platform), await askOn(platform, open)]).toEqual([["b"], "a"]);

  const metrics = await connect(platform, 9102);
  metrics.write("GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n");
  await world.clock.run(10);
  expect(String(metrics.read())).toContain('rollcall_proxy_connections_total{upstream="db"} 41\n');
  open.destroy();
});

test("uses the instances with a warning while none is passing", async () => {
  await using world = await setUp();
  const { platform, register } = world;
  await register("a", {}, own("warning"));
  await using forward = await startForward(platform, "db:9191");
  expect([await askMany(platform), forward.count("1 instance with a warning")]).toEqual([["a"], 1]);

  // Under load, the instances get their warnings one by one. The last must not get all traffic.
  await register("b", {}, own("passing"));
  await register("b", {}, own("warning"));
  expect(await askMany(platform)).toEqual(["a", "b"]);
});

describe("beside an instance with a warning, such as a replica", () => {
  test.each(["failed", "left"])("keeps the passing one whose agent has %s", async (fault) => {
    await using world = await setUp();
    const { platform, register } = world;
    await register("a", {}, AGENT_ALIVE, own("passing"));
    await register("b", {}, own("warning"));
    await using _forward = await startForward(platform, "db:9191");

    if (fault === "failed") await register("a", {}, AGENT_FAILED);
    else await world.leave();
    await world.clock.run(40_000);
    expect(await askMany(platform)).toEqual(["a"]);

    await register("a", {}, AGENT_ALIVE, own("critical"));
    expect(await askMany(platform)).toEqual(["b"]);
  });

  test("uses the warning one if the other's machine is really gone", async () => {
    await using world = await setUp();
    const { platform, register } = world;
    await register("a", { Port: 81 }, AGENT_ALIVE);
    await register("b", {}, own("warning"));
    await using _forward = await startForward(platform, "db:9191");
    await register("a", { Port: 81 }, AGENT_FAILED);
    expect(await askMany(platform)).toEqual(["b"]);
  });

  test("does not prefer one that had a warning too before its agent failed", async () => {
    await using world = await setUp();
    const { platform, register } = world;
    await register("a", {}, AGENT_ALIVE, own("warning"));
    await using _forward = await startForward(platform, "db:9191");
    await register("a", {}, AGENT_FAILED, own("critical", { Type: "tcp", Output: "" }));
    await register("b", {}, own("warning"));
    expect(await askMany(platform)).toEqual(["b"]);
  });
});

test("uses failing instances only while their service fails open", async () => {
  await using world = await setUp(ACLS);
  const { platform, clock, register } = world;
  const failOpen = async (value: string): Promise<void> => {
    const entry = { Kind: "service-defaults", Name: "db", Meta: { "fail-open": value } };
    await world.send("PUT", "config", entry);
    await clock.run(3500);
  };
  await register("a", { Tags: ["v1"] }, { CheckID: "disk", Status: "critical" });
  await register("b", {}, own("critical"));
  const { SecretID, policy } = await world.createToken("caller", READS);
  const token = `-token=${SecretID}`;
  await using _forward = await startForward(platform, token, "db:9191", "v1.db.service:9192");
  expect(await askMany(platform)).toEqual(["closed"]);

  await failOpen("true");
  expect(await askMany(platform)).toEqual(["a", "b"]);
  for (const _ of Array(10)) expect(await ask(platform, 9192)).toBe("a");
  await failOpen("false");
  expect(await askMany(platform)).toEqual(["closed"]);

  await failOpen("true");
  await world.send("DELETE", `acl/policy/${policy}`);
  await clock.run(10_000);
  expect(await askMany(platform)).toEqual(["a", "b"]);
});

describe("beside an instance with an open connection", () => {
  /** Returns the answers to 20 connections, if `b` treats its connections in this way. */
  async function answersIf(accept: (stream: Duplex, clock: Clock) => void, call = ask) {
    await using world = await setUp();
    const { platform, clock } = world;
    await platform.network.listen({ host: HOSTS.b, port: 81 }, (stream) => accept(stream, clock));
    await world.register("a");
    await using _forward = await startForward(platform, "db:9191");
    const open = await connect(platform);
    await askOn(platform, open);
    await world.register("b", { Port: 81 });

    const answers: string[] = [];
    for (const _ of Array(20)) answers.push(await call(platform));
    open.destroy();
    return answers;
  }

  test.each([
    ["closes", (stream: Duplex) => stream.resume().end()],
    ["resets", (stream: Duplex) => stream.on("data", () => resetConnection(stream))],
  ])("one that %s each connection does not get them all", async (_, accept) => {
    expect(await answersIf(accept)).toEqual(["closed", ...Array<string>(19).fill("a")]);
  });

  test.each<[string, string, Parameters<typeof answersIf>[0]]>([
    ["after its response", "b", (stream) => stream.resume().end("b")],
    ["after a pause", "closed", (stream, clock) => clock.after(1500, () => stream.resume().end())],
  ])("one that closes connections %s keeps its turn", async (_, answer, accept) => {
    expect(new Set(await answersIf(accept))).toEqual(new Set([answer]));
  });

  test("one whose callers close first keeps its turn", async () => {
    let count = 0;
    await answersIf(
      (stream) => stream.resume().on("end", () => (count += 1)),
      async (platform) => {
        (await connect(platform)).resume().end("log line");
        await platform.clock.run(100);
        return "";
      },
    );
    expect(count).toBe(20);
  });
});

test("follows a tag from one instance to another", async () => {
  await using world = await setUp();
  const { platform, register } = world;
  await register("a", { Tags: ["Primary"] });
  await register("b");
  await using _forward = await startForward(platform, "primary.db.service:9191");
  expect(await askMany(platform)).toEqual(["a"]);
  await register("a");
  expect(await askMany(platform)).toEqual(["closed"]);
  await register("b", { Tags: ["primary"] });
  expect(await askMany(platform)).toEqual(["b"]);
});

describe.each(["primary.db.service", "main.query"])("an open connection to %s", (name) => {
  const Tags = ["primary", "v1"];

  test.each<[string, string, object, ...object[]]>([
    ["has lost its tag", "closed", { Tags: ["v1"] }],
    ["has lost another tag", "a", { Tags: ["primary"] }],
    ["is failing", "a", { Tags }, own("critical")],
    ["is failing, and has lost another tag", "a", { Tags: ["primary"] }, own("critical")],
  ])("whose instance %s answers %s", async (_, answer, service, ...checks) => {
    await using world = await setUp();
    const { platform, register } = world;
    const Service = { Service: "db", Tags: ["primary"] };
    await world.send("POST", "query", { Name: "main", Service });
    await register("a", { Tags });
    await using forward = await startForward(platform, `${name}:9191`);
    const open = await connect(platform);
    await askOn(platform, open);

    await register("b", { Tags });
    await register("a", service, ...checks);
    expect(await askOn(platform, open)).toBe(answer);
    expect(forward.count("has lost its tag")).toBe(answer === "closed" ? 1 : 0);
    open.destroy();
  });
});

test("does not complete a connection to an instance that loses its tag meanwhile", async () => {
  await using world = await setUp();
  const { platform, clock } = world;
  await world.register("a", { Tags: ["primary"] });
  await using _forward = await startForward(platform, "primary.db.service:9191");
  const { network } = platform;
  const connectAtOnce = network.connect.bind(network);
  vi.spyOn(network, "connect").mockImplementation(async (address, options) => {
    const isSlow = "host" in address && address.host === HOSTS.a;
    if (isSlow) await new Promise<void>((resolve) => clock.after(4000, resolve));
    return connectAtOnce(address, options);
  });
  const pending = await connect(platform);
  await world.register("a");
  expect(await askOn(platform, pending)).toBe("closed");
});

test.each([
  ["opens", 0, "a"],
  ["begins to dial", 3000, "closed"],
])("closes a connection that %s just before a list without its tag", async (_, dialMs, first) => {
  await using world = await setUp();
  const { platform, clock } = world;
  const { network } = platform;
  await world.register("a", { Tags: ["primary"] });
  // An instance with the number of the local port makes each list wait for a name lookup.
  await world.register("b", { Tags: ["primary"], Port: 9191 });
  await using forward = await startForward(platform, "primary.db.service:9191");

  const wait = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  vi.spyOn(network, "resolve").mockImplementation((host) => wait(2000).then(() => [host]));
  const connectAtOnce = network.connect.bind(network);
  vi.spyOn(network, "connect").mockImplementation(async (address, options) => {
    if ("host" in address && address.host === HOSTS.a) await wait(dialMs);
    return connectAtOnce(address, options);
  });
  await world.register("a");
  const late = await connect(platform);
  expect(await askOn(platform, late)).toBe(first);

  await clock.run(4000);
  expect([await askOn(platform, late), forward.count("closing its")]).toEqual(["closed", 1]);
});

test("logs a bounded number of lines if many instances refuse", async () => {
  await using world = await setUp();
  const Ops = Array.from({ length: 60 }, (_, at) => ({
    Service: { Verb: "set", Node: "a", Service: { ID: `db${at}`, Service: "db", Port: 100 + at } },
  }));
  await world.register("a", { Port: 81 });
  await world.send("PUT", "txn", Ops);
  await using forward = await startForward(world.platform, "db:9191");
  expect(await askMany(world.platform)).toEqual(["closed"]);
  expect(forward.count("Cannot connect to an instance")).toBe(10);
  expect(forward.count("Cannot connect to any instance")).toBe(10);
});

test("passes a response that follows the end of the request", async () => {
  await using world = await setUp();
  const { platform, clock } = world;
  await platform.network.listen({ host: HOSTS.a, port: 81 }, (stream) => {
    stream.allowHalfOpen = true;
    stream.resume().on("end", () => clock.after(1000, () => stream.end("late")));
  });
  await world.register("a", { Port: 81 });
  await using _forward = await startForward(platform, "db:9191");
  const stream = await connect(platform);
  stream.end();
  await clock.run(2000);
  expect(String(stream.read())).toBe("late");
});

describe.each(["primary.db.service", "main.query"])("while %s has no passing instance", (name) => {
  const Tags = ["primary"];
  type World = Awaited<ReturnType<typeof setUp>>;
  const fail = (world: World, ...checks: readonly object[]) =>
    world.register("a", { Tags }, AGENT_FAILED, ...checks);
  const remove = (world: World, fields: object = {}) =>
    world.send("PUT", "catalog/deregister", { Node: "a", ...fields });
  const loseRegistration = async (world: World) => {
    await world.register("a", { Tags }, own("passing", { CheckID: "db:run" }));
    await remove(world, { ServiceID: "db" });
  };

  test.each<[string, string, (world: World) => Promise<unknown>]>([
    ["its agent has failed", "a", (world) => fail(world)],
    ["its agent has left", "a", (world) => world.leave()],
    ["its node was removed, and is no member", "closed", (world) => remove(world)],
    ["its agent was forced to leave", "closed", (world) => fail(world).then(world.leave)],
    ["its probe has not run", "a", (w) => fail(w, own("critical", { Type: "tcp", Output: "" }))],
    ["its probe has failed", "closed", (world) => fail(world, own("critical", { Type: "tcp" }))],
    [
      "its TTL check has failed",
      "closed",
      (w) => fail(w, own("critical", { Type: "ttl", Output: "" })),
    ],
    ["its agent has lost its registration by `run`", "a", loseRegistration],
    [
      "`run` has not registered it again for ten seconds",
      "closed",
      (world) => loseRegistration(world).then(() => world.clock.run(7500)),
    ],
    ["it was deregistered", "closed", (world) => remove(world, { ServiceID: "db" })],
    ["it has lost its tag", "closed", (world) => world.register("a", {}, AGENT_FAILED)],
    [
      "it has moved",
      "closed",
      (world) => world.register("a", { Tags, Address: HOSTS.b }, AGENT_FAILED),
    ],
    [
      "its node is in maintenance",
      "closed",
      (world) => fail(world, { CheckID: "_node_maintenance", Status: "critical" }),
    ],
    [
      "its agent left ten minutes ago",
      "closed",
      (world) => world.leave().then(() => world.clock.run(640_000)),
    ],
    [
      "its agent has returned without it",
      "closed",
      async (world) => {
        await world.leave();
        await world.register("a", { ID: "other", Service: "other" }, AGENT_ALIVE);
        await world.clock.run(100_000);
      },
    ],
    [
      "its agent has returned, but not yet registered it",
      "a",
      async (world) => {
        await world.leave();
        await world.register("a", { ID: "other", Service: "other" }, AGENT_ALIVE);
        await world.clock.run(20_000);
      },
    ],
    [
      "its check had failed before its agent left",
      "closed",
      (world) => world.register("a", { Tags }, own("critical")).then(world.leave),
    ],
    [
      "another instance has passed since",
      "closed",
      async (world) => {
        await fail(world);
        await world.register("b", { Tags }, AGENT_ALIVE);
        await world.register("b", { Tags }, own("critical"));
      },
    ],
  ])("and %s, the answer is %s", async (_, answer, change) => {
    await using world = await setUp();
    await world.send("POST", "query", { Name: "main", Service: { Service: "db", Tags } });
    await world.register("a", { Tags }, AGENT_ALIVE, own("passing"));
    // This instance never passes, so it is never tried.
    await world.register("b", { Tags }, AGENT_FAILED);
    await using _forward = await startForward(world.platform, `${name}:9191`);
    expect(await ask(world.platform)).toBe("a");

    await change(world);
    expect(await askMany(world.platform)).toEqual([answer]);
  });
});

describe("a prepared query that no longer returns an instance", () => {
  const primary = { role: "primary" };

  test.each(["the instance's metadata", "the query"])(
    "drops it if %s has changed",
    async (what) => {
      await using world = await setUp();
      const query = (ServiceMeta: object) => ({
        Name: "main",
        Service: { Service: "db", ServiceMeta },
      });
      const { ID } = JSON.parse(await world.send("POST", "query", query(primary))) as {
        ID: string;
      };
      await world.register("a", { Meta: primary }, AGENT_ALIVE);
      await using _forward = await startForward(world.platform, "main.query:9191");
      expect(await ask(world.platform)).toBe("a");

      if (what === "the query") await world.send("PUT", `query/${ID}`, query({ role: "next" }));
      else await world.register("a", { Meta: { role: "replica" } }, AGENT_ALIVE);
      expect(await ask(world.platform)).toBe("closed");
    },
  );

  test("drops it if only the query's own token can see why", async () => {
    await using world = await setUp(ACLS);
    await world.send("POST", "query", { Name: "main", Token: "root", Service: { Service: "db" } });
    await world.register("a", {}, AGENT_ALIVE);
    const { SecretID } = await world.createToken("caller", 'key "x" { policy = "read" }');
    await using _forward = await startForward(
      world.platform,
      "main.query:9191",
      `-token=${SecretID}`,
    );
    expect(await ask(world.platform)).toBe("a");
    await world.register("a", {}, { CheckID: "_node_maintenance", Status: "critical" });
    expect(await ask(world.platform)).toBe("closed");
  });

  test("keeps it if it has recovered just after the query", async () => {
    const platform = simPlatform({ seed: "recovery" });
    await startApp(platform, "a", HOSTS.a, 80);
    const entries = [{ Node: { Node: "a", Address: HOSTS.a }, Service: { Port: 80 } }];
    const bodies = [
      { Service: "db", Nodes: entries },
      { Service: "db", Nodes: [] },
      entries,
      { Service: "db", Nodes: entries },
    ].map((json) => JSON.stringify(json));
    await platform.network.listen({ host: "127.0.0.1", port: 8500 }, (stream) =>
      stream.on("data", (request: Buffer) => {
        if (request.includes("/v1/agent/drains")) return;
        const body = bodies.shift();
        if (body) stream.write(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      }),
    );
    await using forward = await startForward(platform, "main.query:9191");
    expect([await ask(platform), forward.count("WARN")]).toEqual(["a", 0]);
  });
});

test("stops using an external node that was deregistered", async () => {
  await using world = await setUp();
  await world.register("a");
  await using _forward = await startForward(world.platform, "db:9191");
  await world.send("PUT", "catalog/deregister", { Node: "a" });
  expect(await ask(world.platform)).toBe("closed");
});

test("closes connections at once without a healthy instance, and logs each change once", async () => {
  await using world = await setUp();
  const { platform, clock, register } = world;
  await register("a", {}, own("critical"));
  await using forward = await startForward(platform, "db:9191");
  const beganMs = clock.now();
  expect(await askMany(platform)).toEqual(["closed"]);
  expect(clock.now() - beganMs).toBeLessThan(10);
  await clock.run(120_000);
  expect(forward.output.stdout.trim().split("\n")).toEqual([
    expect.stringContaining("No instance is healthy; closing new connections: upstream=db"),
    "Forwarding 127.0.0.1:9191 to db (no healthy instances)",
  ]);

  await register("a", {}, own("passing"));
  await register("a", {}, own("critical"));
  expect([forward.count("to healthy instances"), forward.count("No instance is")]).toEqual([1, 2]);
});

test.each([
  ["an unknown service", "other", READS],
  ["an unknown query", "other.query", READS],
  ["a hidden service", "db", 'node_prefix "" { policy = "read" }'],
])("starts for %s, and warns with both causes", async (_, name, rules) => {
  await using world = await setUp(ACLS);
  await world.register("a");
  const { SecretID } = await world.createToken("caller", rules);
  await using forward = await startForward(world.platform, `${name}:9191`, `-token=${SecretID}`);
  expect(forward.count("either the name is unknown, or the ACL token cannot see it")).toBe(1);
  expect(await ask(world.platform)).toBe("closed");
});

test("keeps the last list without the agent, and still passes over failed instances", async () => {
  await using world = await setUp();
  const { platform, clock } = world;
  await world.register("a");
  await world.register("b");
  await using forward = await startForward(platform, "db:9191");
  await world.stop();
  await clock.run(30_000);
  expect(await askMany(platform)).toEqual(["a", "b"]);
  expect(forward.count("Cannot read the instances from the agent; keeping the last list")).toBe(1);

  {
    using _silence = platform.network.silence(HOSTS.a);
    const beganMs = clock.now();
    expect(await askMany(platform)).toEqual(["b"]);
    expect(Math.round(clock.now() - beganMs)).toBe(300);
  }
  await world.apps.b[Symbol.asyncDispose]();
  expect(await askMany(platform)).toEqual(["a"]);
  await world.apps.a[Symbol.asyncDispose]();
  expect([await askMany(platform), forward.count("to any instance")]).toEqual([["closed"], 2]);
});

describe("a start without the agent", () => {
  async function setUpSavedList() {
    const world = await setUp();
    await world.register("a");
    await using _first = await startForward(world.platform, "db:9191");
    return world;
  }

  test.each(["refuses", "never answers"])("uses the saved list if the agent %s", async (fault) => {
    await using world = await setUpSavedList();
    const { platform } = world;
    await world.stop();
    const address = { host: "127.0.0.1", port: 8500 };
    if (fault === "never answers") await platform.network.listen(address, () => {});
    await using forward = await startForward(platform, "db:9191");
    expect([await ask(platform), forward.count("(1 saved instance)")]).toEqual(["a", 1]);
  });

  test("is the only one that uses the saved list", async () => {
    await using world = await setUpSavedList();
    await world.send("PUT", "catalog/deregister", { Node: "a" });
    await using forward = await startForward(world.platform, "db:9191");
    expect([await ask(world.platform), forward.count("saved")]).toEqual(["closed", 0]);
  });

  test("keeps the saved list for a few seconds if the agent returns without it", async () => {
    await using world = await setUpSavedList();
    const { platform, clock } = world;
    await world.stop();
    await using _forward = await startForward(platform, "db:9191");
    await using _agent = await startTestAgent("", { platform });
    await clock.run(4500);
    expect(await ask(platform)).toBe("a");
    await clock.run(12_000);
    expect(await ask(platform)).toBe("closed");
  });

  test("does not use the list of another agent, or a damaged file", async () => {
    await using world = await setUpSavedList();
    const { platform } = world;
    await world.stop();
    await using other = await startForward(platform, "db:9192", "-http-addr=127.0.0.2:8500");
    const [file] = (await platform.disk.list("/state/upstreams")) ?? [];
    await writeFile(platform, `/state/upstreams/${file?.name}`, "[{");
    await using damaged = await startForward(platform, "db:9191");
    expect([other, damaged].map(({ count }) => count("(waiting for the agent)"))).toEqual([1, 1]);
  });

  test("survives if the machine's addresses cannot be listed", async () => {
    await using world = await setUpSavedList();
    const { platform } = world;
    await world.stop();
    vi.spyOn(platform.network, "interfaces").mockImplementation(() => {
      throw new Error("uv_interface_addresses returned EAFNOSUPPORT");
    });
    await world.apps.a[Symbol.asyncDispose]();
    await world.apps.b[Symbol.asyncDispose]();
    await using forward = await startForward(platform, "db:0.0.0.0:80");
    expect(forward.count("Cannot read the instances")).toBe(1);
  });

  test("and without a list fails connections after ten seconds, and keeps trying", async () => {
    const platform = simPlatform({ seed: "alone" });
    const { clock } = platform;
    await startApp(platform, "a", "127.0.0.1", 80);
    await using _forward = await startForward(platform, "db:9191");
    const beganMs = clock.now();
    expect([await ask(platform), Math.round(clock.now() - beganMs)]).toEqual(["closed", 10_000]);

    const waiting = await connect(platform);
    await using _agent = await startTestAgent('service { name = "db" port = 80 }', { platform });
    await clock.run(6000);
    expect(await askOn(platform, waiting)).toBe("a");
    waiting.destroy();
  });
});

test.each([
  ["is freed", "b", 40_000],
  ["is freed just before the exit", "b", 0],
  ["stays full", "closed", undefined],
])("never starts with a former primary if a full disk %s", async (_, answer, freeForMs) => {
  await using world = await setUp();
  const { platform, clock } = world;
  await world.register("a");
  {
    await using forward = await startForward(platform, "db:9191");
    const full = vi.spyOn(platform.disk, "replace").mockRejectedValue(new Error("no space left"));
    await world.register("b");
    await world.send("PUT", "catalog/deregister", { Node: "a" });
    if (freeForMs !== undefined) full.mockRestore();
    await clock.run(freeForMs ?? 0);
    const counts = [forward.count("Cannot save"), forward.count("Saving the instances works")];
    expect(counts).toEqual([1, freeForMs ? 1 : 0]);
  }
  await world.stop();
  await using _forward = await startForward(platform, "db:9191");
  expect(await ask(platform)).toBe(answer);
});

test("warns once if the state directory is not writable", async () => {
  await using world = await setUp();
  await writeFile(world.platform, "/etc/file", "");
  await world.register("a");
  await using forward = await startForward(world.platform, "db:9191", "-state-dir=/etc/file");
  await world.register("b");
  expect([await askMany(world.platform), forward.count("Cannot save")]).toEqual([["a", "b"], 1]);
});

describe.each(["db", "main.query"])("the token for %s", (name) => {
  async function setUpToken() {
    const world = await setUp(ACLS);
    await world.send("POST", "query", { Name: "main", Service: { Service: "db" } });
    await world.register("a");
    const token = await world.createToken("caller", READS);
    await writeFile(world.platform, "/etc/token", token.SecretID);
    return { ...world, token };
  }

  test.each(["token", "policy"])("keeps the last list if the %s is deleted", async (kind) => {
    await using world = await setUpToken();
    const { platform, token } = world;
    await using forward = await startForward(platform, `${name}:9191`, "-token-file=/etc/token");
    await world.send("DELETE", `acl/${kind}/${kind === "token" ? token.AccessorID : token.policy}`);
    await world.register("b");
    await world.clock.run(40_000);
    expect(await askMany(platform)).toEqual(["a"]);
    expect(forward.count("was deleted or lacks permissions; keeping the last list")).toBe(1);
  });

  test("is replaced when its file changes", async () => {
    await using world = await setUpToken();
    const { platform, token } = world;
    await using forward = await startForward(platform, `${name}:9191`, "-token-file=/etc/token");
    await writeFile(platform, "/etc/token", (await world.createToken("next", READS)).SecretID);
    await world.send("DELETE", `acl/token/${token.AccessorID}`);
    await world.register("b");
    expect([await askMany(platform), forward.count("WARN")]).toEqual([["a", "b"], 0]);
  });
});

test("does not blame the token if no server can resolve it", async () => {
  const platform = simPlatform({ seed: "unresolved" });
  const { message } = unresolvedError();
  const response = `HTTP/1.1 403 Forbidden\r\nContent-Length: ${message.length}\r\n\r\n${message}`;
  await platform.network.listen({ host: "127.0.0.1", port: 8500 }, (stream) =>
    stream.on("data", () => stream.write(response)),
  );
  await using forward = await startForward(platform, "db:9191");
  expect([forward.count("Cannot read the instances"), forward.count("deleted")]).toEqual([1, 0]);
});

test("exits with 1 if a port is taken, and leaves no other port open", async () => {
  await using world = await setUp();
  const { platform } = world;
  await startApp(platform, "other", "127.0.0.1", 9192);
  const { exitCode, output } = await startForward(platform, "db:9191", "db:9192");
  expect({ code: await exitCode, ...output }).toEqual({
    code: 1,
    stdout: "",
    stderr: "Error opening a local port: listen tcp 127.0.0.1:9192: bind: address already in use\n",
  });
  await expect(connect(platform)).rejects.toThrow("connection refused");
});

test("skips an instance at the listener's own address", async () => {
  await using world = await setUp();
  await world.register("a", { Address: "127.0.0.1", Port: LOCAL_PORT });
  await using forward = await startForward(world.platform, "db:9191");
  expect(forward.output.stdout).toContain("(no healthy instances)");
  expect(await ask(world.platform)).toBe("closed");
  await world.register("b");
  expect([await askMany(world.platform), forward.count("Skipping")]).toEqual([["b"], 1]);
});

test.each([
  { closesAfterMs: 4000, exitsAfterMs: 4000 },
  { closesAfterMs: 60_000, exitsAfterMs: 10_000 },
])("exits $exitsAfterMs ms after SIGTERM if a connection lasts $closesAfterMs ms", async (row) => {
  await using world = await setUp();
  const { platform, clock } = world;
  await world.register("a");
  const forward = await startForward(platform, "db:9191");
  const open = await connect(platform);
  await askOn(platform, open);

  const beganMs = clock.now();
  forward.terminate();
  using _closing = clock.after(row.closesAfterMs, () => open.destroy());
  await clock.run(3000);
  await expect(connect(platform)).rejects.toThrow("connection refused");
  expect(await askOn(platform, open)).toBe("a");
  expect(await clock.until(forward.exitCode)).toBe(0);
  expect(Math.round(clock.now() - beganMs)).toBe(row.exitsAfterMs);
  expect(await askOn(platform, open)).toBe("closed");
});

test.each([
  [[], "Error: pass a service and a local port, as in: rollcall forward orders:9191"],
  [["db"], 'Error: invalid upstream "db": expected name:port'],
  [["db:1", "-metrics-addr=:0"], "Error serving metrics: address :0: invalid port"],
])("rejects the arguments %j", async (args, text) => {
  const { exitCode, stderr } = await runScripted({ args: ["forward", ...args] });
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: `${text}\n` });
});
