/**
 * Overview and its service map, from an empty datacenter to one with hundreds of services.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { UsageReport } from "@rollcall/client";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { eventually, startCluster, startDevAgent } from "../harness/index.ts";
import {
  accessibilityFaults,
  openBrowser,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";
import { ACL_FLAG, geometryOf, MapCluster, numberedServices } from "./map-cluster.ts";

const DOWN = ["critical", "critical"];
const LIMITS = "config/payments/limits.json";
const FAILED_OVER = "payments is down in dc1 and has failed over to dc2";

let browser: Browser;
beforeAll(async () => void (browser = await openBrowser()));
afterAll(() => browser?.close());

async function start() {
  const agent = await startDevAgent({ name: "server-1", token: "root", flags: [ACL_FLAG] });
  const cluster = new MapCluster(`http://${agent.address}:8500`);
  await eventually("ACLs work", () => cluster.send("GET acl/token/self"), Boolean);
  return { agent, cluster };
}

const heading = (page: Page, name: string) =>
  page.getByRole("heading", { name, level: 1 }).waitFor();
const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const card = (page: Page, hasText: string) => page.locator(".map-card", { hasText });

/** Returns the page's faults on a phone and in both themes. */
async function faultsOf({ page, faults }: CheckedPage, name: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [size, colorScheme] of [
    ["phone", "light"],
    ["desktop", "dark"],
    ["desktop", "light"],
  ] as const) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    found.push(
      ...(await accessibilityFaults(page, colorScheme === "dark" ? ["color-contrast"] : undefined)),
    );
    await screenshot(page, `overview-${name}-${size}-${colorScheme}`, { fullPage: true });
    const isTooWide = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
    if (isTooWide) found.push(`scrolls sideways: ${size}`);
  }
  return [...found, ...faults];
}

