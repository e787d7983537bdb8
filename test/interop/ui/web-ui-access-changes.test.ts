/**
 * Changes of ACL records in a primary and a secondary datacenter: drafts, conflicts, and what a
 * review warns of.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import { generateKeyPairSync } from "node:crypto";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startCluster, type AgentProcess } from "../harness/index.ts";
import { startMeshAgent } from "../mesh/mesh-agent.ts";
import { editorText, openBrowser, openPage, screenshot, type CheckedPage } from "./browser.ts";

const TOKENS = 'master = "root", agent = "root", replication = "root"';
const FLAGS = [
  '-hcl=primary_datacenter = "dc1"',
  `-hcl=acl { enabled = true, default_policy = "deny", enable_token_replication = true, tokens { ${TOKENS} } }`,
];
const ANONYMOUS = "00000000-0000-0000-0000-000000000002";
const MANAGEMENT = [{ Name: "global-management" }];
const RULES = 'key_prefix "app/" { policy = "write" }';

type Stored = Record<"ID" | "AccessorID" | "SecretID", string>;

let browser: Browser;
let agent: AgentProcess;

async function send(request: string, body: unknown = {}): Promise<Stored> {
  const [method = "", path = ""] = request.split(" ");
  const options = method === "GET" ? {} : { method, body: JSON.stringify(body) };
  const response = await agent.request(`/v1/${path}`, options);
  if (response.status !== 200) throw new Error(`${request}: ${response.body}`);
  return response.json() as Stored;
}

const replicated = (path: string) =>
  eventually(`dc2 has ${path}`, () => send(`GET ${path}?dc=dc2`), Boolean);

beforeAll(async () => {
  const options = { token: "root", flags: FLAGS };
  [agent, browser] = await Promise.all([startMeshAgent({ name: "s1", ...options }), openBrowser()]);
  await startCluster({ dc: "dc2", isDev: true, joinWan: [agent.address], ...options });
  await replicated(`acl/token/${ANONYMOUS}`);

  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const Config = {
    JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
    ClaimMappings: { team: "team" },
  };
  for (const dc of ["dc1", "dc2"]) {
    await send(`PUT acl/auth-method?dc=${dc}`, { Name: `sso-${dc}`, Type: "jwt", Config });
  }
});
afterAll(() => browser?.close());

async function visit(path: string, token = "root"): Promise<CheckedPage> {
  const origin = `http://${agent.address}:8500`;
  const opened = await openPage(browser, origin);
  await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
  await opened.page.goto(`${origin}/ui/${path}`);
  return opened;
}

const click = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();
const rulesOf = (page: Page) => page.getByRole("textbox", { name: "Rules" });
const inDialog = (page: Page, text: string | RegExp) =>
  page.getByRole("dialog").getByText(text).first().waitFor();

async function confirm(page: Page, verb: "Create" | "Save"): Promise<void> {
  await click(page, "Review");
  await click(page, verb);
}

test("keeps a new policy after Esc and another page, and asks before a reload", async () => {
  await using opened = await visit("dc1/acls/policies");
  const { page, faults } = opened;
  await page.getByRole("link", { name: "New policy" }).click();
  await page.getByLabel("Name").fill("drafted");
  await rulesOf(page).fill(RULES);
  for (const key of ["Escape", "Escape"]) await page.keyboard.press(key);
  await page.getByRole("link", { name: "New policy" }).click();
  expect(await editorText(rulesOf(page))).toBe(RULES);
  const asked = page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
  await Promise.all([asked, page.evaluate("location.reload()")]);
  expect(await editorText(rulesOf(page))).toBe(RULES);

  await confirm(page, "Create");
  await page.getByRole("heading", { name: "drafted" }).waitFor();
  await page.goBack();
  await page.getByRole("heading", { name: "New policy" }).waitFor();
  expect(await page.getByLabel("Name").inputValue()).toBe("");
  expect(faults).toEqual([]);
});

test.for(["dc1", "dc2"])("after a conflict in %s, keeps both edits of a policy", async (dc) => {
  const Name = `contested-${dc}`;
  const path = `acl/policy/${(await send("PUT acl/policy", { Name, Rules: 'acl = "read"' })).ID}`;
  await replicated(path);
  await using opened = await visit(`${dc}/${path.replace("acl/policy", "acls/policies")}`);
  const { page, faults } = opened;
  await rulesOf(page).press("Control+End");
  await page.keyboard.insertText(` ${RULES}`);
  const mine = `acl = "read" ${RULES}`;
  await click(page, "Review");
  const theirs = { Name, Description: "theirs", Rules: 'operator = "read"' };
  await send(`PUT ${path}`, theirs);
  await click(page, "Save");

  await page.getByText("Someone else changed this policy while you were editing it.").waitFor();
  expect(await send(`GET ${path}`)).toMatchObject(theirs);
  expect(await editorText(rulesOf(page))).toBe(mine);
  await screenshot(page, "policy-conflict");
  await click(page, "Review");
  await inDialog(page, '-   operator = "read"');
  await click(page, "Save");
  await page.getByText(`Saved policy ${Name}`, { exact: true }).waitFor();
  expect(await send(`GET ${path}`)).toMatchObject({ Description: "theirs", Rules: mine });
  expect(faults).toEqual([]);
});

test("keeps a token's policy after another policy has taken its name", async () => {
  const { ID } = await send("PUT acl/policy", { Name: "reused" });
  const { AccessorID } = await send("PUT acl/token", { Policies: [{ ID }] });
  await using opened = await visit(`dc1/acls/tokens/${AccessorID}`);
  const { page } = opened;
  await page.getByLabel("Description").fill("described");
  await send(`PUT acl/policy/${ID}`, { Name: "renamed" });
  await send("PUT acl/policy", { Name: "reused", Rules: 'acl = "write"' });
  await confirm(page, "Save");
  await page.getByText("Saved token described", { exact: true }).waitFor();
  expect(await send(`GET acl/token/${AccessorID}`)).toMatchObject({ Policies: [{ ID }] });
});

test("leaves the line ends of a policy's rules alone", async () => {
  const Rules = `${RULES}\r\nacl = "read"\r\n`;
  const { ID } = await send("PUT acl/policy", { Name: "windows", Rules });
  await using opened = await visit(`dc1/acls/policies/${ID}`);
  await opened.page.getByLabel("Description").fill("From Notepad");
  await rulesOf(opened.page).press("Control+End");
  await opened.page.keyboard.insertText("# end");
  await confirm(opened.page, "Save");
  await opened.page.getByText("Saved policy windows", { exact: true }).waitFor();
  expect(await send(`GET acl/policy/${ID}`)).toMatchObject({
    Description: "From Notepad",
    Rules: `${Rules}# end`,
  });
});

test.for([
  ["policies", "policy"],
  ["roles", "role"],
  ["tokens", "token"],
])("creates, edits and deletes %s in a secondary datacenter", async ([kind, noun]) => {
  await using opened = await visit(`dc2/acls/${kind}/create`);
  const { page, faults } = opened;
  const field = kind === "tokens" ? "Description" : "Name";
  for (const [at, verb] of (["Create", "Save", "Save"] as const).entries()) {
    await page.getByLabel(field, { exact: true }).fill(`remote-${at}`);
    await confirm(page, verb);
    await page.getByRole("heading", { name: `remote-${at}` }).waitFor();
  }
  const path = `acl/${noun}/${page.url().split("/").at(-1)}`;
  expect(await send(`GET ${path}`)).toMatchObject({ [field]: "remote-2" });

  await click(page, "Delete…");
  await page.getByLabel("To confirm").fill("remote-2");
  await click(page, "Delete");
  await page.getByRole("link", { name: `New ${noun}` }).waitFor();
  expect(await page.getByRole("link", { name: "remote-2" }).count()).toBe(0);
  await expect(send(`GET ${path}`)).rejects.toThrow(/not found/);
  expect(faults).toEqual([]);
});

test("saves a local token, an auth method and a binding rule only in the secondary datacenter", async () => {
  await using opened = await visit("dc2/acls/tokens/create");
  const { page, faults } = opened;
  await page.getByLabel("Valid only in dc2").check();
  for (const verb of ["Create", "Save"] as const) {
    await page.getByLabel("Description").fill(`local ${verb}`);
    await confirm(page, verb);
    await page.getByRole("heading", { name: `local ${verb}` }).waitFor();
  }
  const path = `acl/token/${page.url().split("/").at(-1)}`;
  expect(await send(`GET ${path}?dc=dc2`)).toMatchObject({ Local: true });
  await expect(send(`GET ${path}`)).rejects.toThrow(/not found/);

  await page.goto(page.url().replace(/tokens.*/, "auth-methods/sso-dc2"));
  await page.getByLabel("Display name").fill("Staff");
  await confirm(page, "Save");
  await page.getByText("Saved auth method sso-dc2", { exact: true }).waitFor();
  expect(await send("GET acl/auth-method/sso-dc2?dc=dc2")).toMatchObject({ DisplayName: "Staff" });
  await click(page, "Add rule…");
  await page.getByRole("dialog").getByLabel("Name").fill("staff");
  await click(page, "Save");
  await page.getByRole("button", { name: "Actions for the staff rule" }).waitFor();
  expect(await send("GET acl/binding-rules?dc=dc2")).toMatchObject([{ BindName: "staff" }]);
  expect(faults).toEqual([]);
});

