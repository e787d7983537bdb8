/**
 * Converts docs/ into HTML pages, which the web UI links to. The agent serves them itself, so they
 * describe its version, and need no access to the internet. ui/src/manual/ has their styles and
 * their search.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { SearchEntry } from "../../ui/src/manual/search-index.ts";
import { CONTENTS, readContents } from "./contents.ts";
import {
  escapeHtml,
  isInManual,
  renderMarkdown,
  searchEntriesOf,
  servedPath,
  type PageSection,
} from "./manual-page.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const HOME = "README.md";

/** A section of the table of contents. The paths are relative to docs/. */
interface Chapter {
  readonly title: string;
  readonly pages: readonly Readonly<Record<"path" | "title" | "description", string>>[];
}

/**
 * Returns the content of each file by its path in the web UI, such as `manual/kv/keys.html`.
 *
 * @param assets the paths of the files that were built from ui/src/manual/
 */
export function buildManual(assets: readonly string[]) {
  const chapters = readChapters();
  const listed = chapters.flatMap(({ pages }) => pages);
  const files = new Map<string, Buffer | string>();
  const entries: SearchEntry[] = [];

  const names = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" });
  for (const path of names
    .map((name) => name.replaceAll(sep, "/"))
    .filter(isInManual)
    .toSorted()) {
    const bytes = readFileSync(join(root, "docs", path));
    if (!path.endsWith(".md")) {
      files.set(`manual/${path}`, bytes);
      continue;
    }

    const content = renderMarkdown(path, bytes.toString());
    files.set(`manual/${servedPath(path)}`, renderPage(path, content, { chapters, assets }));

    // The home page only repeats the titles of the other pages.
    if (path === HOME) continue;
    const { title = "", description = "" } = listed.find((page) => page.path === path) ?? {};
    entries.push(...searchEntriesOf(path, content.sections, `${title} ${description}`));
  }

  return files
    .set("manual/search.json", JSON.stringify(entries))
    .set("manual/rollcall.svg", readFileSync(join(root, "ui/rollcall.svg")));
}

function readChapters(): readonly Chapter[] {
  const markdown = readFileSync(join(root, CONTENTS), "utf8").replaceAll("`", "");
  return readContents(markdown).map(({ title, pages }) => ({
    title,
    pages: pages
      .map((page) => ({ ...page, path: posix.relative("docs", page.source) }))
      .filter(({ path }) => isInManual(path)),
  }));
}

/** Returns the relative URL of the manual's folder, as seen from a page. */
const topOf = (path: string) => "../".repeat(path.split("/").length - 1);

function renderPage(
  path: string,
  { html, sections }: ReturnType<typeof renderMarkdown>,
  { chapters, assets }: Readonly<{ chapters: readonly Chapter[]; assets: readonly string[] }>,
) {
  const top = topOf(path);
  const assetUrl = (extension: string) =>
    `${top}../${assets.find((name) => name.endsWith(extension))}`;
  return `<!doctype html>
<html lang="en" data-top="${top}">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(sections[0]?.title ?? path)} - Rollcall</title>
<link rel="icon" href="${top}rollcall.svg">
<link rel="stylesheet" href="${assetUrl(".css")}">
<script type="module" blocking="render" src="${assetUrl(".js")}"></script>
<header>
<a class="skip" href="#main-content">Skip to content</a>
<a class="brand" href="${top}${servedPath(HOME)}"><img src="${top}rollcall.svg" alt="">Rollcall docs</a>
<a class="button" href="${top}../">Web UI</a>
<search><input type="search" aria-label="Search the docs" placeholder="Search the docs" autocomplete="off" spellcheck="false"><kbd>Ctrl K</kbd></search>
<button class="button" popovertarget="manual-contents">Contents</button>
<nav id="manual-contents" aria-label="Contents" popover><ul>${chapters.map((chapter) => renderChapter(path, chapter)).join("")}</ul></nav>
</header>
<main id="main-content">
<div class="results"></div>
<article>${html}</article>
${path === HOME ? "" : renderOutline(sections)}
</main>
</html>`;
}

/** Lists the pages of the open chapter. Any other chapter is one link to its first page. */
function renderChapter(path: string, { title, pages }: Chapter) {
  const item = (text: string, target: string) =>
    `<li><a href="${topOf(path)}${servedPath(target)}"${target === path ? ' aria-current="page"' : ""}>${escapeHtml(text)}</a>`;

  if (!pages.some((page) => page.path === path)) return pages[0] ? item(title, pages[0].path) : "";
  return `<li><b>${escapeHtml(title)}</b><ul>${pages.map((page) => item(page.title, page.path)).join("")}</ul>`;
}

function renderOutline(sections: readonly PageSection[]) {
  const items = sections
    .filter(({ depth }) => depth === 2 || depth === 3)
    .map(
      ({ depth, id, title }) =>
        `<li class="depth-${depth}"><a href="#${id}">${escapeHtml(title)}</a>`,
    );
  if (items.length < 2) return "";
  return `<nav class="outline" aria-label="On this page"><b>On this page</b><ul>${items.join("")}</ul></nav>`;
}
