/**
 * Key/Value and Changes: values and authors, masked secrets, rollouts, import and export.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import type { KvEntry, UsageReport } from "@rollcall/client";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { revisionOf, RUN_META, runCheckId } from "../../../src/status/index.ts";
import { eventually } from "../harness/index.ts";
import { openBrowser } from "./browser.ts";
import { faultsOfLooks, LargeCluster } from "./large-cluster.ts";
import { HAS_DEFAULT_TOKEN, setPolicyOfVisitors } from "./settings/visitors.ts";

const FOLDER = "config/payments/";
const limits = (size: number): string => `{\n  "max_amount": 5000,\n  "pool_size": ${size}\n}`;
const SETTINGS = {
  api_key: "hunter2",
  currency: "USD",
  "features.yaml": "refunds: true\nwallets: false\n",
  "limits.json": limits(20),
  log_level: "info",
  "providers/default": "bank",
  webhook_url: "https://shop.example.com/hooks/payments",
};

let browser: Browser;
let cluster: LargeCluster;
let deploy = "";

/** The revision of the keys with each pool size. */
const revisions = new Map<number, string>();

function register(number: number, poolSize: number, result = "", Status = "passing") {
  const ID = `payments-${number}`;
  const Meta = {
    [RUN_META.prefixes]: FOLDER,
    [RUN_META.version]: revisions.get(poolSize),
    [RUN_META.result]: result,
  };
  return cluster.send("PUT catalog/register", {
    Node: `web-${number}`,
    Address: `10.0.0.${number}`,
    Service: { ID, Service: "payments", Meta },
    Check: { CheckID: runCheckId(ID), Name: "App", ServiceID: ID, Status },
  });
}

async function readRevision(): Promise<string> {
  const entries = await cluster.send<KvEntry[]>(`GET kv/${FOLDER}?recurse`);
  return revisionOf([{ prefix: FOLDER, entries }]);
}

beforeAll(async () => {
  browser = await openBrowser();
  cluster = await LargeCluster.start(browser);
  deploy = await cluster.createToken("deploy", 'key_prefix "" { policy = "write" }');

  await cluster.writeKeys(["config/checkout/limit", "jobs/leader", "shop/discount"]);
  for (const [name, value] of [["api_key", "hunter1"], ...Object.entries(SETTINGS)]) {
    await cluster.send(`PUT kv/${FOLDER}${name}`, value, deploy);
  }
  revisions.set(20, await readRevision());
  await cluster.send(`PUT kv/${FOLDER}limits.json`, limits(0), deploy);
  revisions.set(0, await readRevision());
  const applied = `${await readRevision()} applied`;
  await Promise.all([register(1, 0, applied), register(2, 0, applied), register(3, 20)]);
});
afterAll(() => Promise.all([browser?.close(), cluster?.[Symbol.asyncDispose]()]));

const row = (page: Page, name: RegExp) => page.getByRole("row", { name }).first();
const click = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();

test("lists values with their times and authors, and expands a row with the keyboard", async () => {
  await using opened = await cluster.visit(`kv/${FOLDER}`);
  const { page } = opened;
  await page.getByText(/^6 keys and 1 folder\. Last changed .* ago by deploy\.$/).waitFor();
  await row(page, /^currency USD \d+ (s|min) ago deploy/).waitFor();
  await row(page, /^features.yaml refunds: true … YAML · 2 lines/).waitFor();

  await page.getByRole("link", { name: "limits.json" }).press("Enter");
  await page.getByText('-   "pool_size": 20').waitFor();
  await page.getByText("Applied by 2 of 3").waitFor();
  const versions = page.getByRole("region", { name: "History" }).getByRole("listitem");
  await versions.first().getByText("On 2 instances").waitFor();
  await versions.last().getByText("On 1 instance").waitFor();
  expect(await faultsOfLooks(opened, "keys")).toEqual([]);

  await page.keyboard.press("e");
  await page.getByRole("textbox", { name: "Value" }).waitFor();
  await page.getByRole("button", { name: "Restore…" }).waitFor();
  expect(await faultsOfLooks(opened, "key-editor")).toEqual([]);
});

