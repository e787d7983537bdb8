/**
 * Behavior of the ACL commands that the transcripts do not cover: intentional differences from
 * Consul 1.8.7, and later additions.
 */
import { isDeepStrictEqual } from "node:util";
import { describe, expect, test } from "vitest";
import { COMMANDS } from "../registry.ts";
import { runScripted, type ScriptedResult } from "../testkit.ts";

const ID = "22222222-aaaa-aaaa-aaaa-000000000001";
const ok = (value: unknown) => ({ status: 200, body: JSON.stringify(value) });
const run = (command: string, ...responses: readonly unknown[]): Promise<ScriptedResult> =>
  runScripted({ args: command.split(" "), responses: responses.map(ok) });
const bodyOf = ({ requests }: ScriptedResult, index = 0): unknown =>
  JSON.parse(requests[index]?.body ?? "null");

/** Consul 1.8.7 sends the request first: a new token exists then, and its secret is unknown. */
describe("an unknown -format prevents the request", () => {
  const ARGUMENTS: Readonly<Record<string, string>> = {
    "acl auth-method create": "-name=m -type=jwt",
    "acl auth-method read": "-name=m",
    "acl auth-method update": "-name=m",
    "acl binding-rule create": "-method=m -bind-name=b",
    "acl binding-rule read": `-id=${ID}`,
    "acl binding-rule update": `-id=${ID}`,
    "acl policy create": "-name=p",
    "acl policy read": "-name=p",
    "acl policy update": "-name=p",
    "acl role create": "-name=r -service-identity=web",
    "acl role read": "-name=r",
    "acl role update": `-id=${ID}`,
    "acl templated-policy preview": "-name=builtin/dns",
    "acl templated-policy read": "-name=builtin/dns",
    "acl token clone": `-accessor-id=${ID}`,
    "acl token create": "-service-identity=web",
    "acl token read": "-self",
    "acl token update": `-accessor-id=${ID}`,
  };
  test("in all commands with this flag", async () => {
    const names = Object.keys(COMMANDS).filter((name) => name.startsWith("acl "));
    for (const name of names) {
      const command = await COMMANDS[name]?.load();
      if (command?.flags.every((flag) => flag.name !== "format") ?? true) continue;
      const { exitCode, stderr, requests } = await run(
        `${name} -format=yaml ${ARGUMENTS[name] ?? ""}`.trim(),
      );
      expect({ name, exitCode, stderr, requests }).toEqual({
        name,
        exitCode: 1,
        stderr: "Unknown format: yaml\n",
        requests: [],
      });
    }
  });
});

test.each([
  [
    `acl token update -accessor-id=${ID} -node-identity=n1`,
    'Malformed -node-identity argument: "n1"',
  ],
  [
    `acl token update -accessor-id=${ID} -append-service-identity=a:b:c`,
    'Malformed -service-identity argument: "a:b:c"',
  ],
  ["acl token create -templated-policy=builtin/node -var=web", 'Malformed -var argument: "web"'],
  [
    "acl token create -templated-policy=builtin/node -var=port:1",
    "Unknown templated policy variable: port",
  ],
  ["acl token create -var=name:web", "Cannot use -var without -templated-policy"],
  [
    "acl role create -name=r -templated-policy=x -templated-policy-file=y",
    "Cannot specify both -templated-policy and -templated-policy-file",
  ],
  [
    "acl token create -templated-policy-file=y",
    "Error reading templated policies from y: open y: no such file or directory",
  ],
  ["acl templated-policy read", "Must specify the -name parameter"],
  ["acl templated-policy preview", "Must specify either the -name or -file parameters"],
  [
    "acl auth-method create -name=m -type=jwt -config={}x",
    "Error parsing JSON configuration file: invalid character 'x' after top-level value (line 1, column 3)",
  ],
])("%s: %s", async (command, message) => {
  expect(await run(command)).toMatchObject({ exitCode: 1, stderr: `${message}\n`, requests: [] });
});

const token = {
  AccessorID: ID,
  SecretID: "s",
  Policies: [{ ID: "p1", Name: "one" }],
  Roles: [{ ID: "r1", Name: "role" }],
  ServiceIdentities: [{ ServiceName: "web" }],
  NodeIdentities: [{ NodeName: "n1", Datacenter: "dc1" }],
  TemplatedPolicies: [{ TemplateName: "builtin/service", TemplateVariables: { Name: "db" } }],
  CreateTime: "2026-01-02T03:04:05.5+01:00",
};

