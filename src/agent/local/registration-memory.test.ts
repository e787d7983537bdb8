import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";

test("a full agent refuses new registrations, but accepts repeated ones, and new ones after a deregistration", async () => {
  // The pool has 1.3 MB, and each record needs 0.5 MB.
  await using agent = await startTestAgent("limits { memory_max_bytes = 16777216 }");
  const put = (path: string, body: object = {}) =>
    agent.send({ method: "PUT", path: `/v1/agent/${path}`, body: JSON.stringify(body) });
  const check = { TTL: "1m", Notes: "x".repeat(250_000) };
  const register = async (Name: string) =>
    (await put("service/register", { Name, Check: check })).status;
  const statuses = [
    await register("a"),
    await register("b"),
    await register("c"),
    await register("a"),
  ];
  expect(statuses).toEqual([200, 200, 507, 200]);
  expect(await put("check/register", { Name: "d", ...check })).toMatchObject({
    status: 507,
    body: expect.stringMatching(/Raise limits\.memory_max_bytes.*\(limit: memory_local\)/),
  });
  await put("service/deregister/b");
  expect(await register("c")).toBe(200);
});

test("services without checks count, too", async () => {
  await using agent = await startTestAgent("limits { memory_max_bytes = 16777216 }");
  const Meta = Object.fromEntries(
    Array.from({ length: 60 }, (_, at) => [`key${at}`, "x".repeat(500)]),
  );
  const statuses: number[] = [];
  for (let count = 0; count < 30; count += 1) {
    const body = JSON.stringify({ Name: `s${count}`, Meta });
    statuses.push(
      (await agent.send({ method: "PUT", path: "/v1/agent/service/register", body })).status,
    );
  }
  expect([...new Set(statuses)]).toEqual([200, 507]);
});
