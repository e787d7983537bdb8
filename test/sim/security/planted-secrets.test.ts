/**
 * Plants a secret in a key, in a token and in checks, in a cluster from `secure init`. Each secret
 * may appear only in the places that "Where secrets appear" in SECURITY.md lists.
 *
 * @module-tag ci
 */
import { createHash } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROUTES } from "../../../src/http/routes/routes.ts";
import { findSecrets, plantSecrets, SECRETS, type PlantedCluster } from "./planted-secrets.ts";

let cluster: PlantedCluster;
beforeAll(async () => {
  cluster = await plantSecrets();
}, 60_000);
afterAll(() => cluster[Symbol.asyncDispose]());

/** The values for the parameter of a route: everything that has or uses a secret. */
const NAMES = [
  "",
  "orders",
  "search",
  "db",
  "db-1",
  "app-1",
  "any",
  "db/execute",
  "db/explain",
  "config/orders/password",
];
/** These routes are large or endless. The debug bundle and `readStream` cover those with data. */
const SKIPPED = /^\/v1\/(?:openapi|watch\/|agent\/monitor|agent\/metrics\/stream)|^\/debug\//;

/** Sends a GET request to every route, and returns the secrets in the responses by path. */
async function readAllRoutes(token: string): Promise<Record<string, string>> {
  const paths = ROUTES.filter(
    ({ operations, path }) => operations.has("GET") && !SKIPPED.test(path),
  )
    .flatMap(({ prefix, parameter }) => (parameter ? NAMES : [""]).map((name) => prefix + name))
    .concat("/v1/health/service/db?cached", "/v1/health/service/db?explain", "/v1/history?values")
    .concat("/v1/kv/?recurse", "/v1/kv/config/orders/password?versions");

  const texts: Record<string, string> = {};
  for (const path of paths) {
    texts[path] = (await cluster.client.call(`GET ${path}`, undefined, token)).body;
  }
  const get = [{ Check: { Verb: "get", Check: { Node: "db-1", CheckID: "db:http" } } }];
  const write = { KV: { Verb: "set", Key: "scratch" } };
  texts["txn"] = (await cluster.client.call("PUT /v1/txn", get, token)).body;
  texts["txn with a write"] = (
    await cluster.client.call("PUT /v1/txn", [write, ...get], token)
  ).body;
  texts["watch"] = await cluster.readStream("/v1/watch/service/db", token);

  for (const name of ["/v1/health/service/db", "txn", "watch"]) {
    expect(texts[name]).toContain("db:http");
  }
  expect(texts["txn with a write"]).toContain(token === "" ? "Permission denied" : "db:http");
  expect(texts["/v1/health/service/search"]).toContain("200 OK");
  expect(texts["/v1/health/service/orders"]).toContain("run-version");
  return findSecrets(texts);
}

test("no route shows a secret without a token", async () => {
  expect(await readAllRoutes("")).toEqual({});
});

test("no route shows a secret to a token that reads everything except the key", async () => {
  expect(await readAllRoutes(cluster.readerToken)).toEqual({});
});

test("a token that can write an external check reads its definition", async () => {
  for (const path of ["health/checks/db", "health/state/any", "health/service/db?cached"]) {
    const { body } = await cluster.client.call(`GET /v1/${path}`, undefined, cluster.root);
    expect(body).toContain(cluster.externalUrl);
  }
});

test("a token that can write one of two external checks reads only that definition", async () => {
  const { client, root, externalUrl } = cluster;
  const Check = { Name: "node", Definition: { HTTP: externalUrl } };
  await client.call(
    "PUT /v1/catalog/register",
    { Node: "db-2", Address: "10.0.0.98", Check },
    root,
  );

  // This token can write all services, but no node.
  const { body } = await client.call("GET /v1/health/state/any", undefined, SECRETS.token);
  const checks = JSON.parse(body) as { Node: string; Definition: { HTTP?: string } }[];
  const urls = checks.flatMap(({ Node, Definition: { HTTP } }) => (HTTP ? [[Node, HTTP]] : []));
  expect(Object.fromEntries(urls)).toEqual({
    "db-1": externalUrl,
    "db-2": "http://***@10.0.0.99/health?***",
  });
});

test("a definition with hidden credentials can't replace the real one", async () => {
  const { client, root, readerToken, externalUrl } = cluster;
  const read = async (token: string) => {
    const { body } = await client.call("GET /v1/health/checks/db", undefined, token);
    return (JSON.parse(body) as [{ Definition: Record<string, unknown> }])[0];
  };
  const [hidden, real] = [await read(readerToken), await read(root)];
  const write = async (Check: object) => [
    await client.call(
      "PUT /v1/catalog/register",
      { Node: "db-1", SkipNodeUpdate: true, Check },
      root,
    ),
    await client.call("PUT /v1/txn", [{ Check: { Verb: "set", Check } }], root),
  ];

  for (const field of ["HTTP", "Header", "Body", "ScriptArgs"]) {
    const Definition = { ...real.Definition, [field]: hidden.Definition[field] };
    const refusal = { status: 400, body: expect.stringContaining(`Definition.${field}`) };
    expect(await write({ ...real, Definition })).toMatchObject([refusal, refusal]);
  }
  expect(await write(real)).toMatchObject([{ status: 200 }, { status: 200 }]);
  expect((await read(root)).Definition["HTTP"]).toBe(externalUrl);
});

