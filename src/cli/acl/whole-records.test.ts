/**
 * The history returns whole records, counts what it leaves out, and keeps the past from new
 * policies.
 */
import type { HistoryPage, KeyVersion, StateChange } from "@rollcall/client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROOT, startLab, type Lab, type Stored } from "./lab.testkit.ts";

let lab: Lab;
beforeAll(async () => void (lab = await startLab()));
afterAll(() => lab[Symbol.asyncDispose]());

const history = (query: string, token = ROOT) =>
  lab.call<HistoryPage>(`GET history?${query}`, undefined, token);
const lastChange = async (query: string, token = ROOT) =>
  (await history(`values&limit=1&${query}`, token)).Changes?.[0] as StateChange;
const previousOf = ({ Previous }: StateChange): string => atob(Previous?.Value ?? "");
const txn = (...ops: readonly object[]) => ops.map((KV) => ({ KV }));
const setKeys = (...keys: readonly string[]) =>
  lab.call("PUT txn", txn(...keys.map((Key) => ({ Verb: "set", Key, Value: btoa("v") }))));

test("a transaction writes an exact expiry time, and reads, versions and the history return it", async () => {
  const ExpiresAt = Math.floor(lab.world.agent("s1").platform.clock.wallMs()) + 8000;
  const write = { Verb: "cas", Key: "grant/a", Value: btoa("v"), ExpiresAt };
  await lab.call("PUT txn", txn(write));
  expect((await lab.send("PUT txn", txn(write))).status).toBe(409);
  expect((await lab.send("PUT txn", txn({ ...write, Verb: "delete" }))).status).toBe(409);
  expect(await lab.call("GET kv/grant/a")).toMatchObject([{ ExpiresAt }]);
  const read = await lab.call("PUT txn", txn({ Verb: "get", Key: "grant/a" }));
  expect(read).toMatchObject({ Results: [{ KV: { ExpiresAt } }] });
  expect(await lastChange("prefix=grant/")).toBeUndefined();

  await lab.call("DELETE kv/grant/?recurse");
  const deletion = await lastChange("prefix=grant/");
  expect(deletion).toMatchObject({ Action: "deleted", Previous: { ExpiresAt } });
  expect(deletion).not.toHaveProperty("Before");
  expect(await lab.call("GET kv/grant/a?versions")).toMatchObject([
    { IsDeleted: true },
    { ExpiresAt },
  ]);

  const put = `PUT kv/grant/a?cas=0&expires-at=${ExpiresAt}`;
  expect([await lab.call(put, "v"), await lab.call(put, "v")]).toEqual([true, false]);
  expect((await lab.send(put, "v", "")).status).toBe(403);
  expect(await lab.call("GET kv/grant/a")).toMatchObject([{ ExpiresAt }]);
  await lab.world.clock.run(9000);
  expect((await lab.send("GET kv/grant/a")).status).toBe(404);
});

test("counts excluded keys, but records nothing for Vault's own writes and deletions", async () => {
  await setKeys("app/a");
  const after = `after=${(await lastChange("kind=key")).Index}`;
  await setKeys("vault/a", "vault/b", "vault/c", "vault/d/1", "vault/d/2");
  await lab.call("DELETE kv/vault/c");
  expect(await history(after)).toMatchObject({ Changes: [], Omitted: [] });

  const omitted = { Reason: "excluded", Prefix: "vault/", Count: 2, Action: "deleted" };
  await lab.call("DELETE kv/vault/d/?recurse");
  expect(await history(after)).toMatchObject({ Changes: [], Omitted: [omitted] });
  expect((await history(`${after}&prefix=vault/d/`)).Omitted).toHaveLength(1);

  await lab.call("DELETE kv/?recurse");
  const { Index } = await lastChange("kind=key");
  const page = await history(`request=${Index}`);
  expect(page).toMatchObject({ Changes: [{ Name: "app/a" }], Omitted: [{ ...omitted, Index }] });
  expect((await history(`request=${Index}&prefix=app/`)).Omitted).toEqual([]);
});

