/** Notifications of a complete server, in virtual time. test/sim/features/ covers clusters. */
import { describe, expect, test } from "vitest";
import { formatCrash, PLANNED_OUTPUTS, RUN_META, runCheckId } from "../../status/index.ts";
import {
  AS_ROOT,
  HOST,
  OPS,
  READER,
  READER_ID,
  receiverBlock,
  ROOT,
  startServer,
} from "./server.testkit.ts";

test("reports a failed service after 15 s, and its recovery after a minute", async () => {
  await using server = await startServer();
  expect(server.first).toEqual(["Rollcall dc1: no open problems (from s1)"]);

  await server.register("shop", "critical");
  expect(await server.pass(14)).toEqual([]);
  expect(await server.pass(7)).toEqual([
    `Rollcall dc1: 1 new problem, 1 open (from s1)
CRITICAL shop: 0 of 1 healthy. Check: ready
See docs/runbooks/bad-check.md#find-the-check`,
  ]);

  await server.register("shop", "passing");
  expect(await server.pass(59)).toEqual([]);
  expect(await server.pass(7)).toEqual([
    "Rollcall dc1: no open problems (from s1)\nRESOLVED shop: 1 of 1 healthy, after 1 min",
  ]);
});

test("links to the service and its runbook after a reload sets ui_url", async () => {
  await using server = await startServer();
  await server.configure(`${OPS} ui_url = "https://ops.example/ui/"`);
  await server.register("shop", "critical");

  const ServiceURL = "https://ops.example/ui/dc1/services/shop";
  const RunbookURL = "https://ops.example/ui/manual/runbooks/bad-check.html#find-the-check";
  expect(await server.pass(21)).toEqual([
    `Rollcall dc1: 1 new problem, 1 open (from s1)
CRITICAL shop: 0 of 1 healthy. Check: ready
Open ${ServiceURL}
See ${RunbookURL}`,
  ]);
  expect(JSON.parse(server.receiver.requests.at(-1)!.body)).toMatchObject({
    Problems: [{ ServiceURL, RunbookURL }],
  });
});

describe("a rejected rollout", () => {
  const register = (problem?: string) => ({
    Name: "orders",
    Meta: { [RUN_META.problem]: problem },
    Check: { CheckID: runCheckId("orders"), TTL: "10m", Status: "passing" },
  });
  const REJECTED = register("rejected by orders on s1: exit status 3\n\u001b[2J@all");

  test("reaches a default receiver whose token reads no keys, and is resolved later", async () => {
    await using server = await startServer(receiverBlock("ops"));
    await server.write("PUT agent/service/register", REJECTED);
    expect(await server.pass(25)).toEqual([
      `Rollcall dc1: 1 new problem, 1 open (from s1)
WARNING orders: rollout rejected by orders on s1
See docs/runbooks/rollouts.md`,
    ]);

    const { text } = await server.run("status", `-token=${READER}`);
    expect(text).toMatch(/Rollouts +warning +1 rollout needs attention\n.* s1: exit status 3 /);
    expect(text).not.toContain("\u001b");

    await server.write("PUT agent/service/register", register());
    expect((await server.pass(70)).join()).toContain(
      "RESOLVED orders: the rollout is no longer blocked",
    );
  });

  test.for([
    ["app", true, { CheckID: runCheckId("orders"), ServiceID: "orders", Output: "refused" }],
    [
      "wrapper",
      false,
      { CheckID: runCheckId("orders"), ServiceID: "orders", Output: "TTL expired" },
    ],
    [
      "crashed app",
      false,
      {
        CheckID: runCheckId("orders"),
        ServiceID: "orders",
        Output: formatCrash("exited with status 3", 1),
      },
    ],
    ["agent", false, { CheckID: "serfHealth" }],
  ] as const)("is reported by an instance whose %s is down: %s", async ([, isShown, check]) => {
    await using server = await startServer();
    await server.write("PUT catalog/register", {
      Node: "a",
      Address: "10.0.8.1",
      Service: { Service: "orders", Meta: REJECTED.Meta },
      Check: { Name: "check", Status: "critical", ...check },
    });

    const { text } = await server.run("status", AS_ROOT);
    expect(text).toContain("orders: 0 of 1 healthy");
    expect(text.includes("Rollouts")).toBe(isShown);
  });
});

