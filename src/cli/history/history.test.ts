/** `rollcall history`, `undo` and `kv restore -recurse`, against a real server in virtual time. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { kvs } from "../../server/endpoints/testkit.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted, startCommandFixture } from "../testkit.ts";
import { formatDifference, linesOf } from "../output/difference.ts";

async function start({ hasMesh = false } = {}) {
  const fixture = await startCommandFixture({ hasMesh });
  const { platform } = fixture;
  /** @param input standard input, for a value or the confirmation */
  const run = async (line: string, input: string | Buffer = "") => {
    const { host, output } = createTestHost(platform, {
      readLine: () => Promise.resolve(input.toString()),
      readStdin: () => Promise.resolve(Buffer.from(input)),
    });
    const exitCode = await runCli(line.split(" "), host);
    return { exitCode, output: output.stdout + output.stderr };
  };
  const lastIndex = async (): Promise<string> =>
    /^\d+/m.exec((await run("history -limit=1")).output)?.[0] ?? "";
  return { fixture, run, lastIndex, [Symbol.asyncDispose]: () => fixture[Symbol.asyncDispose]() };
}

test("history prints each difference, also of values that were replaced since", async () => {
  await using lab = await start();
  await lab.run("kv put app/a -", "one\ntwo");
  await lab.run("kv put -flags=18446744073709551615 app/a -", "one\n\u001b[2J\u009b");
  const index = await lab.lastIndex();
  await lab.run("kv put app/a -", Buffer.from([0xff, 0x1b]));
  for (const verb of ["set", "delete"] as const) {
    const { body } = kvs(verb, "app/\u001b[2J", { Value: Buffer.from("x") });
    await lab.fixture.delegate.call("KVS.Apply", body);
  }
  await lab.run("kv put other x");
  const { output } = await lab.run("history -diff app/");
  expect(output.replaceAll(/\d{4}-\S+Z/g, "TIME")).toMatchInlineSnapshot(`
    "Index  Time                  Kind  Action   Name           Author   Details
    7      TIME  key   deleted  app/\\u001b[2J  from n1
      - x
    6      TIME  key   created  app/\\u001b[2J  from n1
      + x
    5      TIME  key   changed  app/a          from n1
      - (flags 18446744073709551615)
      - one
      - \\u001b[2J\\u009b
      + (2 bytes of binary data)
      + ff1b
    4      TIME  key   changed  app/a          from n1
      + (flags 18446744073709551615)
        one
      - two
      + \\u001b[2J\\u009b
    3      TIME  key   created  app/a          from n1
      + one
      + two

    History from n1 since TIME
    "
  `);
  expect((await lab.run(`history -diff -request=${index}`)).output).toContain(
    "  - two\n  + \\u001b",
  );
  const json = await lab.run("history -diff -format=json -limit=3 app/");
  expect(json.output).toContain('"Flags": 18446744073709551615');
  expect(JSON.parse(json.output)).toMatchObject({ Changes: { length: 3 } });
});

test.each(["\u001b", "\n", "\u00a0"])("history and undo read a key with %j", async (character) => {
  await using lab = await start();
  for (const value of ["old", "new"]) {
    const { body } = kvs("set", `app/${character}`, { Value: Buffer.from(value) });
    await lab.fixture.delegate.call("KVS.Apply", body);
  }
  expect((await lab.run("history -diff")).output).toContain("  - old\n  + new\n");
  expect(await lab.run(`undo -yes ${await lab.lastIndex()}`)).toMatchObject({ exitCode: 0 });
  expect((await lab.run("history -diff -limit=1")).output).toContain("  - new\n  + old\n");
});

test("history lists a config entry with a control character, which no URL can name", async () => {
  await using lab = await start({ hasMesh: true });
  await lab.run("config write -", JSON.stringify({ Kind: "service-defaults", Name: "a\u0001" }));
  expect((await lab.run("history -diff")).output).toContain("(the new value is unknown)");
});