test("counts hidden keys only in a request that the token sees, and equally for every prefix", async () => {
  const rules =
    'key_prefix "old/" { policy = "write" } key_prefix "old/secret/" { policy = "deny" }';
  const token = await lab.tokenWith("old", rules);
  await setKeys("old/open/a", "old/secret/a", "old/secret/b");
  await lab.call("DELETE kv/old/?recurse");
  const { Index } = await lastChange("kind=key");
  const omittedFor = async (query: string) => (await history(query, token)).Omitted;
  expect(await omittedFor(`request=${Index}`)).toEqual([
    { Index, Reason: "permission", Prefix: "", Count: 2, Action: "deleted" },
  ]);
  for (const prefix of ["old/open/", "old/secret/a", "old/secret/x"]) {
    expect(await omittedFor(`request=${Index}&prefix=${prefix}`)).toEqual([]);
  }
  expect(await omittedFor("kind=key")).toEqual([]);
});

test("the next page of a request follows the permissions and the purges of its own time", async () => {
  const token = await lab.tokenWith("pages", 'key_prefix "pages/b" { policy = "write" }');
  await setKeys("pages/a", "pages/b1", "pages/b2");
  await lab.call("DELETE kv/pages/?recurse");
  const query = `values&limit=1&request=${(await lastChange("kind=key")).Index}`;
  const second = `${query}&before=${(await history(query)).Next}`;
  expect((await history(second, token)).Changes).toMatchObject([{ Name: "pages/b2" }]);
  expect((await history(second)).Changes).toMatchObject([{ Name: "pages/b1", Previous: {} }]);

  expect(await lab.run(["history purge", "-yes", "pages/b1"])).toMatchObject([{ exitCode: 0 }]);
  expect((await history(second)).Changes?.[0]).not.toHaveProperty("Previous");
});

test("restores an intention with its ID, metadata and times", async () => {
  const intention = {
    SourceName: "web",
    DestinationName: "db",
    Action: "deny",
    Meta: { owner: "team" },
  };
  const { ID } = await lab.call("POST connect/intentions", intention);
  const read = async () => ({
    ...(await lab.call(`GET connect/intentions/${ID}`)),
    CreateIndex: 0,
    ModifyIndex: 0,
  });
  const before = await read();
  await lab.call(`DELETE connect/intentions/${ID}`);
  const body = previousOf(await lastChange("kind=intention"));

  const restore = "PUT connect/intentions/restore?cas=0";
  const stranger = await lab.tokenWith("web", 'service "web" { policy = "write" }');
  expect((await lab.send(restore, body, stranger)).status).toBe(403);
  expect(await lab.call(restore, body)).toBe(true);
  expect(await read()).toEqual(before);
  expect(await lab.call(restore, body.replace('"deny"', '"allow"'))).toBe(false);
  expect((await lab.send(restore, body.replace('"db"', '"other"'))).body).toContain(
    "another destination has the ID",
  );
  // Consul's index ignores the case of IDs, so its servers would lose sight of the first intention.
  const twin = body.replace('"db"', '"other"').replace(ID, ID.toUpperCase());
  expect((await lab.send(restore, twin)).body).toContain("lower case");
});

test("records a prepared query without its token, and recreates it under its ID", async () => {
  const query = { Name: "pay", Token: ROOT, Service: { Service: "pay" } };
  const { ID } = await lab.call("POST query", query);
  await lab.send(`PUT query/${ID}`, { ...query, DNS: { TTL: "5s" } });
  const [shown] = await lab.run(["history", "-diff", "-kind=query"]);
  expect(shown?.stdout).toMatch(/\+ +"TTL": "5s"/);
  expect(shown?.stdout).not.toMatch(new RegExp(`${ROOT}|- +"Token"`));

  expect((await lab.send(`DELETE query/${ID}?cas=1`)).status).toBe(409);
  await lab.send(`DELETE query/${ID}`);
  const deletion = await lastChange("kind=query");
  expect(deletion).toMatchObject({ Action: "deleted", Name: "pay", ID });
  expect(JSON.parse(previousOf(deletion))).toMatchObject({ ...query, Token: "<hidden>" });
  expect(await lastChange("kind=query", await lab.tokenWith("none", ""))).toBeUndefined();

  expect((await lab.send(`PUT query/${ID}?cas=0`, query)).status).toBe(200);
  expect((await lab.send(`PUT query/${ID}?cas=0`, query)).status).toBe(409);
  expect(await lab.call(`GET query/${ID}`)).toMatchObject([query]);
});

