/**
 * A service's page, Diagnose and prepared queries, in two datacenters with ACLs that deny.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { Client } from "@rollcall/client";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { revisionOf, RUN_META } from "../../../src/status/index.ts";
import { eventually, nextAddress, startCluster } from "../harness/index.ts";
import { startMeshAgent } from "../mesh/mesh-agent.ts";
import { openBrowser, openPage, type CheckedPage } from "./browser.ts";
import { faultsOfLooks } from "./large-cluster.ts";

const [HOME, AWAY] = [nextAddress(), nextAddress()];
const ORIGIN = `http://${HOME}:8500`;
const ACLS = `-hcl=primary_datacenter = "dc1"
  acl { enabled = true, default_policy = "deny", enable_token_replication = true
  tokens { initial_management = "root", agent = "root", replication = "root", dns = "root" } }`;
const READ = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const PREFIX = "config/payments/";

const dc1 = new Client({ address: ORIGIN, token: "root" });
const dc2 = new Client({ address: `http://${AWAY}:8500`, token: "root" });
let browser: Browser;
let opened: CheckedPage;
let page: Page;

/** Registers an instance such as `payments-1`, with a check of the same ID. */
function register(api: Client, ID: string, Meta = {}) {
  const Check = { CheckID: ID, TTL: "1h", Status: "passing" };
  const body = { ID, Name: ID.replace(/-.*/, ""), Port: 8080, Meta, Check };
  return api.call("PUT /v1/agent/service/register", { body });
}

async function setStatus(Status: string, ...ids: readonly string[]): Promise<void> {
  for (const path of ids) {
    const body = { Status, Output: Status === "passing" ? "" : "connection refused" };
    await (path.endsWith("dc2") ? dc2 : dc1).call("PUT /v1/agent/check/update/:check", {
      path,
      body,
    });
  }
}

async function createToken(Name: string, Rules: string): Promise<string> {
  await dc1.call("PUT /v1/acl/policy", { body: { Name, Rules } });
  const body = { Description: Name, Policies: [{ Name }] };
  return (await dc1.call("PUT /v1/acl/token", { body })).value.SecretID;
}

beforeAll(async () => {
  await startMeshAgent({ name: "s1", address: HOME, token: "root", flags: [ACLS] });
  const away = { name: "s2", address: AWAY, token: "root", flags: [ACLS] };
  await startCluster({ dc: "dc2", isDev: true, servers: [away], joinWan: [HOME] });
  await eventually("dc2 accepts the token", () => register(dc2, "payments-dc2"), Boolean);
  await register(dc2, "checkout-dc2");
  for (const name of ["payments", "checkout", "products"]) {
    for (const number of [1, 2]) await register(dc1, `${name}-${number}`);
  }
  await dc1.query.create({
    Name: "payments",
    Service: { Service: "payments", Failover: { Datacenters: ["dc2"] } },
  });

  const body = { ServiceIdentities: [{ ServiceName: "checkout" }] };
  const token = (await dc1.call("PUT /v1/acl/token", { body })).value.SecretID;
  await new Client({ address: ORIGIN, token }).query.execute("payments");
  browser = await openBrowser();
});
afterAll(() => browser?.close());

beforeEach(async () => {
  await setStatus("passing", "payments-1", "payments-2", "payments-dc2");
  const permissions = ["clipboard-read", "clipboard-write"];
  opened = await openPage(browser, ORIGIN, {
    bypassCSP: true,
    reducedMotion: "reduce",
    permissions,
  });
  page = opened.page;
});
afterEach(async () => {
  await opened[Symbol.asyncDispose]();
  expect(opened.faults).toEqual([]);
});

async function visit(path: string, token = "root"): Promise<void> {
  await page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
  await page.goto(`${ORIGIN}/ui/dc1/${path}`);
}

const card = (name: string): Locator => page.getByRole("region", { name, exact: true });
const button = (name: string): Locator => page.getByRole("button", { name, exact: true });
const link = (name: string): Locator => page.getByRole("link", { name, exact: true });
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const look = async (name: string) =>
  expect.soft(await faultsOfLooks(opened, `service-${name}`), name).toEqual([]);
const itemsOf = async (name: string) =>
  (await card(name).getByRole("listitem").allInnerTexts()).map((text) =>
    text.replaceAll(/\s+/g, " ").trim(),
  );
