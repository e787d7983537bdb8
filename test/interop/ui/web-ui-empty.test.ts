/**
 * The web UI of a new cluster: the commands that its empty pages offer, and the manual.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { dirname } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROLLCALL, run, startDevAgent } from "../harness/index.ts";
import { startMeshAgent } from "../mesh/mesh-agent.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot } from "./browser.ts";

const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';

/**
 * Each empty page, the rules for the permission that it names, and the row that its command
 * creates.
 */
const PAGES = [
  ["services", 'service_prefix "" { policy = "write" }', "web"],
  ["kv/", 'key_prefix "" { policy = "write" }', "greeting"],
  ["kv/-it's $(false)/", 'key_prefix "" { policy = "write" }', "greeting"],
  ["queries", 'query_prefix "" { policy = "write" }', "web.query.consul"],
  ["config", 'service_prefix "" { policy = "write" }', "example"],
  ["intentions", 'service_prefix "" { policy = "read", intentions = "write" }', "example → db"],
  [
    "services/web/intentions",
    'service_prefix "" { policy = "read", intentions = "write" }',
    "example → web",
  ],
  ["peers", 'peering = "write"', "other-cluster"],
  ["acls/roles", 'acl = "write"', "web"],
] as const;

let browser: Browser;
beforeAll(async () => void (browser = await openBrowser()));
afterAll(() => browser?.close());

async function runInShell(command: string, token = ""): Promise<void> {
  const path = `PATH=${dirname(ROLLCALL)}:${process.env["PATH"]}`;
  const result = await run(["env", path, `CONSUL_HTTP_TOKEN=${token}`, "sh", "-c", command]);
  expect(result, command).toMatchObject({ code: 0, stderr: "" });
}

async function createToken(origin: string, Name: string, Rules: string): Promise<string> {
  const put = (kind: string, body: object) =>
    fetch(`${origin}/v1/acl/${kind}?token=root`, { method: "PUT", body: JSON.stringify(body) });
  await put("policy", { Name, Rules });
  const response = await put("token", { Policies: [{ Name }] });
  return ((await response.json()) as { SecretID: string }).SecretID;
}

test("the command of each empty page fills that page, with only the permission that it names", async () => {
  await using agent = await startMeshAgent({ name: "s1", token: "root", flags: [`-hcl=${ACLS}`] });
  const origin = `http://${agent.address}:8500`;
  await using opened = await openPage(browser, origin, { bypassCSP: true });
  const { page, faults } = opened;
  await page.goto(`${origin}/ui/dc1/services`);
  await page.getByRole("main").getByRole("button", { name: "Log in" }).click();
  await page.getByLabel("Your token's secret ID").fill("root");
  await page.keyboard.press("Enter");
  const step = page.locator(".first-step");
  await step.waitFor();
  faults.push(...(await accessibilityFaults(page)));

  for (const [at, [path, rules, created]] of PAGES.entries()) {
    await page.goto(`${origin}/ui/dc1/${path}`);
    const command = await step.locator(".command code").innerText();
    await screenshot(page, `empty with ACLs ${path.replaceAll(/\W+/g, "-")}`);
    await runInShell(command, await createToken(origin, `policy-${at}`, rules));

    await page.reload();
    await page.getByRole("row").getByText(created, { exact: true }).waitFor();
    expect(await page.getByRole("columnheader").count(), path).toBeGreaterThan(0);
    expect(await step.count(), path).toBe(0);
  }
  expect(faults).toEqual([]);
});

test("an hour without changes offers a command that makes one", async () => {
  await using agent = await startDevAgent({ name: "s1" });
  const origin = `http://${agent.address}:8500`;
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.clock.setFixedTime(Date.now() + 2 * 3_600_000);
  await page.goto(`${origin}/ui/dc1/changes`);
  await runInShell(await page.locator(".first-step .command code").innerText());

  await page.clock.setFixedTime(Date.now());
  await page.reload();
  await page.getByRole("link", { name: "example/greeting" }).waitFor();
});

test("the agent serves the manual, and each of its links leads to a page and a heading", async () => {
  await using agent = await startDevAgent({ name: "s1", flags: ["-ui-content-path=/a/b/"] });
  const origin = `http://${agent.address}:8500`;
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.goto(`${origin}/a/b/dc1/services`);
  const openLink = async (name: string) => {
    const link = page.getByRole("link", { name, exact: true });
    return (await Promise.all([page.context().waitForEvent("page"), link.click()]))[0];
  };
  const guide = await openLink("Read more in the docs");
  await guide.getByRole("heading", { name: "Register services", level: 1 }).waitFor();
  const contents = await openLink("Docs");
  await contents.getByRole("heading", { level: 1 }).waitFor();

  const texts = new Map<string, string>();
  const links = new Set([contents.url()]);
  // The loop also visits the links that it adds.
  for (const link of links) {
    const [url = "", anchor] = link.split("#");
    if (!texts.has(url)) {
      const text = await (await fetch(url)).text();
      texts.set(url, text);
      // A missing file returns the start page of the UI.
      expect.soft(text.includes('<div id="app">'), url).toBe(false);
      for (const [, href = ""] of text.matchAll(
        /<(?:a|img|link) [^>]*?(?:href|src)="([^":]+[^"/])"/g,
      )) {
        links.add(new URL(href, url).href);
      }
    }
    if (anchor) expect.soft(texts.get(url)?.includes(` id="${anchor}"`), link).toBe(true);
  }
  expect(texts.size).toBeGreaterThan(100);
});
