import { expect, test } from "vitest";
import { hideNewKeys, parseEntry, StoredEntry } from "./config-entries.ts";

const pem = (content: string): string =>
  `-----BEGIN EC PRIVATE KEY-----\n${content}\n-----END EC PRIVATE KEY-----\n`;
const fields = {
  Kind: "inline-certificate",
  Name: "a",
  PrivateKey: pem("one"),
  Meta: { b: pem("two") },
};
const stored = new StoredEntry("inline-certificate", { ...fields, Hash: 1, ModifyIndex: 7 });

test("hides private keys in any field, and writes them back unchanged", () => {
  expect(stored.text()).not.toMatch(/one|two|Hash|ModifyIndex/);
  expect(parseEntry(stored.text(), stored).fields).toEqual(fields);
  expect(hideNewKeys(`a ${pem("three")}b`)).toBe("a (new private key)\nb");
});

test("hides no other field after a private key that lacks its last line", () => {
  const cut = { ...fields, PrivateKey: pem("one").slice(0, 35), Meta: { a: "shown", b: pem("x") } };
  expect(JSON.parse(hideNewKeys(JSON.stringify(cut)))).toMatchObject({
    PrivateKey: "(new private key)",
    Meta: { a: "shown" },
  });
});

test.each([
  ["a placeholder without its key", stored.text(), undefined, "Replace (hidden private key 1)"],
  ["another name", stored.text().replace('"a"', '"b"'), stored, "cannot be changed"],
  ["a trailing comma", '{"Sources": [1,]}', undefined, "not valid JSON. Fix the line"],
  ["no kind", "null", undefined, '"Kind" must be one of'],
  ["no name", '{"Kind": "tcp-route"}', undefined, 'needs a "Name"'],
])("refuses %s", (_, text, base, error) => {
  expect(() => parseEntry(text, base)).toThrow(error);
});

test("reports the conditions that keep a route from working", () => {
  const Conditions = [
    { Type: "Accepted", Status: "True", Message: "valid" },
    { Type: "Conflicted", Status: "False", Message: "no conflict" },
    { Type: "Bound", Status: "False", Message: "no gateway" },
  ];
  expect(new StoredEntry("tcp-route", { Status: { Conditions } }).problems).toEqual(["no gateway"]);
});

test.each([
  [{ Kind: "service-defaults", Name: "a", Protocol: "htp" }, 1],
  [
    { Kind: "service-defaults", Name: "a", UpstreamConfig: { Overrides: [{ Protocol: "htp" }] } },
    1,
  ],
  [{ Kind: "proxy-defaults", Config: { protocol: "htp" } }, 1],
  [{ Kind: "service-defaults", Name: "a", Protocol: "HTTP2", Meta: { protocol: "htp" } }, 0],
])("warns about the unknown protocols in %j", (entry, count) => {
  expect(parseEntry(JSON.stringify(entry)).warnings).toHaveLength(count);
});

test("keeps the IDs of intentions, or warns that it removes them", () => {
  const web = { Name: "web", Action: "allow" };
  const legacy = { ...web, LegacyID: "1", LegacyMeta: { ticket: "7" } };
  const entry = { Kind: "service-intentions", Name: "db", Sources: [legacy] };
  const base = new StoredEntry("service-intentions", entry);
  expect(parseEntry(base.text(), base)).toMatchObject({ fields: entry, keepsIds: true });

  const added = parseEntry(JSON.stringify({ ...entry, Sources: [legacy, { Name: "api" }] }), base);
  expect(added.fields).toEqual({ ...entry, Sources: [web, { Name: "api" }] });
  expect(added).toMatchObject({ keepsIds: false, warnings: [expect.stringContaining("removes")] });
});