test("a reload keeps the state of an unchanged receiver, and stops a removed one", async () => {
  await using server = await startServer();
  await server.configure(`${OPS} ${receiverBlock("team")}`);
  expect(await server.pass(25)).toEqual([]);
  expect(server.receiver.take("/team")).toMatchObject([{ Kind: "summary" }]);

  await server.configure("");
  await server.register("shop", "critical");
  await server.pass(25);
  expect(server.receiver.requests).toHaveLength(2);
  expect((await server.send("GET agent/members")).body).not.toContain("ft_nt");
  expect(await server.run("notify", "test", AS_ROOT)).toMatchObject({
    exitCode: 1,
    text: expect.stringContaining('Add a "notify" block'),
  });
});

test("a reload with an invalid receiver fails, and the old receivers keep working", async () => {
  await using server = await startServer();
  await expect(server.configure(receiverBlock("ops", 'format = "irc"'))).rejects.toThrow("format");
  await server.register("shop", "critical");
  expect(await server.pass(21)).toHaveLength(1);
});

test("reads the catalog only after a change", async () => {
  await using server = await startServer();
  const countReads = (): number =>
    server.lines.filter((line) => line.includes("url=/v1/internal/ui/summary")).length;
  expect(countReads()).toBe(1);
  await server.register("shop", "passing");
  await server.pass(20);
  expect(countReads()).toBe(2);
});

