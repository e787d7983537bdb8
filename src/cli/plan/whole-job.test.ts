/** Undo, restore, copy and move do the whole job, or exit with 1 and name the rest. */
import { expect, test } from "vitest";
import { connectPlanner } from "../../embed/connect-planner.ts";
import type { CliHost } from "../base/command.ts";
import { startPlanLab } from "./testkit.ts";

const TERMINAL = { terminalSize: () => ({ columns: 80, rows: 24 }) };
const BACKUP = "dc1-20261222T100000Z-40-aaaaaaaa.snap";
const ALL_BUT_SECRET =
  'key_prefix "" { policy = "write" } key_prefix "old/secret/" { policy = "deny" }';
const CHECK_HISTORY =
  'Look for deletions during the undo with "rollcall history", and delete any restored record that should not exist.\n';
const failure = (pattern: RegExp) => ({
  exitCode: 1,
  output: expect.stringMatching(pattern) as string,
});

test("kv restore -recurse restores what it can, and names the keys that only a backup has", async () => {
  await using lab = await startPlanLab();
  for (const key of ["vault/core/keyring", "app/a"]) await lab.put(key, 1);
  await lab.call("DELETE", "kv/?recurse");

  const missing = /Left out:\n {2}the request also deleted 1 key under vault\/.*\n.*backup restore/;
  for (const _ of ["first", "again"]) {
    expect(await lab.run("kv restore -recurse -yes ")).toEqual(failure(missing));
    expect(await lab.read()).toEqual({ "app/a": "1" });
  }
});

