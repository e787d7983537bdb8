/**
 * Builds the website with `npm run docs`, serves it below a path as GitHub Pages does, and uses it
 * in Chromium. The first build downloads the packages of site/. With `SCREENSHOTS=DIRECTORY`, the
 * test saves pictures of some pages.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createDirectory, run } from "../harness/index.ts";
import { openBrowser, openPage, SIZES } from "../ui/browser.ts";
import { findUnansweredQuestions } from "./user-questions.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const BASE = "/rollcall/";
const BUILD_TIMEOUT_MS = 10 * 60_000;

/**
 * Terms that a new user might type, each with the page that answers it. The ranking must not be
 * tuned to single terms.
 */
const SEARCHES: Readonly<Record<string, string>> = {
  install: "deploy/installing",
  "register a service": "services/register",
  "health check": "services/health-checks",
  "ttl check": "services/health-checks",
  dns: "services/dns",
  dnsmasq: "services/forward-dns",
  "blocking query": "services/http",
  failover: "services/prepared-queries",
  "key value": "kv/keys",
  transaction: "kv/keys",
  "leader election": "kv/locks",
  "multiple datacenters": "datacenters/federation",
  "acl policy": "security/acl-rules",
  tls: "security/encryption",
  canary: "mesh/routing",
  "spring boot": "develop/clients",
  kubernetes: "deploy/kubernetes",
  backup: "operate/backups",
  upgrade: "deploy/upgrading",
  "migrate from consul": "migrate/moving-from-consul",
};

const MEDIA_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css",
  ".html": "text/html",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
  ".txt": "text/plain",
};

/** The directories of the built sites, by the path below which they are served. */
const sites = new Map<string, string>();
const missingFiles: string[] = [];
const server = createServer(({ url = "" }, response) => {
  const [, base = "", path = ""] =
    /^(\/\w+\/)([^?]*)/.exec(url.replace(/\/$/, "/index.html")) ?? [];
  const file = join(sites.get(base) ?? "/nonexistent", path);
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === true) {
    response.setHeader("Content-Type", MEDIA_TYPES[extname(file)] ?? "application/octet-stream");
    response.end(readFileSync(file));
  } else {
    if (url !== "/favicon.ico") missingFiles.push(url);
    response.writeHead(404).end();
  }
});
let browser: Browser;
let origin: string;

function buildSite(repository: string, base: string) {
  const folder = createDirectory();
  sites.set(base, folder);
  const variables = [`SITE_BASE=${base}`, `SITE_FOLDER=${folder}`];
  return run(["env", ...variables, "npm", "--prefix", repository, "run", "docs"]);
}

/** Returns a repository whose documentation has one page, `page.md`. */
function createRepository(page: string): string {
  const repository = createDirectory();
  const filter = (path: string) => !/\/site\/(node_modules|\.cache)$/.test(path);
  const scripts = [
    "scripts/install-packages.mjs",
    "scripts/run-program.mjs",
    "scripts/build/contents.ts",
    "ui/src/manual/stem.ts",
  ];
  for (const path of ["site", "package.json", "ui/rollcall.svg", ...scripts]) {
    cpSync(join(root, path), join(repository, path), {
      recursive: true,
      preserveTimestamps: true,
      filter,
    });
  }
  symlinkSync(join(root, "site/node_modules"), join(repository, "site/node_modules"));
  mkdirSync(join(repository, "docs"));
  writeFileSync(join(repository, "docs/README.md"), "# Start\n\n## All\n\n- [Page](page.md)\n");
  writeFileSync(join(repository, "docs", "page.md"), page);
  return repository;
}

/** Opens a page, and waits until its scripts respond to clicks. */
async function visit(page: Page, path: string): Promise<void> {
  await page.goto(origin + path);
  await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
}

beforeAll(async () => {
  const { code, stdout, stderr } = await buildSite(root, BASE);
  expect(code, stdout + stderr).toBe(0);
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  browser = await openBrowser();
  return () => browser.close();
}, BUILD_TIMEOUT_MS);
afterAll(() => void server.close());

/** Returns the links of the first three results, without the base. */
async function search(page: Page, term: string): Promise<string[]> {
  const input = page.locator("#localsearch-input");
  const results = page.locator("#localsearch-list a.result");
  await input.fill("");
  await results.first().waitFor({ state: "detached" });
  await input.fill(term);
  await results.or(page.locator(".no-results")).first().waitFor();
  const links = await Promise.all(
    (await results.all()).slice(0, 3).map((one) => one.getAttribute("href")),
  );
  return links.map((link) => link?.slice(BASE.length) ?? "");
}

async function openSearch(page: Page): Promise<void> {
  await visit(page, BASE);
  await page.getByRole("button", { name: "Search" }).click();
  // The first search waits for the index.
  await page.locator("#localsearch-input").fill("rollcall");
  await page.locator("#localsearch-list a.result").first().waitFor();
}