const findQuery = async (name: string) =>
  (await dc1.query.list()).find(({ Name }) => Name === name);

test("shows a healthy service's DNS name, and fits the chart to the recorded time", async () => {
  await visit("services/products");
  await expect.poll(() => itemsOf("DNS names")).toEqual(["products.service.consul 2 instances."]);
  const lane = card("Health").locator('.lane > .passing[style*="width: 100%"]');
  // Either instance can reach the catalog first. The axis starts with that one.
  await expect.poll(() => lane.count()).toBeGreaterThan(0);
  expect([await link("Mesh").count(), await card("Settings").count()]).toEqual([0, 0]);
  await look("healthy");

  await button("Copy products.service.consul").press("Enter");
  await shows("DNS name copied");
  expect(await page.evaluate("navigator.clipboard.readText()")).toBe("products.service.consul");
});

test("shows the query and the datacenter that answers, without counting as a caller", async () => {
  await visit("services/payments");
  await expect
    .poll(() => itemsOf("Failover"))
    .toEqual(["1 dc1 2 of 2 healthy Answering now", "2 dc2 1 of 1 healthy Standby"]);

  await setStatus("critical", "payments-1", "payments-2");
  await shows("Failed over to dc2");
  await shows(/^Both instances are failing. Connection refused since/);
  await expect
    .poll(() => itemsOf("Failover"))
    .toEqual(["1 dc1 0 of 2 healthy Skipped", "2 dc2 1 of 1 healthy Answering now"]);
  await expect
    .poll(() => itemsOf("DNS names"))
    .toEqual([
      "payments.service.consul No instances. This name does not fail over.",
      "payments.query.consul 1 instance, from dc2.",
    ]);
  for (const name of ["Health", "Instances"]) await card(name).getByText("payments-dc2").waitFor();
  await look("failed-over");

  await visit("services/checkout");
  await shows("The payments query now returns payments instances from dc2.");
  await look("caller");
  await page.goBack();
  await link("Diagnose").waitFor();

  await page.keyboard.press("w");
  await page.getByRole("heading", { name: "payments has failed over to dc2" }).waitFor();
  await look("diagnose");
  expect(await page.getByRole("main").innerText()).not.toMatch(/Clients get no|fail open/i);

  await setStatus("critical", "payments-dc2");
  await page.getByRole("heading", { name: "Clients get no instances of payments" }).waitFor();
  await button("Fail open").waitFor();

  const { AccessorID } = await dc1.acl.token.self();
  const uses = async (api: Client) => (await api.usage.service("payments")).Uses ?? [];
  expect((await uses(dc1)).map((use) => use.AccessorID === AccessorID)).toEqual([false]);
  expect(await uses(dc2)).toEqual([]);
});

test("gives a degraded service the same color in the list and on its page", async () => {
  await setStatus("critical", "products-2", "payments-1", "payments-2");
  await visit("services");
  const iconOf = (name: RegExp) =>
    page.getByRole("row", { name }).locator(".status-icon").getAttribute("class");
  expect(await iconOf(/^products, degraded/)).toContain("warning");
  expect(await iconOf(/^payments, down.*Failed over to dc2/)).toContain("critical");
  await look("list");

  const count = page.getByRole("link", { name: /^Services/ }).locator(".problem-count");
  expect(await count.getAttribute("data-level")).toBe("critical");
  await setStatus("passing", "payments-1");
  await page.getByRole("row", { name: /^payments, degraded/ }).waitFor();
  expect(await count.getAttribute("data-level")).toBe("warning");

  await page.getByRole("link", { name: /^products,/ }).click();
  expect(await page.locator(".page-header .pill.warning").innerText()).toBe("Degraded");
  await link("products-2 on s1, critical").click();
  await page.getByRole("button", { name: /^products-2/, expanded: true }).waitFor();
  await look("instances");
  await button("Actions for products-2").click();
  await look("instance-actions");
});

test("keeps intentions under Services, with the tabs in view", async () => {
  await visit("config");
  const current = page.getByRole("navigation", { name: "Service lists" }).locator("[aria-current]");
  await link("Intentions").click();
  await expect.poll(() => current.innerText()).toBe("Intentions");
  expect(await page.locator("a[aria-current]:visible").first().innerText()).toMatch(/^Services/);
  await look("intentions");

  await visit("services/products");
  await button("More actions").click();
  await link("Intentions").click();
  expect(await current.innerText()).toBe("Intentions");
});

