/**
 * Finding, draining and removing instances and nodes, in two datacenters whose names overlap.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import { Client } from "@rollcall/client";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import {
  AGENT_NODE,
  createDirectory,
  eventually,
  Program,
  ROLLCALL,
  startCluster,
  type AgentProcess,
} from "../harness/index.ts";
import { openBrowser, openPage, screenshot, type CheckedPage } from "./browser.ts";

let origin: string;
let dc1: Client;
let dc2: Client;
let n1: AgentProcess;
let browser: Browser;
let opened: CheckedPage;
let page: Page;

beforeAll(async () => {
  const servers = [{ name: "dev1" }];
  const home = await startCluster({ isDev: true, servers, clients: [{ name: "n1" }] });
  const away = await startCluster({ dc: "dc2", isDev: true, servers, joinWan: home });
  origin = `http://${home.agent("dev1").address}:8500`;
  dc1 = new Client({ address: origin });
  dc2 = new Client({ address: `http://${away.agent("dev1").address}:8500` });
  n1 = home.agent("n1");
  await eventually("dc1 reaches dc2", () => dc1.catalog.nodes({ dc: "dc2" }), Boolean);
  browser = await openBrowser();
});
afterAll(() => browser?.close());

beforeEach(async () => {
  opened = await openPage(browser, origin, { reducedMotion: "reduce" });
  page = opened.page;
});
afterEach(async () => {
  await opened[Symbol.asyncDispose]();
  expect(opened.faults).toEqual([]);
});

const visit = (path: string) => page.goto(`${origin}/ui/${path}`);
const button = (name: string): Locator => page.getByRole("button", { name, exact: true });
const option = (name: RegExp): Locator => page.getByRole("option", { name });
const shows = (text: string | RegExp) =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
const heading = (name: string) => page.getByRole("heading", { name, exact: true }).waitFor();

/** Registers an instance such as `web-1` at an agent, with a check of the same ID. */
async function register(api: Client, ID: string, Status = "passing"): Promise<void> {
  const Check = { CheckID: ID, TTL: "1h", Status };
  const body = { ID, Name: ID.replace(/-\d+$/, ""), Port: 8080, Check };
  await api.call("PUT /v1/agent/service/register", { body });
}

const registerExternal = (Node: string, ID: string, Address: string, Port = 5432) =>
  dc1.catalog.register({
    Node,
    Address: "192.0.2.1",
    Service: { ID, Service: ID.replace(/-\d+$/, ""), Address, Port },
  });

/** Returns the reason for each instance that is in maintenance, by the instance's ID. */
async function drained(api: Client, service: string): Promise<Record<string, string>> {
  const checks = (await api.health.service(service)).flatMap(({ Checks }) => Checks ?? []);
  return Object.fromEntries(
    checks.filter(({ Type }) => Type === "maintenance").map((one) => [one.ServiceID, one.Notes]),
  );
}

test("undoes the end of maintenance in its own datacenter after a switch", async () => {
  for (const api of [dc1, dc2]) await register(api, "web");
  await dc1.agent.beginMaintenance("new disk", { serviceId: "web" });
  await visit("dc1/services/web");
  await button("Actions for web").click();
  await button("End maintenance").click();
  await shows("Ended maintenance on web");
  await page.keyboard.press("/");
  await page.keyboard.type("switch to dc2");
  await option(/^Switch to dc2/).click();
  await page.getByRole("status").getByRole("button", { name: "Undo" }).click();
  await shows("Undone: Ended maintenance on web");
  expect([await drained(dc1, "web"), await drained(dc2, "web")]).toEqual([{ web: "new disk" }, {}]);
});

test("drains the page's own node if a load balancer picks another agent", async () => {
  const other = `http://${n1.address}:8500`;
  onTestFinished(async () => {
    for (const address of [origin, other]) await new Client({ address }).agent.endMaintenance();
  });
  await visit("dc1/nodes/dev1?action=maintenance");
  await page.getByLabel("Reason").fill("kernel");
  await page.route("**/v1/**", async (route) => {
    const request = route.request();
    if (request.method() !== "PUT") return await route.continue();
    const { status, text } = await fetch(request.url().replace(origin, other), {
      method: "PUT",
      body: request.postData(),
    }).then(async (response) => ({ status: response.status, text: await response.text() }));
    await route.fulfill({ status, body: text });
  });
  await button("Start maintenance").click();
  await shows("Started maintenance on node dev1");
  const checks = await dc1.health.state("critical");
  expect(checks.filter(({ Notes }) => Notes === "kernel").map(({ Node }) => Node)).toEqual([
    "dev1",
  ]);
});

