/**
 * Undo, config entries, intentions and prepared queries, in a primary and a secondary datacenter.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import { Client } from "@rollcall/client";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { eventually, nextAddress, startCluster } from "../harness/index.ts";
import { startMeshAgent } from "../mesh/mesh-agent.ts";
import { editorText, openBrowser, openPage, screenshot, type CheckedPage } from "./browser.ts";

const [HOME, AWAY] = [nextAddress(), nextAddress()];
const ORIGIN = `http://${HOME}:8500`;
const ACLS = `-hcl=primary_datacenter = "dc1"
  acl { enabled = true, default_policy = "deny", enable_token_replication = true
  tokens { initial_management = "root", agent = "root", replication = "root" } }`;

const dc1 = new Client({ address: ORIGIN, token: "root" });
let browser: Browser;
let opened: CheckedPage;
let page: Page;

const register = (Datacenter: string, Service: string, Tags: readonly string[] = []) =>
  dc1.call("PUT /v1/catalog/register", {
    body: { Datacenter, Node: "n1", Address: "10.0.0.1", Service: { Service, Tags } },
  });

beforeAll(async () => {
  await startMeshAgent({ name: "s1", address: HOME, token: "root", flags: [ACLS] });
  const away = { name: "s2", address: AWAY, token: "root", flags: [ACLS] };
  await startCluster({ dc: "dc2", isDev: true, servers: [away], joinWan: [HOME] });
  await eventually("dc2 accepts the token", () => register("dc2", "shop", ["v2"]), Boolean);
  await register("dc1", "shop", ["v1"]);
  await register("dc1", "cart");
  // The indexes of the two datacenters must not be equal by chance.
  for (let count = 0; count < 200; count++) await dc1.kv.put("filler", String(count));
  browser = await openBrowser();
});
afterAll(() => browser?.close());

beforeEach(async () => {
  opened = await openPage(browser, ORIGIN);
  page = opened.page;
});
afterEach(async () => {
  await opened[Symbol.asyncDispose]();
  expect(opened.faults).toEqual([]);
});

async function visit(path: string): Promise<void> {
  await page.addInitScript('sessionStorage.setItem("rollcall-token", "root")');
  await page.goto(`${ORIGIN}/ui/${path}`);
}

const dialog = (): Locator => page.getByRole("dialog");
const button = (name: string | RegExp, within: Page | Locator = page): Locator =>
  within.getByRole("button", { name, exact: true });
const shows = (text: string | RegExp) =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
const undoMessage = (text: string) =>
  button("Undo", page.locator(".message", { hasText: text })).click();
const keysUnder = async (prefix: string) => (await dc1.kv.list(prefix)).map(({ Key }) => Key);

async function putKeys(prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await dc1.kv.put(`${prefix}${at}`, `value ${at}`);
}

const lastIndex = async () => (await dc1.history.list({ kind: "key" })).Changes?.[0]?.Index;

/** Changes the text in the editor, and opens the review. */
async function review(edit: (text: string) => string): Promise<void> {
  const editor = page.getByRole("textbox", { name: "Value" });
  await editor.fill(edit(await editorText(editor)));
  await button("Review").click();
}

async function createIntention(SourceName: string, DestinationName: string) {
  const body = { SourceName, DestinationName, Action: "allow", Meta: { ticket: "OPS-7" } };
  const { ID } = (await dc1.call("POST /v1/connect/intentions", { body })).value;
  return { ...body, ID };
}
const intentionsTo = async (name: string) =>
  (await dc1.intention.list()).filter(({ DestinationName }) => DestinationName === name);

test("lists each transaction of a large move, and undoes all of them", async () => {
  await putKeys("moved/old/", 128);
  await dc1.planner.apply(
    await dc1.planner.planMove("moved/old/", "moved/new/", { recurse: true }),
  );
  await visit("dc1/changes?kind=keys");
  const rows = page.getByRole("row", { name: /84 keys/ });
  await rows.first().waitFor();
  expect(await rows.count()).toBe(3);

  const history = (await dc1.history.list({ prefix: "moved/new/" })).Changes ?? [];
  for (const index of new Set(history.map(({ Index }) => Index))) {
    await visit(`dc1/changes?undo=${index}`);
    await button("Undo", dialog()).click();
    await dialog().waitFor({ state: "detached" });
  }
  expect(await keysUnder("moved/old/")).toHaveLength(128);
  expect(await keysUnder("moved/new/")).toEqual([]);
});

test("restores the rest of a folder in which one key was created again", async () => {
  await putKeys("rest/", 7);
  await dc1.kv.deleteTree("rest/");
  const index = await lastIndex();
  await dc1.kv.put("rest/3", "default");
  await visit(`dc1/changes?undo=${index}`);
  await dialog().getByRole("heading", { name: "Undo the change to 6 of 7 records?" }).waitFor();
  await dialog().getByText("rest/3").waitFor();
  await screenshot(page, "undo-rest");
  await button("Undo the rest", dialog()).click();
  await page.locator(".message", { hasText: "rest/3" }).waitFor();
  expect(await keysUnder("rest/")).toHaveLength(7);
  expect((await dc1.kv.get("rest/3"))?.text()).toBe("default");
});

test("creates, edits and deletes a config entry in a secondary datacenter, with undo", async () => {
  const protocol = async () => (await dc1.config.get("service-defaults", "web"))?.Protocol;
  await visit("dc2/config/service-defaults");
  await review((text) => text);
  await button(/^Save/).click();
  await button(/^Edit/).click();
  await review((text) => text.replace("http", "grpc"));
  await button(/^Save/).click();
  await shows("Saved service-defaults/web");
  expect(await protocol()).toBe("grpc");
  await shows('"grpc"');

  await button("Delete…").click();
  await button("Delete").click();
  await shows("Deleted service-defaults/web");
  expect(await protocol()).toBeUndefined();
  await undoMessage("Deleted service-defaults/web");
  await expect.poll(protocol).toBe("grpc");
});

