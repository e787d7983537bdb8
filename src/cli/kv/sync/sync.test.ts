/**
 * `rollcall kv sync` against an agent in virtual time.
 *
 * @module-tag ci
 */
import { describe, expect, test, vi } from "vitest";
import { RollcallError } from "../../../errors/index.ts";
import { runScripted } from "../../testkit.ts";
import { ACLS, contentsOf, startSyncLab, type Contents } from "./testkit.ts";

const KEYS = { "app/old": "x", "app/same": "", "app/shop.yml": "name: shop\npool: 10\n" };
const FILES = { "a/new": "\xff\0", same: "", "shop.yml": "name: shop\npool: 20\n" };
const SYNCED = { "app/a/new": "\xff\0", "app/same": "", "app/shop.yml": FILES["shop.yml"] };
const PLAN =
  "+ app/a/new\n~ app/shop.yml\n- app/old\n1 to create, 1 to change, 1 to delete, 1 unchanged.\n";
const SKIP_ADVICE = "If your app can read the file anyway, exempt it with -skip-check=PATTERN.\n";
const SYNC = "kv sync -yes -prune /repo app";
const DRY_RUN = "kv sync -dry-run -prune /repo app";

const startExample = (hcl = "") => startSyncLab({ keys: KEYS, files: FILES, hcl });
const numbered = (count: number, prefix = "", value = "v"): Contents =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}k${1000 + at}`, value]));
const failure = (text: string) => ({
  exitCode: 1,
  output: expect.stringContaining(text) as string,
});
const undoOf = (output: string): string =>
  `undo -yes ${/^To revert: rollcall undo (\d+)$/m.exec(output)?.[1]}`;

describe("the usual path", () => {
  test("a watcher sees all changes at once, and one undo reverts them", async () => {
    await using lab = await startExample();
    const [last] = await lab.call<{ ModifyIndex: number }[]>("GET", "kv/app/shop.yml");
    const watching = lab.send("GET", `kv/app/?recurse&index=${last?.ModifyIndex}`);

    const { exitCode, output } = await lab.run(SYNC);
    expect(exitCode).toBe(0);
    expect(output).toContain(`${PLAN}Success! Applied 3 changes in one transaction.\n`);
    const { body } = await lab.platform.clock.until(watching);
    expect(contentsOf(JSON.parse(body) as [])).toEqual(SYNCED);

    expect((await lab.run(undoOf(output))).output).toContain("Reverted 3 changes");
    expect(await lab.readKeys()).toEqual(KEYS);
  });

  test("names the undo of a sync that only deletes", async () => {
    const keys = { "app/a": "1", "app/b": "2", "app/c": "3", "app/d": "4" };
    await using lab = await startSyncLab({ keys, files: { c: "3", d: "4" } });
    const { output } = await lab.run(SYNC);
    expect(await lab.readKeys()).toEqual({ "app/c": "3", "app/d": "4" });
    await lab.run(undoOf(output));
    expect(await lab.readKeys()).toEqual(keys);
  });

  test("names the datacenter in the undo", async () => {
    await using lab = await startExample();
    const { output } = await lab.run("kv sync -yes -datacenter=dc1 /repo app");
    expect(output).toMatch(/rollcall undo -datacenter=dc1 \d+\n$/);
  });

  test("names no undo if the history lacks the previous values", async () => {
    await using lab = await startExample("limits { kv_versions = 0 }");
    expect((await lab.run(SYNC)).output).toMatch(/one transaction\.\n$/);
  });

  test("keeps the flags of a key, and writes nothing in a second run", async () => {
    await using lab = await startExample();
    await lab.call("PUT", "kv/app/shop.yml?flags=42");
    await lab.run(SYNC);
    const entries = await lab.call("GET", "kv/?recurse");
    expect(entries).toMatchObject([{ Flags: 0 }, { Flags: 0 }, { Flags: 42 }]);

    const output = "0 to create, 0 to change, 0 to delete, 3 unchanged.\n";
    expect(await lab.run(SYNC)).toEqual({ exitCode: 0, output });
    expect(await lab.run(DRY_RUN)).toEqual({ exitCode: 0, output });
    expect(await lab.call("GET", "kv/?recurse")).toEqual(entries);
  });

  test("only counts the keys without a file, unless -prune is set", async () => {
    await using lab = await startExample();
    const { output } = await lab.run("kv sync -yes /repo app");
    expect(output).toContain("0 to delete, 1 unchanged.\nKeeping 1 key with no matching file.");
    expect(await lab.readKeys()).toEqual({ ...SYNCED, "app/old": "x" });
  });

  test.each([
    ["y", 0, SYNCED],
    ["", 1, KEYS],
    ["nay", 1, KEYS],
  ])("after the answer %j, exits with %d", async (answer, exitCode, keys) => {
    await using lab = await startExample();
    const readLine = () => Promise.resolve(answer);
    expect(await lab.run("kv sync -prune /repo app", { readLine })).toMatchObject({ exitCode });
    expect(await lab.readKeys()).toEqual(keys);
  });

  test("shows a line break that only the file has at its end", async () => {
    await using lab = await startSyncLab({ keys: { "app/a": "prod" }, files: { a: "prod\n" } });
    const { output } = await lab.run("kv sync -dry-run -values /repo app");
    expect(output).toContain("~ app/a\n    prod\n  + \n");
  });

  test("prints values only in a terminal, or with -values", async () => {
    await using lab = await startExample();
    const lines = "~ app/shop.yml\n    name: shop\n  - pool: 10\n  + pool: 20\n- app/old\n";
    const terminalSize = () => ({ columns: 80, rows: 24 });
    expect(await lab.run(DRY_RUN)).toEqual({ exitCode: 2, output: PLAN });
    expect((await lab.run(DRY_RUN, { terminalSize })).output).toContain(lines);
    expect((await lab.run("kv sync -dry-run -prune -values /repo app")).output).toContain(lines);
    expect(await lab.readKeys()).toEqual(KEYS);
  });
});

describe("the syntax check", () => {
  test("names the line of a mistake, and writes no file", async () => {
    await using lab = await startSyncLab({ files: { a: "1", "b.yml": "pool: 1\npool: 2\n" } });
    expect(await lab.run(SYNC)).toEqual({
      exitCode: 1,
      output: `Error! /repo/b.yml, line 2: the key "pool" appears twice. Nothing was written.\n${SKIP_ADVICE}`,
    });
    expect(await lab.readKeys()).toEqual({});
  });

  test.each([
    ['{\n"a": 1,\n"a": 2}', 'line 3: the key "a" appears twice'],
    ['{\n"password":hunter2secret}', "line 2: expected a value"],
  ])("refuses the JSON %j with its line, and without its values", async (text, message) => {
    await using lab = await startSyncLab({ files: { "a.json": text } });
    expect((await lab.run(SYNC)).output).toBe(
      `Error! /repo/a.json, ${message}. Nothing was written.\n${SKIP_ADVICE}`,
    );
  });

  test("exempts the files that match -skip-check, and still checks the others", async () => {
    const files = {
      "api/appsettings.json": "\xef\xbb\xbf{}",
      "appsettings.Dev.json": "{} // comment",
      "my-appsettings.json": "{",
      "templates/a/b.yml": "{{",
      "templates.yml": "{{",
    };
    await using lab = await startSyncLab({ files });
    const flags = "-skip-check=appsettings*.json -skip-check=templates/*";
    const { output } = await lab.run(`kv sync -yes ${flags} /repo app`);
    expect(output.match(/(?<=\/repo\/)[^,:]*/g)).toEqual(["my-appsettings.json", "templates.yml"]);
  });

  test("exempts a file by the path that its error shows", async () => {
    await using lab = await startSyncLab({ files: { "a.json": "{" } });
    expect((await lab.run("kv sync -yes -skip-check=/repo/a.json /repo app")).exitCode).toBe(0);
  });

  test("covers JSON, YAML and the names of -yaml, unless -no-check is set", async () => {
    const files = { "a.JSON": "a: 1", "b.yaml": "\xff", "c/data": "[", "c/metadata": "[" };
    await using lab = await startSyncLab({ files });
    const { output } = await lab.run("kv sync -yes -yaml=data /repo app");
    expect(output.match(/\/repo[^,:]*/g)).toEqual(["/repo/a.JSON", "/repo/b.yaml", "/repo/c/data"]);
    expect(await lab.run("kv sync -yes -yaml=*.conf /repo app")).toEqual(failure("-yaml takes"));
    expect(await lab.run("kv sync -yes -no-check /repo app")).toMatchObject({ exitCode: 0 });
  });

  test("escapes control characters in names, values and errors", async () => {
    const files = { "a\n\u001b": "", b: "\u001b[2J", "c.yml": '"\\e": 1\n"\\e": 2' };
    await using lab = await startSyncLab({ keys: { "app/b": "x" }, files });
    expect(await lab.run(DRY_RUN)).toEqual(failure(String.raw`the key "\u001b" appears twice`));

    await lab.platform.disk.remove("/repo/a\n\u001b");
    await lab.call("PUT", "txn", [{ KV: { Verb: "set", Key: "app/a\n\u001b" } }]);
    const { output } = await lab.run("kv sync -dry-run -prune -no-check -values /repo app");
    expect(output).toContain(String.raw`- app/a\n\u001b`);
    expect(output).toContain(String.raw`  + \u001b[2J`);
  });
});

describe("other clients", () => {
  test("of two syncs that change different keys, the later one fails", async () => {
    const keys = { "app/host": "old", "app/port": "old" };
    const files = { "a/host": "A", "a/port": "old", "b/host": "old", "b/port": "B" };
    await using lab = await startSyncLab({ keys, files });
    const readLine = async () => (await lab.start("kv sync -yes -prune /repo/b app"), "y");
    expect(await lab.run("kv sync -prune /repo/a app", { readLine })).toEqual(
      failure("changed app/port since the plan was made. Nothing was written."),
    );
    expect(await lab.readKeys()).toEqual({ "app/host": "old", "app/port": "B" });
  });

  test.each([
    ["DELETE", "app/same", 1],
    ["PUT", "app/d/.lock", 0],
    ["PUT", "apple", 0],
  ])("after %s %s during the question, exits with %d", async (method, key, exitCode) => {
    await using lab = await startExample();
    const readLine = async () => (await lab.send(method, `kv/${key}`), "y");
    expect(await lab.run("kv sync /repo app", { readLine })).toMatchObject({ exitCode });
  });

  test.each(["app/a/new", "app/shop.yml", "app/old", "app/same"])(
    "writes nothing if %s changes just before the transaction",
    async (key) => {
      await using lab = await startExample();
      lab.writeBefore("PUT /v1/txn", key);
      expect(await lab.run(SYNC)).toEqual(failure(`changed ${key} since the plan was made.`));
      expect(await lab.readKeys()).toEqual({ ...KEYS, [key]: "7" });
    },
  );

  test.each(["app/other", "app/k1129"])(
    "fails after the write if %s has changed, which the transaction could not test",
    async (key) => {
      const files = { ...numbered(130), a: "1" };
      await using lab = await startSyncLab({ keys: numbered(130, "app/"), files });
      lab.writeBefore("PUT /v1/txn", key);
      const { exitCode, output } = await lab.run(SYNC);
      expect(exitCode).toBe(1);
      expect(output).toContain(
        `Applied 1 change, but another client changed ${key} in the meantime`,
      );
      expect(output).not.toContain("Success");
    },
  );

  test.each(["app/a/new", "app/shop.yml", "app/old", "app/same", "app/other"])(
    "writes nothing if %s changes after the plan",
    async (key) => {
      await using lab = await startExample();
      const readLine = async () => (await lab.send("PUT", `kv/${key}`, 7), "y");
      expect(await lab.run("kv sync -prune /repo app", { readLine })).toEqual(
        failure(`another client changed ${key} since the plan was made. Nothing was written.`),
      );
      expect(await lab.readKeys()).toEqual({ ...KEYS, [key]: "7" });
    },
  );

  test.each(["app/shop.yml", "app/old"])("refuses if %s is locked", async (key) => {
    await using lab = await startExample();
    const { ID } = await lab.call<{ ID: string }>("PUT", "session/create", { NodeChecks: [] });
    await lab.call("PUT", `kv/${key}?acquire=${ID}`);
    expect(await lab.run(SYNC)).toEqual(failure(`${key} is locked by session ${ID}.`));
    expect(await lab.readKeys()).toEqual({ ...KEYS, [key]: "" });
  });
});

describe("large changes", () => {
  test.each([
    ["128 keys", numbered(128), 0],
    ["129 keys", numbered(129), 1],
    ["two values of 190 KiB", numbered(2, "", "v".repeat(190 * 1024)), 0],
    ["two values of 193 KiB", numbered(2, "", "v".repeat(193 * 1024)), 1],
    ["one value of 512 KiB", numbered(1, "", "v".repeat(512 * 1024)), 0],
  ])("without -batches, applies %s completely or not at all", async (_, files, exitCode) => {
    await using lab = await startSyncLab({ files });
    const text = exitCode === 0 ? "To revert" : "does not fit in one transaction";
    expect(await lab.run(SYNC)).toEqual({ ...failure(text), exitCode });
    const count = exitCode === 0 ? Object.keys(files).length : 0;
    expect(Object.keys(await lab.readKeys())).toHaveLength(count);
  });

  test("does not overwrite another change with a value that fits into no transaction", async () => {
    const value = "v".repeat(400 * 1024);
    await using lab = await startSyncLab({ files: { a: value } });
    lab.writeBefore("PUT /v1/kv/app/a", "app/a?flags=3");
    expect(await lab.run(SYNC)).toEqual(failure("changed app/a"));
    await lab.run(SYNC);
    expect(await lab.call("GET", "kv/app/a")).toMatchObject([{ Flags: 3, Value: btoa(value) }]);
  });

  test("-batches deletes last, and a second run completes an interrupted one", async () => {
    await using lab = await startSyncLab({ keys: { "app/a": "old" }, files: numbered(130) });
    const line = "kv sync -batches -prune -force /repo app";
    lab.writeBefore("PUT /v1/txn", "app/k1129");
    const { output } = await lab.run(line, { readLine: () => Promise.resolve("y") });
    expect(output).toContain("The change is not atomic: it takes 2 transactions");
    expect(output).toContain("Applied only 128 of 131 changes.");
    expect(await lab.readKeys()).toHaveProperty(["app/a"]);

    await lab.run(line, { readLine: () => Promise.resolve("y") });
    expect(await lab.readKeys()).toEqual(numbered(130, "app/"));
  });

  test("-batches stops at a value that the agent refuses", async () => {
    const hcl = "limits { kv_max_value_size = 4 }";
    await using lab = await startSyncLab({ files: { a: "1", b: "12345" }, hcl });
    const { output } = await lab.run("kv sync -yes -batches /repo app");
    expect(output).toMatch(/"app\/b" is too large.* Applied only 1 of 2 changes\.\n$/);
  });
});

describe("a lost reply", () => {
  test.each(["closes", "is silent"])("is reported if the connection %s", async (fault) => {
    await using lab = await startExample();
    const { network } = lab.platform;
    const connect = network.connect.bind(network);
    vi.spyOn(network, "connect").mockImplementationOnce(async (...args) => {
      const stream = await connect(...args);
      const push = stream.push.bind(stream);
      stream.push = (chunk: Uint8Array | null) => {
        if (chunk !== null && !Buffer.from(chunk).includes('"Results"')) return push(chunk);
        if (fault === "closes") stream.destroy();
        return true;
      };
      return stream;
    });

    expect(await lab.run(SYNC)).toEqual(failure("The changes may or may not have been applied."));
    expect(await lab.readKeys()).toEqual(SYNCED);
    expect(await lab.run(SYNC)).toEqual({ ...failure("3 unchanged"), exitCode: 0 });
  });

  test("is reported after an error of a server", async () => {
    const missing = { status: 404, body: "" };
    const { stderr, requests } = await runScripted({
      args: SYNC.split(" "),
      files: { "/repo/a": "1" },
      responses: [missing, missing, { status: 500, body: "leadership lost" }],
    });
    expect(requests[0]?.request).toMatch(/^GET \/v1\/kv\/app\/\?.*consistent/);
    expect(stderr).toContain("(leadership lost). The changes may or may not");
  });
});

describe("deletions", () => {
  test("spare a longer prefix, names with a dot, and empty folders", async () => {
    const spared = { app: "1", "apple/a": "1", "app/": "", "app/d/": "", "app/d/.lock": "1" };
    const keys = { ...spared, "app/a": "1", "app/a/b": "1", "app/x//y": "1" };
    const files = { "a/b": "1", ".git/config": "secret", "d/.env": "secret" };
    await using lab = await startSyncLab({ keys, files });
    const { output } = await lab.run("kv sync -yes -prune -force /repo app");
    expect(output).toContain("Skipping 2 files or folders starting with a dot.\n");
    expect(await lab.readKeys()).toEqual({ ...spared, "app/a/b": "1" });
  });

  test("need -force for more than half of the keys", async () => {
    await using lab = await startSyncLab({ keys: numbered(3, "app/"), files: { k1000: "new" } });
    for (const line of [SYNC, DRY_RUN]) {
      expect(await lab.run(line)).toEqual(failure("the plan deletes 2 of 3 keys."));
    }
    expect(await lab.readKeys()).toEqual(numbered(3, "app/"));
  });

  test.each([
    ["-prune -force /repo /", "-prune requires a PREFIX"],
    ["-prune -force /wrong app", "open /wrong: no such file or directory"],
    ["-prune -force /repo/same app", "not a directory"],
    ["/repo ./app", 'prefix ./app/ contains "//", "." or ".."'],
    ["/repo", "Missing DIRECTORY or PREFIX"],
    ["/repo app -dry-run", "Flags must come first"],
  ])("do not happen with %s", async (args, text) => {
    await using lab = await startExample();
    expect(await lab.run(`kv sync -yes ${args}`)).toEqual(failure(text));
    expect(await lab.readKeys()).toEqual(KEYS);
  });

  test("do not result from a file that cannot be read", async () => {
    await using lab = await startExample();
    const error = new RollcallError("disk/failed", "open a/new: permission denied");
    vi.spyOn(lab.platform.disk, "read").mockRejectedValueOnce(error);
    expect(await lab.run(SYNC)).toEqual(failure("permission denied. Nothing was written."));
    expect(await lab.readKeys()).toEqual(KEYS);
  });

  test("are refused for a key whose name is not UTF-8", async () => {
    await using lab = await startExample();
    await lab.call("PUT", "kv/app/%FF");
    expect(await lab.run(SYNC)).toEqual(failure("is not valid UTF-8"));
  });
});

describe("with ACLs", () => {
  const rule = (prefix: string, policy: string) =>
    `key_prefix "${prefix}" { policy = "${policy}" }`;
  const withToken = (line: string, token: string) => line.replace(" -", ` -token=${token} -`);

  test("a dry run needs only read permission, and the sync and its undo only write", async () => {
    await using lab = await startExample(ACLS);
    const reader = await lab.createToken(rule("app/", "read"));
    expect(await lab.run(withToken(DRY_RUN, reader))).toEqual({ exitCode: 2, output: PLAN });
    expect((await lab.run(withToken(SYNC, reader))).output).toMatch(/denied.* Nothing was written/);

    const writer = await lab.createToken(rule("app/", "write"));
    const { output } = await lab.run(withToken(SYNC, writer));
    expect(await lab.readKeys()).toEqual(SYNCED);
    await lab.run(withToken(undoOf(output), writer));
    expect(await lab.readKeys()).toEqual(KEYS);
  });

  test("refuses if keys are hidden from the token, or if it has none", async () => {
    await using lab = await startExample(ACLS);
    const token = await lab.createToken(`${rule("app/", "write")} ${rule("app/old", "deny")}`);
    for (const line of [SYNC, "kv export -dir=/new app"]) {
      expect(await lab.run(withToken(line, token))).toEqual(failure("can't read all keys"));
    }
    expect(await lab.run(DRY_RUN)).toEqual(failure("Permission denied"));
    expect(await lab.readKeys()).toEqual(KEYS);
  });
});
