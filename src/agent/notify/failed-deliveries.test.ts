/** What a complete server does while a receiver hangs or refuses its messages, in virtual time. */
import { expect, test } from "vitest";
import { AS_ROOT, HOST, OPS, receiverBlock, startServer } from "./server.testkit.ts";

test("a receiver that hangs is retried with growing pauses, and delays no other", async () => {
  await using server = await startServer(`${OPS} ${receiverBlock("team")}`);
  const { receiver } = server;
  receiver.take("/team");
  receiver.respond = (response, { path }) => void (path === "/team" && response.end());
  await server.register("shop", "critical");
  await server.pass(21);
  expect(receiver.take("/team")).toMatchObject([{ OpenCount: 1 }]);

  await server.register("cart", "critical", {}, "b");
  await server.pass(21);
  expect(receiver.take("/team")).toMatchObject([{ OpenCount: 2 }]);
  await server.pass(235);
  const times = receiver.requests.filter(({ path }) => path === "/ops").map(({ atMs }) => atMs);
  // Each interval consists of the 10 s of an attempt, and a pause.
  const intervals = times.slice(2).map((atMs, i) => Math.round((atMs - times[i + 1]!) / 1000));
  expect(intervals).toEqual([20, 30, 50, 70, 70]);

  const { text } = await server.run("status", AS_ROOT);
  expect(text).toContain("Notifications warning   s1 sends to ops, team");
  expect(text).toContain(`s1 cannot deliver to ops at ${HOST}: no response within 10 s`);
  const failures = /notify\.failed_deliveries","Value":(\d+),"Labels":\{"receiver":"ops"/;
  const countFailures = async () =>
    failures.exec((await server.send("GET agent/metrics")).body.replaceAll(/\s/g, ""))?.[1];
  expect(await countFailures()).toBe("6");

  await server.register("shop", "passing");
  await server.pass(66);
  receiver.respond = (response) => void response.end();
  const newest = (await server.pass(90)).at(-1);
  expect(newest).toContain("CRITICAL cart");
  expect(newest).toContain(
    "RESOLVED shop: 1 of 1 healthy. Not delivered earlier: shop: 0 of 1 healthy. Check: ready, after 6 min",
  );
  expect(await countFailures()).toBe("0");
});

test("a problem that opens and ends while deliveries fail is sent once, with its own age", async () => {
  await using server = await startServer();
  server.receiver.respond = (response) => void response.writeHead(503).end();
  await server.register("shop", "critical");
  await server.pass(60);
  await server.write("PUT catalog/deregister", { Node: "a" });
  await server.pass(600);
  expect(server.lines.join("\n")).toMatch(/Failed to deliver .* problems=services\/shop/);

  server.receiver.respond = (response) => void response.end();
  expect(await server.pass(200)).toEqual([
    `Rollcall dc1: no open problems (from s1)
GONE shop: no instances are registered. Not delivered earlier: shop: 0 of 1 healthy. Check: ready, after 2 min`,
  ]);
});

test("an error in a response with status 200 is a failure", async () => {
  await using server = await startServer(receiverBlock("chat", 'format = "dingtalk"'));
  server.receiver.respond = (response) =>
    void response.end('{"errcode":310000,"errmsg":"keywords not in content"}');
  expect(await server.run("notify", "test", AS_ROOT)).toEqual({
    exitCode: 1,
    text: "chat: not delivered by s1: status 200: error 310000: keywords not in content\n",
  });
});

test.each([
  ["slack", 400],
  ["json", 413],
])("names fewer problems after a %s receiver has answered %i", async (format, status) => {
  const ui = 'ui_url = "https://rollcall.ops.example.com/ui/"';
  await using server = await startServer(`${receiverBlock("ops", `format = "${format}"`)} ${ui}`);
  const accepted: string[] = [];
  server.receiver.respond = (response, { body }) => {
    if (body.length <= 2000) accepted.push(body);
    response.writeHead(body.length <= 2000 ? 200 : status).end();
  };
  for (let at = 0; at < 20; at += 1) {
    await server.register(`checkout-service-${at}`, "critical", {}, `n${at}`);
  }

  await server.pass(90);
  expect(accepted).toEqual([expect.stringMatching(/20 open.*CRITICAL checkout.*and 1\d more/)]);
});

test("still names the worst problem after a receiver has answered 400", async () => {
  await using server = await startServer(receiverBlock("ops", 'format = "slack"'));
  const bodies: string[] = [];
  server.receiver.respond = (response, { body }) => {
    response.writeHead(bodies.push(body) === 1 ? 400 : 200).end();
  };
  await server.register("checkout", "critical", {}, "n0");

  await server.pass(90);
  expect(bodies.slice(1)).toEqual([expect.stringContaining("CRITICAL checkout")]);
});