test("sends the undo of a replicated config entry to the primary datacenter", async () => {
  await dc1.config.set({ Kind: "service-defaults", Name: "copied" });
  await visit("dc2/changes");
  await button("Undo the change to copied").click();
  await dialog().getByRole("link", { name: "Changes in dc1" }).click();
  await page.waitForURL(/dc1\/changes/);
  await button("Undo the change to copied").click();
  await button("Undo", dialog()).click();
  await expect.poll(() => dc1.config.get("service-defaults", "copied")).toBeUndefined();
});

test("warns before it saves an unknown protocol", async () => {
  await visit("dc1/config/service-defaults");
  await review((text) => text.replace("web", "typo").replace("http", "htp"));
  await dialog().getByText('"htp" is not a protocol').waitFor();
  await screenshot(page, "entry-warning");
  await button("Save anyway").click();
  await shows("Created service-defaults/typo");
  await page.locator(".finding", { hasText: '"htp" is not a protocol' }).waitFor();
});

test("restores a deleted intention with its ID and metadata", async () => {
  const intention = await createIntention("web", "ledger");
  await visit("dc1/intentions");
  await button("Delete web → ledger").click();
  await undoMessage("Deleted the web → ledger intention");
  await expect.poll(() => intentionsTo("ledger")).toMatchObject([intention]);
});

test("keeps the ID and metadata of an intention that is edited as a config entry", async () => {
  const intention = await createIntention("web", "vault");
  await visit("dc1/config/service-intentions/vault");
  await button(/^Edit/).click();
  await review((text) => text.replace("allow", "deny"));
  await button(/^Save/).click();
  await shows("Saved service-intentions/vault");
  expect(await intentionsTo("vault")).toMatchObject([{ ...intention, Action: "deny" }]);

  await button("Delete…").click();
  await button("Delete").click();
  await undoMessage("Deleted service-intentions/vault");
  await expect.poll(() => intentionsTo("vault")).toMatchObject([{ ...intention, Action: "deny" }]);
});

test("removes the metadata of intentions only after a warning", async () => {
  await dc1.config.set({ Kind: "service-defaults", Name: "orders", Protocol: "http" });
  const intention = await createIntention("web", "orders");
  await visit("dc1/intentions?source=web&destination=orders");
  await button("Per request…").click();
  await button("Save").click();
  await shows("would lose their metadata");
  expect(await intentionsTo("orders")).toMatchObject([intention]);

  await visit("dc1/config/service-intentions/orders");
  await button(/^Edit/).click();
  await review((text) => text.replace("[", '[{ "Name": "api", "Action": "deny" },'));
  await dialog().getByText("removes the IDs and metadata").waitFor();
  await button("Save anyway").click();
  await expect.poll(() => intentionsTo("orders")).toHaveLength(2);
});

test("asks before it deletes an intention if the servers keep no history", async () => {
  await createIntention("web", "archive");
  // An agent gives this response if its servers run Consul.
  const json = { Server: "", Since: "1970-01-01T00:00:00Z", Gaps: [], Changes: [], Next: "" };
  await page.route(/v1\/history/, (route) => route.fulfill({ json }));
  await visit("dc1/intentions");
  await button("Delete…", page.getByRole("row", { name: /web → archive/ })).click();
  await button("Delete", dialog()).click();
  await shows("Deleted the web → archive intention");
  expect(await button("Undo").count()).toBe(0);
  expect(await intentionsTo("archive")).toEqual([]);
});

test("names the tag for which a query skips healthy instances", async () => {
  const Service = { Service: "shop", Tags: ["v2"], Failover: { Datacenters: ["dc2"] } };
  await dc1.query.create({ Name: "shop", Service });
  await visit("dc1/services/shop");
  const card = page.getByRole("region", { name: "Failover", exact: true });
  await card.getByText("Answering now").waitFor();
  expect(await card.innerText()).toContain("none matches");
  expect(await card.innerText()).toContain("is healthy and has the v2 tag");
  await screenshot(page, "failover-tag");
});

test("refuses queries that cannot work, in the user's words", async () => {
  await visit("dc1/services/cart?action=failover");
  await button("Create query").click();
  await shows("add at least one failover target");

  await visit("dc1/queries?action=create");
  await page.getByLabel("Service", { exact: true }).fill("cart");
  for (const [name, ttl, error] of [
    [" ", "", "enter a name"],
    ["my query", "", "callers look it up in DNS"],
    ["carts", "-5s", "the DNS TTL must be a duration"],
  ] as const) {
    await page.getByLabel("Name", { exact: true }).fill(name);
    await page.getByLabel("DNS TTL").fill(ttl);
    await button("Create query").click();
    await shows(error);
  }
  await screenshot(page, "query-refused");
  expect((await dc1.query.list()).filter(({ Service }) => Service.Service === "cart")).toEqual([]);
});

test("deletes a query with Enter, and restores it with its ID", async () => {
  const id = await dc1.query.create({ Name: "mail", Service: { Service: "mail" } });
  await visit(`dc1/queries/${id}`);
  await button("Delete…").click();
  await page.getByLabel("To confirm").fill("mail");
  await button("Delete").click({ trial: true });
  await page.getByLabel("To confirm").press("Enter");
  await shows("Deleted prepared query mail");
  expect(await dc1.query.get(id)).toBeUndefined();
  await undoMessage("Deleted prepared query mail");
  await expect.poll(() => dc1.query.get(id)).toMatchObject({ Name: "mail" });
});
