/**
 * Earlier versions and the undo of policies, roles and binding rules, with real agents and ACLs
 * that deny.
 *
 * @module-tag ci
 */
import { generateKeyPairSync } from "node:crypto";
import { Client } from "@rollcall/client";
import { beforeAll, expect, test } from "vitest";
import { GLOBAL_MANAGEMENT_ID } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const HCL = `performance { raft_multiplier = 1 } disable_coordinates = true
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;
const RULES = 'key_prefix "shop/" {\n  policy = "write"\n}';
const KEY = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });
const METHOD = { Name: "m", Type: "jwt", Config: { JWTValidationPubKeys: [KEY] } };
const RULE = { AuthMethod: "m", BindType: "role", BindName: "shop" };
const SHOP = [{ Name: "shop" }];

type Written = Readonly<Record<"ID" | "AccessorID" | "SecretID", string> & { ModifyIndex: number }>;

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
beforeAll(async () => {
  const { history } = new Client({ address: "http://localhost", token: "" });
  await history.planUndo(1, { signal: AbortSignal.abort() }).catch(() => {});
  const { host } = createTestHost(simPlatform({ seed: "load" }));
  for (const line of [
    "undo",
    "history",
    "acl policy update",
    "acl role update",
    "acl token update",
  ]) {
    await runCli([...line.split(" "), "-h"], host);
  }
});

function connect(agent: SimAgent) {
  const { platform, host } = agent;
  const start = (line: string, body?: object, token = ROOT) =>
    agent.request(line.replace(" ", " /v1/"), body, token);
  const send: typeof start = (...request) => platform.clock.until(start(...request));
  const call = <T = Written>(line: string, body?: object) =>
    agent.json<T>(line.replace(" ", " /v1/"), body, ROOT);
  /** @param confirm runs while the command waits for its confirmation */
  const run = async (
    line: string,
    token = ROOT,
    confirm = (): unknown => undefined,
  ): Promise<string> => {
    const readLine = async (): Promise<string> => (await confirm(), "yes");
    const { host: cli, output } = createTestHost(platform, { readLine });
    const words = line.split(" ");
    const at = words.findIndex((word) => /^[-\d]/.test(word));
    const args = words.toSpliced(
      at < 0 ? words.length : at,
      0,
      `-http-addr=${host}:8500`,
      `-token=${token}`,
    );
    const exitCode = await platform.clock.until(runCli(args, cli));
    return `${output.stdout}${output.stderr}exit ${exitCode}`;
  };
  /** Makes a change, and returns its index. */
  const change = async (line: string, body?: object): Promise<number> => {
    await call(line, body);
    const page = await call<{ Changes: [{ Index: number }] }>("GET history?kind=acl&limit=1");
    return page.Changes[0].Index;
  };
  const canWrite = async ({ SecretID }: Written): Promise<boolean> =>
    (await send("PUT kv/shop/a", {}, SecretID)).status === 200;
  return { start, send, call, run, change, canWrite };
}

async function startLab(hcl = "") {
  const cluster = await startWorld("s1", { hcl: `${HCL} ${hcl}` });
  const leader = await cluster.leader();
  await cluster.clock.run(1000);
  const api = connect(leader);
  const policy = await api.call("PUT acl/policy", { Name: "shop", Rules: RULES });
  const role = await api.call("PUT acl/role", { Name: "shop", Policies: SHOP });
  const token = await api.call("PUT acl/token", { Policies: SHOP });
  const member = await api.call("PUT acl/token", { Roles: SHOP });
  const dispose = () => cluster[Symbol.asyncDispose]();
  return { ...api, cluster, leader, policy, role, token, member, [Symbol.asyncDispose]: dispose };
}

test("a deleted policy returns with its ID, also after a restart, and its tokens work again", async () => {
  await using lab = await startLab();
  const index = await lab.change(`DELETE acl/policy/${lab.policy.ID}`);
  await lab.cluster.restart(lab.leader);
  await lab.cluster.leader();
  const { run, call, canWrite } = connect(await lab.cluster.startClient(HCL));
  await lab.cluster.clock.run(5000);
  expect([await canWrite(lab.token), await canWrite(lab.member)]).toEqual([false, false]);
  expect(
    (await run(`undo -values ${index}`)).replace(lab.policy.ID, "ID").replaceAll(`${index}`, "N"),
  ).toBe(
    `Restore acl policy/shop
  + {
  +   "ID": "ID",
  +   "Name": "shop",
  +   "Description": ""
  + }
  + key_prefix "shop/" {
  +   policy = "write"
  + }