test("shows a rejected rollout in its folder", async () => {
  await using opened = await cluster.visit(`kv/${FOLDER}`);
  const { page } = opened;
  await register(3, 20, `${await readRevision()} rejected exit status 3`, "critical");
  await page.getByText("Rejected by payments-3 on web-3: exit status 3").waitFor();
  expect(await faultsOfLooks(opened, "keys-rejected")).toEqual([]);

  await page.goto(cluster.urlOf("changes"));
  await row(page, /limits.json 20 → 0 deploy/).waitFor();
  // A check result has no author.
  expect(await row(page, /App: passing/).innerText()).toMatch(/passing → critical\s*$/);
  expect(await faultsOfLooks(opened, "changes-incident")).toEqual([]);
});

test("masks a secret in the table, its versions, Changes and Undo, until a click", async () => {
  await using opened = await cluster.visit(`kv/${FOLDER}?open=api_key`);
  const { page } = opened;
  await page.getByRole("button", { name: "Last change" }).waitFor();
  expect(await page.content()).not.toContain("hunter");

  await page.getByRole("link", { name: "All versions" }).click();
  await page.getByRole("button", { name: "Restore…" }).waitFor();
  expect(await page.content()).not.toContain("hunter");
  expect(await faultsOfLooks(opened, "key-secret")).toEqual([]);

  await page.goto(cluster.urlOf("changes"));
  await row(page, /api_key •+ → •+/)
    .getByRole("button", { name: /^Undo/ })
    .click();
  await page.getByText(`Change key ${FOLDER}api_key`).waitFor();
  expect(await page.content()).not.toContain("hunter");
  await click(page, `Show the value of ${FOLDER}api_key`);
  await page.getByText("+ hunter1").waitFor();
  expect(await faultsOfLooks(opened, "undo-secret")).toEqual([]);

  await page.evaluate(`localStorage.setItem("rollcall-preferences", '{"hidesValues":true}')`);
  await page.goto(cluster.urlOf(`kv/${FOLDER}`));
  await page.getByRole("button", { name: `Show the value of ${FOLDER}currency` }).waitFor();
  expect(await page.getByRole("main").innerText()).not.toContain("USD");
});

test("wraps a long name in Changes, and shows one that is still cut as a tooltip", async () => {
  const [long, longer] = [`long/${"0".repeat(90)}`, `longer/${"0".repeat(200)}`];
  await cluster.writeKeys([long]);
  await using opened = await cluster.visit("changes?filter=long");
  const { page } = opened;
  await row(page, /long\/0/).hover();
  expect(await row(page, /long\/0/).getAttribute("title")).toBe("");
  expect(await faultsOfLooks(opened, "changes-long-name")).toEqual([]);

  await cluster.writeKeys([longer]);
  await page.goto(cluster.urlOf("changes?filter=longer"));
  await row(page, /longer\/0/).hover();
  expect(await row(page, /longer\/0/).getAttribute("title")).toBe(longer);
});

const HIDDEN_READERS = "A service that your token can't see reads its settings from here.";

test("tells a weak token what it cannot see, and does not count its visit as a use", async () => {
  const rules = `key_prefix "config/" { policy = "read" } key "${FOLDER}api_key" { policy = "deny" } service "payments" { policy = "read" }`;
  await using opened = await cluster.visit(
    `kv/${FOLDER}?open=currency`,
    await cluster.createToken("support", rules),
  );
  const { page } = opened;
  await page.getByText("You need write access to this key to see earlier values").waitFor();
  await page.getByText(HIDDEN_READERS).waitFor();
  await click(page, "Export");
  await page.getByText("Not exported: your token can't read all keys").waitFor();
  expect(await faultsOfLooks(opened, "keys-weak")).toEqual([]);
  for (const subject of [`key/${FOLDER}`, "service/payments"]) {
    expect(JSON.stringify(await cluster.send(`GET usage/${subject}`))).not.toContain("support");
  }

  await page.goto(cluster.urlOf("kv/shop/"));
  await page.getByText("No keys are visible").waitFor();
  expect(await faultsOfLooks(opened, "keys-denied")).toEqual([]);
  await page.goto(cluster.urlOf("changes?kind=access"));
  await page.getByRole("heading", { name: /^No visible changes/ }).waitFor();
  expect(await faultsOfLooks(opened, "changes-weak")).toEqual([]);
});

test("shows a team its rollout, but no verdict on instances that it cannot see", async () => {
  const rules = `key_prefix "${FOLDER}" { policy = "read" } service "payments" { policy = "read" } node "web-1" { policy = "read" }`;
  await using opened = await cluster.visit(
    `kv/${FOLDER}?open=currency`,
    await cluster.createToken("team", rules),
  );
  await opened.page.getByText("Unknown: your token needs service:read and node:read").waitFor();
  await opened.page.getByText(HIDDEN_READERS).waitFor();
});

