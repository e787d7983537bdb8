/**
 * The manual's full-text search. Titles rank before text, the start of a page before its sections,
 * and guides before the reference.
 */
import MiniSearch from "minisearch";
import { splitWords, stem } from "./stem.ts";

/** The start of a page, a section, or a row of a reference table. `search.json` lists them all. */
export interface SearchEntry {
  /** The URL, relative to the manual's folder. */
  readonly href: string;
  readonly title: string;
  /** The title of the page that contains a section or a row. */
  readonly page?: string;
  /** A page's line in the table of contents. */
  readonly keywords?: string;
  readonly text: string;
}

export interface SearchHit extends SearchEntry {
  /** The words and separators around the first match in the text. */
  readonly excerpt: readonly Readonly<{ text: string; isMatch: boolean }>[];
}

/** Returns the best hits, and the number of all hits. */
export type Search = (query: string) => Readonly<{ hits: readonly SearchHit[]; count: number }>;

const HITS_MAX = 30;
const EXCERPT_WORDS = 30;
const WORDS_BEFORE_MATCH = 8;
const NOT_A_GUIDE = /^(api|internals|migrate|reference)\//;

/** Indexes the entries in steps, so that typing stays smooth. */
export async function createSearch(entries: readonly SearchEntry[]): Promise<Search> {
  const byHref = new Map(entries.map((entry) => [entry.href, entry]));
  const index = new MiniSearch<SearchEntry>({
    idField: "href",
    fields: ["title", "page", "keywords", "text"],
    tokenize: splitWords,
    processTerm: stem,
    searchOptions: {
      boost: { title: 4, keywords: 3, page: 1.5 },
      boostDocument: (href: string) =>
        (href.includes("#") ? 1 : 1.5) * (NOT_A_GUIDE.test(href) ? 0.5 : 1),
      // Only the last word can be unfinished, and a typo is likely only in a long word.
      prefix: (_, at, terms) => at === terms.length - 1,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
    },
  });
  await index.addAllAsync(entries, { chunkSize: 100 });

  return (query) => {
    // An answer rarely contains every word of the question, so only the parts of a single name,
    // such as `retry_join`, must all match.
    const byName = /\s/.test(query) ? [] : index.search(query, { combineWith: "AND" });
    const found = byName.length > 0 ? byName : index.search(query);
    // Someone who pastes a name such as `retry_join` wants its own row first.
    const isNamed = ({ title }: SearchEntry) => /[._]/.test(query) && title === query;
    const hits = found
      .flatMap(({ id, terms }) => {
        const entry = byHref.get(id as string);
        return entry === undefined ? [] : { ...entry, terms };
      })
      .toSorted((a, b) => Number(isNamed(b)) - Number(isNamed(a)))
      .slice(0, HITS_MAX)
      .map(({ terms, ...entry }) => ({ ...entry, excerpt: excerptOf(entry.text, terms) }));
    return { hits, count: found.length };
  };
}

function excerptOf(whole: string, terms: readonly string[]): SearchHit["excerpt"] {
  const parts = splitWords(whole);
  const isMatch = (part: string) => terms.includes(stem(part) ?? "");
  const start = Math.max(0, parts.findIndex(isMatch) - 2 * WORDS_BEFORE_MATCH);
  const end = start + 2 * EXCERPT_WORDS;

  const shown = [
    start > 1 ? "… " : "",
    ...parts.slice(start, end),
    end < parts.length - 1 ? " …" : "",
  ];
  return shown.map((text) => ({ text, isMatch: isMatch(text) }));
}
