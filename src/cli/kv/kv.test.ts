/**
 * `rollcall kv` with keys whose paths agents redirect to other keys. Consul 1.8.7 reads, and does
 * not write, the other key.
 */
import { expect, test } from "vitest";
import { kvs } from "../../server/endpoints/testkit.ts";
import { startCommandFixture, type CommandFixture } from "../testkit.ts";
import { treeLines } from "./tree.ts";

async function run({ run: start }: CommandFixture, ...args: readonly string[]) {
  const running = start(...args);
  const exitCode = await running.exitCode;
  return { exitCode, output: running.stdout() + running.stderr() };
}

/** Writes the keys, each with its name as the value. */
async function write({ delegate }: CommandFixture, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    await delegate.call("KVS.Apply", kvs("set", key, { Value: Buffer.from(key) }).body);
  }
}

async function keysOf(fixture: CommandFixture): Promise<readonly string[]> {
  const { output } = await run(fixture, "kv", "get", "-keys", "-separator=");
  return output.split("\n").slice(0, -1);
}

test.each([
  ["a//b", "a/b"],
  ["a/../b", "b"],
  ["a/./b", "a/b"],
  ["a/b/..", "a"],
])("writes, reads and deletes %s, not %s", async (key, other) => {
  await using fixture = await startCommandFixture();
  await write(fixture, [other]);
  expect(await run(fixture, "kv", "get", key)).toEqual({
    exitCode: 1,
    output: `Error! No key exists at: ${key}\n`,
  });
  expect(await run(fixture, "kv", "put", "-flags=18446744073709551615", key, "new")).toEqual({
    exitCode: 0,
    output: `Success! Data written to: ${key}\n`,
  });
  expect((await run(fixture, "kv", "get", key)).output).toBe("new\n");
  expect((await run(fixture, "kv", "get", "-detailed", key)).output).toMatch(
    /^Flags +18446744073709551615$/m,
  );
  expect((await run(fixture, "kv", "get", other)).output).toBe(`${other}\n`);
  expect(await run(fixture, "kv", "delete", key)).toEqual({
    exitCode: 0,
    output: `Success! Deleted key: ${key}\n`,
  });
  expect(await keysOf(fixture)).toEqual([other]);
});

test("lists, exports and deletes only the keys with the given prefix", async () => {
  await using fixture = await startCommandFixture();
  await write(fixture, ["/app/x", "a/b", "a//b", "a//c/1", "a//c/2", "app/x"]);
  expect((await run(fixture, "kv", "get", "-keys", "a//")).output).toBe("a//b\na//c/\n");
  expect((await run(fixture, "kv", "get", "-keys", "-separator=", "a//c")).output).toBe(
    "a//c/1\na//c/2\n",
  );
  expect((await run(fixture, "kv", "get", "-recurse", "a//c")).output).toBe(
    "a//c/1:a//c/1\na//c/2:a//c/2\n",
  );
  expect((await run(fixture, "kv", "export", "a//b")).output).toContain('"key": "a//b"');
  expect((await run(fixture, "kv", "delete", "-recurse", "a//c")).exitCode).toBe(0);
  expect(await keysOf(fixture)).toEqual(["/app/x", "a//b", "a/b", "app/x"]);
  // Like in Consul, the first slash is not part of the key.
  expect((await run(fixture, "kv", "delete", "-recurse", "//app")).exitCode).toBe(0);
  expect(await keysOf(fixture)).toEqual(["a//b", "a/b", "app/x"]);
  expect((await run(fixture, "kv", "delete", "-recurse", "/app")).exitCode).toBe(0);
  expect(await keysOf(fixture)).toEqual(["a//b", "a/b"]);
});

test("reports a failed check-and-set, and an invalid session", async () => {
  await using fixture = await startCommandFixture();
  await write(fixture, ["a//b"]);
  expect(await run(fixture, "kv", "put", "-cas", "-modify-index=1", "a//b", "x")).toEqual({
    exitCode: 1,
    output: "Error! Did not write to a//b: CAS failed\n",
  });
  expect(await run(fixture, "kv", "delete", "-cas", "-modify-index=1", "a//b")).toEqual({
    exitCode: 1,
    output: "Error! Did not delete key a//b: CAS failed\n",
  });
  const session = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";
  const locked = await run(fixture, "kv", "put", "-acquire", `-session=${session}`, "a//b", "x");
  expect(locked).toEqual({
    exitCode: 1,
    output: `Error! Failed writing data: Unexpected response code: 409 (invalid session "${session}")\n`,
  });
  expect((await run(fixture, "kv", "get", "a//b")).output).toBe("a//b\n");
});

test("lock refuses such a key", async () => {
  await using fixture = await startCommandFixture();
  const { exitCode, output } = await run(fixture, "lock", "a//b", "work");
  expect(exitCode).toBe(1);
  expect(output).toMatch(/^Cannot wait for changes to a\/.*b: the HTTP API does not support this/);
  expect(fixture.calls).toEqual([]);
});

test.each([
  ["-type=key", "-key=a//b", ["a//b"]],
  ["-type=key", "-key=/a/b", ["a/b"]],
  ["-type=keyprefix", "-prefix=a//", ["a//b", "a//c"]],
])("watch %s %s prints only these keys", async (type, given, expected) => {
  await using fixture = await startCommandFixture();
  await write(fixture, ["/a/b", "a/b", "a//b", "a//c"]);
  const { output } = await run(fixture, "watch", type, given);
  const found = JSON.parse(output) as { readonly Key: string } | readonly { Key: string }[];
  expect([found].flat().map(({ Key }) => Key)).toEqual(expected);
});