test("refuses to undo a deregistration after the ID was registered again", async () => {
  await registerExternal("rds", "db", "192.0.2.10");
  await visit("dc1/services/db");
  await button("Actions for db").click();
  await button("Deregister db").click();
  await shows("Deregistered db on rds");
  await registerExternal("rds", "db", "192.0.2.11");
  await page.getByRole("status").getByRole("button", { name: "Undo" }).click();
  await shows("db was registered again");
  expect((await dc1.health.service("db")).map(({ Service }) => Service.Address)).toEqual([
    "192.0.2.11",
  ]);
});

test("restores an external instance with its tags, weights and check definition", async () => {
  const Definition = { HTTP: `${origin}/v1/status/leader`, Interval: "1h", Header: { A: ["b"] } };
  await dc1.catalog.register({
    Node: "saas",
    Address: "192.0.2.1",
    Service: {
      Service: "mail",
      Tags: ["v2"],
      Meta: { a: "b" },
      Weights: { Passing: 7, Warning: 2 },
    },
    Check: { CheckID: "mail", Name: "HTTP", Status: "warning", ServiceID: "mail", Definition },
  });
  const read = async () =>
    JSON.stringify(await dc1.health.service("mail")).replaceAll(/Index":\d+/g, "");
  const before = await read();
  await visit("dc1/services/mail");
  await button("Actions for mail").click();
  await button("Deregister mail").click();
  await page.getByRole("status").getByRole("button", { name: "Undo" }).click();
  await shows(/^Undone/);
  expect(await read()).toBe(before);
});

test("offers maintenance instead of deregistering an instance of rollcall run", async () => {
  const flags = ["-name=orders", "-id=orders", `-state-dir=${createDirectory()}`, "-drain=0s"];
  const app = [AGENT_NODE, "-e", "setInterval(() => {}, 1000)"];
  const wrapper = new Program([ROLLCALL, "run", ...flags, "--", ...app], {
    CONSUL_HTTP_ADDR: origin,
  });
  onTestFinished(async () => void (await wrapper.kill("SIGTERM")));
  await eventually(
    "orders runs",
    () => dc1.health.service("orders", { passing: true }),
    (all) => all.length > 0,
  );
  await visit("dc1/services/orders");
  await button("Actions for orders").click();
  await shows("would register it again");
  await screenshot(page, "instance of rollcall run");
  expect(await button("Deregister orders").count()).toBe(0);
});

test("shows a failing check's new reason", async () => {
  await register(dc1, "shop", "critical");
  const report = (Output: string) =>
    dc1.call("PUT /v1/agent/check/update/:check", {
      path: "shop",
      body: { Status: "critical", Output },
    });
  await report("timed out");
  await visit("dc1/services/shop");
  await shows("Timed out");
  await report("503: the database is down");
  await shows("503: the database is down");
});

test("agrees with DNS about an instance that has a warning", async () => {
  await register(dc1, "cache", "warning");
  await visit("dc1/services/cache/diagnose");
  await heading("Clients get the only instance of cache");
  await screenshot(page, "diagnose with a warning");
  await page.getByLabel("Lookup type").selectOption("passing");
  await heading("Passing-only lookups get no instances of cache");
});

test("names a node in maintenance as the cause, and ends it from the instance", async () => {
  await register(dc2, "mq");
  await dc2.agent.beginMaintenance("kernel");
  onTestFinished(() => dc2.agent.endMaintenance());
  await visit("dc2/services/mq");
  await shows("Node dev1 is in maintenance: kernel.");
  await page.getByRole("row", { name: /Node in maintenance/ }).waitFor();
  await button("Maintenance…").click();
  await page.getByRole("dialog").getByRole("link", { name: "dev1" }).waitFor();
  await screenshot(page, "service on a node in maintenance");
  await button("Cancel").click();

  await button("Actions for mq").click();
  await screenshot(page, "instance on a node in maintenance");
  await button("End node maintenance").click();
  await shows("The only instance is healthy.");
});

test("finds an instance by its address", async () => {
  await registerExternal("pg", "ledger-1", "198.51.100.7");
  await registerExternal("pg", "audit-1", "198.51.100.7", 5433);
  await registerExternal("pg", "ledger-2", "2001:db8::7");
  await registerExternal("pg", "ledger-3", "ledger.example.com");
  await registerExternal("pg", "ledger-4", "", 6000);
  await visit("dc1/services");
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.keyboard.press("/");
  const found = page.getByRole("group", { name: "Instances" }).locator(".grow");
  for (const [text, ids] of [
    ["198.51.100.7", ["audit-1", "ledger-1"]],
    ["198.51.100.7:5432", ["ledger-1"]],
    ["[2001:db8::7]:5432", ["ledger-2"]],
    ["ledger.example.com", ["ledger-3"]],
    ["192.0.2.1:6000", ["ledger-4"]],
  ] as const) {
    await page.getByRole("combobox", { name: "Search" }).fill(text);
    await found.filter({ hasText: ids[0] }).waitFor();
    await expect.poll(() => found.allInnerTexts()).toEqual(ids);
  }
  await screenshot(page, "search by address");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: /^ledger-4/, expanded: true }).waitFor();

  for (const [list, name] of [
    ["services", "ledger"],
    ["nodes", "pg"],
  ]) {
    await visit(`dc1/${list}?filter=198.51.100.7:5432`);
    await page.locator(".row .name a").first().waitFor();
    expect(await page.locator(".row .name a").allInnerTexts()).toEqual([name]);
  }
});