test("an undo that the ACLs have filtered exits with 1", async () => {
  await using lab = await startPlanLab();
  const token = await lab.createToken(ALL_BUT_SECRET);
  for (const key of ["old/a", "old/secret/b"]) await lab.put(key, 1);
  await lab.call("DELETE", "kv/old/?recurse");

  const line = `undo -yes ${await lab.lastIndex()}`;
  expect(await lab.run(line, { token })).toEqual(failure(/1 key that the token can't read/));
  expect((await lab.run(line)).exitCode).toBe(0);
  expect(await lab.read()).toEqual({ "old/a": "1", "old/secret/b": "1" });
});

test("kv restore -recurse takes the latest deletion that has not been reverted", async () => {
  await using lab = await startPlanLab();
  for (const key of ["shop/old/promo", "shop/c", "shop/d"]) await lab.put(key, 1);
  await lab.call("DELETE", "kv/shop/old/?recurse");
  await lab.call("PUT", "txn", [{ KV: { Verb: "delete", Key: "shop/c" } }]);
  await lab.call("DELETE", "kv/shop/d");
  await lab.put("shop/d", 1);

  expect((await lab.run("kv restore -recurse -yes shop/")).exitCode).toBe(0);
  expect(await lab.read()).toEqual({ "shop/c": "1", "shop/d": "1" });
});

test("kv restore -recurse reverts all transactions of a large deletion, and no others", async () => {
  await using lab = await startPlanLab();
  const names = Array.from({ length: 260 }, (_, at) => `shop/${at % 2}/${at}`);
  const runAll = async (Verb: string, keys: readonly string[]): Promise<void> => {
    const operations = keys.map((Key) => ({ KV: { Verb, Key } }));
    while (operations.length > 0) await lab.call("PUT", "txn", operations.splice(0, 128));
  };
  await runAll("set", names);
  await runAll("delete", names.splice(0, 70));
  await lab.platform.clock.run(60_000);
  await runAll("delete", names.splice(0, 2));
  const expected = await lab.read();
  await runAll("delete", names);

  const part = await lab.run("kv restore -recurse -yes shop/0/");
  expect(part.output).toMatch(/Success! Reverted 94 changes from 2 requests, \d+ to \d+\n$/);
  expect((await lab.run("kv restore -recurse -yes shop/")).exitCode).toBe(0);
  expect(await lab.read()).toEqual(expected);
});

test("a write is unknown if a Consul server loses its connection to the leader", async () => {
  await using lab = await startPlanLab();
  await lab.put("a", 1);
  const host: Partial<CliHost> = {
    connectPlanner: async (send, clock) =>
      connectPlanner(async (url, { body = null, ...init }) => {
        const response = await send(url, { ...init, ...(body && { body }) });
        const isWrite = typeof body === "string" && body.includes('"Value"');
        return isWrite ? new Response("rpc error making call: EOF", { status: 500 }) : response;
      }, clock),
  };

  expect(await lab.run("kv cp a b", host)).toEqual(failure(/may or may not/));
  expect(await lab.read()).toEqual({ a: "1", b: "1" });
});

/**
 * Changes the responses to those of an agent that does not report expiry times.
 *
 * @param servers if given, they do not know the operation that checks for expiry times
 */
function throughOldAgent(agent: "Consul" | "3.0.0", servers?: object): Partial<CliHost> {
  const convert = async (url: string, response: Response): Promise<Response> => {
    if (agent === "Consul" && url.includes("/history")) return new Response("", { status: 404 });
    if (servers && url.includes("/members")) {
      return Response.json([{ Status: 1, Tags: { role: "consul", ...servers } }]);
    }
    const text = (await response.text()).replaceAll(/,\s*"ExpiresAt": ?\d+|"Omitted": ?\[\],/g, "");
    return new Response(text, response);
  };
  return {
    connectPlanner: async (send, clock) =>
      connectPlanner(async (url, { body = null, ...init }) => {
        const isUnknown = servers !== undefined && typeof body === "string";
        const known = isUnknown ? body.replaceAll("check-not-expiring", "other") : body;
        return convert(url, await send(url, { ...init, ...(known && { body: known }) }));
      }, clock),
  };
}

test.each(["Consul", "3.0.0"] as const)(
  "through an agent of %s, no key is moved without its expiry time",
  async (agent) => {
    await using lab = await startPlanLab();
    for (const key of ["a/grant?ttl=2h", "a/plain"]) await lab.put(key, 1);
    const before = await lab.read();

    expect(await lab.run("kv mv -recurse a/ b/", throughOldAgent(agent))).toEqual(
      failure(/a\/grant expires, but this agent/),
    );
    expect(await lab.run("kv mv a/grant b", throughOldAgent(agent, { rollcall: "3.0.0" }))).toEqual(
      failure(/may expire, but this agent/),
    );
    expect(await lab.read()).toEqual(before);
    expect((await lab.run("kv cp a/plain b", throughOldAgent(agent))).exitCode).toBe(0);
    expect((await lab.run("kv cp a/plain c", throughOldAgent(agent, {}))).exitCode).toBe(0);
  },
);

test("only a token that can read a key learns whether it expires", async () => {
  await using lab = await startPlanLab();
  await lab.put("old/secret/b?ttl=2h", 1);
  const body = JSON.stringify([{ KV: { Verb: "check-not-expiring", Key: "old/secret/b" } }]);
  const check = async (token: string) =>
    (await lab.platform.clock.until(lab.request("PUT /v1/txn", body, token))).body;

  expect(await check("root")).toContain("expires");
  expect(await check(await lab.createToken(ALL_BUT_SECRET))).toContain("Permission denied");
});

test.each(["8s", "2h"])("a key with a TTL of %s keeps its expiry time everywhere", async (ttl) => {
  await using lab = await startPlanLab();
  await lab.put(`a/grant?ttl=${ttl}&flags=7`, 1);
  const grant = (await lab.read())["a/grant"];
  expect(grant).toMatch(/^1 flags 7 until \d+$/);

  await lab.run(`snapshot save /repo/${BACKUP}`);
  await lab.run("kv cp a/grant b/grant");
  await lab.run("kv mv -recurse a/ c/");
  await lab.call("DELETE", "kv/b/?recurse");
  await lab.run("kv restore -recurse -yes b/");
  await lab.run(`backup restore -from=/repo -key=a/ ${BACKUP}`);
  expect(await lab.read()).toEqual({ "a/grant": grant, "b/grant": grant, "c/grant": grant });

  const exported = (await lab.run("kv export a/")).output.replaceAll(/\s/g, "");
  await lab.run(`kv import -prefix=d ${exported}`);
  expect((await lab.read())["d/a/grant"]).toBe(grant);
  await lab.platform.clock.run(9000);
  expect(Object.keys(await lab.read())).toHaveLength(ttl === "8s" ? 0 : 4);
});

test("kv restore gives a version its expiry time", async () => {
  await using lab = await startPlanLab();
  await lab.put("grant?ttl=2h", 1);
  const before = await lab.read();
  await lab.put("grant", 2);

  expect((await lab.run("kv restore grant")).exitCode).toBe(0);
  expect([await lab.read(), before["grant"]]).toEqual([before, expect.stringContaining("until")]);
});

test("backup restore -key keeps newer values without -force, and stays in its folder", async () => {
  await using lab = await startPlanLab();
  for (const key of ["t/lost", "t/price", "t/same", "t2/a", "tenants"]) await lab.put(key, 1);
  await lab.run(`snapshot save /repo/${BACKUP}`);
  for (const key of ["t/lost", "t2/a", "tenants"]) await lab.call("DELETE", `kv/${key}`);
  await lab.put("t/price", 2);
  const line = (flags: string) => `backup restore -from=/repo ${flags} ${BACKUP}`;

  expect(await lab.run(line("-key=t"), TERMINAL)).toEqual(
    failure(/^Restore key t\/lost\n {2}\+ 1\n[^]*Type "yes"[^]*Nothing was changed/),
  );
  expect(await lab.read()).toEqual({ "t/price": "2", "t/same": "1" });
  expect(await lab.run(line("-key=t"))).toEqual(
    failure(/Restored 1 key, .*\n {2}key t\/price exists with other content\nPass -force/),
  );
  expect(await lab.read()).toEqual({ "t/lost": "1", "t/price": "2", "t/same": "1" });
  expect((await lab.run(line("-key=t -force"))).exitCode).toBe(0);
  expect(await lab.read()).toEqual({ "t/lost": "1", "t/price": "1", "t/same": "1" });
});

test.each(["mv", "cp"])("kv %s refuses a folder that the ACLs have filtered", async (verb) => {
  await using lab = await startPlanLab();
  const token = await lab.createToken(ALL_BUT_SECRET);
  for (const key of ["old/a", "old/secret/b"]) await lab.put(key, 1);
  const line = `kv ${verb} -recurse old/ new/`;

  expect(await lab.run(line, { token })).toEqual(failure(/can't read all keys under old\//));
  const Policies = [{ Name: "anonymous" }];
  await lab.call("PUT", "acl/policy", { Name: "anonymous", Rules: ALL_BUT_SECRET });
  await lab.call("PUT", "acl/token/00000000-0000-0000-0000-000000000002", { Policies });
  expect(await lab.run(line, { token: "" })).toEqual(failure(/without a token/));
  expect(await lab.read()).toEqual({ "old/a": "1", "old/secret/b": "1" });
  expect((await lab.run(`kv ${verb} -recurse old/a new/a`, { token: "" })).exitCode).toBe(0);
});

test("kv mv checks the permissions of its last transaction before the first one", async () => {
  await using lab = await startPlanLab();
  const token = await lab.createToken(
    'key_prefix "" { policy = "write" } key "old/99" { policy = "read" }',
  );
  const sets = Array.from({ length: 100 }, (_, at) => ({ KV: { Verb: "set", Key: `old/${at}` } }));
  await lab.call("PUT", "txn", sets);
  const before = await lab.read();

  expect(await lab.run("kv mv -recurse old/ new/", { token })).toEqual(failure(/old\/99/));
  expect(await lab.read()).toEqual(before);
});

test("kv mv moves a value that is too large for a transaction, and mentions the purge", async () => {
  await using lab = await startPlanLab();
  await lab.call("PUT", "kv/a", "x".repeat(500_000));
  const { a } = await lab.read();

  expect((await lab.run("kv mv a b")).output).toMatch(/^Success! Moved 1 key[^]*history purge/);
  expect(await lab.read()).toEqual({ b: a });
});

test("kv restore does not revert its own restore without -index", async () => {
  await using lab = await startPlanLab();
  for (const value of [1, 2, 3]) await lab.put("release", value);
  const broken = await lab.lastIndex();

  expect((await lab.run("kv restore release")).exitCode).toBe(0);
  expect(await lab.run("kv restore release")).toEqual(
    failure(new RegExp(`already returned .* version ${broken}\\b.* -index`)),
  );
  expect(await lab.read()).toEqual({ release: "2" });
  expect((await lab.run(`kv restore -index=${broken} release`)).exitCode).toBe(0);
  expect(await lab.read()).toEqual({ release: "3" });
});

test.each(["undo INDEX", "kv restore -recurse db/"])(
  "%s prints values only to a terminal, or with -values",
  async (command) => {
    await using lab = await startPlanLab();
    await lab.put("db/password", 271_828);
    await lab.call("DELETE", "kv/db/?recurse");
    const line = command.replace("INDEX", String(await lab.lastIndex()));

    const { output } = await lab.run(line);
    expect([output.includes("db/password"), output.includes("271828")]).toEqual([true, false]);
    expect((await lab.run(line, TERMINAL)).output).toContain("+ 271828");
    expect((await lab.run(line.replace(/ \S+$/, " -values$&"))).output).toContain("+ 271828");
  },
);

test("kv restore changes nothing and succeeds if it has already restored a deleted key", async () => {
  await using lab = await startPlanLab();
  await lab.put("a", 1);
  await lab.call("DELETE", "kv/a");

  for (const _ of ["first", "again"]) expect((await lab.run("kv restore a")).exitCode).toBe(0);
  expect(await lab.read()).toEqual({ a: "1" });
});

test("an undo says that another client has deleted a key just before it was restored", async () => {
  await using lab = await startPlanLab();
  await lab.put("a", 1);
  await lab.call("DELETE", "kv/a");
  const host: Partial<CliHost> = {
    connectPlanner: async (send, clock) =>
      connectPlanner(async (url, init) => {
        const isWrite = typeof init.body === "string" && init.body.includes('"cas"');
        for (const method of isWrite ? ["PUT", "DELETE"] : []) await lab.send(method, "kv/a", 2);
        return send(url, init);
      }, clock),
  };

  const { exitCode, output } = await lab.run(`undo -yes ${await lab.lastIndex()}`, host);
  expect([exitCode, output.slice(output.indexOf("Error!"))]).toEqual([
    1,
    `Error! Reverted 1 of 1 change, but you need to check the result.
  another client deleted key a during the undo, and the undo brought it back
${CHECK_HISTORY}`,
  ]);
  expect(await lab.read()).toEqual({ a: "1" });
});

test("an undo says that it could not read the history after its last write", async () => {
  await using lab = await startPlanLab();
  for (const key of ["old/a", "old/b"]) await lab.put(key, 1);
  await lab.call("DELETE", "kv/old/?recurse");
  let hasWritten = false;
  const host: Partial<CliHost> = {
    connectPlanner: async (send, clock) =>
      connectPlanner(async (url, init) => {
        if (hasWritten) return new Response("No cluster leader", { status: 500 });
        hasWritten = typeof init.body === "string" && init.body.includes('"cas"');
        return send(url, init);
      }, clock),
  };

  const { exitCode, output } = await lab.run(`undo -yes ${await lab.lastIndex()}`, host);
  expect([exitCode, output.slice(output.indexOf("Error!"))]).toEqual([
    1,
    `Error! Reverted 2 of 2 changes, but you need to check the result: No cluster leader.
  the history could not be read to see whether another client deleted key old/a or 1 other record during the undo
${CHECK_HISTORY}`,
  ]);
  expect(await lab.read()).toEqual({ "old/a": "1", "old/b": "1" });
});

test.each(["write", "page of the history"])(
  "an undo whose second %s fails still names a key that another client has deleted",
  async (failing) => {
    await using lab = await startPlanLab();
    for (let at = 100; at < 300; at += 1) await lab.put(`old/${at}`, 1);
    await lab.call("DELETE", "kv/old/?recurse");
    let [hasWritten, hasFailed] = [false, false];
    const host: Partial<CliHost> = {
      connectPlanner: async (send, clock) =>
        connectPlanner(async (url, init) => {
          const isWrite = typeof init.body === "string" && init.body.includes('"cas"');
          if (hasWritten && !hasFailed && (isWrite || url.includes("before="))) {
            hasFailed = true;
            return new Response("disk error", { status: 500 });
          }
          const methods = isWrite ? ["PUT", "DELETE"] : [];
          for (const method of methods) await lab.send(method, "kv/old/100", 2);
          const hasSmallPages = hasWritten && !hasFailed && failing !== "write";
          hasWritten ||= isWrite;
          return send(hasSmallPages ? url.replace("limit=1000", "limit=1") : url, init);
        }, clock),
    };

    const result = await lab.run(`undo -yes ${await lab.lastIndex()}`, host);
    expect(result).toEqual(failure(/disk error.*\n.*deleted key old\/100 during the undo,/));
  },
);

test("kv import refuses more keys than its memory holds, before it writes any", async () => {
  const listOf = (length: number) =>
    JSON.stringify(Array.from({ length }, (_, at) => ({ key: `{a}/${at}` })));
  await using lab = await startPlanLab("", { fits: listOf(100), large: listOf(101) });
  lab.platform.host.memoryLimitBytes = 60_000;

  const refusal = failure(/101 keys, which is too many .*one prefix at a time/);
  expect(await lab.run("kv import @/repo/large")).toEqual(refusal);
  expect(await lab.read()).toEqual({});
  expect((await lab.run("kv import @/repo/fits")).exitCode).toBe(0);
});

test("the advice after a move names the datacenter whose history has the values", async () => {
  await using lab = await startPlanLab();
  await lab.put("a", 1);
  const { output } = await lab.run("kv mv -datacenter=dc1 a b");
  expect(output).toContain("rollcall history purge -datacenter=dc1 a\n");
});
