/** Each part of a document that a command reads takes effect, or the command refuses it. */
import { expect, test } from "vitest";
import { runScripted } from "./testkit.ts";

/** Runs a command line whose last word ends with the name of a file that has this text. */
async function run(line: string, text: string) {
  const [name = "unused"] = /\w+\.\w+$/.exec(line) ?? [];
  const { requests, ...result } = await runScripted({
    args: line.split(" "),
    files: { [name]: Buffer.from(text).toString("latin1") },
    responses: [{ status: 200, body: "true" }],
  });
  return { ...result, bodies: requests.map(({ body }): unknown => JSON.parse(body || "null")) };
}

const DEFAULTS = 'Kind = "service-defaults"\nName = "a"\n';
const DEFAULTS_JSON = '"Kind": "service-defaults", "Name": "a"';
const RESOLVER = 'Kind = "service-resolver"\nName = "a"\n';
const PROXY = 'Kind = "proxy-defaults"\nName = "global"\n';
const WEB = 'service { name = "web" }\n';
const CHECK = 'check { name = "up" service_id = "web" ttl = "1m" }\n';
const INTENTION = '"SourceName": "a", "DestinationName": "b", "Action": "allow"';
const intentions = (name: string, source: string): string =>
  `Kind = "service-intentions"\nName = "${name}"\nSources = [{ Name = "${source}", Action = "allow" }]\n`;

test.each([
  [
    "acl policy create -name=p -rules=@a.json",
    '{\n  "key_prefix": {"": {"policy": "read"}}\n  "key": {"secret": {"policy": "deny"}}\n}',
    "At 3:3: expected ',' or '}'",
  ],
  [
    "config write a.hcl",
    intentions("api", "web") + intentions("db", "api"),
    'At 4:1: the key "Kind" appears twice. A file can hold only one config entry',
  ],
  ["config delete -filename=a.hcl", DEFAULTS + DEFAULTS, "only one config entry"],
  ["config write a.hcl", `${DEFAULTS}kind = "service-defaults"\nname = "b"`, "'Name' is set twice"],
  ["config write a.hcl", `${DEFAULTS}Meta { a = "1" }\nMeta { a = "2" }`, "'Meta[a]' is set twice"],
  ["config write a.hcl", `${DEFAULTS}Protocol =\n`, 'At 3:1: the key "Protocol" has no value'],
  [
    "config write a.json",
    `{${DEFAULTS_JSON}}\n{${DEFAULTS_JSON}}`,
    "invalid character '{' after top-level value (line 2, column 1)",
  ],
  ["config write a.json", `{${DEFAULTS_JSON}}, "Protocol": "http"}`, "(line 1, column 42)"],
  [
    "config write a.json",
    `{${DEFAULTS_JSON},\n "Name": "b"}`,
    'the key "Name" appears twice (line 2, column 2)',
  ],
  ["config write -modify-index=7 a.hcl", DEFAULTS, "Cannot specify -modify-index without -cas"],
  ["config write a.hcl", `${DEFAULTS}Meta { build = 0123 }`, "At 3:16: 0123 has a leading zero"],
  ["config write a.hcl", `${RESOLVER}ConnectTimeout = 15`, 'Add a unit, as in "15s"'],
  ["config write a.hcl", `${PROXY}Config { id = 9007199254740993 }`, "Put it in quotes"],
  ["config write a.json", "{“Kind”: 1}", "invalid character '“' looking for beginning of object"],
  ["config write a.hcl", "Meta {\n\u00a0a = 1 }", "U+00A0, which looks like a space"],
  ["services register a.hcl", "", "a.hcl defines no service"],
  ["services deregister a.hcl", "", "a.hcl defines no service"],
  ["services deregister a.hcl", "service { port = 80 }", "has neither an ID nor a name"],
  ["services register a.hcl", CHECK, "a.hcl defines no service"],
  ["services register a.hcl", WEB + CHECK.replace("web", "wbe"), 'the "up" check'],
  ["services register a.hcl", `${WEB}check { name = "up" ttl = "1m" }`, 'the "up" check'],
  [
    "services register -meta=a=b -tag=t -port=99 -address=10.0.0.5 -id=other a.hcl",
    WEB,
    "-address, -id, -port, -tag, -meta can't be combined with a file",
  ],
  ["services register a.hcl", 'service { name = "a" port = 0443 }', "0443 has a leading zero"],
  ["services register a.hcl", 'service { name = "a" port = 80.5 }', "80.5 is not a whole number"],
  [
    "services register a.hcl",
    'service { name = "a" proxy { config { id = 9007199254740993 } } }',
    "Put it in quotes",
  ],
  ["services register a.hcl", '{"service": {"name": "a" "port": 80}}', "At 1:26: expected ','"],
  [
    "services register a.json",
    '{"Name": "web", "Port": 80}',
    'invalid config key Port (did you mean to put it in a "service" block?)',
  ],
  ["services register a.hcl", WEB + WEB, `got 'slice' (did you mean "services"?`],
  ["intention create -file a.json", `{${INTENTION}} {${INTENTION}}`, "after top-level value"],
  ["intention create -file a.json", `{${INTENTION}, "Permisions": []}`, 'field "Permisions"'],
  ["intention create -deny -file a.json", `{${INTENTION}}`, "-deny can't be combined with -file"],
  ["intention create -file", "", "Must specify at least one file"],
  ["query create a -file=a.json", '{"DNS": {}}, "Service": {}}', "after top-level value"],
  ["kv import @a.json", '[{"key": "a", "value": "", "key": "b"}]', '"key" appears twice'],
  ["connect ca set-config -config-file=a.json", '{"Config": {}, "Config": {}}', "appears twice"],
  ["acl auth-method create -name=a -type=jwt -config=@a.json", '{"a": 1, "a": 2}', "appears twice"],
  [
    "acl role create -name=r -templated-policy-file=a.hcl",
    'TemplatedPolicy "builtin/service" { Name = "a" Name = "b" }',
    '"Name" appears twice',
  ],
  [
    "acl role create -name=r -templated-policy-file=a.hcl",
    'TemplatedPolicy = "builtin/dns"',
    'expected a block, not "builtin/dns"',
  ],
])("%s refuses %j", async (line, text, message) => {
  const { exitCode, stderr, bodies } = await run(line, text);
  expect([exitCode, stderr, bodies]).toEqual([1, expect.stringContaining(message), []]);
});

