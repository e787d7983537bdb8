import { expect, test } from "vitest";
import { DENY_ALL, requireAccess } from "../acl/index.ts";
import { RollcallError } from "../errors/index.ts";
import { RepeatLimit } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { collectGarbage, measureHeap } from "../platform/testkit.ts";
import { parseQuery } from "./query-string.ts";
import { parseTarget } from "./target.ts";
import { startTestServer } from "./testkit.ts";

const caller = { accessor: "5e551011", authorizer: DENY_ALL };

test("logs equal denied requests once a minute, with the missing permission", async () => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({
    platform,
    handlers: {
      "KVS.Apply": ({ DirEnt }) => {
        requireAccess(caller, "key", DirEnt.Key, "write");
        return true;
      },
    },
  });
  const put = (path: string) => server.send({ method: "PUT", path, body: "x" });
  for (const path of ["/v1/kv/a?token=s1", "/v1/kv/a", "/v1/kv/b", "/v1/kv/a"]) {
    expect((await put(path)).status).toBe(403);
  }
  expect(server.lines.map(({ fields }) => fields)).toMatchObject([
    {
      method: "PUT",
      url: "/v1/kv/a?token=<hidden>",
      accessor: "5e551011",
      permission: 'key:write on "a"',
    },
    { url: "/v1/kv/b", permission: 'key:write on "b"' },
  ]);
  await platform.clock.run(60_000);
  await put("/v1/kv/a");
  expect(server.lines.slice(2).map(({ fields }) => fields)).toMatchObject([
    { url: "/v1/kv/a", omitted: 2 },
  ]);
});

test("does not log the secret in the path of a removed endpoint for legacy tokens", async () => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({ platform });
  expect((await server.send({ path: "/v1/acl/info/s3cret" })).status).toBe(404);
  expect(JSON.stringify(server.lines)).not.toContain("s3cret");
});

test.each([
  ["GET", "/v1/query/ID/execute?limit=1", "/v1/query/<hidden>/execute?limit=1"],
  ["PUT", "/v1/session/renew/ID", "/v1/session/renew/<hidden>"],
  ["PUT", "/v1/kv/slots/ID?acquire=ID", "/v1/kv/slots/<hidden>?acquire=<hidden>"],
  ["PUT", "/v1/kv/a?flags=1&release=ID", "/v1/kv/a?flags=1&release=<hidden>"],
  ["GET", "/v1/kv/_rexec/ID/job", "/v1/kv/_rexec/<hidden>/job"],
  ["GET", "/v1/kv/slots/ID", "/v1/kv/slots/<hidden>"],
  ["DELETE", "/v1/kv/slots/ID", "/v1/kv/slots/<hidden>"],
  ["GET", "/v1/watch/kv/slots/ID", "/v1/watch/kv/slots/<hidden>"],
  ["GET", "/v1/usage/key/slots/ID", "/v1/usage/key/slots/<hidden>"],
  ["GET", "/v1/history?name=slots/ID", "/v1/history?name=slots/<hidden>"],
  ["GET", "/v1/acl/explain?name=slots/ID", "/v1/acl/explain?name=slots/<hidden>"],
  ["GET", "/v1/catalog/node/ID", "/v1/catalog/node/ID"],
])("logs %s %s as %s", async (method, path, logged) => {
  const id = "8f246b77-f3e1-ff88-5b48-8ec93abf3e05";
  const platform = simPlatform({ seed: 1 });
  const handlers = {
    "KVS.Apply": () => {
      throw new RollcallError("request/bad", `invalid session "${id}"`);
    },
  };
  await using server = await startTestServer({ platform, handlers, config: { logLevel: "DEBUG" } });

  await server.send({ method, path: path.replaceAll("ID", id) });

  const urls = new Set(server.lines.map(({ fields }) => fields["url"]));
  expect([...urls]).toEqual([logged.replace("ID", id)]);
  expect(JSON.stringify(server.lines).includes(id)).toBe(logged.includes("ID"));
});

test("hides a session ID in the name of a denied key, but not the token's accessor", async () => {
  const id = "8f246b77-f3e1-ff88-5b48-8ec93abf3e05";
  const accessor = "5e551011-0000-4000-8000-000000000001";
  const text = `Permission denied: token with AccessorID '${accessor}' lacks permission 'key:write' on "slots/${id}"`;
  const handlers = {
    "KVS.Apply": () => {
      throw new RollcallError("request/forbidden", text);
    },
  };
  await using server = await startTestServer({ platform: simPlatform({ seed: 1 }), handlers });

  await server.send({ method: "DELETE", path: `/v1/kv/slots/${id}` });

  expect(JSON.stringify(server.lines)).not.toContain(id);
  expect(server.lines[0]?.fields).toMatchObject({
    error: text.replace(id, "<hidden>"),
    permission: 'key:write on "slots/<hidden>"',
  });
});

// V8 keeps the whole string in memory for each part of it.
test(
  "keeps a small part of long requests in memory: their permissions, names and tokens",
  { tags: "ci" },
  () => {
    const denied = new RepeatLimit(simPlatform({ seed: 1 }).clock);
    const stored = new Set<string>();
    const rules = {
      isRedirected: () => false,
      prefixOfName: () => undefined,
      allowUnprintable: false,
    };
    const before = measureHeap();
    for (let i = 0; i < 100; i += 1) {
      const long = "x".repeat(500_000);
      const url = `/v1/agent/service/service-number-${i}?token=the-secret-of-token-${i}&x=${long}`;
      const target = parseTarget(url, rules);
      if (target.kind !== "target") throw new Error(target.kind);
      stored.add(target.path).add(parseQuery(target.rawQuery)?.get("token") ?? "");
      denied.admit("GET", `${target.path}${long}`, long);
    }
    collectGarbage();
    expect(stored.size).toBe(200);
    expect(denied.admit()).toEqual({});
    expect(process.memoryUsage().heapUsed - before).toBeLessThan(10_000_000);
  },
);
