import { expect, test } from "vitest";
import { loadConfig, loadDefinitions } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

async function warningsOf(files: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const platform = await platformWithFiles(files);
  return (await loadConfig({ argv: ["-dev", "-config-dir=/etc"], platform })).warnings;
}

test.each([
  ["a.json", '{"check": {"name": "a", "ttl": "1s"}, "check": {"name": "b", "ttl": "1s"}}', "check"],
  ["a.json", '{"acl": {"default_policy": "deny", "default_policy": "allow"}}', "default_policy"],
  ["a.json", '{"Domain": "a", "domain": "b"}', "domain"],
  ["a.hcl", 'acl { default_policy = "deny" default_policy = "allow" }', "default_policy"],
  ["a.hcl", '{"domain": "a", "domain": "b"}', "domain"],
])("warns about a repeated key in %s: %s", async (name, text, key) => {
  expect(await warningsOf({ [`/etc/${name}`]: text })).toEqual([
    `/etc/${name} has the key "${key}" more than once: only the last value applies`,
  ]);
});

test.each([
  ['services = [{ name = "web" }, { id = "web", name = "db" }]', 'service has the ID "web"'],
  ['checks = [{ name = "a" }, { id = "a", name = "b" }]', 'check has the ID "a"'],
  ['check { id = "a" } service { name = "web" check { id = "a" } }', 'check has the ID "a"'],
  [
    'services = [{ name = "web-sidecar-proxy" }, { name = "web", connect { sidecar_service {} } }]',
    'service has the ID "web-sidecar-proxy"',
  ],
])("warns about a repeated ID in %s", async (text, warning) => {
  expect(await warningsOf({ "/etc/a.hcl": text })).toEqual([expect.stringContaining(warning)]);
});

test("warns about an ID in two files, also when they are read for `services register`", async () => {
  const files = {
    "/etc/a.hcl": 'service { name = "web" }',
    "/etc/b.hcl": 'service { name = "web" }',
  };
  const expected = [expect.stringContaining('service has the ID "web"')];
  expect(await warningsOf(files)).toEqual(expected);
  const { disk } = await platformWithFiles(files);
  expect((await loadDefinitions(["/etc"], disk)).warnings).toEqual(expected);
});

test("accepts repeated lists, and a key that a later file overrides", async () => {
  const first = 'domain = "a" services { name = "a" } services { name = "b" }';
  expect(await warningsOf({ "/etc/a.hcl": first, "/etc/b.hcl": 'domain = "b"' })).toEqual([]);
});

test.each([
  [
    'acl { default_policy = "allow" }',
    'acl_default_policy = "deny"',
    { acl: { defaultPolicy: "deny" } },
  ],
  ['acl { tokens { default = "a" } }', 'acl_token = "b"', { tokens: { default: "b" } }],
  [
    "tls { defaults { verify_incoming = false } }",
    "verify_incoming = true",
    { tls: { rpc: { verifyIncoming: true }, https: { verifyIncoming: true } } },
  ],
])("a later file overrides %s also with the older name: %s", async (first, second, expected) => {
  const platform = await platformWithFiles({ "/etc/a.hcl": first, "/etc/b.hcl": second });
  const { config } = await loadConfig({ argv: ["-dev", "-config-dir=/etc"], platform });
  expect(config).toMatchObject(expected);
});
