/**
 * The frame of the web UI: its security policy, the keyboard, the search's actions, and old links.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { AgentProcess } from "../harness/index.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot, SIZES } from "./browser.ts";
import { startUiAgent } from "./settings/start-agents.ts";
import { setPolicyOfVisitors } from "./settings/visitors.ts";

const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';
const WEAK_TOKEN = "5d0c1c1e-8f0a-4c59-9d53-0a6f3f1f7a11";

/** Paths of Consul's UI and of earlier versions, by the breadcrumbs that their page starts with. */
const OLD_PATHS: Readonly<Record<string, readonly string[]>> = {
  Overview: ["", "dc1"],
  Services: [
    "#/dc1/services",
    "_default/~default/dc1/services",
    "dc1/intentions/create",
    "dc1/config",
  ],
  "Services/web": [
    "dc1/routing-config/web",
    ...`instances intentions intentions/create topology services upstreams routing tags timeline usage
      lookup troubleshoot s1/web instances/s1/web/health-checks`
      .split(/\s+/)
      .map((tab) => `dc1/services/web/${tab}`),
  ],
  "Nodes/s1": ["dc1/nodes/s1/lock-sessions"],
  "Key/Value/app": ["dc1/kv/app/", "dc1/kv/app/color/edit", "dc1/kv/app/create"],
  Access: ["dc1/acls", "dc1/acls/auth-methods", "dc1/acls/auth-methods/sso/binding-rules"],
  Cluster: ["dc1/status", "dc1/overview/server-status"],
  "Cluster/Datacenters": ["dc1/datacenters"],
  "Cluster/Peerings/west": ["dc1/peers/west/imported-services"],
  Preferences: ["setting", "settings"],
};

let browser: Browser;
let agent: AgentProcess;
let origin: string;