describe("failures and abuse", () => {
  test("500 failed services cause one message, which names twenty", { tags: "ci" }, async () => {
    await using server = await startServer();
    for (let i = 0; i < 500; i += 1) await server.register(`s-${i}`, "critical", {}, `n-${i}`);
    const [text = "", ...others] = await server.pass(40);
    expect(others).toEqual([]);
    expect(text).toMatch(/^Rollcall dc1: 500 new problems, 500 open/);
    expect(text.match(/^CRITICAL /gm)).toHaveLength(20);
    expect(text).toMatch(/\nand 480 more: 480 CRITICAL$/);
  });

  test("a receiver gets at most one message in ten seconds, also with tests", async () => {
    await using server = await startServer(receiverBlock("ops", 'after = "0s"'));
    for (let i = 0; i < 12; i += 1) {
      await server.register(`s-${i}`, "critical", {}, `n-${i}`);
      for (let test = 0; test < 3; test += 1) {
        const headers = { "X-Consul-Token": ROOT };
        void server.sendRaw({ method: "PUT", path: "/v1/operator/notify/test", headers });
      }
      await server.platform.clock.run(3000);
    }
    expect((await server.pass(30)).join()).toContain("12 open");
    const times = server.receiver.requests.map(({ atMs }) => atMs);
    expect(Math.min(...times.slice(1).map((atMs, i) => atMs - times[i]!))).toBeGreaterThanOrEqual(
      10_000,
    );
  });

  test.each([
    ["a lone instance that keeps crashing is reported once", "exit status 1", false, 6, "CRITICAL"],
    ["one of two instances that keeps crashing is a warning", "exit status 1", true, 6, "WARNING"],
    ["quick restarts more than a minute apart are not reported", "exit status 1", false, 70, ""],
    ["the restarts of a long rollout are not reported", PLANNED_OUTPUTS.restarting, true, 6, ""],
  ])("%s", async (_, Output, hasPeer, passingS, level) => {
    await using server = await startServer(receiverBlock("ops", 'level = "warning"'));
    if (hasPeer) await server.register("shop", "passing", {}, "peer");

    const CheckID = runCheckId("id");
    const texts: string[] = [];
    for (let count = 0; count < 20; count += 1) {
      await server.register("shop", "critical", { CheckID, Output });
      texts.push(...(await server.pass(9)));
      await server.register("shop", "passing", { CheckID });
      texts.push(...(await server.pass(passingS)));
    }
    expect(texts).toEqual(level === "" ? [] : [expect.stringContaining(`\n${level} shop: `)]);
  });

  test("a check that flaps after its problem has opened causes no message", async () => {
    await using server = await startServer();
    await server.register("shop", "critical");
    expect(await server.pass(21)).toHaveLength(1);
    for (const status of ["passing", "critical", "warning", "critical", "passing", "critical"]) {
      await server.register("shop", status);
      expect(await server.pass(status === "critical" ? 6 : 50)).toEqual([]);
    }
  });

  test("a failing service that is deregistered is GONE, not RESOLVED", async () => {
    await using server = await startServer();
    await server.register("shop", "critical");
    await server.pass(21);
    await server.write("PUT catalog/deregister", { Node: "a" });
    expect(await server.pass(66)).toEqual([
      "Rollcall dc1: no open problems (from s1)\nGONE shop: no instances are registered, after 1 min",
    ]);
  });

  // src/cli/status/missing-things.test.ts checks that the problem ends after an hour.
  test("a service that loses its last instance is critical while it is looked up", async () => {
    await using server = await startServer();
    await server.register("shop", "passing");
    await server.write("GET health/service/shop");
    await server.write("PUT catalog/deregister", { Node: "a" });
    const texts: string[] = [];
    for (let lookup = 0; lookup < 4; lookup += 1) {
      await server.write("GET health/service/shop");
      texts.push(...(await server.pass(30)));
    }
    expect(texts).toEqual([expect.stringContaining("CRITICAL shop: lost its last instance")]);
  });

  test("a service that `expect` names is critical without any instance", async () => {
    await using server = await startServer(`${OPS} expect = { shop = 2 }`);
    expect(server.first.join()).toContain("CRITICAL shop: no instances are registered, 2 expected");
  });

  test("maintenance mode is critical only if `expect` is missed", async () => {
    await using server = await startServer();
    await server.write("PUT agent/service/register", { Name: "shop" });
    await server.write("PUT agent/service/maintenance/shop?enable=true");
    expect(await server.pass(30)).toEqual([]);
    await server.configure(`${OPS} expect = { shop = 1 }`);
    expect((await server.pass(21)).join()).toContain("CRITICAL shop: 0 of 1 healthy, 1 expected");
  });

  test("a deleted token is reported, and nothing is resolved until it works again", async () => {
    await using server = await startServer();
    await server.register("shop", "critical");
    await server.pass(21);
    await server.write(`DELETE acl/token/${READER_ID}`);
    await server.register("shop", "passing");
    const texts = (await server.pass(120)).join("\n");
    expect(texts).toMatch(/^UNKNOWN .*Services.*: .*ACL not found/m);
    expect(texts).not.toMatch(/RESOLVED|GONE/);

    await server.createToken();
    expect((await server.pass(100)).at(-1)).toMatch(/no open problems.*RESOLVED shop/s);
  });

  test("a blind sender stops its heartbeat, and is a problem in status", async () => {
    await using server = await startServer(`${OPS} heartbeat_url = "http://${HOST}/beat"`);
    const countBeats = (): number =>
      server.receiver.requests.filter(({ path }) => path === "/beat").length;
    await server.write(`DELETE acl/token/${READER_ID}`);
    await server.pass(130);
    expect(countBeats()).toBe(1);
    const { exitCode, text } = await server.run("status", AS_ROOT);
    expect(text).toMatch(/Notifications warning .*\n.* s1 cannot see the cluster.*ACL not found/);
    expect(exitCode).toBe(1);

    await server.createToken();
    expect(await server.pass(70)).toEqual([
      expect.stringMatching(
        /^.*no open problems.*\nRESOLVED Servers, .*: visible again, after 3 min$/,
      ),
    ]);
    expect(countBeats()).toBe(2);
    expect(await server.run("status", AS_ROOT)).toMatchObject({ exitCode: 0 });
  });

  test("a topic that all receivers ignore does not make the sender blind", async () => {
    const ops = receiverBlock("ops", 'ignore = ["services"]');
    await using server = await startServer(`${ops} heartbeat_url = "http://${HOST}/beat"`);
    await server.write("PUT acl/policy", {
      Name: "deny",
      Rules: 'service "a" { policy = "deny" }',
    });
    await server.write(`PUT acl/token/${READER_ID}`, {
      Policies: [{ Name: "s" }, { Name: "deny" }],
    });
    await server.pass(60);
    expect(server.receiver.requests.filter(({ path }) => path === "/beat")).toHaveLength(2);
  });

  test("a token that sees only some services resolves none of the hidden ones", async () => {
    await using server = await startServer();
    await server.register("shop", "critical");
    await server.pass(21);
    const Rules = 'service "shop" { policy = "deny" }';
    await server.write("PUT acl/policy", { Name: "deny", Rules });
    await server.write(`PUT acl/token/${READER_ID}`, {
      Policies: [{ Name: "s" }, { Name: "deny" }],
    });
    const texts = (await server.pass(150)).join("\n");
    expect(texts).toContain("UNKNOWN Services: The token cannot see all services");
    expect(texts).not.toMatch(/RESOLVED|GONE/);
  });

  test("the heartbeat is called each minute, but only while deliveries work", async () => {
    await using server = await startServer(`${OPS} heartbeat_url = "http://${HOST}/beat"`);
    const { receiver } = server;
    const countBeats = (): number =>
      receiver.requests.filter(({ path }) => path === "/beat").length;
    await server.pass(120);
    expect(countBeats()).toBe(3);

    receiver.respond = (response) => void response.writeHead(503).end();
    await server.register("shop", "critical");
    await server.pass(130);
    expect(countBeats()).toBe(3);

    receiver.respond = (response, { path }) =>
      void response.writeHead(path === "/beat" ? 404 : 200).end();
    await server.pass(70);
    expect((await server.run("status", AS_ROOT)).text).toContain(
      `s1 cannot deliver to (heartbeat) at ${HOST}: status 404`,
    );
  });

  test("no caller can make a server call another address", async () => {
    await using server = await startServer();
    const { receiver } = server;
    expect(await server.run("notify", "test", `-token=${READER}`)).toMatchObject({
      exitCode: 1,
      text: expect.stringContaining("operator:write"),
    });
    expect(await server.run("notify", "test", AS_ROOT, "http://a/b")).toMatchObject({
      exitCode: 1,
    });
    expect(receiver.requests).toHaveLength(1);
    expect(await server.run("notify", "test", AS_ROOT)).toEqual({
      exitCode: 0,
      text: "ops: delivered by s1 (status 200)\n",
    });

    const other = `http://${HOST}/other`;
    await server.send(`PUT operator/notify/test?url=${other}`, { url: other, URL: other });
    receiver.respond = (response) => void response.writeHead(307, { location: "/other" }).end();
    expect((await server.run("notify", "test", AS_ROOT)).text).toContain(
      "status 307: redirects are not followed",
    );
    expect(new Set(receiver.requests.map(({ path }) => path))).toEqual(new Set(["/ops"]));
  });

  test("the output of a check is sent only with include_output", async () => {
    await using server = await startServer(
      `${OPS} ${receiverBlock("team", "include_output = true")}`,
    );
    await server.register("shop", "critical", { Output: "password=hunter2" });
    await server.register("shop", "critical", { Output: "password=hunter2" }, "b");
    await server.pass(21);
    await server.register("shop", "passing", {}, "b");
    expect((await server.pass(66)).join()).toContain("WARNING shop: 1 of 2 healthy");
    const leaks = server.receiver.requests.filter(({ body }) => body.includes("hunter2"));
    expect(leaks.map(({ path }) => path)).toEqual(["/team", "/team"]);
  });

  test("logs, reports and the agent's configuration show only the host of a URL", async () => {
    const url = `http://user:s3cr3t-user@${HOST}/hooks/s3cr3t-path?key=s3cr3t-query`;
    await using server = await startServer(`heartbeat_url = "${url}"
      receiver "ops" { url = "${url}" format = "wecom" header { X-Key = ["s3cr3t-header"] } }`);
    server.receiver.respond = (response, { path, headers }) =>
      void response.end(JSON.stringify({ errcode: 1, errmsg: [path, headers["x-key"]].join(" ") }));
    await server.pass(60);

    const shown = [
      (await server.run("notify", "test", AS_ROOT)).text,
      (await server.run("status", AS_ROOT)).text,
      await server.configure('receiver "ops" { url = "http:/s3cr3t\\n" }').catch(String),
    ];
    // `rollcall debug` collects the log, and the responses of these endpoints.
    for (const path of ["agent/self", "agent/metrics", "agent/members", "operator/reports"]) {
      shown.push((await server.send(`GET ${path}`)).body);
    }
    const all = [...shown, ...server.lines].join("\n");
    expect(all).toContain(
      `host=${HOST} error="status 200: error 1: /hooks/hidden?key=hidden hidden"`,
    );
    expect(all).not.toContain("s3cr3t");
    expect(all).not.toContain(READER);
  });
});