test("only the owner of a deleted query can take its ID, which callers may still use", async () => {
  const ownerOf = (name: string) => lab.tokenWith(name, `query "${name}" { policy = "write" }`);
  const [owner, other] = [await ownerOf("orders"), await ownerOf("other")];
  const queryOf = (Name: string) => ({ Name, Service: { Service: Name } });
  const { ID } = await lab.call("POST query", queryOf("orders"), owner);
  await lab.send(`DELETE query/${ID}`, undefined, owner);
  await lab.send(`DELETE query/${(await lab.call("POST query", queryOf("other"))).ID}`);

  const restore = async (id: string, name: string, token: string) =>
    (await lab.send(`PUT query/${id}?cas=0`, queryOf(name), token)).status;
  const unknownId = "22222222-2222-4222-8222-222222222222";
  expect(await restore(ID, "other", other)).toBe(403);
  expect(await restore(unknownId, "other", other)).toBe(403);
  expect(await restore(ID, "orders", owner)).toBe(200);
  expect(await restore(unknownId, "other", ROOT)).toBe(200);
});

test("a new or edited policy reveals no old value of any kind, but a new token of an old policy does", async () => {
  const rules = `key_prefix "team/" { policy = "write" } query "team" { policy = "write" }
    service "team" { policy = "write" intentions = "write" } acl = "read"`;
  await lab.tokenWith("early", rules);
  await lab.call("PUT kv/team/password", "hunter2");
  await lab.call("DELETE kv/team/password");
  await lab.call("PUT config", { Kind: "service-defaults", Name: "team" });
  await lab.call("DELETE config/service-defaults/team");
  await lab.call("PUT connect/intentions/exact?source=a&destination=team", { Action: "allow" });
  await lab.call("DELETE connect/intentions/exact?source=a&destination=team");
  const query = await lab.call("POST query", { Name: "team", Service: { Service: "team" } });
  await lab.send(`DELETE query/${query.ID}`);
  await lab.call(`DELETE acl/role/${(await lab.call("PUT acl/role", { Name: "team" })).ID}`);

  const filters = ["kind=key", "kind=config-entry", "kind=intention", "kind=query", "prefix=role/"];
  const seenBy = async (token: string): Promise<unknown[]> => {
    const seen: unknown[] = [];
    for (const filter of filters) {
      const { Withheld, Previous } = await lastChange(filter, token);
      seen.push(Previous ? "value" : Withheld);
    }
    const versions = await lab.call<KeyVersion[]>(
      "GET kv/team/password?versions",
      undefined,
      token,
    );
    return [...seen, versions.map((one) => one.HasWithheldEarlier ?? atob(one.Value ?? ""))];
  };
  const shown = [...filters.map(() => "value"), ["", "hunter2"]];
  const withheld = [...filters.map(() => "newer-policy"), [true]];

  const rotated = (await lab.call("PUT acl/token", { Policies: [{ Name: "early" }] })).SecretID;
  const late = await lab.tokenWith("late", rules);
  expect(await seenBy(rotated)).toEqual(shown);
  expect(await seenBy(late)).toEqual(withheld);
  expect(await seenBy(await lab.tokenWith("admin", rules.replace('"read"', '"write"')))).toEqual(
    shown,
  );
  const [diff] = await lab.run(["history", `-token=${late}`, "-diff", "team/"]);
  expect(diff?.stdout).toContain("created or edited after this change; a token with acl:write");

  const early = await lab.call<Stored>("GET acl/policy/name/early");
  await lab.call(`PUT acl/policy/${early.ID}`, { Name: "early", Rules: `${rules}\n` });
  expect(await seenBy(rotated)).toEqual(withheld);

  await lab.call("PUT kv/team/password", "one");
  await lab.call("PUT kv/team/password", "two");
  expect(previousOf(await lastChange("kind=key", late))).toBe("one");
});