test("names who watches a folder, and follows a new value", async () => {
  const path = "kv/config/checkout/";
  const [entry] = await cluster.send<{ ModifyIndex: number }[]>(`GET ${path}limit`);
  const watch = cluster.send(`GET ${path}?recurse&index=${entry?.ModifyIndex}`, "", deploy);
  const read = () => cluster.send<UsageReport>("GET usage/key/config/checkout/");
  await eventually("the watch", read, ({ Uses }) => Uses?.some((use) => use.IsWatching) === true);

  await using opened = await cluster.visit(path);
  await opened.page.getByText("deploy is watching keys in this folder.").waitFor();
  await row(opened.page, /^limit 500/).waitFor();
  await Promise.all([cluster.send(`PUT ${path}limit`, "7", deploy), watch]);
  await row(opened.page, /^limit 7 .* deploy/).waitFor();
  expect(opened.faults).toEqual([]);
});

test("shows values if the agent accepts only GET requests from the browser", async () => {
  await using opened = await cluster.visit("kv/");
  const { page } = opened;
  await page.route(/v1\/txn/, (route) =>
    route.fulfill({ status: 403, body: "Access is restricted" }),
  );
  await page
    .getByRole("navigation", { name: "Folders" })
    .getByRole("link", { name: "shop" })
    .click();

  expect(
    await row(page, /^discount/)
      .locator("code")
      .innerText(),
  ).toBe("500");
});

test("pages through a large folder, and deletes a key from its row", async () => {
  await cluster.writeKeys(Array.from({ length: 60 }, (_, at) => `many/k${at + 10}`));
  await using opened = await cluster.visit("kv/many/");
  const { page } = opened;
  await click(page, "Next");
  await row(page, /^k69 500/).waitFor();
  await click(page, "Actions for k69");
  await click(page, "Delete key…");
  expect(await faultsOfLooks(opened, "key-delete")).toEqual([]);
  await click(page, "Delete");
  await page.getByText("51–59 of 59").waitFor();
});

test("imports an export after a preview, keeps a later change, and undoes the import", async () => {
  await cluster.writeKeys(["file/a", "file/b", "file/c"]);
  await using opened = await cluster.visit("kv/file/");
  const { page } = opened;
  const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Export")]);
  const file = {
    name: "keys.json",
    mimeType: "application/json",
    buffer: readFileSync(await download.path()),
  };
  const values = async () =>
    (await cluster.send<{ Value: string }[]>("GET kv/file/?recurse")).map(({ Value }) =>
      atob(Value),
    );

  for (const request of ["PUT kv/file/a", "PUT kv/file/b", "DELETE kv/file/c"]) {
    await cluster.send(request, "1");
  }
  await click(page, "Import…");
  await page.getByLabel("File", { exact: true }).setInputFiles(file);
  await page.getByText("Create file/c").waitFor();
  expect(await faultsOfLooks(opened, "keys-import")).toEqual([]);

  await cluster.send("PUT kv/file/b", "later");
  await click(page, "Import 3 keys");
  await page
    .getByText(/^Made 2 changes, but key file\/b has just changed/)
    .last()
    .waitFor();
  expect(await values()).toEqual(["500", "later", "500"]);
  await click(page, "Cancel");
  await click(page, "Undo");
  await page.getByText(/^Undone: /).waitFor();
  expect(await values()).toEqual(["1", "later"]);

  await page.goto(cluster.urlOf("kv/empty/"));
  await page.getByText("This folder has no keys").waitFor();
  expect(await faultsOfLooks(opened, "keys-empty")).toEqual([]);
  await click(page, "Import…");
  await page.getByLabel("File", { exact: true }).setInputFiles(file);
  await page.getByText("Create empty/a").waitFor();
});

test("refuses an import that would fail after its first transaction", async () => {
  const rules = 'key_prefix "half/" { policy = "write" } key "half/128" { policy = "read" }';
  await using opened = await cluster.visit("kv/half/", await cluster.createToken("half", rules));
  const { page } = opened;
  const items = Array.from({ length: 129 }, (_, at) => ({ key: `half/${at}`, value: "" }));
  const buffer = Buffer.from(JSON.stringify(items));

  await click(page, "Import…");
  await page
    .getByLabel("File", { exact: true })
    .setInputFiles({ name: "keys.json", mimeType: "application/json", buffer });
  expect(await page.getByRole("dialog").getByRole("alert").innerText()).toContain(
    "lacks permission 'key:write' on half/128",
  );
  expect(await cluster.send("GET kv/?keys&separator=/")).not.toContain("half/");
});