test("history and undo print the difference of an intention", async () => {
  await using lab = await start({ hasMesh: true });
  const entry = (action: string): string =>
    JSON.stringify({
      Kind: "service-intentions",
      Name: "db",
      Sources: [{ Name: "web", Action: action }],
    });
  for (const action of ["allow", "deny"]) await lab.run("config write -", entry(action));
  const history = await lab.run("history -diff -limit=1 -service=db");
  expect(history.output).toMatch(
    /web: allow → deny\n[^]*- +"Action": "allow",\n +\+ +"Action": "deny",\n/,
  );
  const { output } = await lab.run(`undo -yes -values ${await lab.lastIndex()}`);
  expect(output.replaceAll(/request \d+/g, "request N")).toMatchInlineSnapshot(`
    "Restore intention db
            {
              "Name": "web",
      -       "Action": "deny",
      +       "Action": "allow",
              "Type": "consul"
            }
        ...

    This reverts 1 change from request N.
    Success! Reverted 1 change from request N
    "
  `);
});

const page = (changes: object): { status: number; body: string } => ({
  status: 200,
  body: JSON.stringify({ Server: "s1", Since: "2026-01-01T00:00:00Z", ...changes }),
});

test("history does not present the token of an agent's sync as the author", async () => {
  const Author = { AccessorID: "a", Description: "owner", Source: "n1", IsCallerUnknown: true };
  const Changes = [{ Index: 3, Kind: "service", Action: "deleted", Name: "orders", Author }];
  const { stdout } = await runScripted({ args: ["history"], responses: [page({ Changes })] });
  expect(stdout).toContain("orders  unknown (n1 synced with token owner)");
});

test("history passes its filters, follows empty pages, and prints the gaps of all pages", async () => {
  const gap = { FromIndex: 5, ToIndex: 7, Kinds: ["key"], Reason: "disk full" };
  const first = { FromIndex: 0, ToIndex: 2, To: "2026-01-01T00:00:00.5Z", Reason: "start" };
  const row = { Index: 3, Kind: "key", Action: "deleted", Name: "a/", Count: 70 };
  const { stdout, requests } = await runScripted({
    args: "history -since=2h -until=1h -kind=key -service=web -author=x -limit=2 -stale a/".split(
      " ",
    ),
    responses: [page({ Gaps: [first, gap], Next: "c1" }), page({ Server: "s2", Changes: [row] })],
  });
  expect(requests[1]?.request).toBe(
    "GET /v1/history?author=x&before=c1&kind=key&limit=2&prefix=a%2F&service=web&since=2h&stale=&until=1h",
  );
  expect(stdout).toMatchInlineSnapshot(`
    "Index  Time  Kind  Action   Name           Author  Details
    3      -     key   deleted  a/* (70 keys)  -

    History from s1, s2 since 2026-01-01T00:00:00Z
    Gap from index 5 (-) to 7 (-), key: disk full
    "
  `);
});

test.each([
  ["history", page({ Server: "" }), "has no history"],
  ["history purge a", { status: 404, body: "" }, "The agent doesn't support purging keys"],
  ["undo 5", page({ Server: "" }), "has no history"],
  ["undo 5x", page({}), "INDEX must be an index"],
  ["kv restore -recurse a/", page({}), "no deletion under a/"],
])("%s fails", async (line, response, expected) => {
  const { exitCode, stderr } = await runScripted({ args: line.split(" "), responses: [response] });
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(expected)]);
});

test.each([
  ["", "history purge", 1],
  ["yes", "history purge", 0],
  ["", "history purge -yes", 0],
])("in a terminal, with the answer %j, %s exits with %d", async (stdin, line, exitCode) => {
  const args = [...line.split(" "), "-datacenter=dc2"];
  const responses = [page({ Purged: ["s1"] }), page({})];
  const result = await runScripted({ args, stdin, hasTerminal: true, responses });
  expect([result.exitCode, result.requests.length]).toEqual([exitCode, 2 - 2 * exitCode]);
  expect(result.stdout.includes("datacenter dc2")).toBe(!line.includes("-yes"));
});

