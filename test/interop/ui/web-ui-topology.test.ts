/**
 * Topologies, intentions with permissions, sidecars and failing nodes in the web UI.
 * `SCREENSHOTS=directory` saves pictures.
 *
 * @module-tag chromium
 * @module-tag prometheus
 * @module-tag nightly
 */
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import {
  ENTRY_ROWS,
  accessibilityFaults,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";
import { api, ORIGIN, startUiMesh } from "./ui-mesh.ts";

/** With the accessibility rules to check. Most do not depend on the size and the theme. */
const LOOKS = [
  { size: "phone", colorScheme: "light", rules: [] },
  { size: "desktop", colorScheme: "dark", rules: ["color-contrast"] },
  { size: "desktop", colorScheme: "light", rules: undefined },
] as const;
/** Finds cards that overlap, and parts of a card that overlap or leave it. */
const OVERLAPS = `(() => {
  const boxes = (all) => [...all].map((one) => one.getBoundingClientRect());
  const overlap = (all) => all.some((a, at) => all.slice(at + 1).some((b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1));
  const cards = [...document.querySelectorAll(".graph-node")];
  return overlap(boxes(cards)) || cards.some((card) => card.scrollWidth > card.clientWidth || overlap(boxes(card.children)));
})()`;

describe("web UI of the service mesh", () => {
  let browser: Browser;
  let opened: CheckedPage;
  let page: Page;
  beforeAll(async () => {
    [, browser] = await Promise.all([startUiMesh(), openBrowser()]);
    opened = await openPage(browser, ORIGIN, { bypassCSP: true });
    page = opened.page;
    await page.addInitScript('sessionStorage["rollcall-token"] ??= "root"');
  });
  afterEach(() => expect(opened.faults.splice(0)).toEqual([]));
  afterAll(() => browser?.close());

  const visit = (path: string) => page.goto(`${ORIGIN}/ui/dc1/${path}`);
  const button = (name: string): Locator => page.getByRole("button", { name, exact: true });
  const undo = (): Promise<void> =>
    page.locator(".message").getByRole("button", { name: "Undo" }).last().click();
  /** Waits for the card of a service to contain the texts. */
  async function expectCard(
    side: string,
    name: string,
    ...texts: readonly string[]
  ): Promise<void> {
    const cards = page
      .locator(`ul[aria-label="${side}"] > li`)
      .filter({ has: page.getByText(name, { exact: true }) });
    await texts.reduce((found, hasText) => found.filter({ hasText }), cards).waitFor();
  }
  async function checkLooks(name: string): Promise<void> {
    for (const { size, colorScheme, rules } of LOOKS) {
      await page.setViewportSize(SIZES[size]);
      await page.emulateMedia({ colorScheme });
      await screenshot(page, `${name}-${size}-${colorScheme}`);
      expect(
        await page.evaluate("document.documentElement.scrollWidth > innerWidth"),
        "scrolls sideways",
      ).toBe(false);
      expect(await page.evaluate(OVERLAPS), `overlaps on a ${size}`).toBe(false);
      if (rules?.length !== 0) expect(await accessibilityFaults(page, rules)).toEqual([]);
    }
    expect(await page.locator("body").innerText()).not.toMatch(/undefined|NaN/);
  }

  test("shows a service with failed sidecars as critical, on its page and in Diagnose", async () => {
    await visit("services");
    await page.getByRole("link", { name: "cart, down, 0 of 2 healthy" }).waitFor();
    await page.getByText("Sidecar: Connect Sidecar Listening: connection refused").waitFor();
    expect(await page.getByText("sidecar-proxy").count()).toBe(0);
    await page.getByRole("link", { name: /^cart,/ }).click();
    await page.getByText("Both instances are failing.").waitFor();
    await page.getByRole("link", { name: "Instances", exact: true }).click();
    expect(await page.locator(".sidecar", { hasText: "connection refused" }).count()).toBe(2);
    await checkLooks("sidecars");
    await page.getByRole("link", { name: "Diagnose" }).click();
    await page.getByRole("table", { name: "Not used by the service mesh" }).waitFor();
    await page.getByText("All 2 sidecars are critical, so cart cannot be reached").waitFor();
    await screenshot(page, "lookup of sidecars");
  });

  test.each([
    ["warning", "has a warning", "Affects 8 services"],
    ["critical", "is critical", "No instances left for 8 services"],
  ])(
    "shows a node with a %s check and eight services as one row",
    async (Status, words, effect) => {
      // With the service consul, these are eight. The agent repeats the failure in the alias check
      // of each sidecar.
      const names = Array.from({ length: 7 }, (_, at) => `job-${at}`);
      for (const Name of names) {
        const Connect = { SidecarService: { Checks: [{ Name: "alias", AliasService: Name }] } };
        await api.call("PUT /v1/agent/service/register", { body: { Name, Port: 80, Connect } });
      }
      await api.call("PUT /v1/agent/check/register", {
        body: { Name: "disk", TTL: "1h", Status: "passing" },
      });
      await api.call("PUT /v1/agent/check/update/:check", {
        path: "disk",
        body: { Status, Output: "91 % full" },
      });
      const failing = async () =>
        (await api.call("GET /v1/health/node/:node", { path: "s1" })).value?.filter(
          (check) => check.Status === Status,
        );
      await expect.poll(failing).toHaveLength(8);
      await visit("services");
      const rows = page.getByRole("row").filter({ hasText: "91 % full" });
      await rows
        .filter({ hasText: `Node s1 ${words}` })
        .filter({ hasText: effect })
        .waitFor();
      expect(await rows.count()).toBe(1);
      expect(await page.getByRole("link", { name: /^job-/ }).count()).toBe(0);
      await screenshot(page, `node with a ${Status} check`);
      await page.getByLabel("Filter by name, tag or address").fill("job-3");
      await page.getByText("Node s1: disk: 91 % full").waitFor();
      await api.call("PUT /v1/agent/check/deregister/:check", { path: "disk" });
    },
  );

  test("shows and edits the permissions of an intention, and filters the list", async () => {
    await visit("intentions?source=web&destination=api");
    await page
      .getByRole("heading", { name: "Whether web can call api depends on the request" })
      .waitFor();
    await page.getByText("intention is evaluated per request: allow GET /v1/*.").waitFor();
    await checkLooks("intentions");
    await page.getByLabel("Filter intentions").fill("web");
    await expect
      .poll(() => page.locator(ENTRY_ROWS).allInnerTexts())
      .toEqual([expect.stringMatching(/per request\s+allow GET \/v1\/\*/)]);
    await button("Edit web → api").click();
    await button("Add a permission").click();
    const added = page.getByRole("group", { name: "Permission 2" });
    await added.getByLabel("Action").selectOption("deny");
    await added.getByLabel("Path", { exact: true }).fill("admin");
    await added.getByRole("button", { name: "Add a header" }).click();
    await added.getByLabel("Header", { exact: true }).fill("x-role");
    await added.getByLabel("Value").fill("guest");
    await button("Save").click();
    await page
      .getByRole("alert")
      .getByText("Permission 2: PathPrefix doesn't start with '/'")
      .waitFor();
    await checkLooks("permissions");
    await added.getByLabel("Path", { exact: true }).fill("/admin");
    await button("Move up").click();
    await button("Save").click();
    const row = (text: string) => page.getByRole("cell", { name: text, exact: true }).waitFor();
    await row("deny /admin* if x-role is guest; allow GET /v1/*");
    await button("Allow").click();
    await page.getByRole("heading", { name: "Yes, web can connect to api" }).waitFor();
    await undo();
    await row("deny /admin* if x-role is guest; allow GET /v1/*");
  });

  test("draws ten upstreams, gateways and a peer, with health, verdicts and traffic", async () => {
    await visit("services/shop");
    await page.getByRole("link", { name: "Mesh", exact: true }).click();
    for (const [side, name, ...texts] of [
      [
        "Upstreams",
        "api",
        "1 of 1 healthy",
        "Allowed by the shop → api intention",
        "requests/s · 5% errors",
      ],
      [
        "Upstreams",
        "cart",
        "0 of 2 healthy",
        "Allowed by the * → cart intention",
        "No traffic",
        "Diagnose shop → cart",
      ],
      ["Upstreams", "db", "connections/s"],
      ["Upstreams", "mail", "Denied by the default policy"],
      [
        "Upstreams",
        "search",
        "Decided per request by the shop → search intention",
        "allow GET /v1/*",
      ],
      ["Upstreams", "unknown", "No instances"],
      ["Upstreams", "rates", "1 of 1 healthy · peer east", "The peer's intentions apply"],
      ["Upstreams", "archive", "Health unknown · in dc9 · through a mesh gateway"],
      ["Downstreams", "edge", "ingress gateway", "Allowed", "requests/s"],
      ["Downstreams", "front", "API gateway", "Allowed"],
      ["Downstreams", "billing", "Allowed by the peer:east/billing → shop intention"],
      ["Downstreams", "All other services", "peer east", "Denied by the default policy"],
    ] as const) {
      await expectCard(side, name, ...texts);
    }
    await page.getByText("shop is not allowed to connect to mail, unknown, and archive.").waitFor();
    await checkLooks("topology-10");
    await page.getByRole("link", { name: "payments" }).click();
    await expectCard("Service", "payments", "behind the egress terminating gateway");
    await visit("services/egress/services");
    await expectCard("Upstreams", "payments", "Depends on the intentions for its callers");
    await visit("services/front/topology");
    await expectCard("Upstreams", "shop", "Allowed by the front → shop intention");
    await visit("services/consul/topology");
    await page.getByText("consul is not in the service mesh.").waitFor();
  });

  test.each([
    ["web", 1],
    ["portal", 60],
  ])("draws %s with %d upstreams", async (service, count) => {
    await visit(`services/${service}/topology`);
    await expect.poll(() => page.locator('[aria-label="Upstreams"] > li').count()).toBe(count);
    await checkLooks(`topology-${count}`);
  });

  test("shows the fault that troubleshoot finds for a healthy upstream without a sidecar", async () => {
    const register = (Service: object) =>
      api.call("PUT /v1/catalog/register", { body: { Node: "n9", Address: "10.0.0.9", Service } });
    const Upstreams = [{ DestinationName: "postgres", LocalBindPort: 5432 }];
    await register({ Service: "postgres" });
    await register({ Service: "report" });
    const Proxy = { DestinationServiceName: "report", Upstreams };
    await register({ Kind: "connect-proxy", Service: "report-proxy", Port: 1, Proxy });
    await visit("services/report/topology");
    await button("Allow report → postgres").click();
    const texts = ["Allowed", "postgres has no sidecar.", "Diagnose report → postgres"];
    await expectCard("Upstreams", "postgres", ...texts);
    expect(await page.locator(".graph-node.blocked").count()).toBe(1);
    await api.config.delete("service-intentions", "postgres");
    await api.call("PUT /v1/catalog/deregister", { body: { Node: "n9" } });
  });

  test("changes an edge with one click, and undoes it unless somebody else has changed it", async () => {
    await visit("services/shop/topology");
    await button("Allow shop → mail").click();
    await expectCard("Upstreams", "mail", "Allowed by the shop → mail intention");
    await undo();
    await expectCard("Upstreams", "mail", "Denied by the default policy");
    await button("Deny peer:east/billing → shop").click();
    await expectCard("Downstreams", "billing", "Denied by the peer:east/billing → shop intention");
    await undo();
    await expectCard("Downstreams", "billing", "Allowed by the peer:east/billing → shop intention");
    await button("Deny shop → db").click();
    await expectCard("Upstreams", "db", "Denied by the shop → db intention");
    await api.config.delete("service-intentions", "db");
    await undo();
    await page.getByText("Couldn't undo: intention db was changed later").waitFor();
  });

  test("shows a token with few rights what it may read, and what it lacks", async () => {
    const Rules = 'service_prefix "shop" { policy = "read" } node_prefix "" { policy = "read" }';
    const { ID } = (await api.call("PUT /v1/acl/policy", { body: { Name: "shop", Rules } })).value;
    const { SecretID } = (await api.call("PUT /v1/acl/token", { body: { Policies: [{ ID }] } }))
      .value;
    await page.evaluate(`sessionStorage["rollcall-token"] = "${SecretID}"`);
    await visit("services/shop/topology");
    await expectCard("Upstreams", "mail", "No visible instances", "Denied by the default policy");
    await page.getByText("To see rates and errors, your token needs").waitFor();
    await expect.poll(() => button("Allow shop → mail").isDisabled()).toBe(true);
    await screenshot(page, "topology with few rights");
    await visit("services/db/topology");
    await page.getByText("No access to db").waitFor();
    await page.evaluate("sessionStorage.clear()");
  });
});