const TYPED = { version: "1.10", id: "9007199254740993", on: "true" };

test.each([
  ["a.hcl", `${DEFAULTS}Meta { version = 1.10 id = 9007199254740993 on = true }`, { Meta: TYPED }],
  [
    "a.json",
    `{${DEFAULTS_JSON}, "Meta": {"version": 1.10, "id": 9007199254740993, "on": true}}`,
    { Meta: TYPED },
  ],
  ["a.hcl", `${DEFAULTS}Meta { a = 0x1F b = 1e3 }`, { Meta: { a: "0x1F", b: "1e3" } }],
  ["a.hcl", `${DEFAULTS}MaxInboundConnections = 0x10`, { MaxInboundConnections: 16 }],
  ["a.hcl", `${PROXY}Config { a = 1.50 b = .5 }`, { Config: { a: 1.5, b: 0.5 } }],
  ["a.hcl", `${RESOLVER}ConnectTimeout = 15000000000`, { ConnectTimeout: "15s" }],
  ["a.hcl", `${RESOLVER}ConnectTimeout = 1.5e10`, { ConnectTimeout: "15s" }],
  ["a.hcl", `${RESOLVER}ConnectTimeout = 31536000000000000`, { ConnectTimeout: "8760h0m0s" }],
  [
    "a.hcl",
    'Kind = "service-router" Name = "a" Routes = [{ Destination { RequestTimeout = -1 } }]',
    { Routes: [{ Destination: { RequestTimeout: "-1ns" } }] },
  ],
])("config write sends the values of %s as they are typed: %j", async (name, text, fields) => {
  expect((await run(`config write ${name}`, text)).bodies).toMatchObject([fields]);
});

test("services register registers a check beside its service, with the IDs of an agent", async () => {
  const text = `service { name = "web" check { ttl = "5s" } }\n${CHECK}`;
  expect(await run("services register a.hcl", text)).toMatchObject({
    stderr: "",
    bodies: [
      {
        Checks: [
          { CheckID: "service:web", TTL: "5s" },
          { CheckID: "up", Name: "up", TTL: "1m0s" },
        ],
      },
    ],
  });
});

test.each([
  [`${WEB}datacenter = "east"`, "ignoring agent settings: datacenter"],
  ['service { name = "web" token = "secret" }', "ignoring the token"],
])("services register warns about the unused part of %j", async (text, message) => {
  const { exitCode, stderr } = await run("services register a.hcl", text);
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining(message)]);
});

test("services deregister names the checks that don't go with its services", async () => {
  const text = `${WEB}checks = [{ name = "up" service_id = "web" ttl = "1m" }, { name = "disk" ttl = "1m" }]`;
  expect(await run("services deregister a.hcl", text)).toMatchObject({
    exitCode: 0,
    stderr: "Warning: ignoring checks that belong to no service in these files: disk\n",
  });
});
