/**
 * A service's routes and Diagnose in a browser, and the same answer from the command.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { nextAddress, ROLLCALL, run } from "../harness/index.ts";
import { startMeshAgent } from "../mesh/mesh-agent.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot, SIZES } from "./browser.ts";

const ADDRESS = nextAddress();
const ORIGIN = `http://${ADDRESS}:8500`;
const ROOT = "11111111-2222-3333-4444-555555555555";
const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;

async function put(path: string, body: unknown): Promise<void> {
  const response = await fetch(`${ORIGIN}/v1/${path}`, {
    method: "PUT",
    headers: { "X-Consul-Token": ROOT },
    body: JSON.stringify(body),
  });
  expect(response.status, await response.text()).toBe(200);
}

async function register(
  name: string,
  Node: string,
  version: string,
  Status = "passing",
): Promise<void> {
  const Upstreams = name === "web" ? [{ DestinationName: "api", LocalBindPort: 9191 }] : [];
  const Proxy = { DestinationServiceName: name, DestinationServiceID: name, Upstreams };
  for (const own of [
    { Service: name },
    { Service: `${name}-sidecar-proxy`, Kind: "connect-proxy", Proxy },
  ]) {
    const Check = {
      CheckID: own.Service,
      Name: "TCP",
      ServiceID: own.Service,
      Status,
      Output: "connection refused",
    };
    await put("catalog/register", {
      Node,
      Address: "10.0.0.1",
      Service: { ...own, Port: 80, Meta: { version } },
      Check,
    });
  }
}

const subset = (version: string) => ({ Filter: `Service.Meta.version == ${version}` });
const ENTRIES = [
  { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } },
  {
    Kind: "service-resolver",
    Name: "api",
    Subsets: { v1: subset("v1"), v2: subset("v2"), v3: subset("v3") },
    Failover: { v2: { Targets: [{ Service: "api", ServiceSubset: "v1" }, { Service: "legacy" }] } },
  },
  {
    Kind: "service-splitter",
    Name: "api",
    Splits: [
      { Weight: 90, ServiceSubset: "v1" },
      { Weight: 9.9, ServiceSubset: "v2" },
      { Weight: 0.1, ServiceSubset: "v3" },
    ],
  },
  {
    Kind: "service-router",
    Name: "api",
    Routes: [
      {
        Match: { HTTP: { PathPrefix: "/admin", Header: [{ Name: "x-team", Exact: "ops" }] } },
        Destination: { Service: "admin", PrefixRewrite: "/", NumRetries: 2 },
      },
    ],
  },
];

const LOOKS = [
  { size: "desktop", colorScheme: "light", rules: undefined },
  { size: "desktop", colorScheme: "dark", rules: ["color-contrast"] },
  { size: "phone", colorScheme: "light", rules: ["color-contrast"] },
] as const;

async function expectGoodLooks(page: Page, name: string): Promise<void> {
  expect(await page.locator("main").innerText()).not.toContain("undefined");
  for (const { size, colorScheme, rules } of LOOKS) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await screenshot(page, `${name}-${size}-${colorScheme}`);
    expect(await page.evaluate("document.documentElement.scrollWidth > innerWidth")).toBe(false);
    expect(await accessibilityFaults(page, rules)).toEqual([]);
  }
  await page.setViewportSize(SIZES.desktop);
}

const textsOf = async (page: Page, list: string): Promise<string[]> =>
  (
    await page.getByRole("list", { name: list, exact: true }).getByRole("listitem").allInnerTexts()
  ).map((text) => text.replace(/\s+/g, " ").trim());

describe("routing in the web UI", () => {
  let browser: Browser;
  beforeAll(async () => {
    await startMeshAgent({ address: ADDRESS, token: ROOT, flags: [`-hcl=${ACLS}`] });
    browser = await openBrowser();
    for (const name of ["web", "admin", "legacy"]) await register(name, "n1", "v1");
    for (const node of ["n1", "n2"]) await register("api", node, "v1");
    await register("api", "n3", "v2", "critical");
    for (const entry of ENTRIES) await put("config", entry);
  });
  afterAll(() => browser?.close());

  async function visit(path: string, token: string) {
    const opened = await openPage(browser, ORIGIN, {
      bypassCSP: true,
      extraHTTPHeaders: token === "" ? {} : { "X-Consul-Token": token },
    });
    await opened.page.goto(`${ORIGIN}/ui/dc1/services/${path}`);
    return opened;
  }

  test("draws routes, weights, subsets and failover, with the health of each target", async () => {
    await using opened = await visit("api/routing", ROOT);
    const { page, faults } = opened;
    await page
      .getByText("Requests are failing because there is no healthy instance of api, subset v3.")
      .waitFor();
    expect(await textsOf(page, "Routes")).toEqual([
      "Path starts with /admin Header x-team is ops To admin · Rewrites the prefix to / · 2 retries",
      "All other requests To the split for api",
    ]);
    expect(await textsOf(page, "Splits")).toEqual([
      "100% to admin Not split",
      "90% to api, subset v1 Split for api",
      "9.9% to api, subset v2 Split for api",
      "0.1% to api, subset v3 Split for api",
    ]);
    expect(await textsOf(page, "Targets")).toEqual([
      "admin 1 of 1 healthy",
      "api, subset v1 2 of 2 healthy Service.Meta.version == v1",
      "api, subset v2 0 of 1 healthy Service.Meta.version == v2",
      "api, subset v3 No instances Service.Meta.version == v3",
    ]);
    expect(await textsOf(page, "Failover")).toEqual([
      "api, subset v1 2 of 2 healthy Service.Meta.version == v1 Failover 1 for api, subset v2: in use",
      "legacy 1 of 1 healthy Failover 2 for api, subset v2",
    ]);
    await expect.poll(() => page.locator(".routing .lines g").count()).toBe(10);
    await expectGoodLooks(page, "routing");
    await page.goto(`${ORIGIN}/ui/dc1/services/unknown/routing`);
    await page.getByText("No service-router, service-splitter or service-resolver").waitFor();
    expect(await textsOf(page, "Targets")).toEqual(["unknown No instances in the mesh"]);
    expect(faults).toEqual([]);
  });

  test("names the failing step, like the command, and follows a repair", async () => {
    await using opened = await visit("web", ROOT);
    const { page, faults } = opened;
    await page.getByRole("link", { name: "Diagnose" }).click();
    await page.getByRole("link", { name: "Outgoing connections" }).click();
    await page.getByLabel("Destination", { exact: true }).fill("api");
    await page.getByRole("button", { name: "Check" }).click();
    const name = 'web cannot reach api: the "intention" step fails';
    await page.getByRole("heading", { name }).waitFor();
    await expectGoodLooks(page, "troubleshoot");
    const { code, stdout } = await run([
      ROLLCALL,
      "troubleshoot",
      `-http-addr=${ORIGIN}`,
      `-token=${ROOT}`,
      "web",
      "api",
    ]);
    expect([code, stdout.split("\n")[0]]).toEqual([2, `${name}.`]);
    expect(stdout).toMatch(
      /^intention +failed +No intention applies to web => admin.*\n +-> To allow/m,
    );
    await put("config", {
      Kind: "service-intentions",
      Name: "*",
      Sources: [{ Name: "web", Action: "allow" }],
    });
    await page
      .getByRole("heading", { name: /^Some requests from web to api may fail.*"instances"/ })
      .waitFor();
    await screenshot(page, "troubleshoot-partial");
    expect(faults).toEqual([]);
  });

  test("shows no step as passed that the token may not read", async () => {
    await using opened = await visit("web/troubleshoot?to=api", "");
    const { page, faults } = opened;
    await page.getByRole("heading", { name: /"registration" step cannot be checked/ }).waitFor();
    expect(await page.locator('.request-steps > li[data-status="unknown"]').count()).toBe(7);
    await screenshot(page, "troubleshoot-anonymous");
    expect(faults).toEqual([]);
  });
});