test("acl token update -append-policy-name keeps all permissions of a token", async () => {
  const updated = await run(
    `acl token update -accessor-id=${ID} -append-policy-name=two -append-policy-name=one`,
    token,
    token,
  );
  expect(bodyOf(updated, 1)).toMatchObject({
    ...token,
    Policies: [...token.Policies, { ID: "", Name: "two" }],
  });
});

test("acl token update replaces the permissions for which there is a flag, and keeps the others", async () => {
  const command = `acl token update -accessor-id=${ID} -policy-name=two`;
  expect(bodyOf(await run(command, token, token), 1)).toMatchObject({
    Policies: [{ ID: "", Name: "two" }],
    Roles: token.Roles,
  });
});

describe("an update changes only what its flags specify", () => {
  const { AccessorID: _id, SecretID: _secret, Roles: _roles, CreateTime: _time, ...links } = token;
  /** For each command: its selector, a full record, and flags with the field that each changes. */
  const UPDATES: Readonly<Record<string, readonly [string, object, Record<string, string>]>> = {
    "acl auth-method update": [
      "-name=m",
      {
        Name: "m",
        Type: "kubernetes",
        DisplayName: "M",
        MaxTokenTTL: "1h0m0s",
        TokenLocality: "global",
        Config: { Host: "a" },
      },
      {
        "-display-name=N": "DisplayName",
        "-max-token-ttl=2h": "MaxTokenTTL",
        "-token-locality=local": "TokenLocality",
        "-kubernetes-host=b": "Config",
        "-config={}": "Config",
      },
    ],
    "acl binding-rule update": [
      `-id=${ID}`,
      {
        ID,
        AuthMethod: "m",
        Selector: "a==b",
        BindType: "templated-policy",
        BindName: "builtin/node",
        BindVars: { Name: "a" },
      },
      {
        "-selector=": "Selector",
        "-bind-type=role": "BindType",
        "-bind-name=b": "BindName",
        "-bind-vars=name:b": "BindVars",
      },
    ],
    "acl policy update": [
      `-id=${ID}`,
      { ID, Name: "p", Rules: 'acl = "read"', Datacenters: ["dc1"] },
      { "-name=q": "Name", "-rules=": "Rules", "-valid-datacenter=dc2": "Datacenters" },
    ],
    "acl role update": [
      `-id=${ID}`,
      { ID, Name: "r", ...links },
      {
        "-name=s": "Name",
        "-policy-name=two": "Policies",
        "-service-identity=db": "ServiceIdentities",
        "-node-identity=n2:dc1": "NodeIdentities",
        "-replace-templated-policy=builtin/dns": "TemplatedPolicies",
      },
    ],
    "acl token update": [
      `-accessor-id=${ID}`,
      { ...token, Local: true, AuthMethod: "m", ExpirationTime: "2030-01-02T03:04:05Z" },
      {
        "-policy-name=two": "Policies",
        "-role-name=two": "Roles",
        "-service-identity=db": "ServiceIdentities",
        "-node-identity=n2:dc1": "NodeIdentities",
        "-replace-templated-policy=builtin/dns": "TemplatedPolicies",
        "-remove-service-identities": "ServiceIdentities",
        "-remove-node-identities": "NodeIdentities",
      },
    ],
  };

  test.each(Object.keys(COMMANDS).filter((name) => /^acl .* update$/.test(name)))(
    "%s",
    async (name) => {
      const [selector, fields, flags] = UPDATES[name] ?? expect.fail("add this command to UPDATES");
      const record = { ...fields, Description: "old" };

      for (const [flag, field] of Object.entries({ "-description=new": "Description", ...flags })) {
        const result = await run(`${name} ${selector} ${flag}`, record, record);
        const sent = bodyOf(result, 1) as Record<string, unknown>;
        const changed = Object.entries(record).filter(
          ([key, old]) => !isDeepStrictEqual(sent[key], old),
        );
        expect({ flag, changed: changed.map(([key]) => key) }).toEqual({ flag, changed: [field] });
      }
    },
  );

  test("refuses to both keep and remove identities", async () => {
    const flags = "-merge-node-identities -remove-node-identities";
    expect(await run(`acl token update -accessor-id=${ID} ${flags}`, token)).toMatchObject({
      exitCode: 1,
      stderr: "Cannot use both -merge-node-identities and -remove-node-identities\n",
    });
  });
});

