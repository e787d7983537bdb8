/**
 * A browser logs in to the web UI at a real OpenID provider, with the auth method of
 * docs/security/auth-methods.md. A client agent serves the UI below its own content path, and
 * behind a reverse proxy with a prefix.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request, type Server } from "node:http";
import { Provider } from "oidc-provider";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  eventually,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
  type AgentProcess,
} from "../harness/index.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot } from "./browser.ts";

const [PROVIDER_HOST, PROXY_HOST] = [nextAddress(), nextAddress()];
const ISSUER = `http://${PROVIDER_HOST}:9000`;
const ORIGIN = `http://${PROXY_HOST}:8080`;
const UI = `${ORIGIN}/ops/console/`;
const CALLBACK = `${UI}oidc/callback`;
const START_PAGE = `${UI}dc1/kv/app/?filter=col`;
const NOT_STARTED =
  "This login was not started in this tab or has already been used. Log in again.";

const GUIDE = readFileSync(
  new URL("../../../docs/security/auth-methods.md", import.meta.url),
  "utf8",
);
const GUIDE_CONFIG = JSON.parse(/```json\n([^`]*OIDCClientID[^`]*)```/.exec(GUIDE)?.[1] ?? "") as {
  readonly OIDCClientID: string;
  readonly OIDCClientSecret: string;
};

let agent: AgentProcess;
let browser: Browser;
const servers: Server[] = [];
/** The header `Referer` of each request that the proxy has received. */
const referrers: string[] = [];

/** Starts a provider at which each password is right, and only `ada` is an operator. */
function startProvider(): Server {
  const provider = new Provider(ISSUER, {
    clients: [
      {
        client_id: GUIDE_CONFIG.OIDCClientID,
        client_secret: GUIDE_CONFIG.OIDCClientSecret,
        redirect_uris: [CALLBACK],
      },
    ],
    claims: { groups: ["groups"] },
    conformIdTokenClaims: false,
    // One test uses a code only at its end. On a slow machine, the default of a minute is over
    // then.
    ttl: { AuthorizationCode: 3600 },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, groups: sub === "ada" ? ["operators"] : [] }),
    }),
  });
  return provider.listen(9000, PROVIDER_HOST);
}

function startProxy(): Server {
  return createServer((incoming, outgoing) => {
    referrers.push(incoming.headers.referer ?? "");
    const headers = { ...incoming.headers, "x-forwarded-prefix": "/ops" };
    const path = (incoming.url ?? "").replace(/^\/ops/, "");
    const target = { host: agent.address, port: 8500, path, method: incoming.method, headers };
    const forwarded = request(target, (response) => {
      outgoing.writeHead(response.statusCode ?? 500, response.headers);
      response.pipe(outgoing);
    });
    forwarded.on("error", () => outgoing.destroy());
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded);
  }).listen(8080, PROXY_HOST);
}

async function rollcall(command: string, ...more: readonly string[]): Promise<void> {
  const target = [`-http-addr=${agent.address}:8500`, "-token=root"];
  const result = await run([ROLLCALL, ...command.split(" "), ...target, ...more]);
  expect(result).toMatchObject({ code: 0 });
}

