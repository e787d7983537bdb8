/** Commands that edit the same record at the same time keep each other's changes. */
import { generateKeyPairSync } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runScripted } from "../testkit.ts";
import { ROOT, startLab, type Lab, type Stored } from "./lab.testkit.ts";

const KEY = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });
const METHOD = { Name: "m", Type: "jwt", Config: { JWTValidationPubKeys: [KEY] } };
const RULE = { AuthMethod: "m", BindType: "role", BindName: "a" };

let lab: Lab;
beforeAll(async () => {
  lab = await startLab();
  await lab.call("PUT acl/auth-method", METHOD);
});
afterAll(() => lab[Symbol.asyncDispose]());

/** Runs a command once for each list of flags, all at once, and returns the record as JSON. */
async function editAtOnce(name: string, edits: readonly string[], path: string): Promise<string> {
  const results = await lab.run(...edits.map((flags) => [name, ...flags.split(" ")] as const));
  expect(results.map(({ exitCode, stderr }) => exitCode && stderr)).toEqual(edits.map(() => 0));
  return (await lab.send(`GET ${path}`)).body;
}

const identities = ["one", "two", "three", "four"].map((name) => `service-identity=${name}`);
test.each([
  ["query", { Name: "pay", Service: { Service: "pay" } }, "", ["-tag=one", "-failover=two"]],
  ["acl/policy", { Name: "p" }, "-id=", ["-description=one", "-name=two"]],
  ["acl/role", { Name: "r" }, "-id=", identities.map((flag) => `-${flag}`)],
  ["acl/token", {}, "-accessor-id=", identities.map((flag) => `-append-${flag}`)],
  ["acl/binding-rule", RULE, "-id=", ["-description=one", "-bind-name=two"]],
  [
    "acl/auth-method",
    { ...METHOD, Name: "n" },
    "-name=",
    ["-description=one", "-display-name=two"],
  ],
])("updates of one %s", async (path, record, selector, flags) => {
  const method = path === "query" ? "POST" : "PUT";
  const created = await lab.call<Partial<Stored>>(`${method} ${path}`, record);
  const id = created.ID ?? created.AccessorID ?? "n";
  const edits = flags.map((flag) => `${selector}${id} ${flag}`);
  const stored = await editAtOnce(`${path.replace("/", " ")} update`, edits, `${path}/${id}`);
  for (const flag of flags) expect(stored).toContain(`"${flag.split("=")[1]}"`);

  // Both writes are in flight before the leader has applied either.
  const [current] = [JSON.parse(stored) as Stored | Stored[]].flat();
  const write = () => lab.start(`PUT ${path}/${id}?cas=${current?.ModifyIndex}`, current);
  const responses = await lab.world.clock.until(Promise.all([write(), write()]));
  expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 409]);
});

test.each([
  [
    "operator autopilot set-config",
    ["-max-trailing-logs=771", "-min-quorum=772"],
    "operator/autopilot/configuration",
  ],
  [
    "connect expose",
    ["-ingress-gateway=in -service=a -port=771", "-ingress-gateway=in -service=b -port=772"],
    "config/ingress-gateway/in",
  ],
  [
    "services export",
    ["-name=a -consumer-peers=p771", "-name=b -consumer-peers=p772"],
    "config/exported-services/default",
  ],
])("%s repeats its edit after a conflict", async (name, edits, path) => {
  expect(await editAtOnce(name, edits, path)).toMatch(/771[^]*772|772[^]*771/);
});

test("an update in a secondary datacenter reads and writes the primary one's record", async () => {
  await using own = await startLab();
  const { ID: id, ModifyIndex } = await own.call("PUT acl/policy", { Name: "p" });
  const acl = `acl { enabled = true, default_policy = "deny", tokens { replication = "${ROOT}" } }`;
  const [s2] = await own.world.start("s2", { dc: "dc2", hcl: `primary_datacenter = "dc1" ${acl}` });
  await own.world.clock.run(40_000);

  const refused = await s2.call(`PUT /v1/acl/policy/${id}?cas=${ModifyIndex}`, { Name: "q" }, ROOT);
  expect(refused).toMatchObject({
    status: 409,
    body: expect.stringContaining('primary datacenter "dc1"'),
  });
  const results = await own.run(
    ["acl policy update", `-http-addr=${s2.host}:8500`, `-id=${id}`, "-description=one"],
    ["acl policy update", "-datacenter=dc2", `-id=${id}`, "-name=two"],
  );
  expect(results).toMatchObject([{ exitCode: 0 }, { exitCode: 0 }]);
  expect(await own.call(`GET acl/policy/${id}`)).toMatchObject({ Description: "one", Name: "two" });
});

