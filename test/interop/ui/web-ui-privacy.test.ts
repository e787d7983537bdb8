/**
 * Opens every route and dialog with marked data, ends the login, and searches for the marker.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually } from "../harness/index.ts";
import { editorText } from "./browser.ts";
import { readRows } from "./read-rows.ts";
import { ROOT_TOKEN, RowCluster, type Visit } from "./row-cluster.ts";

let cluster: RowCluster;
beforeAll(async () => void (cluster = await RowCluster.start()));
afterAll(() => cluster?.close());

/** Returns the markup, also of shadow roots, the contents of inputs, and all that is stored. */
const everythingIn = (page: Page): Promise<string> =>
  page.evaluate(`(async () => {
    const textsOf = (root) => [
      root.innerHTML,
      ...[...root.querySelectorAll("*")].flatMap((one) => [
        one.value,
        ...(one.shadowRoot ? textsOf(one.shadowRoot) : []),
      ]),
    ];
    const stored = [{ ...sessionStorage }, { ...localStorage }, await indexedDB.databases()];
    const ofTab = [location.href, history.state, document.cookie];
    return JSON.stringify([textsOf(document.documentElement), stored, ofTab]);
  })()`);

/** Also works while a dialog covers the menu, as a logout in another tab does. */
const logOut = ({ page }: Visit): Promise<void> =>
  page.locator("header button", { hasText: "Log out" }).dispatchEvent("click");

async function deleteToken(c: Visit): Promise<void> {
  await c.api.acl.token.delete(c.accessor);
  // A change of the catalog ends the page's blocking query.
  const node = { Node: "wakes-queries", Address: "127.0.0.1" };
  await c.api.catalog.register(node);
  await c.api.catalog.deregister(node);
  const dialog = c.page.getByRole("dialog", { name: "Log in" });
  await dialog.getByText("Your token is no longer valid.").waitFor();
  await dialog.getByRole("button", { name: "Cancel" }).click();
}

async function logIn(c: Visit, secret: string): Promise<void> {
  await c.page.getByRole("banner").getByRole("button", { name: "Log in" }).click();
  await c.page.getByLabel("Your token's secret ID").fill(secret);
  await c.page.keyboard.press("Enter");
}

/** Opens a page without loading a new document, as a link does. */
const openInPlace = (page: Page, path: string) =>
  page.evaluate(`history.pushState(null, "", "/ui/${path}");
    dispatchEvent(new PopStateEvent("popstate"))`);

const ENDS = [
  ["a logout", logOut],
  ["the deletion of the token", deleteToken],
] as const;

const { privacy } = await readRows();

describe.each(privacy.map((row) => [row.covers.join(" "), row] as const))("%s", (_, row) => {
  test.each(ENDS)("leaves nothing after %s", async (__, end) => {
    await using c = await cluster.visit(row);
    const { page, marker } = c;
    await row.open(c);
    if (row.hasNoMarker !== true) {
      const hasMarker = async () => (await everythingIn(page)).includes(marker);
      await eventually("the page has the marker", hasMarker, Boolean);
    }
    // Stands for all that the code keeps in its variables.
    await page.evaluate(`globalThis.kept = "${marker}"`);
    await end(c);

    await page.getByRole("banner").getByRole("button", { name: "Log in" }).waitFor();
    expect((await everythingIn(page)).includes(marker), "the marker remains").toBe(false);
    expect(await page.evaluate("globalThis.kept")).toBeUndefined();
    expect(await page.evaluate("sessionStorage.length + localStorage.length")).toBe(0);
    expect(c.faults).toEqual([]);
  });
});

test("shows the next user neither a draft nor My changes, also in another tab", async () => {
  await using c = await cluster.visit();
  const { page, marker } = c;
  const editor = page.getByRole("textbox", { name: "Value" });
  await c.api.kv.put(`${c.name}/a`, "1");
  await c.open(`kv/${c.name}/a/edit`);
  await c.click("Edit");
  await editor.fill("2");
  await c.click("Review");
  await page.getByRole("button", { name: /^Save/ }).click();
  await page.getByRole("button", { name: "Undo", exact: true }).first().waitFor();
  await openInPlace(page, "dc1/config/service-defaults/");
  await page.getByRole("heading", { name: "Create a config entry" }).waitFor();
  await page.locator(".cm-content").fill(marker);

  // A new tab receives the token from the first one, and replaces it.
  const other = await page.context().newPage();
  await other.goto(page.url());
  await other.locator("header button", { hasText: "Log out" }).dispatchEvent("click");
  await logIn(c, ROOT_TOKEN);

  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect(await editorText(page.locator(".cm-content"))).not.toContain(marker);
  expect(await page.locator(".own-changes").count()).toBe(0);
});