async function put(path: string, body: object): Promise<void> {
  const response = await fetch(`${origin}/v1/${path}?token=root`, {
    method: "PUT",
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
}

beforeAll(async () => {
  browser = await openBrowser();
  agent = await startUiAgent({ name: "s1", token: "root", flags: [`-hcl=${ACLS}`] });
  origin = `http://${agent.address}:8500`;

  await put("agent/service/register", { Name: "web", Port: 80 });
  await put("catalog/register", { Node: "hidden", Address: "10.0.0.1" });
  await put("acl/policy", { Name: "s1", Rules: 'node "s1" { policy = "read" }' });
  await put("acl/token", { SecretID: WEAK_TOKEN, Policies: [{ Name: "s1" }] });
  await setPolicyOfVisitors(origin, "s1");
});
afterAll(async () => {
  await browser?.close();
  await agent?.[Symbol.asyncDispose]();
});

async function visit(path: string, { token = "root", bypassCSP = true } = {}) {
  const opened = await openPage(browser, origin, { bypassCSP });
  await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
  await opened.page.goto(`${origin}/ui/dc1/${path}`);
  await opened.page.waitForSelector("main h1:not([aria-busy] h1)");
  return opened;
}

async function press(page: Page, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

test("loads its font and icons under a policy that allows only the agent's own files", async () => {
  const { headers } = await fetch(`${origin}/ui/`);
  expect(headers.get("content-security-policy")?.split("; ")).toEqual([
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "connect-src 'self'",
    "base-uri 'self'",
    "font-src 'self'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ]);

  await using opened = await visit("overview", { bypassCSP: false });
  const { page, faults } = opened;
  const fonts = await page.evaluate(
    "document.fonts.ready.then((all) => [...all].map((font) => font.status))",
  );
  expect(fonts).toEqual(["loaded"]);
  expect(await page.locator("svg.icon:empty").count()).toBe(0);
  expect(faults).toEqual([]);
});

test("the keyboard reaches the content, each section and the menu", async () => {
  await using opened = await visit("nodes");
  const { page, faults } = opened;

  await press(page, "Tab", "Enter");
  await page.locator("main:focus").waitFor();
  expect(page.url()).toBe(`${origin}/ui/dc1/nodes`);

  const sections = {
    o: "Overview",
    s: "Services",
    k: "Key/Value",
    c: "Changes",
    a: "Access",
    l: "Cluster",
    n: "Nodes",
  };
  for (const [letter, hasText] of Object.entries(sections)) {
    await press(page, "g", letter);
    await page.locator(".sidebar a[aria-current]", { hasText }).waitFor();
  }

  const menu = page.getByRole("button", { name: "Menu: Initial Management Token" });
  await menu.press("Enter");
  await press(page, "ArrowDown", "Enter");
  await page.getByRole("dialog", { name: "Keyboard shortcuts" }).waitFor();
  faults.push(...(await accessibilityFaults(page)));
  await press(page, "Escape");
  await menu.and(page.locator(":focus")).waitFor();
  expect(faults).toEqual([]);
});

test("a phone reaches the other sections through More, and preferences survive a reload", async () => {
  await using opened = await visit("nodes");
  const { page } = opened;
  await page.setViewportSize(SIZES.phone);

  await page.getByRole("button", { name: /^More/ }).click();
  await page.getByRole("link", { name: "Preferences" }).click();
  await page.getByRole("button", { name: "Dark" }).click();
  await page.reload();

  await page.getByRole("button", { name: "Dark", pressed: true }).waitFor();
  expect(await page.evaluate("getComputedStyle(document.body).colorScheme")).toBe("dark");
});

test("a phone scrolls to the current tab", async () => {
  await using opened = await visit("config");
  const { page } = opened;
  await page.setViewportSize(SIZES.phone);
  await page.reload();

  await page.getByText("Configure the service mesh").waitFor();
  const tab = await page.locator(".tabs [aria-current]").boundingBox();
  expect(tab && tab.x + tab.width).toBeLessThanOrEqual(SIZES.phone.width);
});

test("a confirmation starts on Cancel, and shows a failure inside its dialog", async () => {
  await put("session/create", { Name: "job" });
  await using opened = await visit("nodes/s1");
  const { page } = opened;
  await page.route(/session\/destroy/, (route) => route.fulfill({ status: 403, body: "refused" }));

  await page.getByRole("button", { name: "Destroy…" }).click();
  expect(await page.locator("dialog :focus").innerText()).toBe("Cancel");
  await press(page, "Shift+Tab");
  await press(page, "Enter");
  expect(await page.getByRole("dialog").getByRole("alert").innerText()).toContain("refused");
});

test("Peerings says when it shows an outdated state", async () => {
  await using opened = await visit("peers");
  const { page } = opened;
  await page.getByText("No peerings yet").waitFor();

  await page.route(/v1\/peerings/, (route) => route.fulfill({ status: 500, body: "out of order" }));
  expect(await page.getByText("last known state").innerText()).toContain("out of order");
});

test("the search's actions open a dialog or a form, and write nothing", async () => {
  await using opened = await visit("nodes");
  const { page, faults } = opened;
  page.on("request", (request) => {
    const isRead = request.method() === "GET" || request.url().includes("/acl/authorize");
    if (!isRead) faults.push(`write: ${request.url()}`);
  });
  const search = async (text: string): Promise<void> => {
    await press(page, "Control+k");
    await page.keyboard.type(text);
    faults.push(...(await accessibilityFaults(page)));
    await press(page, "Enter");
  };

  for (const [text, name] of [
    ["maintenance s1", /maintenance.* s1/i],
    ["maint web", /maintenance/i],
    ["fail over web", /failover/i],
  ] as const) {
    await search(text);
    await page.getByRole("dialog", { name }).waitFor();
    faults.push(...(await accessibilityFaults(page)));
    await press(page, "Escape");
    await page.waitForURL((url) => url.search === "");
  }

  await search("new key");
  await page.waitForURL("**/dc1/kv/create");
  expect(faults).toEqual([]);
});

test.each([
  ["a weak token", WEAK_TOKEN],
  ["an anonymous visitor", ""],
])("Nodes and Cluster call nothing healthy that %s cannot see", async (who, token) => {
  await using opened = await visit("nodes", { token });
  const { page, faults } = opened;

  for (const [path, text] of Object.entries({
    nodes: "No problems on the nodes you can see",
    "nodes/s1": "Some entries are hidden",
    "nodes/hidden": "No access to hidden",
    cluster: "The status of dc1 is partly unknown",
    peers: "peering:read",
  })) {
    await page.goto(`${origin}/ui/dc1/${path}`);
    await page.getByText(text).waitFor();
    await screenshot(page, `${who} ${path.replace("/", " ")}`);
    expect(await page.locator(".badge.passing").count(), path).toBe(0);
  }
  expect(faults).toEqual([]);
});

test("opens links made for Consul's UI and for earlier versions", async () => {
  await using opened = await visit("nodes");
  const { page, faults } = opened;

  for (const [trail, paths] of Object.entries(OLD_PATHS)) {
    for (const path of paths) {
      await page.goto(`${origin}/ui/${path}`);
      await page.waitForSelector("main h1:not([aria-busy] h1)");
      const crumbs = await page.getByLabel("Breadcrumbs").getByRole("listitem").allInnerTexts();
      expect.soft(crumbs.join("/"), path).toContain(`dc1/${trail}`);
    }
  }
  expect(faults).toEqual([]);
});