test("says that more keys match, and shows them", async () => {
  for (const number of [1, 2, 3, 4, 5, 6, 7]) await dc1.kv.put(`team${number}/timeout`, "1");
  await visit("dc1/services");
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.keyboard.press("/");
  await page.keyboard.type("timeout");
  await option(/^More keys match/).click();
  await option(/^team7\/timeout/).waitFor();
  expect(await option(/^More keys match/).count()).toBe(0);
});

test("removes a dead external node", async () => {
  await dc1.catalog.register({
    Node: "old-db",
    Address: "192.0.2.9",
    Service: { Service: "legacy" },
    Check: { CheckID: "ping", Name: "ping", Status: "critical" },
  });
  await visit("dc1/");
  await page
    .getByRole("link", { name: /old-db/ })
    .first()
    .click();
  await button("Remove…").click();
  await page.getByLabel("To confirm").fill("old-db");
  await screenshot(page, "remove an external node");
  await button("Remove").click();
  await shows("Removed node old-db");
  expect(await dc1.catalog.node("old-db")).toBeUndefined();
});

test("removes an external instance and node only in the open datacenter", async () => {
  for (const api of [dc1, dc2]) {
    await api.catalog.register({
      Node: "twin",
      Address: "192.0.2.8",
      Service: { Service: "ldap" },
    });
  }
  const countIn = async (api: Client) => (await api.catalog.node("twin"))?.Services?.length;
  await visit("dc2/services/ldap");
  await button("Actions for ldap").click();
  await button("Deregister ldap").click();
  await shows("Deregistered ldap on twin");
  expect([await countIn(dc1), (await countIn(dc2)) ?? 0]).toEqual([1, 0]);

  await visit("dc2/nodes/twin");
  await button("Remove…").click();
  await page.getByLabel("To confirm").fill("twin");
  await button("Remove").click();
  await shows("Removed node twin");
  expect([await countIn(dc1), await dc2.catalog.node("twin")]).toEqual([1, undefined]);
});

test("fails back only the instances that the failover has drained", async () => {
  for (const id of ["pay-1", "pay-2", "pay-3"]) await register(dc1, id);
  await register(dc2, "pay-4");
  await dc1.agent.beginMaintenance("bad disk", { serviceId: "pay-2" });
  const Service = { Service: "pay", Failover: { Datacenters: ["dc2"] } };
  await dc1.query.create({ Name: "pay", Service });
  await visit("dc1/services/pay?action=failover");
  await button("Fail over now…").click();
  await page.getByLabel("Reason").fill("drill");
  await button("Start maintenance").click();
  await shows("Failed over to dc2");

  // Another operator can fail back, so the tab's memory must not matter.
  await visit("dc1/services/pay?action=maintenance");
  await button("End maintenance").waitFor();
  await screenshot(page, "fail back");
  await button("End maintenance").click();
  await shows(/^Ended maintenance on/);
  expect(await drained(dc1, "pay")).toEqual({ "pay-2": "bad disk" });
});

