/**
 * The table of contents, from docs/README.md. Each heading `## ` is a section, and each list item below it a page:
 * `- [Title](file.md): description`. Pages can be outside docs/, and sections can have subheadings.
 */
import { posix } from "node:path";
import { lexer, type Tokens } from "marked";

export interface Page {
  readonly title: string;
  /** Path of the Markdown file, relative to the root of the repository. */
  readonly source: string;
  /** Name of the HTML file. */
  readonly target: string;
}
export interface Section {
  readonly title: string;
  readonly pages: readonly Page[];
}

export const CONTENTS = "docs/README.md";
export const START: Page = { title: "Documentation", source: CONTENTS, target: "index.html" };

export function readContents(markdown: string): readonly Section[] {
  const sections: { title: string; pages: Page[] }[] = [];
  for (const token of lexer(markdown)) {
    if (token.type === "heading" && (token as Tokens.Heading).depth === 2) {
      sections.push({ title: (token as Tokens.Heading).text, pages: [] });
    } else if (token.type === "list") {
      const items = (token as Tokens.List).items.map(({ text }) => text);
      sections.at(-1)?.pages.push(...items.flatMap(pageOf));
    }
  }
  return sections.filter(({ pages }) => pages.length > 0);
}

function pageOf(item: string): Page[] {
  const [, title, source] = /^\[([^\]]+)\]\(([^)#:]+\.md)\)/.exec(item) ?? [];
  if (title === undefined || source === undefined) return [];
  const path = posix.join("docs", source);
  // The README of `runbooks/` becomes `runbooks.html`, and its page `servers.md` becomes `runbooks-servers.html`.
  const name = path.replaceAll(/^docs\/|(\/README)?\.md$/g, "").replaceAll("/", "-");
  return [{ title, source: path, target: `${name.toLowerCase()}.html` }];
}
