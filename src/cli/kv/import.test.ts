import { expect, test } from "vitest";
import { runScripted, startCommandFixture } from "../testkit.ts";

const entriesOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ key: `k${1000 + at}`, flags: at, value: "dg==" }));
const linesOf = (entries: readonly { readonly key: string }[]): string =>
  entries.map(({ key }) => `Imported: ${key}\n`).join("");

const WRITTEN = { status: 200, body: '{"Results":[],"Errors":null}' };
const importScripted = (count: number, responses: readonly (typeof WRITTEN)[]) =>
  runScripted({ args: ["kv", "import", "-"], stdin: JSON.stringify(entriesOf(count)), responses });

test.each([128, 1280])("imports %i keys in transactions of 64", async (count) => {
  const responses = Array.from({ length: count / 64 }, () => WRITTEN);
  const { stdout, requests } = await importScripted(count, responses);
  expect(stdout).toBe(linesOf(entriesOf(count)));
  expect(requests.map(({ request }) => request)).toEqual(responses.map(() => "PUT /v1/txn"));
});

test("stops at the key that made an agent refuse a transaction", async () => {
  const { exitCode, stdout, stderr } = await importScripted(100, [
    WRITTEN,
    { status: 409, body: '{"Errors":[{"OpIndex":1,"What":"Permission denied"}]}' },
    { status: 200, body: "true" },
    { status: 403, body: "Permission denied" },
  ]);
  expect([exitCode, stdout]).toEqual([1, linesOf(entriesOf(65))]);
  expect(stderr).toContain("Error! Failed writing data for key k1065: ");
});

test("doesn't repeat a transaction that may have taken effect", async () => {
  const lost = { status: 500, body: "leadership lost while committing log" };
  const { exitCode, stdout, stderr, requests } = await importScripted(100, [lost]);
  expect([exitCode, stdout, requests.length]).toEqual([1, "", 1]);
  expect(stderr).toContain("Error! Failed writing data for keys k1000 to k1063: ");
});

test.each([{ key: "/a" }, { key: "a\u0007" }, { value: "!!" }])(
  "stores exactly the keys before the invalid entry %j",
  async (invalid) => {
    await using fixture = await startCommandFixture();
    const entries = entriesOf(100).map((one, at) => (at === 70 ? { ...one, ...invalid } : one));
    expect(await fixture.run("kv", "import", JSON.stringify(entries)).exitCode).toBe(1);
    const exporting = fixture.run("kv", "export");
    await exporting.exitCode;
    expect(JSON.parse(exporting.stdout())).toEqual(entries.slice(0, 70));
  },
);