test("preselects the instances of now, not those of a dialog that was closed earlier", async () => {
  for (const id of ["cart-1", "cart-2"]) await register(dc1, id);
  await dc1.agent.beginMaintenance("bad disk", { serviceId: "cart-1" });
  await dc1.agent.beginMaintenance("Failover: drill", { serviceId: "cart-2" });
  await visit("dc1/services/cart?action=maintenance");
  await page.getByLabel("Select all").check();
  await page.keyboard.press("Escape");

  await button("Maintenance…").click();
  await button("End maintenance").click();
  await shows(/^Ended maintenance on/);
  expect(await drained(dc1, "cart")).toEqual({ "cart-1": "bad disk" });
});

test("offers no maintenance or deregistration for the servers' own service", async () => {
  await visit("dc1/services/consul");
  await page.getByRole("row", { name: /^consul on dev1/ }).waitFor();
  expect(await page.getByRole("button", { name: /^Maintenance|^Actions for/ }).count()).toBe(0);
  await page.keyboard.press("/");
  await page.keyboard.type("maintenance consul");
  await option(/^Look up "maintenance consul"/).waitFor();
  expect(await option(/^Maintenance for/).count()).toBe(0);
});

test("reports that a frozen agent has not started maintenance, and removes its node", async () => {
  await register(new Client({ address: `http://${n1.address}:8500` }), "job");
  await visit("dc1/services/job");
  await button("Actions for job").click();
  await page.getByLabel("Reason").fill("upgrade");
  n1.program.child.kill("SIGSTOP");
  await button("Start maintenance").click();
  await shows("Node unreachable");
  await shows("The agent on n1 does not accept changes");
  await shows("rollcall maint -enable -service=job -reason=upgrade");
  await screenshot(page, "frozen agent");

  await visit("dc1/nodes/n1");
  await button("Remove…").click();
  await page.getByLabel("To confirm").fill("n1");
  await button("Remove").click();
  await shows("Removed node n1");
  expect(await dc1.catalog.node("n1")).toBeUndefined();
});

test("doesn't remove a failed node of another datacenter through this one's gossip", async () => {
  const Check = { CheckID: "serfHealth", Name: "Serf Health Status", Status: "critical" };
  await dc2.catalog.register({ Node: "n1", Address: "192.0.2.5", Check });
  await visit("dc2/nodes/n1");
  await button("Remove…").click();
  await shows("Only an agent in dc2 can remove");
  expect(await button("Remove").isDisabled()).toBe(true);
});

test("finds and restores an instance on Consul's servers", { tags: ["consul-1_16"] }, async () => {
  await using cluster = await startCluster({
    servers: [{ implementation: "consul-1.16", name: "c1" }],
    clients: [{ name: "n2", flags: ["-ui"] }],
  });
  const address = `http://${cluster.agent("n2").address}:8500`;
  const api = new Client({ address });
  await api.catalog.register({
    Node: "rds",
    Address: "192.0.2.1",
    Service: { Service: "db", Address: "192.0.2.10", Port: 5432 },
    Check: { CheckID: "db", Name: "ping", Status: "warning", ServiceID: "db" },
  });
  await opened[Symbol.asyncDispose]();
  opened = await openPage(browser, address);
  page = opened.page;

  await page.goto(`${address}/ui/dc1/services/db/diagnose`);
  await heading("Clients get the only instance of db");
  await page.keyboard.press("/");
  await page.keyboard.type("192.0.2.10:5432");
  await option(/192.0.2.10:5432 on rds/).click();
  await button("Actions for db").click();
  await button("Deregister db").click();
  await page.getByRole("status").getByRole("button", { name: "Undo" }).click();
  await shows("Undone: Deregistered db on rds");
  expect(await api.health.service("db")).toMatchObject([
    { Service: { Address: "192.0.2.10" }, Checks: [{ CheckID: "db", Status: "warning" }] },
  ]);

  // These servers pass no changes on, but the agent that serves the page needs no help.
  await register(api, "own");
  await page.goto(`${address}/ui/dc1/services/own?action=maintenance`);
  await page.getByLabel("Reason").fill("upgrade");
  await button("Start maintenance").click();
  await shows("Started maintenance on 1 instance of own");
  expect(await drained(api, "own")).toEqual({ own: "upgrade" });
});