test.each([
  [[], "The Raft logs still have past values. Server s2 doesn't"],
  [["s2"], "Not purged: s2."],
])("beside older servers, a purge only deletes the history: %j", async (Missing, error) => {
  const refusal = { status: 500, body: "Server s2 doesn't support purging keys" };
  const responses = [page({ Purged: ["s1"], Missing }), refusal];
  expect(await runScripted({ args: ["history", "purge"], responses })).toMatchObject({
    exitCode: 1,
    stdout: "Purged the history on s1\n",
    stderr: expect.stringContaining(error),
  });
});

test("a purge waits for a slow server without starting again", async () => {
  const responses = ["purging", "purging", "purged"].map((Status) =>
    page({ Servers: [{ Name: "s1", Status }] }),
  );
  const { exitCode, requests } = await runScripted({ args: ["history", "purge", "a"], responses });
  const methods = requests.map(({ request }) => request.slice(0, 3));
  expect([exitCode, methods]).toEqual([0, ["PUT", "GET", "GET"]]);
});

test("undo writes only after the confirmation", async () => {
  await using lab = await start();
  await lab.run("kv put -flags=7 a old");
  await lab.run("kv put a new");
  const index = await lab.lastIndex();
  const declined = await lab.run(`undo -values ${index}`, "y");
  expect(declined).toMatchInlineSnapshot(`
    {
      "exitCode": 1,
      "output": "Restore key a
      - new
      + (flags 7)
      + old

    This reverts 1 change from request 4.
    Type "yes" to continue: 
    Nothing was changed.
    ",
    }
  `);
  expect((await lab.run("kv get a")).output).toBe("new\n");
  expect((await lab.run(`undo ${index}`, "yes")).exitCode).toBe(0);
  expect((await lab.run("kv get a")).output).toBe("old\n");
  expect(await lab.run(`undo ${index}`)).toEqual({
    exitCode: 0,
    output: `Request ${index} has nothing left to undo.\n`,
  });
});

test("undo says what it has skipped, and kv restore goes further back", async () => {
  await using lab = await start();
  for (const value of ["good", "bad"]) await lab.run(`kv put a ${value}`);
  const index = await lab.lastIndex();
  await lab.run("kv put a worse");
  expect((await lab.run(`undo -skip-changed ${index}`)).output).toBe(
    "Skip a: it is locked or has changed\nNothing was changed.\n",
  );
  await lab.run(`kv restore -index=${Number(index) - 1} a`);
  expect((await lab.run("kv get a")).output).toBe("good\n");
});

test("kv restore refuses a key whose URL is that of another key", async () => {
  await using lab = await start();
  for (const value of ["old", "new"]) await lab.run(`kv put a/b ${value}`);
  expect(await lab.run("kv restore a//b")).toEqual({
    exitCode: 1,
    output: expect.stringContaining('Use "rollcall history"') as string,
  });
  expect((await lab.run("kv get -recurse a")).output).toBe("a/b:new\n");
});

test("a difference has only the size and a hash of large binary values", () => {
  const [before, after] = [0xfe, 0xff].map((byte) => linesOf(Buffer.alloc(500_000, byte)));
  expect(formatDifference(before ?? [], after ?? [])).toMatch(
    /^ {2}- (\(500000 bytes of binary data, SHA-256 \w{64}\))\n {2}\+ (?!\1).*\n$/,
  );
});

test("undo refuses a key that JSON cannot name", async () => {
  await using lab = await start();
  for (const verb of ["set", "delete"] as const) {
    await lab.fixture.delegate.call("KVS.Apply", kvs(verb, "a\udcff").body);
  }
  expect((await lab.run(`undo -yes ${await lab.lastIndex()}`)).output).toContain("not valid UTF-8");
});