test("DNS shows no secret", async () => {
  const answers = await cluster.lookUp(
    "orders.service",
    "search.service",
    "db.service",
    "db.query",
    "db-1.node",
  );
  expect(Object.values(answers).join()).toContain("external-node=true");
  expect(findSecrets(answers)).toEqual({});
});

test("an administrator's commands print a secret only on request", async () => {
  const outputs = await cluster.runAll([
    "status",
    "status -format=json",
    "health orders",
    "health search",
    "health db",
    "members -detailed",
    "info",
    "catalog nodes -detailed",
    "catalog services -tags",
    "usage service orders",
    "usage key config/orders/",
    "history",
    "history -format=json",
    "history -diff config/",
    "kv get config/orders/password",
    "kv get -keys config/orders/",
    "kv tree",
    "kv export",
    "query list",
    "query read db",
    "acl token list",
    `acl token read -accessor-id=${cluster.accessor}`,
  ]);
  expect(findSecrets(outputs)).toEqual({
    "history -diff config/": "key",
    "kv get config/orders/password": "key",
    "kv export": "key",
    "acl token list": "token",
    [`acl token read -accessor-id=${cluster.accessor}`]: "token",
  });
});

test("logs, notifications and debug bundles have no secret", async () => {
  const texts = await cluster.readReports();
  expect(texts["notifications"]).toMatch(/search: 0 of 1 healthy/);
  expect(texts["log of the server"]).toContain("token=<hidden>");
  expect(findSecrets(texts)).toEqual({});
});

test("only the documented files have a secret", () => {
  const found = Object.keys(findSecrets(cluster.readFiles()));
  const documented =
    /^(?:server \/var\/lib\/rollcall\/(?:raft|history|backups)\/|client \/var\/lib\/rollcall\/(?:checks\/|services\/|agent-cache)|client \/state\/)/;
  expect(found.filter((path) => !documented.test(path))).toEqual([]);
  expect(found).not.toEqual([]);
});

test.each(["-by=token", "-by=subject", "-agent -by=subject"])(
  "top %s shows no secret",
  async (flags) => {
    const outputs = await cluster.recordTraffic(flags);
    expect(Object.values(outputs).join()).toMatch(/busy|orders|22222222/);
    expect(findSecrets(outputs)).toEqual({});
  },
);

test("the metadata of an instance has no hash with which to test guesses", async () => {
  const { body } = await cluster.client.call("GET /v1/health/service/orders", undefined, "");
  const settings = JSON.stringify(["password", SECRETS.key.length]) + SECRETS.key;
  expect(body).not.toContain(createHash("sha256").update(settings).digest("hex").slice(0, 12));
});

test("an app gets its settings and its own token, but not the operator's", () => {
  const text = JSON.stringify(cluster.appEnvironment);
  expect(findSecrets({ text })).toEqual({ text: "key token" });
  expect(text).not.toContain(cluster.root);
});

test("a new policy doesn't reveal a value that was moved away", async () => {
  await cluster.put("kv/app/password", SECRETS.key);
  await cluster.runAll(["kv mv app/password private/password"]);
  const SecretID = "33333333-3333-4333-8333-333333333333";
  await cluster.createToken("app", 'key_prefix "app/" { policy = "write" }', { SecretID });

  for (const path of ["kv/app/password?versions", "history?values&prefix=app/"]) {
    const read = async (token: string) =>
      (await cluster.client.call(`GET /v1/${path}`, undefined, token)).body;
    const texts = { new: await read(SecretID), administrator: await read(cluster.root) };
    expect(findSecrets(texts), path).toEqual({ administrator: "key" });
  }
});

test("commands that revert a change print no value into a pipe", async () => {
  await cluster.put("kv/ci/password", SECRETS.key);
  await cluster.runAll(["kv delete -recurse ci/"]);
  const restored = await cluster.runAll(["kv restore -recurse -yes ci/"]);

  await cluster.put("kv/ci/password", "next");
  const { body } = await cluster.client.call("GET /v1/kv/ci/password", undefined, cluster.root);
  const [{ ModifyIndex }] = JSON.parse(body) as [{ ModifyIndex: number }];
  const undone = await cluster.runAll([`undo -yes ${ModifyIndex}`]);

  const read = await cluster.runAll(["kv get ci/password"]);
  expect(findSecrets({ ...restored, ...undone, ...read })).toEqual({ "kv get ci/password": "key" });
});
