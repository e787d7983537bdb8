/**
 * The web UI in a browser, against a real agent. `SCREENSHOTS=directory` saves a picture of each
 * page.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { readFile } from "node:fs/promises";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  accessibilityFaults,
  editorText,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";
import { eventually } from "../harness/index.ts";
import { SETTING } from "./settings/setting.ts";
import { startUiCluster, type UiCluster } from "./ui-cluster.ts";

/** Connections without an intention follow the default policy of the ACLs. */
const BY_DEFAULT =
  SETTING === "secure"
    ? { subject: "No service", object: "another", verb: "denies" }
    : { subject: "Every service", object: "every other", verb: "allows" };

/** The path of each page, and its heading in the cluster of ui-cluster.ts. */
const PAGES: Readonly<Record<string, readonly [path: string, heading: string]>> = {
  overview: ["dc1/overview", "Problems"],
  services: ["dc1/services", "5 services need attention"],
  service: ["dc1/services/checkout", "checkout"],
  instances: ["dc1/services/checkout/instances", "checkout"],
  "service changes": ["dc1/services/checkout/changes", "checkout"],
  "service usage": ["dc1/services/checkout/usage", "checkout"],
  queries: ["dc1/queries", "Prepared queries"],
  lookup: ["dc1/services/checkout/lookup?tag=v2", "Clients get 2 of 6 instances of checkout"],
  "unknown service": ["dc1/services/chekout", 'No service "chekout" in dc1'],
  nodes: ["dc1/nodes", "1 node is unreachable"],
  node: ["dc1/nodes/web-17", "web-17 is unreachable"],
  "unknown node": ["dc1/nodes/web-99", 'No node "web-99" in dc1'],
  keys: ["dc1/kv/", "Key/Value"],
  key: ["dc1/kv/app/db/pool/edit", "pool"],
  "create a key": ["dc1/kv/app/create", "New key"],
  changes: ["dc1/changes?filter=web-17&kind=health", "1 change in the last hour"],
  "no access control": ["dc1/acls/tokens", "Anyone can read and change everything"],
  // A leader that runs Consul has no storage quota.
  cluster: ["dc1/cluster", SETTING === "consul" ? "Migration from Consul" : "Storage"],
  datacenters: ["dc1/datacenters", "dc1 needs attention"],
  peerings: ["dc1/peers", "No peerings yet"],
  preferences: ["dc1/preferences", "Appearance"],
  intentions: [
    "dc1/intentions",
    `${BY_DEFAULT.subject} can connect to ${BY_DEFAULT.object}, except as listed`,
  ],
  "missing page": ["dc1/nothing", "Page not found"],
};

/** With the accessibility rules to check. A theme changes only the contrast. */
const LOOKS = [
  { size: "desktop", colorScheme: "dark", rules: ["color-contrast"] },
  { size: "desktop", colorScheme: "light", rules: undefined },
  { size: "phone", colorScheme: "light", rules: undefined },
  { size: "phone", colorScheme: "dark", rules: ["color-contrast"] },
] as const;
/** The first bytes of a snapshot archive. */
const GZIP = [0x1f, 0x8b];