test("sets up failover, forces it, and fails back", async () => {
  const answering = async () => (await dc1.query.execute("checkout"))?.Datacenter;
  await visit("services/checkout");
  await button("Set up failover").press("Enter");
  await button("Add dc2").press("Enter");
  await button("Create query").press("Enter");
  await shows("Standby");

  await button("Failover…").press("Enter");
  await shows("End it to fail back.");
  await look("failover-dialog");
  await button("Fail over now…").press("Enter");
  await shows("This leaves no healthy instance in dc1.");
  await page.keyboard.type("Failover drill");
  await look("maintenance-dialog");
  await page.keyboard.press("Enter");
  await shows("Failed over to dc2");
  expect(await answering()).toBe("dc2");
  await expect
    .poll(() =>
      card("Health")
        .getByLabel(/^Maintenance/)
        .count(),
    )
    .toBe(2);

  await button("Maintenance…").press("Enter");
  await page.getByRole("checkbox", { name: /^checkout-2/ }).press("Space");
  await button("End maintenance").press("Enter");
  await shows("1 of 2 instances is in maintenance.");
  expect(await answering()).toBe("dc1");
  await look("maintenance");
});

test("refuses to force a failover to a target without a healthy instance", async () => {
  await setStatus("critical", "payments-dc2");
  await visit("services/payments?action=failover");
  await shows("0 of 1 healthy in dc2");
  expect(await button("Fail over now…").isDisabled()).toBe(true);
});

test("refuses to force a mesh query's failover to a target without a sidecar", async () => {
  await register(dc2, "products-dc2");
  const Service = { Service: "products", Connect: true, Failover: { Datacenters: ["dc2"] } };
  const id = await dc1.query.create({ Name: "products", Service });
  await visit("services/products?action=failover");
  await shows("no instances in dc2");
  expect(await button("Fail over now…").isDisabled()).toBe(true);
  await dc1.query.delete(id);
});

test.each(["diagnose", "diagnose/connection?to=payments"])(
  "drops the result of %s after a read error",
  async (path) => {
    await visit(`services/products/${path}`);
    await button("Copy as text").waitFor();

    await page.route(/v1\/(health\/service|connect\/troubleshoot)/, (route) =>
      route.fulfill({ status: 500, body: "out of order" }),
    );
    // This ends the blocking query that is already open.
    await register(dc1, "products-1", { path });
    await shows("out of order");
    expect(await button("Copy as text").count()).toBe(0);
  },
);

test("creates, runs, edits and deletes a query, and keeps another user's edit", async () => {
  await visit("queries");
  await link("payments").waitFor();
  await look("queries");
  await button("New query").click();
  await page.getByLabel("Name", { exact: true }).fill("pay");
  await page.getByLabel("Service", { exact: true }).fill("payments");
  await page.getByLabel("DNS TTL").fill("soon");
  await button("Create query").click();
  await shows("the DNS TTL must be a duration");
  await look("query-dialog");
  await page.getByLabel("DNS TTL").fill("10s");
  await button("Create query").click();
  await shows("2 instances from dc1.");

  await button("Edit…").click();
  const Service = { Service: "payments", IgnoreCheckIDs: ["disk"] };
  await dc1.query.update((await findQuery("pay"))?.ID ?? "", {
    Name: "pay",
    Token: "root",
    Service,
  });
  await shows("Ignored checks");
  await button("Save").click();
  await shows("someone else changed this query");
  await button("Cancel").click();
  await button("Edit…").click();
  await button("Add dc2").click();
  await button("Save").click();
  await setStatus("critical", "payments-1", "payments-2");
  await button("Run").click();
  await shows("1 instance from dc2.");
  expect(await findQuery("pay")).toMatchObject({ Token: "root", Service });
  await look("query");

  await page.getByRole("button", { name: /^Delete/ }).click();
  await page.getByLabel("To confirm").fill("pay");
  await look("query-delete");
  await button("Delete").click();
  await link("payments").and(page.locator(".name a")).waitFor();
  expect(await findQuery("pay")).toBeUndefined();
});