test("kv import writes below the path in -prefix", async () => {
  await using fixture = await startCommandFixture();
  const entries = JSON.stringify([{ key: "app/port", flags: 0, value: "ODA=" }]);
  const { output } = await run(fixture, "kv", "import", "-prefix=restored/", entries);
  expect(output).toBe("Imported: restored/app/port\n");
  expect(await keysOf(fixture)).toEqual(["restored/app/port"]);
});

test("cp and mv transfer any number of keys, and replace none without -force", async () => {
  await using fixture = await startCommandFixture();
  const names = Array.from({ length: 70 }, (_, at) => `app/${String(at).padStart(2, "0")}`);
  await write(fixture, [...names, "application"]);
  expect(await run(fixture, "kv", "cp", "-recurse", "app/", "copy/")).toEqual({
    exitCode: 0,
    output: "Success! Copied 70 keys to: copy/\n",
  });
  expect(await run(fixture, "kv", "diff", "app/", "copy/")).toEqual({ exitCode: 0, output: "" });
  await write(fixture, ["copy/07", "app/zz"]);
  await run(fixture, "kv", "delete", "copy/08");
  await run(fixture, "kv", "put", "copy/new", "1");
  expect(await run(fixture, "kv", "diff", "app/", "copy/")).toEqual({
    exitCode: 2,
    output: "~ 07\n- 08\n+ new\n- zz\n",
  });
  expect(await run(fixture, "kv", "mv", "-recurse", "app/", "copy/")).toEqual({
    exitCode: 1,
    output:
      "Error! Cannot move app/: copy/07 already exists. Nothing was changed. Use -force to replace.\n",
  });
  expect((await run(fixture, "kv", "mv", "-recurse", "-force", "app/", "copy/")).output).toContain(
    "Success! Moved 71 keys to: copy/\n",
  );
  expect(await keysOf(fixture)).toEqual([
    "application",
    ...names.map((name) => name.replace("app", "copy")),
    "copy/new",
    "copy/zz",
  ]);
  expect((await run(fixture, "kv", "mv", "copy/new", "a//b")).exitCode).toBe(0);
  expect((await run(fixture, "kv", "get", "a//b")).output).toBe("1\n");
});

test.each([
  [["kv", "mv", "-recurse", "a/", "a/b/"], "one of the prefixes contains the other"],
  [["kv", "cp", "a", "a"], "the source and the target are the same"],
  [["kv", "mv", "a"], "Missing SOURCE or TARGET"],
  [["kv", "mv", "ghost", "b"], "no key exists at: ghost"],
  [["kv", "restore", "ghost"], "no such version of ghost."],
])("%j fails", async (args, expected) => {
  await using fixture = await startCommandFixture();
  await write(fixture, ["a", "a/1"]);
  const { exitCode, output } = await run(fixture, ...args);
  expect([exitCode, output]).toEqual([1, expect.stringContaining(expected)]);
  expect(await keysOf(fixture)).toEqual(["a", "a/1"]);
});

test("mv keeps the value that another client writes at the same time", async () => {
  await using fixture = await startCommandFixture();
  await write(fixture, ["a"]);
  let isChanged = false;
  fixture.fault = (method) => {
    if (method === "Txn.Apply" && !isChanged) {
      isChanged = true;
      void fixture.delegate.call("KVS.Apply", kvs("set", "a", { Value: Buffer.from("new") }).body);
    }
    return undefined;
  };
  expect((await run(fixture, "kv", "mv", "a", "b")).exitCode).toBe(0);
  expect(isChanged).toBe(true);
  expect((await run(fixture, "kv", "get", "b")).output).toBe("new\n");
  expect(await keysOf(fixture)).toEqual(["b"]);
});

test("restores the previous version, a chosen one, and a deleted key", async () => {
  await using fixture = await startCommandFixture();
  for (const value of ["1", "2", "3"]) await run(fixture, "kv", "put", "a", value);
  const restored = async (...flags: readonly string[]) => {
    const { exitCode, output } = await run(fixture, "kv", "restore", ...flags, "a");
    expect([exitCode, output]).toEqual([0, expect.stringMatching(/^Success! Restored/)]);
    return (await run(fixture, "kv", "get", "a")).output;
  };
  expect(await restored()).toBe("2\n");
  await run(fixture, "kv", "delete", "a");
  const { output } = await run(fixture, "kv", "restore", "-list", "a");
  const rows = output.split("\n").map((row) => row.split(/ +/));
  expect(rows.map((row) => row[2])).toEqual(["Bytes", "deleted", "1", "1", "1", "1", undefined]);
  expect(await restored()).toBe("2\n");
  expect(await restored(`-index=${rows[5]?.[0]}`)).toBe("1\n");
});

test.each([
  ["", Infinity, ["a", "b/", "  1", "  c/", "    2", "    3", "b2"]],
  ["", 1, ["a", "b/ (3)", "b2"]],
  ["b/c", Infinity, ["b/", "  c/", "    2", "    3"]],
])("prints the tree of %j with %d levels", async (prefix, depth, expected) => {
  const keys = ["a", "b/1", "b/c/2", "b/c/3", "b2"].filter((key) => key.startsWith(prefix));
  const lines: string[] = [];
  for await (const line of treeLines(keys, prefix, depth)) lines.push(line);
  expect(lines).toEqual(expected);
});