test("kv restore -recurse reverts the last deletion, and nothing else", async () => {
  await using lab = await start();
  const names = Array.from({ length: 100 }, (_, at) => `shop/${at}`);
  for (const key of [...names, "shop/gone", "shopping"]) {
    await lab.fixture.delegate.call("KVS.Apply", kvs("set", key, { Value: Buffer.from(key) }).body);
  }
  await lab.run("kv delete shop/gone");
  await lab.run("kv delete -recurse shop");
  await lab.run("kv put shop/7 later");
  expect(await lab.run("kv restore -recurse -yes shop/")).toEqual({
    exitCode: 1,
    output: expect.stringMatching(
      /key shop\/7 was changed later\. Nothing .* -skip-changed/,
    ) as string,
  });
  expect((await lab.run("kv restore -recurse -skip-changed -yes shop/")).output).toMatch(
    /^Skip shop\/7: [^]*Reverted 99 changes/m,
  );
  const expected = names.toSorted().map((key) => `${key}:${key === "shop/7" ? "later" : key}\n`);
  expect((await lab.run("kv get -recurse shop")).output).toBe(expected.join(""));
});

test.each([10, 70])(
  "kv restore -recurse finds a transaction that has deleted %i keys, and written another",
  async (count) => {
    await using lab = await start();
    const { delegate } = lab.fixture;
    await lab.run("kv put t/earlier x");
    await lab.run("kv delete -recurse t/");
    const names = Array.from({ length: count }, (_, at) => `t/${at}`);
    for (const key of names) await delegate.call("KVS.Apply", kvs("set", key).body);
    const Ops = [kvs("delete-tree", "t/"), kvs("set", "t/new")].map(({ body: { Op, DirEnt } }) => ({
      KV: { Verb: Op, DirEnt, HasEmptyResult: false },
      Node: null,
      Service: null,
      Check: null,
    }));
    await delegate.call("Txn.Apply", { Datacenter: "dc1", Ops });
    expect((await lab.run("kv restore -recurse -yes t/")).exitCode).toBe(0);
    expect((await lab.run("kv get -keys t/")).output).toBe(`${names.toSorted().join("\n")}\n`);
  },
);

test.each([
  ["has expired", 15_000, 1],
  ["still exists", 1000, 0],
])(
  "kv restore writes the last lasting value of a key whose value with a TTL %s",
  async (_, waitMs, exitCode) => {
    await using lab = await start();
    for (const value of ["red", "green"]) await lab.run(`kv put color ${value}`);
    const { body } = kvs("set", "color", { Value: Buffer.from("blue") });
    await lab.fixture.delegate.call("KVS.ApplyExpiring", { ...body, TtlMs: 10_000 });
    await lab.fixture.platform.clock.run(waitMs);
    expect((await lab.run("kv get color")).exitCode).toBe(exitCode);
    expect((await lab.run("kv restore color")).exitCode).toBe(0);
    expect((await lab.run("kv get color")).output).toBe("green\n");
  },
);

test("a difference removes and adds the lines that make one text of the other", () => {
  const lines = fc.array(fc.constantFrom("a", "b", "c", ""), { maxLength: 20 });
  fc.assert(
    fc.property(lines, lines, (before, after) => {
      const printed = formatDifference(before, after).split("\n");
      const marked = (mark: string): string[] =>
        printed.filter((line) => line[2] === mark).map((line) => line.slice(4));
      expect([...before, ...marked("+")].toSorted()).toEqual([...after, ...marked("-")].toSorted());
      expect(printed.length > 1).toBe(JSON.stringify(before) !== JSON.stringify(after));
    }),
  );
});

test.each([
  { inserted: 250, removed: 0, added: 250 },
  { inserted: 2001, removed: 3, added: 2004 },
])("a difference of $inserted inserted lines has $removed removed lines", (expected) => {
  const before = ["a", "b", "c"];
  const inserted = Array.from({ length: expected.inserted }, () => "new");
  const printed = formatDifference(before, [...inserted, ...before]);
  expect(printed.match(/^ {2}-/gm) ?? []).toHaveLength(expected.removed);
  expect(printed.match(/^ {2}\+/gm)).toHaveLength(expected.added);
});
