/**
 * The search and the table of contents of the manual that an agent serves.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findUnansweredQuestions } from "../docs/user-questions.ts";
import { startDevAgent } from "../harness/index.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot, SIZES } from "./browser.ts";

let browser: Browser;
let origin: string;
let manual: string;
beforeAll(async () => {
  browser = await openBrowser();
  const agent = await startDevAgent({ name: "s1", flags: ["-ui-content-path=/a/b/"] });
  origin = `http://${agent.address}:8500`;
  manual = `${origin}/a/b/manual`;
});
afterAll(() => browser.close());

const waitForResults = (page: Page) =>
  page
    .getByRole("status")
    .getByText(/\d results?/)
    .waitFor();

/** Returns the links of the first three results. */
async function search(page: Page, query: string): Promise<string[]> {
  await page.getByRole("searchbox").fill(query);
  await waitForResults(page);
  const links = (await page.locator(".results a").all()).slice(0, 3);
  return Promise.all(links.map(async (link) => (await link.getAttribute("href")) ?? ""));
}

test("the UI's search leads to the manual's results", async () => {
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.goto(`${origin}/a/b/dc1/nodes/s1`);
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.keyboard.press("Control+k");
  await page.getByRole("combobox", { name: "Search" }).fill("backup");

  const option = page.getByRole("option", { name: 'Search the docs for "backup"' });
  const [docs] = await Promise.all([page.context().waitForEvent("page"), option.click()]);
  await docs.locator('.results [href="operate/backups.html"]').click();
  await docs.getByRole("article").getByText("rollcall backup list").first().waitFor();
  expect(opened.faults).toEqual([]);
});

test("the search ranks the page for a task among its first three results", async () => {
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.goto(`${manual}/README.html`);
  expect(await page.getByRole("article").textContent()).not.toContain("npm start");

  for (const [query, path] of [
    ["backup", "operate/backups.html"],
    ["how do I upgrade", "deploy/upgrading.html"],
    ["quorom", "runbooks/loss-of-quorum.html"],
    ["kuber", "deploy/kubernetes.html"],
    ["slack", "operate/notifications.html"],
    ["retry_join", "reference/configuration.html#row-retry_join"],
  ] as const) {
    const hrefs = await search(page, query);
    expect.soft(hrefs.join(" "), query).toContain(path);
  }

  await page.getByRole("searchbox").fill("<zzzqqq>");
  await page.getByRole("heading", { name: "<zzzqqq>" }).waitFor();
  await page.getByText("No results.").waitFor();
  expect(opened.faults).toEqual([]);
});

test("the search answers 78 of a new user's 80 questions in its first three results", async () => {
  await using opened = await openPage(browser, origin);
  await opened.page.goto(`${manual}/README.html`);

  const misses = await findUnansweredQuestions((question) => search(opened.page, question));
  expect(misses.length, misses.join("\n")).toBeLessThanOrEqual(2);
});

test("the search works by keyboard, and Back returns to its results", async () => {
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.goto(`${manual}/reference/configuration.html`);
  await page.keyboard.press("/");
  await page.keyboard.type("notify.ui_url\n");
  await page.locator("tr:target").getByText("notify.ui_url").waitFor();
  await screenshot(page, "manual-row");

  await page.goBack();
  await waitForResults(page);
  await page.keyboard.press("Control+k");
  await page.keyboard.press("ArrowDown");
  expect(await page.locator("a:focus b").textContent()).toBe("notify.ui_url");
  await page.keyboard.press("Escape");
  await page.getByRole("article").waitFor();
  expect(opened.faults).toEqual([]);
});

test("the search reports an index that fails to load, and tries again", async () => {
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.route("**/search.json", (route) => route.abort());
  await page.goto(`${manual}/README.html?q=backup`);
  await page.getByText("Can't load the search index").waitFor();

  await page.unrouteAll();
  await page.keyboard.type("s");
  await waitForResults(page);
  expect(opened.faults).toEqual([]);
});

test.for([
  ["desktop", "light"],
  ["desktop", "dark"],
  ["phone", "light"],
] as const)(
  "each page has an accessible table of contents (%s, %s)",
  async ([size, colorScheme]) => {
    const viewport = SIZES[size];
    await using opened = await openPage(browser, origin, {
      viewport,
      colorScheme,
      bypassCSP: true,
    });
    const { page } = opened;
    const check = async (name: string): Promise<void> => {
      await screenshot(page, `manual-${name}-${size}-${colorScheme}`);
      expect(await accessibilityFaults(page)).toEqual([]);
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(viewport.width);
    };

    await page.goto(`${manual}/README.html`);
    const contents = page.getByRole("navigation", { name: "Contents" });
    // The first click opens the chapter, and the second one a page in it.
    for (const path of ["services/", "services/dns.html"]) {
      if (size === "phone") await page.getByRole("button", { name: "Contents" }).click();
      await screenshot(page, `manual-contents-${size}-${colorScheme}`);
      await contents.locator(`[href*="${path}"]`).first().click();
      await page.waitForURL(`${manual}/${path}*`);
    }
    expect(await page.locator("[aria-current=page]").textContent()).toContain("DNS");
    await check("page");

    if (size === "desktop") {
      const section = page
        .getByRole("navigation", { name: "On this page" })
        .getByRole("link")
        .last();
      await section.click();
      expect(await page.locator(":target").textContent()).toBe(await section.textContent());
    }

    await page.getByRole("searchbox").fill("backup");
    await waitForResults(page);
    await check("results");
    expect(opened.faults).toEqual([]);
  },
);
