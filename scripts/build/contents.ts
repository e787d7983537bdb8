/**
 * The table of contents, from docs/README.md. Each heading `## ` is a section, and each list item
 * below it a page: `- [Title](file.md): description`. Pages can be outside docs/.
 *
 * Both the website (site/) and the manual that agents serve use it.
 */
import { posix } from "node:path";

export interface Page {
  readonly title: string;
  /** The text after the link; "" if there is none. */
  readonly description: string;
  /** Path of the Markdown file, relative to the root of the repository. */
  readonly source: string;
  /** Path of the page on the site, without its extension. */
  readonly route: string;
}
export interface Section {
  readonly title: string;
  readonly pages: readonly Page[];
}

export const CONTENTS = "docs/README.md";

export function readContents(markdown: string): readonly Section[] {
  return markdown
    .split(/^## /m)
    .slice(1)
    .map((text) => ({
      title: text.slice(0, text.indexOf("\n")),
      pages: [...text.matchAll(/^ *- \[([^\]]+)\]\(([^)#:]+\.md)\):? *(.*)$/gm)].map(
        ([, title = "", link = "", description = ""]) => {
          const source = posix.join("docs", link);
          return { title, description, source, route: routeOf(source) };
        },
      ),
    }))
    .filter(({ pages }) => pages.length > 0);
}

/**
 * For example, `docs/kv/locks.md` becomes `kv/locks`, and `client/README.md` becomes
 * `project/client/index`.
 */
export function routeOf(source: string): string {
  const path = source.startsWith("docs/") ? source.slice("docs/".length) : `project/${source}`;
  return path
    .replace(/README\.md$/, "index")
    .replace(/\.md$/, "")
    .toLowerCase();
}

/** Returns the ID that GitHub gives a heading, so that links work in both places. */
export function slugOf(text: string): string {
  return text
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
    .replaceAll(/\s/g, "-");
}