test("names the binding rules of all datacenters before a role is renamed or deleted", async () => {
  const { ID } = await send("PUT acl/role", { Name: "team-ops" });
  for (const [dc, BindName] of [
    ["dc1", "Team-Ops"],
    ["dc1", "unrelated"],
    ["dc2", "team-${value.team}"],
  ]) {
    const rule = { AuthMethod: `sso-${dc}`, BindType: "role", BindName };
    await send(`PUT acl/binding-rule?dc=${dc}`, rule);
  }
  await using opened = await visit(`dc1/acls/roles/${ID}`);
  const { page, faults } = opened;
  await page.getByLabel("Name", { exact: true }).fill("operators");
  for (const button of ["Review", "Delete…"]) {
    await click(page, button);
    await inDialog(page, "sso-dc1 in dc1: Every login gets the Team-Ops role.");
    await inDialog(page, "sso-dc2 in dc2: Every login gets the team-${value.team} role.");
    expect(await page.getByRole("dialog").innerText()).not.toContain("unrelated");
    await screenshot(page, `role-rules-${button}`);
    await page.keyboard.press("Escape");
  }
  expect(faults).toEqual([]);
});

test("says that a token is your own, and doesn't offer to delete it", async () => {
  const own = await send("PUT acl/token", { Description: "mine", Policies: MANAGEMENT });
  for (const token of [own.SecretID, "root"]) {
    await using opened = await visit(`dc1/acls/tokens/${own.AccessorID}`, token);
    const { page } = opened;
    const isOwn = token !== "root";
    expect(await page.getByRole("button", { name: "Delete…" }).isDisabled()).toBe(isOwn);
    expect(await page.getByText("You're logged in with this token").isVisible()).toBe(isOwn);
  }
});

