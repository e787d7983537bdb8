/** Writes that the leader of three servers receives before an earlier one is committed. */
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  startWorld,
  type SimWorld,
  type SimAgent,
} from "../../../src/agent/simulation/world.testkit.ts";

type Request = readonly [method: string, path: string, body?: object];

let cluster: SimWorld;
let leader: SimAgent;

beforeEach(async () => {
  cluster = await startWorld("s1 s2 s3", { hcl: "connect { enabled = true }" });
  leader = await cluster.leader();
  await cluster.clock.run(5000);
});
afterEach(() => cluster[Symbol.asyncDispose]());

/** Sends the requests in this order, in the same instant. */
async function send(...requests: readonly Request[]) {
  const { clock } = cluster;
  const pending = [];
  for (const [method, path, body] of requests) {
    pending.push(leader.request(`${method} /v1/${path}`, body));
    await clock.settle();
  }
  return clock.until(Promise.all(pending));
}
async function call(...request: Request) {
  const [response] = await send(request);
  return JSON.parse(response?.body ?? "") as { readonly ID: string };
}

test("an update does not restore a prepared query that is being deleted", async () => {
  const query = { Name: "q", Service: { Service: "web" } };
  const { ID } = await call("POST", "query", query);
  await send(["DELETE", `query/${ID}`], ["PUT", `query/${ID}`, query]);
  expect(await call("GET", "query")).toEqual([]);
});

test("a repeated transaction observes a lock delay that has started since its first attempt", async () => {
  const a = await call("PUT", "session/create", {});
  const b = await call("PUT", "session/create", {});
  const ops = [
    { KV: { Verb: "get-or-empty", Key: "g" } },
    { KV: { Verb: "lock", Key: "l", Session: b.ID } },
  ];
  const [, txn, acquire] = await send(
    ["PUT", "kv/g"],
    ["PUT", "txn", ops],
    ["PUT", `kv/l?acquire=${a.ID}`],
    ["PUT", `session/destroy/${a.ID}`],
  );
  expect(acquire?.body).toBe("true");
  expect(txn?.body).toContain("due to lock delay");
});

test("two requests can write the same new intention", async () => {
  const put: Request = [
    "PUT",
    "connect/intentions/exact?source=a&destination=b",
    { Action: "deny" },
  ];
  expect(await send(put, put)).toMatchObject([{ status: 200 }, { status: 200 }]);
});
