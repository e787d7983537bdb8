/**
 * The address bar as signals: the open page and its query string. Links of the UI change them
 * without loading a page.
 */
import { computed, signal } from "@preact/signals";
import { agentSettings } from "../agent-settings.ts";
import { pageOf, pathOf, type Page } from "./routes.ts";

const base = new URL(".", document.baseURI);
// Links into Consul's UI before version 1.3 have the path in the fragment.
if (location.hash.startsWith("#/")) {
  history.replaceState(undefined, "", new URL(location.hash.slice(2), base));
}
const current = signal(new URL(location.href));

/**
 * A signal of its own, so that a change of the query string does not render everything that depends
 * on the page.
 */
const path = computed(() => current.value.pathname.slice(base.pathname.length));

export const page = computed<Page>(() => pageOf(path.value, agentSettings.datacenter));
const query = computed(() => current.value.searchParams);

export const hrefOf = (to: Page, search: Readonly<Record<string, string>> = {}): string => {
  const text = new URLSearchParams(search).toString();
  return `${base.pathname}${pathOf(to)}${text === "" ? "" : `?${text}`}`;
};
/** Returns the absolute URL of a link, for copying. */
export const urlOf = (href: string): string => new URL(href, base).href;

export function open(href: string): void {
  history.pushState(undefined, "", href);
  current.value = new URL(location.href);
  scrollTo(0, 0);
}

/** Opens a page in place of the current one, whose address leaves the history of the tab. */
export function replace(href: string): void {
  // A dialog that closes during `reloadWith` changes the address, and must not erase the note.
  history.replaceState(history.state, "", href);
  current.value = new URL(location.href);
}

/** The note that `reloadWith` has left for this document. */
export function takeReloadNote(): unknown {
  const note: unknown = history.state;
  history.replaceState(undefined, "");
  return note;
}

/** Loads the page again in a new document, without the query string. */
export function reloadWith(note: unknown): void {
  history.replaceState(note, "", location.pathname);
  location.reload();
}

/** A value in the query string: a filter, a sort order. `initial` is not written to the URL. */
export const queryValue = (name: string, initial = ""): string => query.value.get(name) ?? initial;

export function setQueryValue(name: string, value: string, initial = ""): void {
  const url = new URL(location.href);
  if (value === initial) url.searchParams.delete(name);
  else url.searchParams.set(name, value);
  // Replaces the entry, so that "back" leaves the page and does not undo each typed character.
  replace(url.href);
}

/**
 * Returns the path and query of a pasted link if it belongs to this UI or to Consul's; otherwise
 * undefined.
 */
export function localHref(text: string): string | undefined {
  const found = /^https?:\/\/[^/]+(?:\/[^?#]*?)?\/ui\/([^#]*)/.exec(text.trim());
  return found === null ? undefined : base.pathname + (found[1] ?? "");
}

/** Makes links of this UI change the page in place. */
export function observeLocation(): void {
  addEventListener("popstate", () => (current.value = new URL(location.href)));
  document.addEventListener("click", (event) => {
    if (event.defaultPrevented || event.button !== 0) return;
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    const link = (event.target as Element).closest("a");
    if (link === null || link.target !== "" || link.hasAttribute("download")) return;
    if (link.origin !== location.origin || !link.pathname.startsWith(base.pathname)) return;
    event.preventDefault();
    open(link.href);
  });
}