test("warns before the anonymous token gets global-management, also through a role", async () => {
  await send("PUT acl/role", { Name: "admins", Policies: MANAGEMENT });
  await using opened = await visit(`dc1/acls/tokens/${ANONYMOUS}`);
  const { page, faults } = opened;
  for (const name of ["global-management", "admins"]) {
    await page.getByRole("checkbox", { name }).check();
    await click(page, "Review");
    await inDialog(page, /^Anyone who can reach an agent will be able to read and change/);
    await screenshot(page, "anonymous-management");
    await click(page, "Keep editing");
    await page.getByRole("checkbox", { name }).uncheck();
  }
  expect(faults).toEqual([]);
});

test("checks a permission again when asked the same question", async () => {
  const { AccessorID } = await send("PUT acl/token", { Description: "promoted" });
  await using opened = await visit(`dc1/acls/check?accessor=${AccessorID}&resource=operator`);
  const { page } = opened;
  await click(page, "Check");
  await page.getByRole("heading", { name: "No, this token cannot write operator" }).waitFor();
  await send(`PUT acl/token/${AccessorID}`, { Policies: MANAGEMENT });
  await click(page, "Check");
  await page.getByRole("heading", { name: "Yes, this token can write operator" }).waitFor();
});

test("the Cluster page of a secondary datacenter has no negative lag, and one advice on backups", async () => {
  await using opened = await visit("dc2/cluster");
  const { page, faults } = opened;
  await page.getByText("Not needed for temporary data").first().waitFor();
  await page
    .getByText(/^from dc1, /)
    .first()
    .waitFor();
  await screenshot(page, "cluster-secondary", { fullPage: true });
  expect(await page.getByRole("main").innerText()).not.toMatch(/lag -|Set up backups/);
  expect(faults).toEqual([]);
});