test("runs a template only under a name that resolves to it", async () => {
  const Template = { Type: "name_prefix_match" };
  const id = await dc1.query.create({
    Name: "geo-",
    Template,
    Service: { Service: "${name.suffix}" },
  });
  await visit(`queries/${id}?name=payments`);
  await shows("payments does not resolve to this query");
  await page.getByLabel("Name to look up").fill("geo-payments");
  await page.keyboard.press("Enter");
  await expect.poll(() => itemsOf("Result")).toContain("2 instances from dc1.");
});

test("warns before a new query takes a name over from a template", async () => {
  const id = await dc1.query.create({
    Name: "prod",
    Template: { Type: "name_prefix_match" },
    Service: { Service: "${name.full}", Tags: ["!canary"] },
  });
  await visit("services/products?action=failover");
  await button("Create query").waitFor();
  await dc1.query.delete(id);
  expect(await page.getByRole("dialog").innerText()).toContain(
    "The prod* template currently handles",
  );
});

test("stops calling a service healthy when its datacenter stops responding", async () => {
  await visit("services/payments");
  await shows("Both instances are healthy.");
  await page.route(/v1\/health\/service\/payments/, (route) =>
    route.fulfill({ status: 500, body: "No path to datacenter" }),
  );
  // This ends the blocking query that is already open.
  await register(dc1, "payments-1", { build: "2" });
  await shows(/last known state: the datacenter is unknown or unreachable/);
  expect(await page.locator(".page-header .pill").allInnerTexts()).toEqual(["Health unknown"]);

  await page.unrouteAll();
  await shows("Both instances are healthy.");
});

test("shows which local instances run the new setting, and undoes it", async () => {
  const token = await createToken("deploy", `key_prefix "${PREFIX}" { policy = "write" }`);
  const Key = `${PREFIX}limits.json`;
  const report = async (version: string, result: string) => {
    const revision = revisionOf([{ prefix: PREFIX, entries: await dc1.kv.list(PREFIX) }]);
    return {
      [RUN_META.prefixes]: PREFIX,
      [RUN_META.version]: version,
      [RUN_META.result]: `${revision} ${result}`,
    };
  };
  const publish = async (text: string) => {
    await new Client({ address: ORIGIN, token }).kv.put(Key, text);
    return await report(text, "applied");
  };
  const [old, latest] = [await publish("20"), await publish("0")];
  await register(dc1, "payments-1", latest);
  await register(dc1, "payments-2", old);
  await register(dc2, "payments-dc2", old);
  await setStatus("critical", "payments-1", "payments-2");

  await visit("services/payments");
  await shows("Applied by 1 of 2");
  await page.getByRole("row", { name: /^payments-1.*Latest/ }).waitFor();
  await page.getByRole("row", { name: /^payments-2.*Outdated/ }).waitFor();
  await link("limits.json changed by deploy").waitFor();
  await look("settings");

  await page.setViewportSize({ width: 1200, height: 800 });
  const names = page.locator(".instance-table :is(.name, .result), .callers-card .truncate");
  const truncated = () =>
    names.evaluateAll((all) =>
      all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent),
    );
  await expect.poll(truncated).toEqual([]);

  await register(dc1, "payments-2", await report("20", "rejected exit status 3"));
  await shows("Rejected by payments-2 on s1");
  await shows("exit status 3");
  await shows("Rollout rejected");
  await button(`Undo the change to ${Key}`).click();
  await page.getByRole("dialog").getByRole("button", { name: "Undo" }).click();
  await expect.poll(async () => (await dc1.kv.get(Key))?.text()).toBe("20");
  await register(dc1, "payments-2", await report("20", "applied"));
  await page.getByRole("row", { name: /^payments-2.*Latest/ }).waitFor();

  await visit("services/payments", await createToken("no-keys", READ));
  await shows(`the token needs key:read on ${PREFIX}`);
  expect(await card("Instances").innerText()).not.toMatch(/Latest|Outdated/);
});

test("tells a weak token what it cannot see or do", async () => {
  await visit("services/payments", await createToken("reader", READ));
  await shows("Failover unknown");
  await look("weak");
  await button("Maintenance…").click();
  await shows("Your token needs service:write on payments.");
  expect(await button("Start maintenance").isDisabled()).toBe(true);

  for (const token of [
    await createToken("no-nodes", 'service_prefix "" { policy = "read" }'),
    "",
  ]) {
    for (const path of ["queries", "services/payments/changes", "services/payments/diagnose"]) {
      await visit(path, token);
      await shows(/^No access/);
    }
  }
  await look("denied");
});
