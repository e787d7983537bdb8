/**
 * The web UI names the reasons of failures: those that agents report through gossip, and the
 * results of checks.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { eventually, nextAddress, startCluster } from "../harness/index.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot } from "./browser.ts";

const OPTIONS = { viewport: { width: 1280, height: 720 }, bypassCSP: true };
const heading = (page: Page, name: string): Promise<void> =>
  page.getByRole("heading", { name, exact: true }).waitFor();

async function screenshots(page: Page, name: string): Promise<void> {
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    await screenshot(page, `${name} ${colorScheme}`);
  }
}

test("shows a denied token only for its service and its node", async () => {
  await using cluster = await startCluster({ serverFlags: ["-ui"] });
  const server = cluster.agent("s1");
  for (const Name of ["orders", "payments"]) {
    const body = JSON.stringify({ Name, Check: { TTL: "1h", Status: "passing" } });
    await server.request("/v1/agent/service/register", { method: "PUT", body });
  }

  await using browser = await openBrowser();
  const origin = `http://${server.address}:8500`;
  await using opened = await openPage(browser, origin, OPTIONS);
  const { page } = opened;
  const json = [{ Name: "s1", Status: 1, Tags: { sync_error: "token-denied:orders" } }];
  await page.route(/agent\/members\?.*filter/, (route) => route.fulfill({ json }));

  const finding = page.getByText(/token for orders is denied/);
  for (const path of ["services/orders", "nodes/s1"]) {
    await page.goto(`${origin}/ui/dc1/${path}`);
    await finding.waitFor();
  }
  await page.goto(`${origin}/ui/dc1/services/orders`);
  const instances = page.getByRole("region", { name: "Instances", exact: true });
  expect(await instances.innerText()).toContain("1 of 1 last known healthy in dc1");

  await page.goto(`${origin}/ui/dc1/services/payments`);
  await page
    .getByText(/the only instance is healthy/i)
    .first()
    .waitFor();
  expect(await finding.count()).toBe(0);

  await page.goto(`${origin}/ui/`);
  await heading(page, "orders is degraded");
  const markOf = (hasText: string) =>
    page.locator(".map-instance", { hasText }).getByRole("img").getAttribute("aria-label");
  expect([await markOf("orders"), await markOf("payments")]).toEqual(["warning", "passing"]);
});

test("shows an agent that cannot update the catalog, a pair of nodes, and the result of an HTTP check", async () => {
  await using cluster = await startCluster({ clients: [{ name: "app-12" }], serverFlags: ["-ui"] });
  const [server, client] = [cluster.agent("s1"), cluster.agent("app-12")];
  const register = async (at: typeof server, body: object): Promise<void> => {
    const request = { method: "PUT", body: JSON.stringify(body) };
    expect((await at.request("/v1/agent/service/register", request)).status).toBe(200);
  };
  const Check = { TTL: "1h", Status: "passing" };
  await register(server, { Name: "payments", Port: 80, Check });
  await register(client, { Name: "payments", Port: 80, Check });
  const instances = async () =>
    (await server.request("/v1/health/service/payments?passing")).json();
  await eventually("both instances pass", instances, (all) => (all as unknown[]).length === 2);

  await using browser = await openBrowser();
  const origin = `http://${server.address}:8500`;
  await using opened = await openPage(browser, origin, OPTIONS);
  const { page, faults } = opened;
  await page.goto(`${origin}/ui/dc1/services`);
  await heading(page, "All 2 services are healthy");

  // The agent may make only one call.
  await client.kill("SIGKILL");
  client.start({ flags: ["-hcl=limits { rpc_rate = 0.0001, rpc_max_burst = 1 }"] });
  await page.getByRole("link", { name: "Node app-12 cannot update the catalog" }).waitFor();
  await heading(page, "1 service needs attention");
  await page.getByText("It is being rate limited. Affects payments").waitFor();
  await screenshots(page, "unsynced services");
  const finding = page.getByText(/^Checks on app-12 may be outdated.*it is being rate limited/);
  for (const [path, title] of [
    ["services/payments", "The health of 1 of 2 instances is unknown."],
    ["services/payments/lookup", "Clients get all 2 instances of payments"],
    ["nodes/app-12", "app-12 cannot update the catalog"],
  ] as const) {
    await page.goto(`${origin}/ui/dc1/${path}`);
    await page.locator(".page-header").getByText(title).waitFor();
    await finding.waitFor();
    await screenshots(page, `unsynced ${path.replaceAll("/", " ")}`);
  }
  faults.push(...(await accessibilityFaults(page)));

  // Loopback loses no packets: test/interop/docs/runbooks.test.ts has a real pair.
  await page.route(/agent\/members/, async (route) => {
    const members = (await (await route.fetch()).json()) as object[];
    await route.fulfill({ json: [...members, { Name: "s1", Tags: { indirect: "app-12" } }] });
  });
  await page.getByText(/^s1 gets no direct answer from app-12/).waitFor();
  await page
    .getByRole("navigation", { name: "Breadcrumbs" })
    .getByRole("link", { name: "Nodes" })
    .click();
  await heading(page, "2 nodes need attention");
  await page.getByText("cannot update the catalog: it is being rate limited").waitFor();
  await page.getByText("server, no direct answer from app-12").waitFor();
  await screenshots(page, "unsynced nodes");
  await page.unrouteAll({ behavior: "wait" });

  const address = nextAddress();
  await using redis = createServer((_, response) => response.writeHead(503).end("disk is full"));
  await once(redis.listen(0, address), "listening");
  const HTTP = `http://${address}:${(redis.address() as AddressInfo).port}/health`;
  await register(server, { Name: "redis", Check: { HTTP, Interval: "1s", Status: "passing" } });
  for (const path of ["services", "changes"]) {
    await page.goto(`${origin}/ui/dc1/${path}`);
    const cell = page.getByRole("cell").getByText(/^503 Service Unavailable: disk is full/);
    await cell.waitFor();
    await screenshots(page, `failed check ${path}`);
  }
  await page.getByRole("cell", { name: "redis on s1" }).first().waitFor();
  expect(faults).toEqual([]);
});