test("the search finds the right page among its first three results for 18 of 20 everyday terms", async () => {
  await using opened = await openPage(browser, origin);
  await openSearch(opened.page);
  const misses: string[] = [];
  for (const [term, route] of Object.entries(SEARCHES)) {
    const links = await search(opened.page, term);
    if (!links.some((link) => link.startsWith(`${route}.html`))) {
      misses.push(`${term}: ${links.join(" ")}`);
    }
  }
  console.log([`The search found ${20 - misses.length} of 20 pages.`, ...misses].join("\n"));
  expect(Object.keys(SEARCHES)).toHaveLength(20);
  expect(misses.length, misses.join("\n")).toBeLessThanOrEqual(2);
  expect(opened.faults).toEqual([]);
});

test("the search answers 78 of a new user's 80 questions in its first three results", async () => {
  await using opened = await openPage(browser, origin);
  await openSearch(opened.page);

  const misses = await findUnansweredQuestions((question) => search(opened.page, question));
  expect(misses.length, misses.join("\n")).toBeLessThanOrEqual(2);
});

test("the search for webhook leads to the guide to chat messages", async () => {
  await using opened = await openPage(browser, origin);
  await openSearch(opened.page);
  expect((await search(opened.page, "webhook")).join()).toContain("operate/notifications.html");
});

test("the search leads to the row of a configuration key", async () => {
  await using opened = await openPage(browser, origin);
  await openSearch(opened.page);
  expect(await search(opened.page, "leave_on_terminate")).toContain(
    "reference/configuration.html#row-leave_on_terminate",
  );
});

test.for([
  ["desktop", "light"],
  ["phone", "dark"],
] as const)(
  "pages fit a %s in the %s theme, and load only files of the site",
  async ([size, colorScheme]) => {
    await using opened = await openPage(browser, origin, { viewport: SIZES[size], colorScheme });
    const { page, faults } = opened;
    for (const route of [
      "index",
      "get-started/concepts",
      "develop/clients",
      "reference/configuration",
      "services/register",
    ]) {
      await visit(page, `${BASE}${route}.html`);
      expect(await page.evaluate("document.documentElement.scrollWidth"), route).toBe(
        SIZES[size].width,
      );
      const hiddenCode = page.locator("main pre:not(.vp-code-group *)").filter({ visible: false });
      expect(await hiddenCode.count(), route).toBe(0);
      const directory = process.env["SCREENSHOTS"];
      if (directory === undefined) continue;
      await page.evaluate(
        `document.querySelector("main :is(img, .vp-code-group, .file-name)")?.scrollIntoView({ block: "center" })`,
      );
      await page.screenshot({
        path: join(directory, `site-${route.replaceAll("/", "-")}-${size}.png`),
      });
    }
    expect([...faults, ...missingFiles]).toEqual([]);
  },
);

const SAMPLE = `# Page

A <name> and {{ value }} in service:id:1, with {braces}. See [the file](../package.json), [the folder](../site) and [below](#1-acltokens--more).

## 1. \`acl.tokens\` & more

<!-- tabs -->

\`\`\`hcl web.hcl
port = "{{ hcl }}"
\`\`\`

<!-- test: not run, a sample -->

\`\`\`json web.json
{ "port": 80 }
\`\`\`

<!-- /tabs -->

\`\`\`console
$ echo 'one
two' \\
  three
output
$ cat <file>
more output
\`\`\`
`;

test("shows plain Markdown as it is written, with tabs, file names, and commands to copy", async () => {
  const { code, stdout, stderr } = await buildSite(createRepository(SAMPLE), "/sample/");
  expect(code, stdout + stderr).toBe(0);
  const permissions = ["clipboard-read", "clipboard-write"];
  await using opened = await openPage(browser, origin, { permissions });
  const { page, faults } = opened;
  await visit(page, "/sample/page.html");
  expect(await page.locator("main p").first().innerText()).toBe(
    "A <name> and {{ value }} in service:id:1, with {braces}. See the file, the folder and below.",
  );

  const shownTab = page.locator(".vp-code-group .code:visible");
  expect(await shownTab.innerText()).toMatch(/^web\.hcl\s+port = "\{\{ hcl \}\}"$/);
  await page.getByText("JSON", { exact: true }).click();
  expect(await shownTab.innerText()).toMatch(/^web\.json\s+\{ "port": 80 \}$/);

  await page.getByTitle("Copy the commands").click();
  await page.locator("button.copied").waitFor();
  expect(await page.evaluate("navigator.clipboard.readText()")).toBe(
    "echo 'one\ntwo' \\\n  three\ncat <file>",
  );

  await page.getByRole("link", { name: "the file" }).click();
  await page.getByText('"name": "rollcall"').waitFor();
  expect([...faults, ...missingFiles]).toEqual([]);
});

test("the build fails for links to a missing page, file or heading", async () => {
  const page =
    "# Page\n\n[a](gone.md) [b](../gone.ts) [c](README.md#gone) [d](#lost) [e](README.md#all)\n";
  const { code, stdout, stderr } = await buildSite(createRepository(page), "/broken/");
  expect(code).not.toBe(0);
  const faults = new Set((stdout + stderr).match(/(?<=^docs\/page\.md: )\S+/gm));
  expect([...faults]).toEqual([
    "./gone.html",
    expect.stringContaining("gone.ts"),
    "./#gone",
    "#lost",
  ]);
});