This reverts 1 change from request N.
All tokens that had policy/shop get its permissions back, unless they were updated since.
Type "yes" to continue: Success! Reverted 1 change from request N
exit 0`,
  );
  expect([await canWrite(lab.token), await canWrite(lab.member)]).toEqual([true, true]);
  expect(await call("GET acl/policy/name/shop")).toMatchObject({ ID: lab.policy.ID, Rules: RULES });
  expect(await run(`undo ${index}`)).toContain("has nothing left to undo");
});

test("reverts the deletion, the update and the creation of each type", async () => {
  await using lab = await startLab();
  await lab.call("PUT acl/auth-method", METHOD);
  for (const [type, record] of [
    ["policy", { Name: "a", Rules: RULES, Datacenters: ["dc1"] }],
    ["role", { Name: "a", Policies: SHOP, ServiceIdentities: [{ ServiceName: "web" }] }],
    ["binding-rule", RULE],
  ] as const) {
    const written = await lab.call(`PUT acl/${type}`, record);
    const path = `acl/${type}/${written.ID}`;
    const renamed = { ...record, Description: "x", ...("Name" in record && { Name: "b" }) };
    for (const [method, body] of [["DELETE"], ["PUT", renamed]] as const) {
      const index = await lab.change(`${method} ${path}`, body);
      expect(await lab.run(`undo ${index}`)).toContain("Success");
      const indexes = { CreateIndex: expect.any(Number), ModifyIndex: index + 1 };
      expect(await lab.call(`GET ${path}`)).toEqual({ ...written, ...indexes });
    }
    const other = await lab.call(`PUT acl/${type}`, renamed);
    expect(await lab.run(`undo ${other.ModifyIndex}`)).toMatch(/^Delete acl [^]*Success/);
    expect((await lab.send(`GET acl/${type}/${other.ID}`)).status).toBe(404);
  }
});

test("history prints the changed lines of the rules, also after the policy got another name", async () => {
  await using lab = await startLab();
  const [path, Rules] = [`PUT acl/policy/${lab.policy.ID}`, RULES.replace("write", "read")];
  await lab.call(path, { Name: "shop", Rules });
  await lab.call(path, { Name: "store", Rules });
  const output = await lab.run("history -diff -limit=2 policy/s");
  expect(output).toMatch(/^ {2}- +"Name": "shop",\n {2}\+ +"Name": "store",$/m);
  expect(await lab.run("history -diff -limit=1 policy/shop")).toContain(
    '  -   policy = "write"\n  +   policy = "read"\n',
  );
});

test("names the tokens and roles that have lost the link, with commands that add it again", async () => {
  await using lab = await startLab();
  const gone = await lab.call("PUT acl/token", { Policies: SHOP });
  const index = await lab.change(`DELETE acl/policy/${lab.policy.ID}`);
  for (const { AccessorID } of [lab.token, lab.token, gone]) {
    await lab.call(`PUT acl/token/${AccessorID}`, { Description: "updated" });
  }
  await lab.call(`DELETE acl/token/${gone.AccessorID}`);
  await lab.call(`PUT acl/token/${lab.member.AccessorID}`, { Roles: SHOP });
  await lab.call(`PUT acl/role/${lab.role.ID}`, { Name: "shop" });
  const output = await lab.run(`undo ${index}`);
  expect(output.match(/^\S+(?= was updated .* has lost policy\/shop)/gm)).toEqual([
    `token/${lab.token.AccessorID}`,
    "role/shop",
  ]);
  expect([await lab.canWrite(lab.token), await lab.canWrite(lab.member)]).toEqual([false, false]);
  for (const command of output.match(/(?<=run: rollcall ).*/g) ?? []) await lab.run(command);
  expect([await lab.canWrite(lab.token), await lab.canWrite(lab.member)]).toEqual([true, true]);
});

test("a role can be restored before its policy", async () => {
  await using lab = await startLab();
  const ofRole = await lab.change(`DELETE acl/role/${lab.role.ID}`);
  const ofPolicy = await lab.change(`DELETE acl/policy/${lab.policy.ID}`);
  expect(await lab.run(`undo ${ofRole}`)).toMatch(
    /policy shop of role\/shop is deleted[^]*Success/,
  );
  expect(await lab.run(`undo ${ofRole}`)).toContain("has nothing left to undo");
  await lab.run(`undo ${ofPolicy}`);
  expect(await lab.canWrite(lab.member)).toBe(true);
});

test("refuses a name that is taken, and says how to free it", async () => {
  await using lab = await startLab();
  for (const type of ["policy", "role"] as const) {
    const index = await lab.change(`DELETE acl/${type}/${lab[type].ID}`);
    await lab.call(`PUT acl/${type}`, { Name: "SHOP" });
    const output = await lab.run(`undo ${index}`);
    expect(output).toMatch(/^Error! .* now has the name "shop".* Nothing was changed/);
    await lab.run(/(?<=rollcall ).*NEW-NAME/.exec(output)?.[0] ?? "");
    expect(await lab.run(`undo ${index}`)).toContain("Success");
  }
  expect(await lab.canWrite(lab.member)).toBe(true);
});

test("never overwrites a later change", async () => {
  await using lab = await startLab();
  const path = `acl/policy/${lab.policy.ID}`;
  const update = await lab.change(`PUT ${path}`, { Name: "shop" });
  const interfere = () => lab.start(`PUT ${path}`, { Name: "later" });
  expect(await lab.run(`undo ${update}`, ROOT, interfere)).toContain("has just changed");
  expect(await lab.run(`undo ${update}`)).toContain("was changed later");
  const deletion = await lab.change(`DELETE ${path}`);
  await lab.run(`undo ${deletion}`);
  await lab.call(`PUT ${path}`, { Name: "renamed" });
  await lab.call(`DELETE ${path}`);
  expect(await lab.run(`undo ${deletion}`)).toContain("was changed later");
});

test("only one of two concurrent restores succeeds", async () => {
  await using lab = await startLab();
  const { ID, ModifyIndex: Index } = lab.policy;
  const both = ["a", "b"].map((Name) =>
    lab.start("PUT acl/restore", { Policy: { ID, Name }, Index }),
  );
  const responses = await lab.cluster.clock.until(Promise.all(both));
  expect(responses.map(({ body }) => body.trim()).toSorted()).toEqual(["false", "true"]);
});

test("acl:read sees the versions, and only acl:write restores them", async () => {
  await using lab = await startLab();
  await lab.call("PUT acl/policy", { Name: "reader", Rules: 'acl = "read"' });
  await lab.call("PUT acl/policy", { Name: "writer", Rules: 'acl = "write"' });
  await lab.call("PUT acl/policy", { Name: "other", Rules: `operator = "write" ${RULES}` });
  const secretOf = async (Name: string): Promise<string> =>
    (await lab.call("PUT acl/token", { Policies: [{ Name }] })).SecretID;
  const [reader, writer, other] = [
    await secretOf("reader"),
    await secretOf("writer"),
    await secretOf("other"),
  ];
  const index = await lab.change(`DELETE acl/policy/${lab.policy.ID}`);
  expect(await lab.run("history -diff", reader)).toContain('- key_prefix "shop/"');
  expect(await lab.run("history -diff", other)).not.toContain("shop");
  expect(await lab.run(`undo ${index}`, other)).toContain("no change that the token can read");
  expect(await lab.run(`undo ${index}`, reader)).toMatch(/^Error! .*acl:write/);
  const Policy = { ID: lab.policy.ID, Name: "shop" };
  expect((await lab.send("PUT acl/restore", { Policy }, reader)).status).toBe(403);
  expect(await lab.run(`undo ${index}`, writer)).toContain("Success");
});

test("a built-in policy gets its name back, but keeps its rules", async () => {
  await using lab = await startLab();
  const path = `acl/policy/${GLOBAL_MANAGEMENT_ID}`;
  const original = await lab.call(`GET ${path}`);
  const index = await lab.change(`PUT ${path}`, { ...original, Name: "root" });
  const Policy = { ...original, Rules: "" };
  for (const [request, text] of [
    [{ Policy, Index: index }, "Changing the Rules"],
    [{ Policy, Index: index, Delete: true }, "built-in"],
    [{ Policy: { ID: GLOBAL_MANAGEMENT_ID.replace(/1$/, "9"), Name: "x" } }, "built-in"],
    [{ Policy: { ...lab.policy, Rules: "{{" }, Index: lab.policy.ModifyIndex }, "parse"],
    [{ Policy, Role: lab.role }, "set one of"],
    [{}, "set one of"],
  ] as const) {
    expect((await lab.send("PUT acl/restore", request)).body).toContain(text);
  }
  expect(await lab.run(`undo ${index}`)).toContain("Success");
  expect(await lab.call(`GET ${path}`)).toMatchObject({ Name: "global-management" });
});

test("a restored role can link only to valid IDs, and to each of them once", async () => {
  await using lab = await startLab();
  const { ID, ModifyIndex: Index } = lab.role;
  const restore = (...ids: readonly string[]) => {
    const Role = { ID, Name: "shop", Policies: ids.map((id) => ({ ID: id, Name: "shop" })) };
    return lab.send("PUT acl/restore", { Role, Index });
  };
  for (const id of ["x", ""]) expect((await restore(id)).body).toContain("is not a UUID");
  await restore(lab.policy.ID.toUpperCase(), lab.policy.ID);
  expect(await lab.call(`GET acl/role/${ID}`)).toMatchObject({
    ModifyIndex: expect.toSatisfy((index: number) => index > Index),
    Policies: [{ ID: lab.policy.ID }],
  });
});

test("a policy that is restored with its ID in upper case gets the ID that its tokens have", async () => {
  await using lab = await startLab();
  const { ID } = lab.policy;
  await lab.call(`DELETE acl/policy/${ID}`);
  await lab.call("PUT acl/restore", { Policy: { ...lab.policy, ID: ID.toUpperCase() } });
  expect(await lab.call("GET acl/policy/name/shop")).toMatchObject({ ID });
});

test("an agent that blocks the endpoints of policies also blocks their restore", async () => {
  await using lab = await startLab();
  const blocked = `${HCL} http_config { block_endpoints = ["/v1/acl/policy"] }`;
  const { send } = connect(await lab.cluster.startClient(blocked));
  expect((await send("PUT acl/restore", { Policy: lab.policy })).body).toContain("blocked");
});

test("neither the files nor the responses have a secret of a token or an auth method", async () => {
  await using lab = await startLab();
  const Config = { ...METHOD.Config, BoundIssuer: "secret-of-the-method" };
  await lab.call("PUT acl/auth-method", { ...METHOD, Config });
  await lab.call("PUT acl/binding-rule", { ...RULE, Description: "the-rule" });
  const indexes = [
    await lab.change("PUT acl/auth-method/m", { ...METHOD, Config, Description: "x" }),
    await lab.change("DELETE acl/auth-method/m"),
    await lab.change(`PUT acl/token/${lab.token.AccessorID}`, { Description: "x" }),
    await lab.change(`DELETE acl/token/${lab.token.AccessorID}`),
  ];
  for (const index of indexes) {
    expect(await lab.run(`undo ${index}`)).toContain("cannot be undone, because");
  }
  await lab.cluster.clock.run(2000);
  const { disk } = lab.leader.platform;
  let files = "";
  for (const { name } of (await disk.list("/data/history")) ?? []) {
    files += new TextDecoder().decode(await disk.read(`/data/history/${name}`));
  }
  const { body } = await lab.send("GET history?values");
  for (const text of [files, body.replaceAll(/(?<="Value":")[^"]+/g, (value) => atob(value))]) {
    expect(text).toContain("the-rule");
    for (const secret of [ROOT, lab.token.SecretID, lab.member.SecretID, Config.BoundIssuer]) {
      expect(text).not.toContain(secret);
    }
  }
});

test("a secondary datacenter refers to the primary one, and gets the restored policy from it", async () => {
  await using lab = await startLab('primary_datacenter = "dc1"');
  const world = lab.cluster;
  const hcl = `primary_datacenter = "dc1"
    acl { enabled = true, default_policy = "deny", enable_token_replication = true, tokens { replication = "${ROOT}" } }`;
  const [server] = await world.start("t1", { dc: "dc2", hcl });
  await world.clock.run(30_000);
  const secondary = connect(server);
  const index = await lab.change(`DELETE acl/policy/${lab.policy.ID}`);
  await world.clock.run(2000);
  const [ownIndex] = /^\d+/m.exec(await secondary.run("history -limit=1 policy/")) ?? [];
  expect(await secondary.run(`undo ${ownIndex}`)).toMatch(
    /^Error! .*belong to the primary datacenter/,
  );
  expect(await secondary.canWrite(lab.token)).toBe(false);
  expect(await secondary.run(`undo -datacenter=dc1 ${index}`)).toContain("Success");
  await world.clock.run(2000);
  expect(await secondary.canWrite(lab.token)).toBe(true);

  await secondary.call("PUT acl/auth-method", METHOD);
  const rule = await secondary.call("PUT acl/binding-rule", RULE);
  const deletion = await secondary.change(`DELETE acl/binding-rule/${rule.ID}`);
  expect(await secondary.run(`undo ${deletion}`)).toContain("Success");
});