const ID = "22222222-2222-4222-8222-222222222222";
const read = (ModifyIndex: number) => ({
  status: 200,
  body: JSON.stringify({ ID, Name: "p", ModifyIndex }),
});
const updatePolicy = (...responses: readonly { status: number; body: string }[]) =>
  runScripted({ args: ["acl", "policy", "update", `-id=${ID}`, "-description=d"], responses });
const linesOf = ({ requests }: Awaited<ReturnType<typeof runScripted>>): string[] =>
  requests.map(({ request }) => request.replace(` /v1/acl/policy/${ID}`, ""));

test("warns and writes without check-and-set if the leader is too old for it", async () => {
  const body = "rpc error making call: rpc: can't find method ACL.PolicySetCas";
  const result = await updatePolicy(read(7), { status: 500, body }, read(8));
  expect(linesOf(result)).toEqual(["GET", "PUT?cas=7", "PUT"]);
  expect(result).toMatchObject({ exitCode: 0, stderr: expect.stringContaining("too old") });
});

test("does not repeat a write whose outcome is unknown", async () => {
  const result = await updatePolicy(read(7), {
    status: 500,
    body: "leadership lost while committing log",
  });
  expect([result.exitCode, linesOf(result)]).toEqual([1, ["GET", "PUT?cas=7"]]);
});

test.each(['key_prefix "prod/*" { policy = "deny" }', 'key "prod/" { policy = "deny" }'])(
  "the command refuses %s, and the API accepts it",
  async (rule) => {
    const Rules = `key_prefix "" { policy = "read" }\n${rule}`;
    const refusal = {
      exitCode: 1,
      stderr: expect.stringMatching(/deny rule has no effect.*\n +line 2: /),
    };
    expect(await lab.run(["acl policy create", "-name=typo", `-rules=${Rules}`])).toMatchObject([
      refusal,
    ]);

    const { ID: id } = await lab.call("PUT acl/policy", { Name: "typo", Rules });
    expect(await lab.run(["acl policy update", `-id=${id}`, "-description=d"])).toMatchObject([
      refusal,
    ]);
    await lab.call(`DELETE acl/policy/${id}`);
  },
);

test.each([
  'key_prefx "prod/" { policy = "deny" }',
  'key_prefix { policy = "deny" }',
  'key_prefix "prod/" { policy = "deny" policy = "read" }',
  'service "db" { policy = "read" intention = "deny" }',
  'namespace "default" { key_prefix "prod/" { policy = "deny" } }',
  'operator = "Deny"',
])("the command and the API refuse %s, but a stored policy can keep it", async (rule) => {
  const policy = { Name: "typo", Rules: `key_prefix "" { policy = "read" }\n${rule}` };
  expect(
    await lab.run(["acl policy create", "-name=typo", `-rules=${policy.Rules}`]),
  ).toMatchObject([
    { exitCode: 1, stderr: expect.stringMatching(/deny rule has no effect.*\n +line 2: /) },
  ]);
  expect(await lab.send("PUT acl/policy", policy)).toMatchObject({
    status: 500,
    body: expect.stringContaining("A deny rule would be ignored. Fix or remove line 2: "),
  });

  const id = "33333333-3333-4333-8333-333333333333";
  await lab.call("PUT acl/restore", { Policy: { ...policy, ID: id }, Index: 0 });
  await lab.call(`PUT acl/policy/${id}`, { ...policy, Description: "d" });
  await lab.call(`DELETE acl/policy/${id}`);
});

test.each([
  'key_prefx "a" { policy = "read" }',
  '{"key": {"a": [{"policy": "deny"}, {"policy": "read"}]}}',
  'identity_prefix "" { policy = "deny" }',
  'namespace "billing" { key_prefix "" { policy = "deny" } }',
])("the API accepts %s, which leaves nothing open", async (Rules) => {
  const { ID: id } = await lab.call("PUT acl/policy", { Name: "harmless", Rules });
  expect(await lab.call(`DELETE acl/policy/${id}`)).toBe(true);
});

test("only warns about an ineffective grant, and about an exact name beside its prefix rule", async () => {
  const rules = `key_prefx "a/" { policy = "read" }
    key "b/" { policy = "deny" } key_prefix "b/" { policy = "write" }`;
  expect(await lab.run(["acl policy create", "-name=warned", `-rules=${rules}`])).toMatchObject([
    { exitCode: 0, stderr: expect.stringContaining("Warning: line 1") },
  ]);
});
