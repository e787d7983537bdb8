/**
 * The policy editor, auth methods and binding rules, with strong and weak tokens.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { generateKeyPairSync, sign } from "node:crypto";
import { rootCertificates } from "node:tls";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { editorText, openBrowser } from "./browser.ts";
import { faultsOfLooks, LargeCluster } from "./large-cluster.ts";
import { SETTING } from "./settings/setting.ts";

const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

function jwtOf(claims: object): string {
  const parts = [
    { alg: "RS256", typ: "JWT" },
    { ...claims, iat: 1, exp: 2 ** 32 },
  ];
  const text = parts
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${text}.${sign("sha256", Buffer.from(text), privateKey).toString("base64url")}`;
}

let browser: Browser;
let cluster: LargeCluster;
let deploy = "";

beforeAll(async () => {
  browser = await openBrowser();
  cluster = await LargeCluster.start(browser);
  deploy = await cluster.createToken("deploy", 'key_prefix "app/" { policy = "write" }');
  await cluster.send("PUT acl/role", { Name: "oncall", Policies: [{ Name: "deploy" }] });
});
afterAll(() => Promise.all([browser?.close(), cluster?.[Symbol.asyncDispose]()]));

const click = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).last().click();
const follow = (page: Page, name: string | RegExp) =>
  page.getByRole("main").getByRole("link", { name, exact: true }).click();

test("marks rules without effect as you type, and lists the affected tokens before saving", async () => {
  await using opened = await cluster.visit("acls/policies");
  const { page } = opened;
  await follow(page, "deploy");
  const denying =
    'key_prefix "" { policy = "write" } key_prefx "secret/" { policy = "deny" }\nservice "web" { policy = "read" intention = "deny" }';
  await page.getByRole("textbox", { name: "Rules" }).fill(denying);
  await click(page, "Review");
  await page.getByText("Not saved: fix line 1 first.").waitFor();

  const Rules = denying.replaceAll('"deny"', '"write"');
  await page.getByRole("textbox", { name: "Rules" }).fill(Rules);
  await page.locator(".cm-lintRange-error").first().waitFor({ state: "detached" });
  // The edit removes the old marks at once, but the new ones follow a pause in typing.
  await page.locator(".cm-lintRange-warning", { hasText: "key_prefx" }).waitFor();
  await page.getByText(/^Line 1: key_prefx .* no effect\. Did you mean key_prefix\?$/).waitFor();
  expect(await page.locator(".cm-lintRange-warning").allInnerTexts()).toEqual([
    '"write"',
    "key_prefx",
    '"read"',
    "intention",
  ]);
  expect(await page.locator(".cm-lint-marker-warning").count()).toBe(2);
  expect(await faultsOfLooks(opened, "policy")).toEqual([]);

  await cluster.send("PUT acl/token", { Description: "ada", Roles: [{ Name: "oncall" }] });
  for (const key of ["Tab", "Tab", "Enter"]) await page.keyboard.press(key);
  const dialog = page.getByRole("dialog");
  await dialog.getByText("2 tokens in dc1").waitFor();
  expect(await dialog.getByRole("listitem").allInnerTexts()).toEqual(["ada\nvia oncall", "deploy"]);
  await dialog.getByText('-   key_prefix "app/"').waitFor();
  await dialog.getByText("Did you mean intentions?").waitFor();
  expect(await faultsOfLooks(opened, "policy-review")).toEqual([]);

  await click(page, "Save");
  await page.getByText("Saved policy deploy", { exact: true }).waitFor();
  expect(await cluster.send("GET acl/policy/name/deploy")).toMatchObject({ Rules });
});

test("creates an auth method and a binding rule that a login then uses, and deletes both", async () => {
  await using opened = await cluster.visit("acls/auth-methods");
  const { page } = opened;
  await page.getByText("No auth methods yet").waitFor();
  expect(await faultsOfLooks(opened, "auth-methods-empty")).toEqual([]);
  await follow(page, "New auth method");
  await page.getByLabel("Name", { exact: true }).fill("ci");
  await page.getByLabel("Type").selectOption("jwt");
  const config = {
    JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
    ClaimMappings: { team: "team" },
  };
  await page.getByRole("textbox", { name: "Configuration" }).fill(JSON.stringify(config, null, 2));
  await click(page, "Review");
  await click(page, "Create");
  await page.getByText("Nobody can log in yet").waitFor();

  await click(page, "Add rule…");
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Selector").fill("value.team ==");
  await dialog.getByLabel("Name").fill("on-call");
  await click(page, "Save");
  await dialog.getByText(/^Couldn't save the binding rule: .*Selector/).waitFor();
  await dialog.getByLabel("Selector").fill('value.team == "ops"');
  await dialog.getByText("No such role exists").waitFor();
  expect(await faultsOfLooks(opened, "binding-rule")).toEqual([]);
  await page.keyboard.press("Enter");
  await click(page, "Actions for the on-call rule");
  await click(page, "Edit…");
  await dialog.getByLabel("Name").fill("OnCall");
  await dialog.getByText("the OnCall role").waitFor();
  expect(await dialog.innerText()).not.toContain("no effect");
  await click(page, "Save");
  await page
    .getByRole("listitem")
    .getByText('Logins with value.team == "ops" get the OnCall role.')
    .waitFor();

  const login = { AuthMethod: "ci", BearerToken: jwtOf({ team: "ops" }) };
  expect(await cluster.send("POST acl/login", login, "")).toMatchObject({
    Roles: [{ Name: "oncall" }],
  });
  await page.goto(cluster.urlOf("acls/auth-methods/ci/binding-rules"));
  await page.getByText("Logins with").waitFor();
  expect(await faultsOfLooks(opened, "auth-method")).toEqual([]);

  await click(page, "Actions for the OnCall rule");
  await click(page, /^Delete./);
  await click(page, "Delete");
  await page.getByText("Nobody can log in yet").waitFor();
  await click(page, /^Delete./);
  await dialog.getByText("1 token in dc1").waitFor();
  await page.getByLabel("To confirm, type ci").fill("ci");
  expect(await faultsOfLooks(opened, "auth-method-delete")).toEqual([]);
  await dialog.getByRole("button", { name: "Delete" }).click();
  await page.getByText("No auth methods yet").waitFor();
});

test("hides and keeps an auth method's secret, and never replaces a method by a new one", async () => {
  const Config = {
    Host: "https://127.0.0.1:1",
    CACert: rootCertificates[0],
    ServiceAccountJWT: jwtOf({}),
  };
  const method = { Name: "k8s", Type: "kubernetes", MaxTokenTTL: "1h0m0s", Config };
  await cluster.send("PUT acl/auth-method", method);
  await using opened = await cluster.visit("acls/auth-methods/k8s");
  const { page } = opened;
  expect(await editorText(page.getByRole("textbox", { name: "Configuration" }))).toContain(
    '"ServiceAccountJWT": "<hidden>"',
  );
  await page.getByLabel("Description").fill("Production");
  await click(page, "Review");
  await click(page, "Save");
  await page.getByText("Saved auth method k8s", { exact: true }).waitFor();

  await page.goto(cluster.urlOf("acls/auth-methods"));
  await page
    .getByRole("row", { name: "k8s Kubernetes · Production local, expire after 1h", exact: true })
    .waitFor();
  await follow(page, "New auth method");
  await page.getByLabel("Name", { exact: true }).fill("k8s");
  await click(page, "Review");
  await click(page, "Create");
  await page.getByText("an auth method named k8s already exists").waitFor();
  expect(await cluster.send("GET acl/auth-method/k8s")).toMatchObject(method);
});

test("shows read-only forms to an auditor, and the missing permission to other tokens", async () => {
  await using auditor = await cluster.visit(
    "acls/tokens",
    await cluster.createToken("auditor", 'acl = "read"'),
  );
  const name = SETTING === "consul" ? /^auditor.*usage unknown/ : /^auditor.*used/;
  await auditor.page.getByRole("row", { name }).waitFor();
  expect(await faultsOfLooks(auditor, "tokens")).toEqual([]);
  await follow(auditor.page, "deploy");
  await auditor.page.getByText("To make changes, your token needs acl:write.").waitFor();
  expect(await auditor.page.getByRole("button", { name: /Review|Delete|secret/ }).count()).toBe(0);
  expect(await faultsOfLooks(auditor, "token-read-only")).toEqual([]);

  await using opened = await cluster.visit("acls/auth-methods", deploy);
  await opened.page.getByText("Your token needs acl:read.").waitFor();
  expect(await faultsOfLooks(opened, "access-weak")).toEqual([]);
  await follow(opened.page, "Permission check");
  await opened.page.getByLabel("Resource").selectOption("operator");
  await click(opened.page, "Check");
  await opened.page.getByRole("heading", { name: "No, you cannot write operator" }).waitFor();
  expect(await faultsOfLooks(opened, "permission-check")).toEqual([]);
});