async function moveFolder(page: Page, target: string): Promise<void> {
  await click(page, "Folder actions");
  await click(page, "Copy or move…");
  await page.getByLabel("New folder").fill(target);
  await click(page, "Move");
}

test.each([
  [
    "delete the originals",
    'key "from/" { policy = "write" } key_prefix "from/" { policy = "read" }',
    /^Couldn't move from\/: .*(denied|key:write)/,
  ],
  [
    "read all originals",
    'key_prefix "from/" { policy = "write" } key "from/b" { policy = "deny" }',
    /^Couldn't move from\/: the token can't read all keys/,
  ],
])("moves nothing if the token may not %s", async (name, rules, expected) => {
  await cluster.writeKeys(["from/a", "from/b"]);
  const all = `${rules} key_prefix "to/" { policy = "write" }`;
  const token = await cluster.createToken(name.replaceAll(" ", "-"), all);
  await using opened = await cluster.visit("kv/from/", token);

  await moveFolder(opened.page, "to/");
  expect(await opened.page.getByRole("dialog").getByRole("alert").innerText()).toMatch(expected);
  expect(await cluster.send("GET kv/?keys&separator=/")).not.toContain("to/");
});

test("keeps the expiry time of a key that is moved, and moved back by Undo", async () => {
  await cluster.send("PUT kv/source/grant?ttl=2h", "1");
  const expiryOf = async (key: string) =>
    (await cluster.send<{ ExpiresAt?: number }[]>(`GET kv/${key}`))[0]?.ExpiresAt ?? "never";
  const expiry = await expiryOf("source/grant");
  await using opened = await cluster.visit("kv/source/");
  const { page } = opened;

  await moveFolder(page, "target/");
  await page.getByText("Moved 1 key from source/").last().waitFor();
  expect([typeof expiry, await expiryOf("target/grant")]).toEqual(["number", expiry]);
  await page.getByRole("status").getByRole("button", { name: "Undo", exact: true }).click();
  await page.getByText(/^Undone: Moved 1 key/).waitFor();
  expect(await expiryOf("source/grant")).toBe(expiry);
  expect(await cluster.send("GET kv/?keys&separator=/")).not.toContain("target/");
});

test("doesn't offer Delete in a row's menu to a read-only token", async () => {
  await cluster.writeKeys(["fixed/key", "fixed/folder/key"]);
  const token = await cluster.createToken("viewer", 'key_prefix "" { policy = "read" }');
  await using opened = await cluster.visit("kv/fixed/", token);
  const { page } = opened;

  for (const [name, last] of [
    ["key", "Download"],
    ["folder", "Copy or move…"],
  ]) {
    await page.getByRole("button", { name: `Actions for ${name}` }).click();
    await page.locator(`:popover-open button:last-child:text("${last}")`).waitFor();
    expect(await page.getByRole("button", { name: /^Delete/ }).count()).toBe(0);
    await page.keyboard.press("Escape");
  }
});

test("warns that an export without a login can be incomplete", async () => {
  await cluster.writeKeys(["public/a", "public/b"]);
  await cluster.send("PUT acl/policy", {
    Name: "public",
    Rules: 'key "public/a" { policy = "read" }',
  });
  await setPolicyOfVisitors(new URL(cluster.urlOf("")).origin, "public");
  await using opened = await cluster.visit("kv/public/", "");
  const { page } = opened;

  // An agent tells every token but the anonymous one that keys were left out.
  if (HAS_DEFAULT_TOKEN) {
    await click(page, "Export");
    await page.getByText("Not exported: your token can't read all keys").waitFor();
    return;
  }
  await Promise.all([page.waitForEvent("download"), click(page, "Export")]);
  expect(await page.getByText(/^Exported/).innerText()).toContain("visible without logging in");
});

test("names the source of a key in a replicated folder", async () => {
  await using opened = await cluster.visit("kv/");
  const { page } = opened;
  const json = [
    { Type: "keys", Prefix: "config/", From: "dc2", Writable: false, Lag: "0s", LastError: "" },
  ];
  await page.route(/operator\/replication/, (route) => route.fulfill({ json }));

  await page.goto(cluster.urlOf(`kv/${FOLDER}currency/edit`));
  await page.getByText("Copied from dc2").waitFor();
});