test.each([
  [
    'key_prefix "" { policy = "write" }\nkey_prefx "secret/" { policy = "deny" }',
    "line 2 of the rules: key_prefx is not a resource, so this rule has no effect. Did you mean key_prefix?",
  ],
  [
    '{"service":{"db":{"policy":"write","intention":"deny"}}}',
    "line 1 of the rules: intention is not a field of service, so it has no effect. Did you mean intentions?",
  ],
  [
    'key "secret/*" { policy = "deny" }',
    'line 1 of the rules: * is not a wildcard in rules. Did you mean key_prefix "secret/"?',
  ],
  [
    "note = <<END\nx\nEND\n",
    "line 1 of the rules: Rules with this syntax cannot be checked for typos.",
  ],
])("the policy commands warn about %j, and save no ineffective denial", async (Rules, warning) => {
  const policy = ok({ ID, Name: "p", Rules });
  for (const args of [
    ["create", "-name=p", `-rules=${Rules}`],
    ["update", `-id=${ID}`, `-rules=${Rules}`],
    ["read", `-id=${ID}`, "-format=json"],
  ]) {
    const result = await runScripted({
      args: ["acl", "policy", ...args],
      responses: [policy, policy],
    });
    expect(result).toMatchObject(
      Rules.includes("deny") && args[0] !== "read"
        ? { exitCode: 1, stderr: expect.stringContaining(warning.replace(" of the rules", "")) }
        : { exitCode: 0, stderr: `Warning: ${warning}\n` },
    );
  }
});

// Consul 1.8.7 lists the service identities twice instead.
test("acl token list prints all permissions", async () => {
  const { stdout } = await run("acl token list", [token]);
  expect(stdout.split("\n")).toEqual([
    `AccessorID:       ${ID}`,
    "SecretID:         s",
    "Description:      ",
    "Local:            false",
    "Create Time:      2026-01-02 03:04:05.5 +0100 +0100",
    "Policies:",
    "   p1 - one",
    "Roles:",
    "   r1 - role",
    "Service Identities:",
    "   web (Datacenters: all)",
    "Node Identities:",
    "   n1 (Datacenter: dc1)",
    "Templated Policies:",
    "   builtin/service (Name: db, Datacenters: all)",
    "",
    "",
  ]);
});

test("acl token read -expanded prints the rules of templated policies", async () => {
  const command = `acl token read -accessor-id=${ID} -expanded`;
  const { stdout } = await run(command, { ...token, ResolvedByAgent: "n1" });
  expect(stdout).toContain(
    'Templated Policies:\n\tbuiltin/service (Name: db, Datacenters: all)\n\t\tRules:\n\t\t\tservice "db" {\n',
  );
  // An agent of Consul 1.8 ignores the parameter.
  expect(await run(command, token)).toMatchObject({ exitCode: 1, stdout: "" });
});

// Consul 1.8.7 changes the type to "service".
test("acl binding-rule update keeps the type", async () => {
  const rule = { ID, AuthMethod: "m", BindType: "role", BindName: "r" };
  const updated = await run(`acl binding-rule update -id=${ID} -description=d`, rule, rule);
  expect(bodyOf(updated, 1)).toMatchObject({ ...rule, Description: "d" });
});

test("acl binding-rule create -bind-vars sets the variables of a templated policy", async () => {
  const vars = {
    BindType: "templated-policy",
    BindName: "builtin/service",
    BindVars: { Name: "x" },
  };
  const created = await run(
    "acl binding-rule create -method=m -bind-type=templated-policy -bind-name=builtin/service -bind-vars=name:x",
    { ID, ...vars },
  );
  expect(bodyOf(created)).toMatchObject(vars);
  expect(created.stdout).toContain("BindVars:     Name: x\n");
});

test("links a token to templated policies, from flags or a file", async () => {
  const created = await run(
    "acl token create -templated-policy=builtin/service -var=name:web",
    token,
  );
  expect(bodyOf(created)).toMatchObject({
    TemplatedPolicies: [{ TemplateName: "builtin/service", TemplateVariables: { Name: "web" } }],
  });
  const files = {
    "t.hcl":
      'TemplatedPolicy "builtin/service" { Name = "a" }\nTemplatedPolicy "builtin/service" { name = "b" }\nTemplatedPolicy "builtin/dns" {}',
    "t.json":
      '{"TemplatedPolicy":{"builtin/service":[{"Name":"a"},{"Name":"b"}],"builtin/dns":{}}}',
  };
  for (const file of Object.keys(files)) {
    const args = ["acl", "role", "create", "-name=r", `-templated-policy-file=${file}`];
    const role = await runScripted({ args, files, responses: [ok({ ID })] });
    expect(bodyOf(role)).toMatchObject({
      TemplatedPolicies: [
        { TemplateName: "builtin/service", TemplateVariables: { Name: "a" } },
        { TemplateName: "builtin/service", TemplateVariables: { Name: "b" } },
        { TemplateName: "builtin/dns", TemplateVariables: {} },
      ],
    });
  }
});

