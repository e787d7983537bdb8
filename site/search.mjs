/**
 * The search of the site, which runs in the browser with MiniSearch. Each section of a page is a
 * possible result, and so is each row of a reference table. Titles rank before text, the start of a
 * page before its sections, and guides before the reference.
 */
import { relative } from "node:path";
import { splitWords, stem } from "../ui/src/manual/stem.ts";

export function searchOptions({ srcDir, pages }) {
  return {
    disableDetailedView: true,
    miniSearch: {
      options: {
        fields: ["title", "titles", "keywords", "text"],
        extractField,
        tokenize: splitWords,
        processTerm: stem,
      },
      searchOptions: {
        boost: { title: 4, keywords: 3, titles: 1.5, text: 1 },
        boostDocument,
        // Only the last word can be unfinished, and only in a long word is a typing error likely.
        prefix: (_, at, terms) => at === terms.length - 1,
        fuzzy: (term) => (term.length > 5 ? 1 : false),
      },
      _splitIntoSections(file, html) {
        const page = pages.find(({ route }) => `${route}.md` === relative(srcDir, file));
        // The table of contents only repeats the titles of the other pages.
        return page.route === "index" ? [] : splitIntoSections(page, html);
      },
    },
  };
}

/**
 * Returns the factor for the score of a result. VitePress sends this function's source text to the
 * browser, so it cannot use other names.
 *
 * @param id the path and anchor of the result
 */
function boostDocument(id) {
  const isStartOfPage = !id.includes("#");
  const isGuide =
    !/\/(api|node-api|internals|migrate|reference|project\/(src|bench))\/|\/project\/(architecture|changelog|contributing)\./.test(
      id,
    );
  return (isStartOfPage ? 2 : 1) * (isGuide ? 1 : 0.5);
}

/** VitePress passes on only a section's titles and `text`, so a page's `text` holds two fields. */
function extractField(section, field) {
  return section.text[field] ?? section[field];
}

/** The texts stay escaped, because VitePress inserts the titles of results as HTML. */
const withoutTags = (html) =>
  html
    .replaceAll(/<\/t[dh]>/g, " ")
    .replaceAll(/<[^>]*>|&ZeroWidthSpace;/g, "")
    .trim();
/** Entities such as `&quot;` would otherwise become words. */
const wordsOf = (html) =>
  withoutTags(html)
    .replaceAll("&#39;", "'")
    .replaceAll(/&#?\w+;|[<>=`|]/g, " ");

const ROW = /<tr id="([^"]+)">\s*<td[^>]*>(.*?)<\/td>(.*?)<\/tr>/gs;

function splitIntoSections({ title, description, route }, html) {
  const hasRows = route.startsWith("reference/");
  const headings = [];
  return html
    .split(/(?=<h[1-6] id=")/)
    .slice(1)
    .flatMap((section) => {
      const [, level, anchor, heading, body] = /^<h(\d) id="([^"]*)"[^>]*>(.*?)<\/h\1>(.*)$/s.exec(
        section,
      );
      headings.length = Number(level) - 1;
      headings.push(withoutTags(heading));
      const titles = headings.filter(Boolean);
      const text = wordsOf(hasRows ? body.replaceAll(ROW, "") : body);
      const rows = [...(hasRows ? body.matchAll(ROW) : [])].map(([, id, name, cells]) => ({
        anchor: id,
        titles: [...titles, withoutTags(name)],
        text: wordsOf(cells),
      }));
      // The table of contents describes a page in the words that a reader is likely to search for.
      const own =
        level === "1"
          ? { titles, text: { keywords: `${title} ${description}`, text } }
          : { anchor, titles, text };
      return [own, ...rows];
    });
}
