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
import {
  editorText,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";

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

const NO_LEADER = { status: 500, body: "No cluster leader" };

test("asks for a check if an undo cannot read the history after its last write", async () => {
  await putKeys("unchecked/", 2);
  await dc1.kv.deleteTree("unchecked/");
  await visit(`dc1/changes?undo=${await lastIndex()}`);
  await button("Undo", dialog()).waitFor();
  await page.route(/v1\/history/, async (route) =>
    (await keysUnder("unchecked/")).length > 0 ? route.fulfill(NO_LEADER) : route.continue(),
  );
  await button("Undo", dialog()).click();

  await dialog().getByRole("heading", { name: "Can't prepare the preview" }).waitFor();
  expect(await dialog().locator(".action-problem p").innerText()).toBe(
    "Made 2 changes, but the history could not be read to see whether another client deleted key unchecked/0 or 1 other record during the undo: the cluster has no leader. Look for deletions during the undo in Changes, and delete any restored record that should not exist.",
  );
  await page.unrouteAll({ behavior: "wait" });
});

test("says that it cannot read the versions of a deleted key", async () => {
  await dc1.kv.put("unread/a", "1");
  await dc1.kv.delete("unread/a");
  await page.route(/v1\/kv\/.*versions/, (route) => route.fulfill(NO_LEADER));
  await visit("dc1/kv/unread/a/edit");
  await shows("Can't load earlier versions: the cluster has no leader");
});

test("does not offer to create a key if the search for it has failed", async () => {
  await dc1.kv.put("unsearched/a", "1");
  await page.route(/v1\/kv\/.*keys/, (route) => route.fulfill(NO_LEADER));
  await visit("dc1/services");
  await shows("cart");
  await page.keyboard.press("/");
  await page.getByRole("combobox", { name: "Search" }).fill("unsearched/a");
  await shows("Can't search keys: the cluster has no leader");
  expect(await page.getByText("Create unsearched/a").count()).toBe(0);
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

test("refuses to plan an undo with the indexes of a secondary datacenter", async () => {
  await dc1.config.set({ Kind: "service-defaults", Name: "replica" });
  const rows = async () => (await dc1.history.list({ dc: "dc2", kind: "config-entry" })).Changes;
  await expect.poll(async () => (await rows())?.[0]?.Name).toBe("service-defaults/replica");
  const planning = dc1.planner.planUndo((await rows())?.[0]?.Index ?? 0, { dc: "dc2" });
  await expect(planning).rejects.toThrow("-datacenter=dc1");
});

/** Makes another client's write just before the page's next write reaches the agent. */
async function interpose(write: () => Promise<unknown>): Promise<void> {
  let isDone = false;
  await page.route(/v1\/(config|connect\/intentions)/, async (route) => {
    if (route.request().method() !== "GET" && !isDone) {
      isDone = true;
      await write();
    }
    await route.continue();
  });
}

const intend = (source: string, destination: string, Action: "allow" | "deny", Description = "") =>
  dc1.call("PUT /v1/connect/intentions/exact", {
    source,
    destination,
    body: { Action, Description },
  });

test.each([
  ["Deny", "by-name"],
  ["Delete", "by-name"],
  ["Deny", "by-id"],
  ["Delete", "by-id"],
])("keeps a write that arrives during %s of an intention %s", async (verb, how) => {
  const name = `${verb}-${how}`.toLowerCase();
  const created = how === "by-id" ? await createIntention("web", name) : undefined;
  if (created === undefined) await intend("web", name, "allow");
  const Description = "theirs";
  await interpose(() =>
    created
      ? dc1.call("PUT /v1/connect/intentions/:intention", {
          path: created.ID,
          body: { ...created, Action: "allow", Description },
        })
      : intend("web", name, "allow", Description),
  );
  await visit("dc1/intentions");
  await button(`${verb} web → ${name}`).click();
  expect(await page.locator(".message").innerText()).toContain("someone else changed");
  expect(await intentionsTo(name)).toMatchObject([{ Action: "allow", Description }]);
});

test("changes and undoes an intention while another source gets one", async () => {
  await intend("web", "busy", "allow");
  await interpose(() => intend("api", "busy", "allow"));
  const actions = async () => (await intentionsTo("busy")).map(({ Action }) => Action);
  await visit("dc1/intentions");
  await button("Deny web → busy").click();
  await shows("Denied web → busy");
  expect(await actions()).toEqual(["allow", "deny"]);
  await undoMessage("Denied web → busy");
  await expect.poll(actions).toEqual(["allow", "allow"]);
});

test("offers no Undo for a later write if its own has changed nothing", async () => {
  await intend("web", "same", "allow");
  await visit("dc1/intentions?source=web&destination=same");
  await page.route(/v1\/history.*kind=intention/, async (route) => {
    await intend("api", "same", "deny");
    await route.continue();
  });
  await button("Allow").click();
  await shows("Allowed web → same");
  expect(await button("Undo").count()).toBe(0);
});

test("keeps the IDs and metadata of intentions through Deny, Allow and Delete", async () => {
  const [api, web] = [await createIntention("api", "ids"), await createIntention("web", "ids")];
  await visit("dc1/intentions?source=job&destination=ids");
  await button("Deny web → ids").click();
  await shows("Denied web → ids");
  await button("Allow").click();
  await shows("Allowed job → ids");
  await button("Delete job → ids").click();
  await shows("Deleted the job → ids intention");
  expect(await intentionsTo("ids")).toMatchObject([api, { ...web, Action: "deny" }]);
});

test("changes and deletes a peer's intention, and not the local one with its name", async () => {
  const local = { Name: "web", Action: "allow" } as const;
  const Sources = [local, { ...local, Peer: "east" }];
  await dc1.config.set({ Kind: "service-intentions", Name: "peered", Sources });
  const read = async () => (await dc1.config.get("service-intentions", "peered"))?.Sources;
  await visit("dc1/intentions?destination=peered");
  await button("Deny peer:east/web → peered").click();
  await shows("Denied peer:east/web → peered");
  expect(await read()).toMatchObject([local, { Peer: "east", Action: "deny" }]);
  // The row gets the change a moment after the message, and Delete compares with the row.
  await button("Allow peer:east/web → peered").waitFor();
  await button("Delete peer:east/web → peered").click();
  await shows("Deleted the peer:east/web → peered intention");

  // This name would be stored as that of a local service, which looks like a peer's.
  await page.getByRole("combobox", { name: "Source" }).fill("peer:west/web");
  await button("Deny").click();
  await shows("Couldn't change the peer:west/web → peered intention");
  expect(await read()).toMatchObject([local]);
});

test.each(["desktop", "phone"] as const)(
  "lets the end of a page scroll above the messages on a %s",
  async (size) => {
    const Sources = Array.from({ length: 30 }, (_, at) => ({
      Name: `app-${at}`,
      Action: "allow" as const,
    }));
    await dc1.config.set({ Kind: "service-intentions", Name: size, Sources });
    await page.setViewportSize(SIZES[size]);
    await visit(`dc1/intentions?destination=${size}`);
    for (const source of ["app-0", "app-1"]) {
      await button(`Deny ${source} → ${size}`).click();
      await shows(`Denied ${source} → ${size}`);
    }

    const overlapPx = `new Promise(requestAnimationFrame).then(() => {
      scrollTo(0, document.documentElement.scrollHeight);
      const boxOf = (selector) => document.querySelector(selector).getBoundingClientRect();
      return boxOf(".page > :last-child").bottom - boxOf(".message").top;
    })`;
    expect(await page.evaluate<number>(overlapPx)).toBeLessThanOrEqual(0);
    await dc1.config.delete("service-intentions", size);
  },
);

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

const WITHOUT_MESH = `-hcl=disable_update_check = true
  connect { enabled = false }`;

/** Starts a primary and a secondary datacenter without ACLs, and opens the UI of the latter. */
async function openSecondary(implementation: "rollcall" | "consul-1.16", flag: string) {
  const stack = new AsyncDisposableStack();
  const common = { serverFlags: [flag, '-hcl=primary_datacenter = "main"'] };
  const main = stack.use(await startCluster({ ...common, dc: "main", servers: [implementation] }));
  // Client agents work without `primary_datacenter`, so many lack it.
  const clients = [{ name: "ui", flags: ["-ui"] }];
  const edge = stack.use(
    await startCluster({
      ...common,
      dc: "edge",
      servers: [implementation],
      clients,
      joinWan: main,
    }),
  );
  const address = `http://${edge.agent("ui").address}:8500`;
  const api = new Client({ address });
  const fill = async () => {
    for (let count = 0; count < 50; count++) await api.kv.put("filler", "", { dc: "main" });
    return true;
  };
  await eventually("edge reaches main", fill, Boolean);
  await opened[Symbol.asyncDispose]();
  opened = await openPage(browser, address);
  page = opened.page;
  return Object.assign(stack, { api, url: `${address}/ui/edge` });
}

async function editEntryInSecondary({ api, url }: Readonly<{ api: Client; url: string }>) {
  await api.config.set({ Kind: "service-defaults", Name: "web", Protocol: "grpc" });
  await eventually("edge has the entry", () => api.config.get("service-defaults", "web"), Boolean);
  await page.goto(`${url}/config/service-defaults/web`);
  await button(/^Edit/).click();
  await review((text) => text.replace("grpc", "http"));
  await button(/^Save/).click();
  expect(await page.locator(".message, [role=alert]:not(:empty)").first().innerText()).toContain(
    "Saved service-defaults/web in the primary datacenter, main",
  );
}

test("finds the primary datacenter without ACLs and without the mesh", async () => {
  await using secondary = await openSecondary("rollcall", WITHOUT_MESH);
  await editEntryInSecondary(secondary);
});

test("writes entries and intentions to Consul's servers", { tags: ["consul-1_16"] }, async () => {
  await using secondary = await openSecondary("consul-1.16", "-hcl=disable_update_check = true");
  const { api, url } = secondary;
  const states = async () => (await api.call("GET /v1/internal/federation-states", {})).value;
  await eventually("edge has both federation states", states, (all) => all?.length === 2);
  await editEntryInSecondary(secondary);

  const body = { SourceName: "a", DestinationName: "db", Action: "allow", Meta: { b: "c" } };
  const { ID } = (await api.call("POST /v1/connect/intentions", { body })).value;
  await page.goto(`${url}/intentions?source=a&destination=web`);
  await button("Deny a → db").click();
  await shows("Denied a → db");
  await button("Per request…").click();
  await button("Save").click();
  await shows("Saved permissions for a → web");
  await button("Delete…", page.getByRole("row", { name: /a → web/ })).click();
  await button("Delete", dialog()).click();
  await shows("Deleted the a → web intention");
  await screenshot(page, "intentions-on-consul");
  expect(await api.intention.list({ dc: "main" })).toMatchObject([{ ...body, ID, Action: "deny" }]);

  const id = await api.query.create({ Name: "mail", Service: { Service: "mail" } });
  await page.goto(`${url}/queries/${id}`);
  await button("Edit…").click();
  await page.getByLabel("Service", { exact: true }).fill("smtp");
  await button("Save").click();
  await shows("Saved prepared query mail");
  expect((await api.query.get(id))?.Service.Service).toBe("smtp");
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
