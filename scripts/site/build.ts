/** Builds the documentation as static HTML pages, which browsers can also open from disk. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, posix } from "node:path";
import { VERSION } from "../../src/model/index.ts";
import { CONTENTS, readContents, START, type Page } from "./contents.ts";
import { pageHtml } from "./layout.ts";
import { renderPage, type RenderedPage } from "./page-html.ts";
import { searchEntries } from "./search-entries.ts";

export interface BuiltDocs {
  readonly pages: number;
  readonly folder: string;
}

/**
 * Writes the pages to `folder`, and deletes its earlier content.
 *
 * @throws {Error} that lists all broken links and all pages missing from the table of contents
 */
export function buildDocs(root: string, folder = join(root, "dist/docs")): BuiltDocs {
  const contents = readFileSync(join(root, CONTENTS), "utf8");
  const sections = readContents(contents);
  const pages = [START, ...sections.flatMap((section) => section.pages)];
  const faults = findUnlisted(root, pages);

  const rendered = new Map<Page, RenderedPage>();
  /** Linked files that are not pages. */
  const files = new Set<string>();
  const links: { from: Page; href: string; to: Page; id: string }[] = [];
  for (const page of pages) {
    const linkTo = (href: string): string => {
      if (/^[a-z]+:/.test(href)) return href;
      const [path = "", id = ""] = href.split("#");
      const source = path === "" ? page.source : posix.join(posix.dirname(page.source), path);
      const to = pages.find((one) => one.source === source);
      if (to === undefined && !source.endsWith(".md") && existsSync(join(root, source))) {
        files.add(source);
        return `files/${source}`;
      }
      if (to === undefined) {
        faults.push(`${page.source}: link to a page that is not in the table of contents: ${href}`);
        return href;
      }
      links.push({ from: page, href, to, id });
      return id === "" ? to.target : `${path === "" ? "" : to.target}#${id}`;
    };
    const markdown = readFileSync(join(root, page.source), "utf8");
    rendered.set(page, renderPage(markdown, linkTo));
  }
  for (const { from, href, to, id } of links) {
    if (id !== "" && rendered.get(to)?.ids.has(id) !== true) {
      faults.push(`${from.source}: link to a missing heading: ${href}`);
    }
  }
  if (faults.length > 0) throw new Error(faults.join("\n"));

  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  cpSync(join(root, "docs/drawings"), join(folder, "drawings"), { recursive: true });
  cpSync(join(root, "scripts/site/assets"), folder, { recursive: true });
  for (const file of files) cpSync(join(root, file), join(folder, "files", file));
  for (const [page, { html }] of rendered) {
    const document = pageHtml({ page, sections, html, version: VERSION });
    writeFileSync(join(folder, page.target), document);
  }
  const entries = [...rendered].flatMap(([page, { html }]) => searchEntries(page, html));
  // A script, since pages opened from disk cannot fetch data.
  writeFileSync(join(folder, "search-entries.js"), `searchEntries(${JSON.stringify(entries)});\n`);
  return { pages: pages.length, folder };
}

function findUnlisted(root: string, pages: readonly Page[]): string[] {
  const listed = new Set(pages.map(({ source }) => source));
  return readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" })
    .map((name) => `docs/${name}`)
    .filter((source) => source.endsWith(".md") && !listed.has(source))
    .map((source) => `${source}: missing from the table of contents in ${CONTENTS}`);
}