const waitForLogout = (page: Page): Promise<void> =>
  page.getByRole("banner").getByRole("button", { name: "Log in" }).waitFor();

/** Logs in through the dialog, and shows a key whose value is the marker. */
async function showMarker(c: Visit): Promise<void> {
  await c.api.kv.put(`${c.name}/a`, c.marker);
  await c.open(`kv/${c.name}/a/edit`);
  await logOut(c);
  await logIn(c, ROOT_TOKEN);
  await c.page.getByText(c.marker).waitFor();
}

test("shows nothing after a logout and the Back button, and caches no response", async () => {
  await using c = await cluster.visit();
  const { page, marker } = c;
  const reads = new Set<string>();
  page.on("request", (one) => void (one.url().includes("/v1/kv/") && reads.add(one.url())));
  await showMarker(c);
  await c.open("nodes");
  await logOut(c);
  await waitForLogout(page);

  await page.goBack();
  await page.getByText("Log in with a token that has").or(page.getByText(marker)).waitFor();
  expect.soft((await everythingIn(page)).includes(marker), "the marker is back").toBe(false);
  const cached = await page.evaluate<string[]>(`Promise.all(${JSON.stringify([...reads])}.map(
    (url) => fetch(url, { cache: "only-if-cached", mode: "same-origin" })
      .then((response) => response.text(), () => "")))`);
  expect(reads.size).toBeGreaterThan(0);
  expect(cached.join()).not.toContain(btoa(marker));
});

test("logs out a tab that showed another site during the logout", async () => {
  await using c = await cluster.visit();
  const { page, marker } = c;
  await showMarker(c);
  const other = await page.context().newPage();
  await other.goto(page.url());
  await other.getByText(marker).waitFor();
  await page.goto("about:blank");
  await logOut({ ...c, page: other });
  await waitForLogout(other);

  await page.goBack();
  await page.getByText("Log in with a token that has").or(page.getByText(marker)).waitFor();
  expect((await everythingIn(page)).includes(marker), "the marker is back").toBe(false);
  expect(await page.evaluate("sessionStorage.length + localStorage.length")).toBe(0);
});

async function typeDraft(c: Visit): Promise<void> {
  await c.open("acls/policies/create");
  await c.page.getByLabel("Description").fill(c.marker);
}

test("asks before a reload discards a draft, but not before a logout does", async () => {
  await using c = await cluster.visit();
  const { page } = c;
  await typeDraft(c);
  await page.getByLabel("Description").click();
  const asked: string[] = [];
  page.on("dialog", (dialog) => void dialog.dismiss().then(() => asked.push(dialog.type())));

  await page.evaluate("setTimeout(() => location.reload())");
  await eventually("the browser asks", async () => asked.length, Boolean);
  expect(await page.getByLabel("Description").inputValue()).toBe(c.marker);
  await logOut(c);
  await waitForLogout(page);
  expect(asked).toEqual(["beforeunload"]);
});

test("keeps the login and its drafts if one server doesn't know the token", async () => {
  await using c = await cluster.visit();
  const { page } = c;
  await typeDraft(c);
  await c.api.kv.put(c.name, "the value");
  const keys = /\/v1\/kv\//;
  await page.route(keys, (route) => route.fulfill({ status: 403, body: "ACL not found" }));
  await openInPlace(page, `dc1/kv/${c.name}/edit`);
  await page.getByText("Your token is not valid in this datacenter.").waitFor();
  await page.unroute(keys);

  await page.getByText("the value", { exact: true }).waitFor();
  await page.goBack();
  expect(await page.getByLabel("Description").inputValue()).toBe(c.marker);
});

test("explains a secret that isn't ASCII", async () => {
  await using c = await cluster.visit();
  await c.open("services");
  await logOut(c);
  await logIn(c, "gehеim…");
  expect(await c.page.getByRole("dialog").getByRole("alert").innerText()).toBe(
    "A secret ID has only ASCII characters. Check what you pasted.",
  );
});

// This test ends the quorum, so it comes last.
test("logs in while there is no leader", async () => {
  await using c = await cluster.visit();
  await c.open("cluster");
  await logOut(c);
  await c.agents.agent("s2").kill("SIGKILL");
  await c.page.getByText(/^No leader since/).waitFor();

  await logIn(c, "wrong");
  await c.page.getByText("No token matches this secret ID.").waitFor();
  await c.page.getByLabel("Your token's secret ID").fill(ROOT_TOKEN);
  await c.page.keyboard.press("Enter");
  await c.page
    .getByRole("listitem")
    .filter({ hasText: "s2" })
    .getByText("Failed")
    .first()
    .waitFor();
});