beforeAll(async () => {
  const acl = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }`;
  const flags = ["-ui", "-ui-content-path=/console/", `-hcl=${acl}`];
  agent = (await startCluster("s1 c1", { flags, token: "root" })).agent("c1");
  servers.push(startProvider(), startProxy());
  await Promise.all(servers.map((server) => once(server, "listening")));
  const write = () => agent.request("/v1/kv/app/color", { method: "PUT", body: "red" });
  await eventually("the first token exists", write, ({ status }) => status === 200);

  const create = (name: string, redirectUri: string, ...flags: readonly string[]) => {
    const config = {
      ...GUIDE_CONFIG,
      OIDCDiscoveryURL: ISSUER,
      AllowedRedirectURIs: [redirectUri],
    };
    const command = `acl auth-method create -type=oidc -name=${name} -max-token-ttl=8h`;
    return rollcall(command, `-config=${JSON.stringify(config)}`, ...flags);
  };
  await create("people", CALLBACK, "-display-name=Example ID", "-token-locality=global");
  await create("terminal", "http://localhost:8550/oidc/callback");
  await rollcall("acl policy create -name=operators", '-rules=key_prefix "" { policy = "read" }');
  await rollcall(
    "acl binding-rule create -method=people -bind-type=policy -bind-name=operators",
    '-selector="operators" in list.groups',
  );
  browser = await openBrowser();
});

afterAll(async () => {
  await browser?.close();
  for (const server of servers) server.close().closeAllConnections();
});

async function visit(url: string, options = {}) {
  const opened = await openPage(browser, ORIGIN, options);
  // The provider's pages would load a font from the internet.
  await opened.page.route("https://**", (route) => route.abort());
  await opened.page.goto(url);
  return opened;
}

const click = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).last().click();
const showsKey = (page: Page): Promise<void> => page.getByRole("link", { name: "color" }).waitFor();
const errorOf = (page: Page): Promise<string> =>
  page.getByRole("dialog").getByRole("alert").innerText();
const secretOf = (page: Page): Promise<string | null> =>
  page.evaluate('sessionStorage.getItem("rollcall-token")');

async function countLoginTokens(): Promise<number> {
  const response = await agent.request("/v1/acl/tokens?authmethod=people");
  return (response.json() as unknown[]).length;
}
const waitForLoginTokens = (count: number) =>
  eventually(`${count} tokens of logins`, countLoginTokens, (found) => found === count);

async function goToProvider(page: Page): Promise<void> {
  await page.getByRole("banner").getByRole("button", { name: "Log in" }).click();
  await click(page, "Continue with Example ID");
  await page.locator('[name="login"]').waitFor();
}

/** Logs in at the provider, and returns the URL to which it sends the browser. */
async function logInAtProvider(page: Page, user: string): Promise<string> {
  await page.locator('[name="login"]').fill(user);
  await page.locator('[name="password"]').fill("any");
  await click(page, "Sign-in");
  const callback = page.waitForRequest((one) => one.url().startsWith(CALLBACK));
  await click(page, "Continue");
  return (await callback).url();
}

async function logOut(page: Page): Promise<void> {
  await page.getByLabel("Menu").click();
  await click(page, "Log out");
}

test("logs in at the provider, refuses the same callback again, and deletes the token", async () => {
  await using opened = await visit(START_PAGE);
  const { page, faults } = opened;
  await goToProvider(page);
  const exchange = page.waitForRequest("**/v1/acl/oidc/callback*");
  const callback = await logInAtProvider(page, "ada");
  await showsKey(page);
  expect(page.url()).toBe(START_PAGE);
  expect(await countLoginTokens()).toBe(1);

  const session = await page.context().newCDPSession(page);
  const { entries } = await session.send("Page.getNavigationHistory");
  expect(callback).toContain("code=");
  expect([...entries.map(({ url }) => url), ...referrers].join()).not.toContain("code=");

  // The browser refuses the repetition. So do the servers, even with the client nonce.
  await page.goto(callback);
  expect(await errorOf(page)).toBe(NOT_STARTED);
  const body = (await exchange).postData() ?? "";
  const repeated = await agent.request("/v1/acl/oidc/callback", { method: "POST", body });
  expect(repeated.body).toContain("invalid_grant");
  expect(await countLoginTokens()).toBe(1);

  // Another tab receives the token, and knows that a logout must delete it.
  const other = await page.context().newPage();
  await other.goto(START_PAGE);
  await showsKey(other);
  await logOut(other);
  await other.getByText("The token from your previous login was deleted").waitFor();
  expect(await countLoginTokens()).toBe(0);
  await eventually(
    "the first tab has no token",
    () => secretOf(page),
    (secret) => secret === null,
  );
  const ofProvider = /^request: (?:https:|http:.*:9000\/)|"current-password"/;
  expect(faults.filter((fault) => !ofProvider.test(fault))).toEqual([]);
});

test("refuses the callback of somebody else's login, and then completes its own", async () => {
  await using attacker = await visit(START_PAGE);
  await attacker.page.route("**/v1/acl/oidc/callback*", (route) => route.abort());
  await goToProvider(attacker.page);
  const unused = new URL(await logInAtProvider(attacker.page, "ada"));

  await using victim = await visit(unused.href);
  const { page } = victim;
  expect(await errorOf(page)).toBe(NOT_STARTED);
  expect(page.url()).toBe(UI);
  await page.goto(`${CALLBACK}?error=x&error_description=Call+this+number`);
  expect(await errorOf(page)).toBe(NOT_STARTED);

  // The same link arrives while the victim has a login of its own in progress.
  await page.goto(START_PAGE);
  await goToProvider(page);
  const providerPage = page.url();
  await page.goto(unused.href);
  expect(await errorOf(page)).toBe(NOT_STARTED);
  expect([await secretOf(page), await countLoginTokens()]).toEqual([null, 0]);
  await page.goto(providerPage);
  await logInAtProvider(page, "ada");
  await showsKey(page);

  // The attacker knows the state of a login, and puts its own code beside it.
  await using second = await visit(START_PAGE);
  const authorization = second.page.waitForRequest((one) => one.url().includes("state="));
  await goToProvider(second.page);
  const state = new URL((await authorization).url()).searchParams.get("state") ?? "";
  unused.searchParams.set("state", state);
  await second.page.goto(unused.href);
  expect(await errorOf(second.page)).toBe("Login failed: invalid ID token nonce");

  // A pasted token replaces that of the login, which is deleted. The pasted one is never deleted.
  await page.goto(`${UI}dc1/cluster`);
  await click(page, "Use another token");
  await page.getByLabel("Secret ID").fill("root");
  await page.keyboard.press("Enter");
  await waitForLoginTokens(0);
  const writes: string[] = [];
  page.on("request", (one) => void (one.url().includes("logout") && writes.push(one.url())));
  await logOut(page);
  await page.getByText("Log in with a token that has").waitFor();
  expect(writes).toEqual([]);
});

test("offers only the methods of this UI, and explains each failure", async () => {
  await using opened = await visit(START_PAGE, { bypassCSP: true });
  const { page } = opened;
  await goToProvider(page);
  await page.getByRole("link", { name: "Cancel" }).click();
  expect(await errorOf(page)).toMatch(/^The identity provider rejected the login: .*aborted/);
  const offers = page.getByRole("button", { name: /^Continue with/ });
  await offers.waitFor();
  expect(await offers.allInnerTexts()).toEqual(["Continue with Example ID"]);

  await offers.click();
  await logInAtProvider(page, "bob");
  expect(await errorOf(page)).toContain("a binding rule to the people auth method");
  await offers.waitFor();
  await page.waitForFunction("document.getAnimations().length === 0");
  await screenshot(page, "login");
  expect(await accessibilityFaults(page)).toEqual([]);
});

test("says that a token stays valid if the logout does not reach the servers", async () => {
  await using opened = await visit(START_PAGE);
  const { page } = opened;
  await goToProvider(page);
  await logInAtProvider(page, "ada");
  await showsKey(page);
  await page.route("**/v1/acl/logout*", (route) => route.abort());
  await logOut(page);
  await page
    .getByText(/Token [\w-]{36} was removed from this browser, but it stays valid/)
    .waitFor();
  expect(await secretOf(page)).toBeNull();
});