describe("web UI", () => {
  let cluster: UiCluster;
  let browser: Browser;
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([startUiCluster(), openBrowser()]);
  });
  afterAll(() => browser?.close());

  async function visit(path: string, options = {}): Promise<CheckedPage> {
    const opened = await openPage(browser, cluster.origin, options);
    await opened.page.goto(`${cluster.origin}/ui/${path}`);
    // A page that loads slowly shows its heading before it reacts to keys.
    await opened.page.waitForSelector("main h1:not([aria-busy] h1)");
    return opened;
  }

  test.each(Object.entries(PAGES))(
    "%s fits both sizes and themes, and is accessible with its dialogs",
    async (name, [path, heading]) => {
      await using opened = await visit(path, { bypassCSP: true });
      const { page, faults } = opened;
      await page.getByRole("heading", { name: heading, exact: true }).waitFor();

      // A button in a form opens its dialog only once the form is valid.
      for (const field of await page.locator("input[required]").all()) await field.fill("api");
      // Upload opens the browser's own dialog.
      const label = /(?<!Upload)…$/;
      for (const button of await page.getByRole("button", { name: label, disabled: false }).all()) {
        await button.press("Enter");
        await page.getByRole("dialog").waitFor();
        faults.push(...(await accessibilityFaults(page)));
        await page.keyboard.press("Escape");
        await button.and(page.locator(":focus")).waitFor();
      }

      for (const { size, colorScheme, rules } of LOOKS) {
        await page.setViewportSize(SIZES[size]);
        await page.emulateMedia({ colorScheme });
        await screenshot(page, `${name}-${size}-${colorScheme}`);
        const isTooWide = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
        if (isTooWide === true) faults.push(`scrolls sideways on a ${size}`);
        faults.push(...(await accessibilityFaults(page, rules)));
      }
      expect(faults).toEqual([]);
    },
  );

  test("shows a failing check, which a blocking query reports", async () => {
    await using opened = await visit("dc1/services");
    const { page, faults } = opened;
    const row = page.getByRole("link", { name: "late, healthy, 1 of 1 healthy" });
    const Check = { TTL: "1h", Status: "passing", CheckID: "late", Name: "job" };
    await cluster.put("/v1/agent/service/register", { Name: "late", Check });
    await row.waitFor();
    const reported = page.waitForResponse(
      async (response) =>
        /summary\?.*index=/.test(response.url()) && (await response.text()).includes("too late"),
    );
    await cluster.put("/v1/agent/check/fail/late?note=too%20late");
    await reported;
    await page.getByRole("link", { name: "late, down, 0 of 1 healthy" }).waitFor();
    await cluster.put("/v1/agent/service/deregister/late");
    expect(faults).toEqual([]);
  });

  test("starts and ends maintenance of an instance of this agent, with undo", async () => {
    await cluster.put("/v1/agent/service/register", { Name: "job", Port: 1 });
    await using opened = await visit("dc1/services/job");
    const { page, faults } = opened;
    await page.getByRole("button", { name: "Actions for job" }).click();
    await page.getByLabel("Reason").fill("upgrade");
    await page.getByRole("button", { name: "Start maintenance" }).click();
    await page.getByText("The only instance is in maintenance.").waitFor();
    await page.getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByText("The only instance is healthy.").waitFor();
    await cluster.put("/v1/agent/service/deregister/job");
    expect(faults).toEqual([]);
  });

  test("deregisters an external instance, and registers it again with undo", async () => {
    await using opened = await visit("dc1/services/checkout/instances");
    const { page } = opened;
    await page.getByRole("button", { name: "Actions for checkout-3" }).click();
    await page.getByRole("button", { name: "Deregister checkout-3" }).click();
    await page.getByText("2 of 5 instances are failing.").waitFor();
    await page.getByText(/^Deregistered at/).waitFor();
    await page.getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByText("2 of 6 instances are failing.").waitFor();
  });

  test("saves a key after a review, and not over the change of somebody else", async () => {
    await cluster.put("/v1/kv/color", "red");
    await using opened = await visit("dc1/kv/color/edit");
    const { page, faults } = opened;
    await page.keyboard.press("e");
    const editor = page.getByRole("textbox", { name: "Value" });
    await editor.fill("green");
    await cluster.put("/v1/kv/color", "blue");
    await page
      .getByRole("heading", { name: "This key was changed while you were editing it" })
      .waitFor();
    expect(await editorText(editor)).toBe("green");
    await page.getByRole("button", { name: /^Keep my text/ }).click();
    await editor.press("Control+Enter");
    await page.getByText("- blue").waitFor();
    await page.keyboard.press("Control+Enter");
    const message = page.getByText("Saved color", { exact: true });
    await message.waitFor();
    expect(await cluster.read("kv/color?raw")).toBe("green");
    await page.locator(".message").getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByText("Undone: Saved color", { exact: true }).waitFor();
    expect(await cluster.read("kv/color?raw")).toBe("blue");
    expect(faults).toEqual([]);
  });

  test("deletes a folder but not its namesake, and creates it again with undo", async () => {
    await using opened = await visit("dc1/kv/test/");
    const { page, faults } = opened;
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Delete folder…" }).click();
    await page.getByRole("button", { name: "Delete 1 key" }).click();
    await page.getByText("Deleted test/ with 1 key", { exact: true }).waitFor();
    expect(JSON.parse(await cluster.read("kv/?keys&separator=/"))).not.toContain("test/");
    expect(await cluster.read("kv/test2/b?raw")).toBe("2");
    await page.locator(".message").getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByRole("link", { name: "a", exact: true }).waitFor();
    expect(await cluster.read("kv/test/a?raw")).toBe("1");
    expect(faults).toEqual([]);
  });

  test("quotes names in the commands for a key and a folder, and names the shown agent", async () => {
    const folder = encodeURIComponent("-a $(id)");
    await cluster.put(`/v1/kv/${folder}/b`, "1");
    await using opened = await visit(`dc1/kv/${folder}/b/edit`);
    const { page } = opened;
    const address = `-http-addr=${cluster.origin}`;

    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.getByRole("button", { name: "Key actions" }).click();
    await page.getByRole("button", { name: "Copy command" }).click();
    await page.locator(".message").waitFor();
    const copied = await page.evaluate<string>("navigator.clipboard.readText()");
    expect
      .soft(copied.replace(/index=\d+/, "index=1"))
      .toBe(`rollcall kv put ${address} -cas -modify-index=1 -- '-a $(id)/b' '@value'`);

    await page.goto(page.url().replace(/b\/edit$/, ""));
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Delete folder…" }).click();
    expect(await page.locator("dialog .command code").textContent()).toBe(
      `rollcall kv export ${address} -- '-a $(id)/' > backup.json && rollcall kv delete ${address} -recurse -- '-a $(id)/'`,
    );
    await fetch(`${cluster.origin}/v1/kv/${folder}/b`, { method: "DELETE" });
  });

  test("shows the history of a key, and restores an earlier version, also of a deleted key", async () => {
    for (const value of ["slow", "fast"]) await cluster.put("/v1/kv/app/mode", value);
    await using opened = await visit("dc1/kv/app/mode/edit", { bypassCSP: true });
    const { page, faults } = opened;
    await page.getByText("- slow").waitFor();
    await screenshot(page, "history");
    faults.push(...(await accessibilityFaults(page)));
    await page.getByRole("button", { name: "Restore" }).click();
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByRole("button", { name: /^Save/ }).click();
    await page.getByRole("region", { name: "History" }).getByRole("listitem").nth(2).waitFor();
    expect(await cluster.read("kv/app/mode?raw")).toBe("slow");
    await fetch(`${cluster.origin}/v1/kv/app/mode`, { method: "DELETE" });
    await page.reload();
    await page.getByRole("heading", { name: /^app\/mode was deleted \d+ (s|min) ago/ }).waitFor();
    await page.getByRole("button", { name: "Restore" }).first().click();
    await page.getByText("Restored app/mode", { exact: true }).waitFor();
    expect(await cluster.read("kv/app/mode?raw")).toBe("slow");
    expect(faults).toEqual([]);
  });

  test("restores the last lasting value of a key that has expired", async () => {
    for (const value of ["red", "green"]) await cluster.put("/v1/kv/app/hue", value);
    await cluster.put("/v1/kv/app/hue?ttl=1s", "blue");
    const read = () => fetch(`${cluster.origin}/v1/kv/app/hue`);
    await eventually("the expiry", read, ({ status }) => status === 404);
    await using opened = await visit("dc1/kv/app/hue/edit");
    const { page } = opened;
    const restore = page.getByRole("button", { name: "Restore" }).first();
    await restore.waitFor();
    expect(await page.getByRole("heading", { name: /hue does not exist/ }).count()).toBe(1);
    await restore.click();
    await page.getByText("Restored app/hue", { exact: true }).waitFor();
    expect(await cluster.read("kv/app/hue?raw")).toBe("green");
  });

  test("moves a folder without replacing keys, and back with undo", async () => {
    const keys = ["old/a", "old/b/c", "new/a"];
    for (const key of keys) await cluster.put(`/v1/kv/${key}`, key);
    const names = async () => [
      ...(JSON.parse(await cluster.read("kv/new/?keys")) as string[]),
      ...(JSON.parse(await cluster.read("kv/old/?keys")) as string[]),
    ];
    await using opened = await visit("dc1/kv/old/");
    const { page, faults } = opened;
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Copy or move…" }).click();
    await page.getByLabel("New folder").fill("new");
    await screenshot(page, "move a folder");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await page.getByText("Couldn't move old/: new/a already exists").waitFor();
    await page.getByLabel("New folder").fill("new/er");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await page.getByText("Moved 2 keys from old/ to new/er/", { exact: true }).waitFor();
    expect(await cluster.read("kv/new/er/b/c?raw")).toBe("old/b/c");
    await page.locator(".message").getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByText(/^Undone: Moved/).waitFor();
    expect(await names()).toEqual(["new/a", "old/a", "old/b/c"]);
    expect(faults).toEqual([]);
  });

  test("keeps a moved key if undo finds its old name taken", async () => {
    for (const name of ["a", "b"]) await cluster.put(`/v1/kv/from/${name}`, "moved");
    await using opened = await visit("dc1/kv/from/");
    const { page } = opened;
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Copy or move…" }).click();
    await page.getByLabel("New folder").fill("to");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await page.getByText(/^Moved 2 keys/).waitFor();

    await cluster.put("/v1/kv/from/a", "default");
    await page.locator(".message").getByRole("button", { name: "Undo", exact: true }).click();
    const result = await page.getByText(/^(Undone|Made)/).textContent();
    expect(await cluster.read("kv/to/a?raw")).toBe("moved");
    expect(await cluster.read("kv/from/b?raw")).toBe("moved");
    expect(JSON.parse(await cluster.read("kv/to/?keys"))).toEqual(["to/a"]);
    expect(result).toContain("key to/a is kept");
  });

  test("restores a deleted folder, including its dot keys", async () => {
    for (const name of ["a", ".note"]) await cluster.put(`/v1/kv/rolled/${name}`, "1");
    await using opened = await visit("dc1/kv/rolled/");
    const { page } = opened;
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Delete folder…" }).click();
    await page.getByRole("button", { name: "Delete 2 keys" }).click();
    await page.locator(".message").getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByText(/^Undone:/).waitFor();
    expect(JSON.parse(await cluster.read("kv/rolled/?keys"))).toEqual(["rolled/.note", "rolled/a"]);
  });

  test("allows and denies connections with intentions, with undo", async () => {
    await using opened = await visit("dc1/services/search");
    const { page, faults } = opened;
    await page.getByRole("button", { name: "More actions" }).click();
    await page.getByRole("link", { name: "Intentions" }).click();
    const answer = (text: string): Promise<void> =>
      page.getByRole("heading", { name: text, exact: true }).waitFor();
    const defaultReason = `No intention applies, and the default policy ${BY_DEFAULT.verb} it.`;
    await answer(`${BY_DEFAULT.subject} can connect to search`);
    await page.getByLabel("Source", { exact: true }).fill("api");
    await page.getByRole("button", { name: "Deny", exact: true }).click();
    await answer("No, api is not allowed to connect to search");
    await page.getByRole("button", { name: "Allow api → search" }).click();
    await answer("Yes, api can connect to search");
    await page.getByRole("button", { name: "Delete api → search" }).click();
    await page.getByText(defaultReason).waitFor();
    await page
      .locator(".message")
      .getByRole("button", { name: "Undo", exact: true })
      .last()
      .click();
    await page.getByText("The api → search: allow intention applies.").waitFor();
    await page.getByRole("button", { name: "Delete api → search" }).click();
    await page.getByText(defaultReason).waitFor();
    expect(faults).toEqual([]);
  });

  test("a hidden tab uses no connections after 30 seconds", async () => {
    await using opened = await openPage(browser, cluster.origin);
    const { page, faults } = opened;
    await page.clock.install();
    await page.addInitScript(
      'Object.defineProperty(document, "visibilityState", { get: () => globalThis.state ?? "visible" })',
    );
    const show = (state: string): Promise<unknown> =>
      page.evaluate(`state = "${state}"; document.dispatchEvent(new Event("visibilitychange"))`);
    const open = new Set<unknown>();
    let count = 0;
    page.on("request", (request) => {
      open.add(request);
      count += 1;
    });
    page.on("requestfinished", (request) => open.delete(request));
    page.on("requestfailed", (request) => open.delete(request));
    await page.goto(`${cluster.origin}/ui/dc1/services`);
    await page.getByRole("heading", { name: "5 services need attention" }).waitFor();
    await expect.poll(() => open.size).toBe(1);
    await show("hidden");
    await page.clock.fastForward(31_000);
    await expect.poll(() => open.size).toBe(0);
    const before = count;
    await page.clock.runFor(120_000);
    expect(count).toBe(before);
    const resumed = page.waitForRequest(/\/v1\/internal\/ui\/summary\?.*index=/);
    await show("visible");
    await resumed;
    expect(faults).toEqual([]);
  });

  test("saves a snapshot on the user's computer", async () => {
    await using opened = await visit("dc1/overview/server-status");
    const { page, faults } = opened;
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Save snapshot" }).click(),
    ]);
    expect(download.suggestedFilename()).toMatch(/^dc1-[\dT-]+\.snap$/);
    const header = (await readFile(await download.path())).subarray(0, 2);
    expect([...header]).toEqual(GZIP);
    expect(faults).toEqual([]);
  });

  test("keeps filters in the URL, and opens links in place", async () => {
    await using opened = await visit("dc1/services?filter=grpc");
    const { page } = opened;
    await page.getByRole("link", { name: /^catalog/ }).waitFor();
    expect(await page.getByRole("link", { name: /^checkout/ }).count()).toBe(0);
    await page.getByLabel("Filter by name, tag or address").fill("no such");
    await page.getByText('No services match "no such".').waitFor();
    expect(page.url()).toContain("filter=no+such");
    await page.getByRole("button", { name: "Clear" }).click();
    await page.getByRole("link", { name: /^checkout/ }).click();
    await page.goBack();
    await page.getByRole("heading", { name: "5 services need attention" }).waitFor();
  });
});
