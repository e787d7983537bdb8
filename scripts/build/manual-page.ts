/** Converts one Markdown page of the manual into HTML, and into entries for the search. */
import { posix } from "node:path";
import { Marked, Renderer, type RendererObject } from "marked";
import type { SearchEntry } from "../../ui/src/manual/search-index.ts";
import { slugOf } from "./contents.ts";

/** A heading, with the HTML up to the next heading of any depth. */
export type PageSection = Readonly<{ depth: number; id: string; title: string; body: string }>;

const SECTION = /<h(\d) id="([^"]*)">(.*?)<\/h\1>(.*?)(?=<h\d id="|$)/gs;
const NAMED_ROW = /<tr id="([^"]+)">\s*<td>(.*?)<\/td>(.*?)<\/tr>/gs;
const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };

/** @param path relative to docs/, like all paths in this file */
export const isInManual = (path: string) => !path.startsWith("../") && /\.(md|png|svg)$/.test(path);

export const servedPath = (path: string) => path.replace(/\.md\b/, ".html");

export const escapeHtml = (text: string) =>
  Object.entries(ENTITIES).reduce(
    (result, [mark, entity]) => result.replaceAll(mark, entity),
    text,
  );

function plainText(html: string) {
  const text = html
    .replaceAll(/<!--.*?-->|<[^>]*>/gs, "")
    .replaceAll(/\s+/g, " ")
    .trim();
  return Object.entries(ENTITIES).reduceRight(
    (result, [mark, entity]) => result.replaceAll(entity, mark),
    text,
  );
}

export function renderMarkdown(path: string, markdown: string) {
  const marked = new Marked({ renderer: createRenderer(path) });
  const html = marked.parse(markdown, { async: false });
  const sections = [...html.matchAll(SECTION)].map(
    ([, depth, id = "", title = "", body = ""]): PageSection => ({
      depth: Number(depth),
      id,
      title: plainText(title),
      body,
    }),
  );
  return { html, sections };
}

/**
 * Returns an entry for each section of a page, and for each named row of a reference table.
 *
 * @param keywords the page's line in the table of contents
 */
export function searchEntriesOf(
  path: string,
  sections: readonly PageSection[],
  keywords: string,
): readonly SearchEntry[] {
  const href = servedPath(path);
  const page = sections[0]?.title ?? "";

  return sections.flatMap(({ depth, id, title, body }) => {
    const text = plainText(body.replaceAll(NAMED_ROW, ""));
    const rows = [...body.matchAll(NAMED_ROW)].map(([, rowId, name = "", cells = ""]) => ({
      href: `${href}#${rowId}`,
      title: plainText(name),
      page,
      text: plainText(cells),
    }));
    return [
      depth === 1 ? { href, title, keywords, text } : { href: `${href}#${id}`, title, page, text },
      ...rows,
    ];
  });
}

function createRenderer(path: string): RendererObject {
  const slugCounts = new Map<string, number>();
  const createId = (html: string) => {
    const slug = slugOf(plainText(html));
    const count = slugCounts.get(slug) ?? 0;
    slugCounts.set(slug, count + 1);
    return count === 0 ? slug : `${slug}-${count}`;
  };

  return {
    /** Gives each heading the ID that GitHub gives it, because the links use these IDs. */
    heading({ tokens, depth }) {
      const html = this.parser.parseInline(tokens);
      return `<h${depth} id="${createId(html)}">${html}</h${depth}>\n`;
    },

    /** Lets a wide table scroll, also by keyboard. */
    table(token) {
      return `<div class="table" tabindex="0">${Renderer.prototype.table.call(this, token)}</div>\n`;
    },

    /** Gives the row of a setting or a metric an ID, so that the search can link to it. */
    tablerow({ text }) {
      const [, name] = /^<td><code>(\w.*?)<\/code>/.exec(text) ?? [];
      if (name === undefined || !path.startsWith("reference/")) return false;
      return `<tr id="${createId(`row ${name}`)}">\n${text}</tr>\n`;
    },

    /** Replaces a link to a file that the manual lacks with the name of that file. */
    link({ href, tokens }) {
      if (/^([a-z]+:|#)/.test(href)) return false;
      const html = this.parser.parseInline(tokens);
      const target = posix.join(posix.dirname(path), href.replace(/#.*/s, ""));
      if (isInManual(target)) return `<a href="${servedPath(href)}">${html}</a>`;
      return `${html} <small>(${posix.join("docs", target)} in the source code)</small>`;
    },

    /** Shows the name of the file that follows the language of a block, as in `hcl web.hcl`. */
    code({ text, lang = "" }) {
      const [, file] = lang.split(" ");
      const caption = file === undefined ? "" : `<figcaption>${file}</figcaption>\n`;
      return `<figure>${caption}<pre tabindex="0">${escapeHtml(text)}</pre></figure>\n`;
    },
  };
}
