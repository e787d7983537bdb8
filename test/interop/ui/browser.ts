/**
 * Opens pages of the web UI in Chromium. Every page fails its test if it writes to the console,
 * violates its security policy, sends a request to another origin, or breaks an accessibility rule
 * that axe checks. Tests that use it need the tag `chromium`.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import axe from "axe-core";
import {
  chromium,
  type Browser,
  type BrowserContextOptions,
  type Locator,
  type Page,
} from "playwright-core";
import { DEADLINE_MS, findProgram } from "../harness/index.ts";
import { loginTokens, TAB_OPTIONS } from "./settings/setting.ts";

/** Path of the browser; "" if it is not installed. */
export const CHROMIUM = findProgram("chromium") ?? "";

/** Directory for screenshots of all visited pages, to look at. */
const SCREENSHOTS = process.env["SCREENSHOTS"];
const FLAGS =
  "--disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update --disable-sync";

export const SIZES = {
  desktop: { width: 1440, height: 900 },
  phone: { width: 390, height: 844 },
} as const;

/** The selector for the rows of a list, without its column headings. */
export const ENTRY_ROWS = ".row:not(.headings), .key-row:not(.key-headings)";

/** @param executablePath Chromium, or a script that starts it */
export const openBrowser = (executablePath = CHROMIUM): Promise<Browser> =>
  chromium.launch({ executablePath, args: FLAGS.split(" ") });

export interface CheckedPage extends AsyncDisposable {
  readonly page: Page;
  /** Messages of the console, invalid reads, and requests to other origins. */
  readonly faults: string[];
}

export async function openPage(
  browser: Browser,
  origin: string,
  options: BrowserContextOptions = {},
): Promise<CheckedPage> {
  const context = await browser.newContext({ viewport: SIZES.desktop, ...TAB_OPTIONS, ...options });
  const token = loginTokens.get(origin);
  if (token) await context.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
  const page = await context.newPage();
  return { page, faults: watchFaults(page, origin), [Symbol.asyncDispose]: () => context.close() };
}

/** Sets the deadline of a page, and returns the list to which its faults are added. */
export function watchFaults(page: Page, origin: string): string[] {
  page.setDefaultTimeout(DEADLINE_MS);
  const faults: string[] = [];
  // Failed requests are part of many tests. The browser logs each of them.
  const isExpected = (text: string): boolean => text.startsWith("Failed to load resource");
  page.on("console", (message) => {
    if (!isExpected(message.text())) faults.push(`console: ${message.text()}`);
  });
  page.on("pageerror", (error) => faults.push(`error: ${error.message}`));
  page.on("response", (response) => {
    // The UI composes its reads itself, so none may be invalid.
    const isInvalid = response.status() === 400 && response.request().method() === "GET";
    if (isInvalid) faults.push(`invalid request: ${response.url()}`);
  });
  page.on("request", (request) => {
    const url = request.url();
    if (!url.startsWith(`${origin}/`) && !url.startsWith("data:")) faults.push(`request: ${url}`);
  });
  return faults;
}

/** Returns the text in the editor of values. Of a long text, it has only the visible lines. */
export async function editorText(editor: Locator): Promise<string> {
  await editor.waitFor();
  return (await editor.locator(".cm-line").allTextContents()).join("\n");
}

interface AxeResult {
  readonly violations: readonly {
    readonly id: string;
    readonly nodes: readonly { readonly target: readonly unknown[] }[];
  }[];
}

/**
 * Returns the accessibility rules that the page breaks, with the elements. The page needs the
 * option `bypassCSP`.
 *
 * @param rules of axe; default: all
 */
export async function accessibilityFaults(
  page: Page,
  rules?: readonly string[],
): Promise<readonly string[]> {
  if (await page.evaluate("!globalThis.axe")) await page.addScriptTag({ content: axe.source });
  // WCAG 2.2 AA requires a minimum target size, which axe does not check by default.
  const chosen = rules ? { runOnly: rules } : { rules: { "target-size": { enabled: true } } };
  const options = { resultTypes: ["violations"], ...chosen };
  const result = await page.evaluate<AxeResult>(`axe.run(${JSON.stringify(options)})`);
  return result.violations.map(
    ({ id, nodes }) => `${id}: ${nodes.map(({ target }) => target.join(" ")).join(", ")}`,
  );
}

export async function screenshot(
  page: Page,
  name: string,
  { fullPage = false } = {},
): Promise<void> {
  if (SCREENSHOTS === undefined) return;
  mkdirSync(SCREENSHOTS, { recursive: true });
  await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage });
}