describe("a shop that can fail over to dc2", () => {
  let shop: MapCluster;

  beforeAll(async () => {
    const { agent, cluster } = await start();
    shop = cluster;
    const dc2 = { dc: "dc2", isDev: true, joinWan: [agent.address] };
    await startCluster("server-2", { ...dc2, token: "root", flags: [ACL_FLAG] });
    await eventually(
      "dc2 accepts writes",
      () => shop.set("payments", ["passing"], "dc2"),
      () => true,
    );

    await shop.register(["checkout", "payments", "products"]);
    await shop.set("storefront", ["passing"]);
    const Service = { Service: "payments", Failover: { Datacenters: ["dc2"] } };
    await shop.send("POST query", { Name: "payments", Service });
    await shop.send(`PUT kv/${LIMITS}`, { max: 20 });
    await shop.send("PUT kv/shop/password", "first-secret");
    await shop.watch("storefront", "checkout");
    await shop.watch("checkout", "products");
    await shop.readAs("checkout", "query/payments/execute");
    await shop.readAs("checkout", "kv/shop/password");
    await shop.readAs("payments", `kv/${LIMITS}`);
  });
  beforeEach(async () => {
    await shop.register(["payments", "products"]);
    await shop.set("payments", ["passing"], "dc2");
  });
  afterAll(() => shop?.[Symbol.dispose]());

  test("shows a failure, its failover and its recovery without moving the map", async () => {
    await using opened = await shop.visit(browser);
    const { page } = opened;
    await heading(page, "Everything is healthy");
    await page.getByText("Standby", { exact: true }).waitFor();
    await card(page, "payments-dc2").waitFor();
    const before = await geometryOf(page);
    expect(before).toHaveLength(5 + 4);
    expect(await page.locator(".map-arrow.is-watching").count()).toBe(2);

    await shop.send(`PUT kv/${LIMITS}`, { max: 0 });
    await shop.send("PUT kv/shop/password", "second-secret");
    await shop.set("payments", DOWN);
    await shop.set("products", ["passing", "critical"]);
    await heading(page, FAILED_OVER);
    await page.getByText("now reach dc2. One other service is degraded.").waitFor();
    await page.getByText("HTTP check: connection refused on both instances").waitFor();
    await card(page, "products").getByRole("img", { name: "critical" }).waitFor();
    expect(await page.locator(".map-label").textContent()).toBe(
      "Prepared query paymentsFailed over",
    );
    expect(await page.locator(".is-answering").getAttribute("href")).toBe(
      "/ui/dc2/services/payments",
    );
    expect(await geometryOf(page)).toEqual(before);

    // The password was changed later, but neither failing service reads it.
    expect(await page.getByText(/^Changed \d+ s earlier/).textContent()).toContain(LIMITS);
    await region(page, "Recent changes").getByText("20 to 0").waitFor();
    expect(await region(page, "Recent changes").textContent()).not.toContain("secret");
    expect(await faultsOf(opened, "incident")).toEqual([]);

    await shop.register(["payments", "products"]);
    await heading(page, "Everything is healthy");
    await region(page, "No open problems")
      .getByText(/^Down in dc1 /)
      .waitFor();
    await page.getByText("Standby", { exact: true }).waitFor();
    expect(await geometryOf(page)).toEqual(before);
    expect(await faultsOf(opened, "healthy")).toEqual([]);
  });

  test("does not claim a failover if dc2 has no healthy instance either", async () => {
    await shop.set("payments", ["critical"], "dc2");
    await shop.set("payments", DOWN);
    await using opened = await shop.visit(browser);
    await opened.page.getByText("can't find a healthy instance anywhere").waitFor();
    expect(await opened.page.locator("h1").textContent()).toBe("payments is down in dc1");
  });

  test("does not count a visit as a use, in either datacenter", async () => {
    await shop.set("payments", DOWN);
    await shop.send(`PUT kv/${LIMITS}`, { max: 5 });
    const token = { Description: "visitor", Policies: [{ Name: "global-management" }] };
    const { SecretID } = await shop.send<{ SecretID: string }>("PUT acl/token", token);
    await using opened = await shop.visit(browser, SecretID);
    await heading(opened.page, FAILED_OVER);
    await card(opened.page, "payments-dc2").waitFor();
    await opened.page.getByText(/\d to 5/).waitFor();

    for (const path of ["service/payments", "service/payments?dc=dc2", `key/${LIMITS}`]) {
      const { Uses } = await shop.send<UsageReport>(`GET usage/${path}`);
      expect(
        (Uses ?? []).map((use) => use.TokenDescription),
        path,
      ).not.toContain("visitor");
    }
  });

  test("offers the map as a list, and both by keyboard", async () => {
    await using opened = await shop.visit(browser);
    const { page } = opened;
    await page.getByText("Standby", { exact: true }).waitFor();
    await page.getByRole("button", { name: "List" }).press("Enter");
    await page.locator(".map-list").waitFor();
    expect(await page.locator(".map-list b").allTextContents()).toEqual([
      "storefront",
      "checkout",
      "payments",
      "Standby in dc2",
      "products",
    ]);

    await page.getByRole("button", { name: "Map" }).press("Enter");
    await card(page, "checkout").waitFor();
    for (const key of ["Tab", "Tab", "Tab", "Enter"]) await page.keyboard.press(key);
    await page.waitForURL("**/dc1/services/checkout");
  });

  test("is green for the least token that the guide names", async () => {
    const rules = `operator = "read"
      service_prefix "" { policy = "read" }
      node_prefix "" { policy = "read" }`;
    await using opened = await shop.visit(browser, await shop.createToken("reader", rules));
    await heading(opened.page, "Everything is healthy");
    expect(opened.faults).toEqual([]);
  });

  test("tells a weak token what it cannot see", async () => {
    const rules = 'service "checkout" { policy = "read" }\nnode_prefix "" { policy = "read" }';
    await shop.set("payments", DOWN);
    await using opened = await shop.visit(browser, await shop.createToken("weak", rules));
    const { page } = opened;
    await heading(page, "Your token can only see part of the cluster");
    await region(page, "Problems").getByText("Some problems may be hidden").waitFor();
    await page.getByText(/needs acl:read .* a failover may be hidden/).waitFor();
    await page.getByText("Changes that your token cannot read are hidden.").waitFor();
    expect(await faultsOf(opened, "weak")).toEqual([]);

    await using anonymous = await shop.visit(browser, "");
    await heading(anonymous.page, "No services are visible");
  });
});

