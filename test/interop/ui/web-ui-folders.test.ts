/**
 * Copying, moving, importing and restoring folders of keys, and the forms and labels of keys.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { editorText, openBrowser, screenshot } from "./browser.ts";
import { LargeCluster } from "./large-cluster.ts";
import { SETTING } from "./settings/setting.ts";

let browser: Browser;
let cluster: LargeCluster;
beforeAll(async () => {
  browser = await openBrowser();
  cluster = await LargeCluster.start(browser);
  await cluster.writeKeys(["other"]);
});
afterAll(() => Promise.all([browser?.close(), cluster?.[Symbol.asyncDispose]()]));

const click = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();
const keysUnder = async (prefix: string) =>
  (await cluster.send<string[]>("GET kv/?keys")).filter((key) => key.startsWith(prefix));
const numbered = (folder: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${folder}k${100 + at}`);

async function inTransactions(Verb: string, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 128) {
    const operations = keys.slice(at, at + 128).map((Key) => ({ KV: { Verb, Key } }));
    await cluster.send("PUT txn", operations);
  }
}

async function chooseTarget(page: Page, target: string): Promise<void> {
  await click(page, "Folder actions");
  await click(page, "Copy or move…");
  await page.getByLabel("New folder").fill(target);
}

test("names the key that the Undo of a deleted folder has left alone", async () => {
  await cluster.writeKeys(numbered("seven/", 7));
  await using opened = await cluster.visit("kv/seven/");
  const { page } = opened;
  await click(page, "Folder actions");
  await click(page, "Delete folder…");
  await click(page, "Delete 7 keys");
  await page.getByText("Deleted seven/ with 7 keys").last().waitFor();

  await cluster.send("PUT kv/seven/k103", "default");
  await page.getByRole("status").getByRole("button", { name: "Undo", exact: true }).click();
  const message = await page
    .getByText(/seven\/k103 is kept/)
    .last()
    .innerText();
  expect(message).not.toMatch(/^(Undone|Couldn't)/);
  expect(await keysUnder("seven/")).toHaveLength(7);
});

test("restores a key that was written just before its folder was deleted", async () => {
  await cluster.writeKeys(["race/a"]);
  await using opened = await cluster.visit("kv/race/");
  const { page } = opened;
  await click(page, "Folder actions");
  await click(page, "Delete folder…");
  await page.route(/v1\/(kv|txn)/, async (route) => {
    const request = route.request();
    if (request.method() === "DELETE" || request.postData()?.includes("delete")) {
      await cluster.writeKeys(["race/late"]);
    }
    await route.continue();
  });
  await click(page, "Delete 1 key");
  expect(
    await page
      .getByText(/^Deleted race/)
      .last()
      .innerText(),
  ).toBe("Deleted race/ with 2 keys");

  await page.getByRole("status").getByRole("button", { name: "Undo", exact: true }).click();
  await page.getByText(/^Undone/).waitFor();
  expect(await keysUnder("race/")).toEqual(["race/a", "race/late"]);
});

test("restores a deleted folder from its page after a reload", async () => {
  await cluster.writeKeys(numbered("reloaded/", 7));
  await using opened = await cluster.visit("kv/reloaded/");
  const { page } = opened;
  await click(page, "Folder actions");
  await click(page, "Delete folder…");
  await click(page, "Delete 7 keys");
  await page.getByText("This folder has no keys").waitFor();

  await page.reload();
  await click(page, "Undo the change to reloaded/");
  await page.getByRole("dialog").getByRole("button", { name: /^Undo/ }).click();
  await page.getByText(/^7 keys\./).waitFor();
  expect(await keysUnder("reloaded/")).toEqual(numbered("reloaded/", 7));
});

test("copies a folder that needs several transactions, and undoes the copy", async () => {
  await inTransactions("set", numbered("big/", 200));
  await using opened = await cluster.visit("kv/big/");
  const { page } = opened;
  await chooseTarget(page, "big2");
  await screenshot(page, "copy");
  await click(page, "Copy");
  await page.getByText("Copied 200 keys from big/ to big2/").last().waitFor();
  await page.getByRole("heading", { name: "big2/" }).waitFor();
  expect(await keysUnder("big2/")).toEqual(numbered("big2/", 200));

  await page.getByRole("status").getByRole("button", { name: "Undo", exact: true }).click();
  await page.getByText(/^Undone/).waitFor();
  expect(await keysUnder("big")).toEqual(numbered("big/", 200));
  expect(opened.faults).toEqual([]);
});

test("refuses to copy a folder with keys that the token can't read", async () => {
  await cluster.writeKeys(["team/app/a", "team/app/hidden/b"]);
  const rules =
    'key_prefix "team/" { policy = "write" } key_prefix "team/app/hidden/" { policy = "deny" }';
  await using opened = await cluster.visit("kv/team/app/", await cluster.createToken("t", rules));
  await chooseTarget(opened.page, "team/copy/");
  await click(opened.page, "Copy");
  await opened.page.getByText(/can't read all keys/).waitFor();
  expect(await keysUnder("team/copy/")).toEqual([]);
});

test("refuses to move a folder to a name that no URL can have", async () => {
  await cluster.writeKeys(["stays/a"]);
  await using opened = await cluster.visit("kv/stays/");
  const { page } = opened;
  await chooseTarget(page, "/prod/app");
  expect(await page.getByRole("button", { name: "Move", exact: true }).isDisabled()).toBe(true);
  await page.getByText("A name can't start with a slash.").waitFor();
});

test("undoes all transactions of a large prune from the folder's page", async () => {
  const keys = numbered("pruned/", 300);
  await inTransactions("set", keys);
  await inTransactions("delete", keys);
  await using opened = await cluster.visit("kv/pruned/");
  const { page } = opened;
  await click(page, "Undo the change to pruned/");
  await page.getByRole("dialog").getByRole("heading", { name: /300/ }).waitFor();
  await screenshot(page, "undo of a prune");
  await page.getByRole("dialog").getByRole("button", { name: /^Undo/ }).click();
  await page.getByText(/^300 keys\./).waitFor();
  expect(await keysUnder("pruned/")).toEqual(keys);
  expect(opened.faults).toEqual([]);
});

test("imports the export of one folder into another", async () => {
  await using opened = await cluster.visit("kv/staging/");
  const { page } = opened;
  const items = ["prod/a", "prod/db/b"].map((key) => ({ key, value: btoa("1") }));
  const buffer = Buffer.from(JSON.stringify(items));
  await click(page, "Import…");
  await page
    .getByLabel("File", { exact: true })
    .setInputFiles({ name: "keys.json", mimeType: "application/json", buffer });
  await page.getByText("Create staging/db/b").waitFor();
  await page.getByLabel("Import prod/ from keys.json into").fill("/staging");
  await page.getByText("A name can't start with a slash.").waitFor();
  // Keys don't expire on Consul's servers.
  const [ttl, expiry] = SETTING === "consul" ? ["", ""] : ["&ttl=1h", ", never expires"];
  await cluster.send(`PUT kv/staging/eu/a?flags=7${ttl}`, "1");
  await page.getByLabel("Import prod/ from keys.json into").fill("staging/eu");
  await page.getByText(`Change staging/eu/a, flags 7 → 0${expiry}`).waitFor();
  await screenshot(page, "import");
  await click(page, "Import 2 keys");
  await page.getByText("Imported 2 keys").last().waitFor();
  expect(await keysUnder("staging/")).toEqual(["staging/eu/a", "staging/eu/db/b"]);
  expect(await keysUnder("prod/")).toEqual([]);
});

test("labels each version of a key with what its write did", async () => {
  for (const [at, method] of ["PUT", "PUT", "DELETE", "PUT", "PUT", "PUT"].entries()) {
    await cluster.send(`${method} kv/labels`, String(at));
  }
  await using opened = await cluster.visit("kv/labels/edit");
  const tags = opened.page.locator(".key-history .tag");
  await tags.nth(5).waitFor();
  expect((await tags.allInnerTexts()).join(" ")).toBe(
    "Current Changed Created Deleted Changed Created",
  );
});

test("keeps a new key while another page is open, until it is canceled", async () => {
  await using opened = await cluster.visit("kv/drafts/create");
  const { page } = opened;
  const name = page.getByLabel("Name", { exact: true });
  const editor = page.getByRole("textbox", { name: "Value" });
  await name.fill("drafts/a");
  await editor.fill("typed");
  await page
    .getByRole("link", { name: /^Services/ })
    .first()
    .click();
  await name.waitFor({ state: "detached" });
  await page.goBack();
  expect([await name.inputValue(), await editorText(editor)]).toEqual(["drafts/a", "typed"]);

  await page.getByRole("link", { name: "Cancel" }).click();
  await page.getByRole("link", { name: "New key" }).click();
  expect([await name.inputValue(), await editorText(editor)]).toEqual(["drafts/", ""]);
});

test("refuses a value for a folder, and shows one that another client has stored", async () => {
  await using opened = await cluster.visit("kv/create");
  const { page } = opened;
  await page.getByLabel("Name", { exact: true }).fill("valued/");
  await page.getByRole("textbox", { name: "Value" }).fill("hidden");
  expect(await page.getByRole("button", { name: "Create", exact: true }).isDisabled()).toBe(true);
  await page.getByText(/^A name that ends with a slash creates a folder/).waitFor();

  await cluster.send("PUT kv/stored/", "from the CLI");
  await using folder = await cluster.visit("kv/stored/");
  await folder.page.getByText("from the CLI").waitFor();
  await screenshot(folder.page, "folder with a value");
});