test("acl bootstrap reads the secret from a file or standard input", async () => {
  for (const input of [
    { args: ["acl", "bootstrap", "secret.txt"], files: { "secret.txt": `${ID}\n` } },
    { args: ["acl", "bootstrap", "-"], stdin: `${ID}\n` },
  ]) {
    const { requests, exitCode } = await runScripted({ ...input, responses: [ok(token)] });
    expect({ requests, exitCode }).toEqual({
      exitCode: 0,
      requests: [{ request: "PUT /v1/acl/bootstrap", body: `{"BootstrapSecret":"${ID}"}\n` }],
    });
  }
});

test("a refused acl bootstrap names the reset file, with the index to write", async () => {
  const body = "Permission denied: ACL bootstrap no longer allowed (reset index: 22)";
  const { exitCode, stderr } = await runScripted({
    args: ["acl", "bootstrap"],
    responses: [{ status: 403, body }],
  });
  expect(exitCode).toBe(1);
  expect(stderr).toContain("echo 22 > DATA_DIR/acl-bootstrap-reset");
  expect(stderr.match(/reset index/g)).toHaveLength(1);
});

test("login writes the secret to a file", async () => {
  const args = "login -method=m -bearer-token-file=jwt -token-sink-file=new/token".split(" ");
  const { exitCode, stdout, disk } = await runScripted({
    args,
    files: { jwt: "x\n" },
    responses: [ok(token)],
  });
  expect([exitCode, stdout]).toEqual([0, ""]);
  expect(Buffer.from((await disk.read("new/token")) ?? []).toString()).toBe("s");
});

describe("a legacy token", () => {
  const rules = 'key "a" { policy = "read" }';
  const legacy = { AccessorID: ID, SecretID: "old", Description: "Old", Rules: rules };

  test("is printed with its rules", async () => {
    const { stdout } = await run("acl token read -self", legacy);
    expect(stdout).toMatch(/^AccessorID: .*\nRules:\nkey "a" \{ policy = "read" \}\n\n$/s);
  });

  test("keeps its rules in an update", async () => {
    const kept = await run(`acl token update -accessor-id=${ID} -policy-name=one`, legacy, legacy);
    expect(bodyOf(kept, 1)).toMatchObject(legacy);
  });
});

test.each([
  ["recovery", "agent_recovery"],
  ["dns", "dns"],
  ["config_file_service_registration", "config_file_service_registration"],
])("acl set-agent-token %s", async (type, slot) => {
  const { requests } = await run(`acl set-agent-token ${type} x`, null);
  expect(requests[0]?.request).toBe(`PUT /v1/agent/token/${slot}`);
});

describe("acl templated-policy", () => {
  const service = { TemplateName: "builtin/service", Schema: "{}", Template: "t" };
  const dns = { TemplateName: "builtin/dns", Schema: "", Template: "" };

  test("list prints the names, sorted", async () => {
    const templates = { [service.TemplateName]: service, [dns.TemplateName]: dns };
    const { stdout } = await run("acl templated-policy list", templates);
    expect(stdout).toBe("builtin/dns\nbuiltin/service\n");
    const json = await run("acl templated-policy list -format=json", templates);
    expect(JSON.parse(json.stdout)).toEqual(templates);
  });

  test("read prints the variables", async () => {
    const { stdout, requests } = await run(
      "acl templated-policy read -name=builtin/service",
      service,
    );
    expect(requests[0]?.request).toBe("GET /v1/acl/templated-policy/name/builtin/service");
    expect(stdout).toBe(
      "Name:            builtin/service\nInput variables:\n\tName: String - Required - The name of the service.\n" +
        "Example usage:\n\trollcall acl token create -templated-policy builtin/service -var name:api\n",
    );
    expect((await run("acl templated-policy read -name=builtin/dns", dns)).stdout).toBe(
      "Name:            builtin/dns\nInput variables: None\n" +
        "Example usage:\n\trollcall acl token create -templated-policy builtin/dns\n",
    );
  });

  test("preview prints the policy", async () => {
    const policy = { ID: "i", Name: "n", Description: "d", Rules: "r" };
    const command = "acl templated-policy preview -name=builtin/service -var=name:web";
    const { stdout, requests } = await run(command, policy);
    expect(requests).toEqual([
      {
        request: "POST /v1/acl/templated-policy/preview/builtin/service",
        body: '{"Name":"web"}\n',
      },
    ]);
    expect(stdout).toBe(
      "ID:           i\nName:         n\nDescription:  d\nDatacenters:  \nRules:\nr\n",
    );
  });
});