test("offers the first step, then cards without arrows, and stops being green without the agent", async () => {
  const { agent, cluster } = await start();
  await using opened = await cluster.visit(browser);
  const { page } = opened;
  await page.getByText("Register your first service").waitFor();
  expect(await faultsOf(opened, "empty")).toEqual([]);

  await cluster.register(["checkout", "payments", "products"]);
  await card(page, "products-2").waitFor();
  await page.getByText("Arrows appear once").waitFor();
  expect(await geometryOf(page)).toHaveLength(3);
  expect(await faultsOf(opened, "no-callers")).toEqual([]);

  await agent.kill("SIGKILL");
  await heading(page, "The current state is unknown");
});

test("keeps 20 one-line cards in place during a failure", async () => {
  const { cluster } = await start();
  const names = numberedServices(20);
  await cluster.register(names);
  for (const [at, name] of names.slice(1, 17).entries()) {
    await cluster.call(names[Math.floor(at / 3)] ?? "", name);
  }
  await cluster.call("service-0005", "service-0000");
  await cluster.send("GET health/service/service-0009");
  await using opened = await cluster.visit(browser);
  const { page } = opened;
  await card(page, "Other callers").waitFor();
  const before = await geometryOf(page);
  expect(before).toHaveLength(21 + 18);

  await cluster.set("service-0005", DOWN);
  await card(page, "0 of 2").waitFor();
  expect(await geometryOf(page)).toEqual(before);
  expect(await page.locator(".map-instance").count()).toBe(0);
  expect(await faultsOf(opened, "20")).toEqual([]);
});

test("focuses on one of 300 services, and lists only the problems of 601", async () => {
  const { cluster } = await start();
  const names = numberedServices(598);
  await cluster.register(["email", "ledger", "payments", ...names.slice(0, 297)]);
  for (const name of names.slice(0, 18)) await cluster.call(name, "payments");
  for (const name of ["email", "ledger"]) await cluster.call("payments", name);
  const Service = { Service: "${name.full}", Failover: { Datacenters: ["dc2"] } };
  await cluster.send("POST query", { Template: { Type: "name_prefix_match" }, Service });
  await using opened = await cluster.visit(browser);
  const { page } = opened;
  const focusIs = (name: string) => page.getByText(`${name} and its neighbors`).waitFor();
  const squares = page.locator(".map-squares > g");
  await focusIs("payments");
  await page.getByText("Standby", { exact: true }).waitFor();
  const before = await geometryOf(page);

  await cluster.set("service-0150", DOWN);
  await cluster.set("email", ["critical"]);
  await page.getByText("298 of 300 healthy").waitFor();
  expect(await geometryOf(page)).toEqual(before);
  expect(await squares.count()).toBe(300);
  expect(await faultsOf(opened, "300")).toEqual([]);

  await page.getByRole("button", { name: "14 more, all healthy" }).click();
  await card(page, "service-0017").click();
  await focusIs("service-0017");
  await squares.nth(1).click();
  await focusIs("ledger");
  await page.getByLabel("Focus on a service").fill("0296");
  await page.keyboard.press("Enter");
  await focusIs("service-0296");

  await cluster.register(names.slice(297));
  await page.goto(`${cluster.origin}/ui/`);
  await focusIs("service-0150");
  expect(await squares.count()).toBe(0);
  expect(await page.locator(".map-all button b").allTextContents()).toEqual([
    "service-0150",
    "email",
  ]);
  expect(await faultsOf(opened, "601")).toEqual([]);
});
