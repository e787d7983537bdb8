/**
 * The editor of values in a real browser, under the content security policy of the agent.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, BrowserContextOptions } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { AgentProcess } from "../harness/index.ts";
import { accessibilityFaults, editorText, openBrowser, openPage, screenshot } from "./browser.ts";
import { startUiAgent } from "./settings/start-agents.ts";

const YAML = '# The checkout.\npool: 10\nname: "checkout"\nhosts: [db1, db2]';

let browser: Browser;
let agent: AgentProcess;
beforeAll(async () => {
  browser = await openBrowser();
  agent = await startUiAgent({ name: "s1" });
});
afterAll(async () => {
  await browser?.close();
  await agent?.[Symbol.asyncDispose]();
});

const read = async (key: string) => (await agent.request(`/v1/kv/${key}?raw`)).body;

/** Stores `YAML` in a key, and opens a path below the keys of the UI. */
async function visit(key: string, path: string, options: BrowserContextOptions = {}) {
  await agent.request(`/v1/kv/${key}`, { method: "PUT", body: YAML });
  const origin = `http://${agent.address}:8500`;
  const opened = await openPage(browser, origin, options);
  const { page } = opened;
  const requests: string[] = [];
  page.on("request", (request) => requests.push(request.url()));
  await page.goto(`${origin}/ui/dc1/kv/${path}`);
  return { ...opened, requests, editor: page.getByRole("textbox", { name: "Value" }) };
}

test.each(["light", "dark"] as const)(
  "colors YAML, marks an open bracket, and asks before it saves, in the %s theme",
  async (colorScheme) => {
    const key = `config/${colorScheme}/app.yaml`;
    await using opened = await visit(key, `${key}/edit`, { colorScheme });
    const { page, editor, faults, requests } = opened;
    const isEditorLoaded = () => requests.some((url) => /(code|text)-editor/.test(url));
    await page.getByText("YAML, 59 bytes").waitFor();
    expect(isEditorLoaded()).toBe(false);

    await page.getByRole("button", { name: /^Edit/ }).click();
    await editor.press("Control+End");
    expect(isEditorLoaded()).toBe(true);
    // Outside of the editor, "g" and "s" would open the page Services.
    await page.keyboard.type("\nflags: [a, b");
    await page.getByText(/^Invalid YAML on line 5: /).waitFor();
    expect(await page.locator(".cm-line:has(.cm-lintRange-error)").innerText()).toBe(
      "flags: [a, b",
    );
    const colors = await page.evaluate<readonly string[]>(`[
      ...document.activeElement.shadowRoot.querySelectorAll(".cm-line span"),
    ].map((span) => getComputedStyle(span).color)`);
    expect(new Set(colors).size).toBeGreaterThanOrEqual(3);
    await screenshot(page, `editor ${colorScheme}`);

    await page.keyboard.press("Control+Enter");
    await page
      .getByRole("dialog")
      .getByText(/^Invalid YAML on line 5: /)
      .waitFor();
    await screenshot(page, `editor review ${colorScheme}`);
    await page.keyboard.press("Control+Enter");
    await page.keyboard.press("Enter");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.keyboard.type("]");
    await page.getByText(/^Invalid YAML/).waitFor({ state: "detached" });
    expect(await page.locator(".cm-lintRange-error").count()).toBe(0);
    expect(await read(key)).toBe(YAML);

    await page.keyboard.press("Control+Enter");
    await page.getByRole("button", { name: "Save Ctrl Enter" }).click();
    await page.getByText(`Saved ${key}`, { exact: true }).waitFor();
    expect(await read(key)).toBe(`${YAML}\nflags: [a, b]`);
    expect(faults).toEqual([]);
  },
);

test("replaces colored text by typing, without a violation of the security policy", async () => {
  await using opened = await visit("typed/app.yaml", "typed/app.yaml/edit");
  const { page, editor, faults } = opened;
  await page.getByRole("button", { name: /^Edit/ }).click();
  await editor.locator(".cm-line span").first().waitFor();
  await editor.press("Control+a");
  await page.keyboard.type("pool: 20");
  await page.keyboard.press("Shift+Home");
  await page.keyboard.type("size: 30");
  expect(await editorText(editor)).toBe("size: 30");
  expect(faults).toEqual([]);
});

test("saves a broken value on request, and can be used with the keyboard alone", async () => {
  await using opened = await visit("shop/data", "shop/data/edit", { bypassCSP: true });
  const { page, editor, faults } = opened;
  await page.getByRole("button", { name: /^Edit/ }).click();
  await editor.fill("pool: 1\npool: 2");
  await page.getByText('Invalid YAML on line 2: the key "pool" appears twice').waitFor();
  faults.push(...(await accessibilityFaults(page)));

  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Save anyway" }).click();
  await page.getByText("Saved shop/data", { exact: true }).waitFor();
  expect(await read("shop/data")).toBe("pool: 1\npool: 2");
  expect(faults).toEqual([]);
});

test("names the invisible parts of a value, and shows an uploaded binary one", async () => {
  await using opened = await visit("tools/other", "tools/create", { bypassCSP: true });
  const { page, editor, faults } = opened;
  const upload = (buffer: Buffer) =>
    page.getByLabel("File to upload").setInputFiles({ name: "a", mimeType: "text/plain", buffer });

  await upload(Buffer.from("\uFEFFa=1\r\nb=2\r\n"));
  await page.getByRole("button", { name: "Remove byte order mark" }).waitFor();
  expect(await page.getByLabel("Line ends").inputValue()).toBe("CRLF");
  expect(await editorText(editor)).toBe("a=1\nb=2\n");
  faults.push(...(await accessibilityFaults(page)));
  await screenshot(page, "editor with CRLF");

  await upload(Buffer.of(0, 255));
  await page.getByText(/^000000 +00 ff/).waitFor();
  faults.push(...(await accessibilityFaults(page)));
  await screenshot(page, "editor with a binary value");
  expect(faults).toEqual([]);
});

test("checks a new key by its name, and asks before it creates a broken one", async () => {
  await using opened = await visit("new/other", "new/create");
  const { page, editor, faults } = opened;
  await editor.fill('{\n  "a": 1\n  "b": 2\n}');
  await page.getByText(/^Invalid JSON on line 3: /).waitFor();
  await editor.fill("[\n  1,\n  2,\n]");
  await page.getByText("Invalid JSON on line 4: expected a value").waitFor();
  await editor.fill('{\n  "a": 1\n  "b": 2\n}');
  await page.getByLabel("Name", { exact: true }).fill("new/app.yml");
  await page.getByText(/^Invalid YAML on line /).waitFor();
  await screenshot(page, "editor of a new key");

  await page.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByRole("button", { name: "Keep editing" }).click();
  expect(await read("new/app.yml")).toBe("");

  const text = await editorText(editor);
  await page.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByRole("button", { name: "Save anyway" }).click();
  await page.getByText("Created new/app.yml", { exact: true }).waitFor();
  expect(await read("new/app.yml")).toBe(text);
  expect(faults).toEqual([]);
});
