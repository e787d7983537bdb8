/**
 * The script of the manual's pages (scripts/build/build-manual.ts). While the search field has
 * text, the results replace the page. The text is in the URL as `?q=`, so Back returns to the
 * results, and the web UI can link to them.
 */
import { computed, signal } from "@preact/signals";
import { render } from "preact";
import { applyPreferences, preferences } from "../preferences.ts";
import { fetchText } from "../browser.ts";
import { createSearch, type Search, type SearchEntry } from "./search-index.ts";
import "./manual.css";

const LOAD_LIMIT_MS = 60_000;
/** The relative URL of the manual's folder. */
const top = document.documentElement.dataset["top"] ?? "";

const query = signal("");
const search = signal<Search | "unused" | "loading" | "failed">("unused");
const found = computed(() =>
  typeof search.value === "function" ? search.value(query.value) : undefined,
);
let loading = Promise.resolve();

/** Loads the index on first use, and again after a failure. */
function loadSearch(): Promise<void> {
  if (search.value !== "unused" && search.value !== "failed") return loading;
  search.value = "loading";
  loading = fetchText(`${top}search.json`, "", LOAD_LIMIT_MS)
    .then((response) => createSearch(JSON.parse(response?.body ?? "") as SearchEntry[]))
    .catch(() => "failed" as const)
    .then((result) => void (search.value = result));
  return loading;
}

function statusText(): string {
  if (search.value === "failed") {
    return "Can't load the search index. Check that the agent is running, and press Enter to retry.";
  }
  if (found.value === undefined) return "Searching…";

  const { hits, count } = found.value;
  if (count === 0) return "No results. Try different keywords or browse the contents.";
  if (count > hits.length) return `Top ${hits.length} of ${count} results`;
  return count === 1 ? "1 result" : `${count} results`;
}

function Results() {
  if (query.value === "") return null;
  return (
    <>
      <h1>Results for “{query}”</h1>
      <p role="status">{statusText()}</p>
      <ol>
        {found.value?.hits.map(({ href, title, page, excerpt }) => (
          <li key={href}>
            <a href={top + href}>
              <b>{title}</b> <small>{page}</small>
              <p>
                {excerpt.map(({ text, isMatch }, at) =>
                  isMatch ? <mark key={at}>{text}</mark> : text,
                )}
              </p>
            </a>
          </li>
        ))}
      </ol>
    </>
  );
}

function connectSearch(field: HTMLInputElement, results: Element): void {
  const setText = (text: string): void => {
    field.value = text;
    query.value = text.trim();
    const parameters = query.value && `?${new URLSearchParams({ q: query.value }).toString()}`;
    history.replaceState(null, "", location.pathname + parameters);
    scrollTo(0, 0);
    void loadSearch();
  };
  const openBestHit = async (): Promise<void> => {
    await loadSearch();
    const best = found.value?.hits[0];
    if (best !== undefined) location.assign(top + best.href);
  };

  field.addEventListener("focus", () => void loadSearch());
  field.addEventListener("input", () => setText(field.value));
  document.addEventListener("keydown", (event) => {
    const { key, target, ctrlKey, metaKey, isComposing } = event;
    const stops = [field, ...results.querySelectorAll("a")];
    const at = stops.findIndex((stop) => stop === target);
    const isSlash = key === "/" && target !== field && preferences.value.hasLetterShortcuts;

    if (isSlash || (key === "k" && (ctrlKey || metaKey))) field.focus();
    else if (at === -1 || query.value === "" || isComposing) return;
    else if (key === "ArrowDown") stops[at + 1]?.focus();
    else if (key === "ArrowUp") stops[at - 1]?.focus();
    else if (key === "Enter" && target === field) void openBestHit();
    else if (key === "Escape") setText("");
    else return;
    event.preventDefault();
  });

  const linked = new URLSearchParams(location.search).get("q");
  if (linked) {
    setText(linked);
    field.focus();
  }
  render(<Results />, results);
}

/** Scrolls only the sidebar. `scrollIntoView` would also move the Tab key's starting point. */
function revealCurrentPage(): void {
  const link = document.querySelector("[aria-current]");
  const bottom = link?.getBoundingClientRect().bottom ?? 0;
  if (bottom > innerHeight) link?.closest("nav")?.scrollBy(0, bottom - innerHeight / 2);
}

applyPreferences();
revealCurrentPage();

const [field, results] = [document.querySelector("input"), document.querySelector(".results")];
if (field && results) connectSearch(field, results);
