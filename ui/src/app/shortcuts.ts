/**
 * Keyboard shortcuts. A page offers an action by marking a control with `data-key`: the shortcut
 * clicks or focuses it. Rows are the elements with the role `row`; their first link is the one that
 * `j` and `k` move to.
 */
import { signal } from "@preact/signals";
import { hrefOf, open } from "./location.ts";
import { datacenter } from "../api/connection.ts";
import { copy } from "../components/messages.tsx";
import { preferences } from "./preferences.ts";
import type { Page } from "./routes.ts";

export const isSearchOpen = signal(false);
export const isKeyListOpen = signal(false);

/** The page that each letter opens when it is typed after `g`. */
const PAGES: Readonly<Record<string, (dc: string) => Page>> = {
  s: (dc) => ({ name: "services", dc }),
  n: (dc) => ({ name: "nodes", dc }),
  k: (dc) => ({ name: "kv", dc, path: "" }),
  c: (dc) => ({ name: "changes", dc }),
  m: (dc) => ({ name: "config-entries", dc }),
  a: (dc) => ({ name: "access", dc, section: "tokens" }),
  v: (dc) => ({ name: "servers", dc }),
  d: (dc) => ({ name: "datacenters", dc }),
  t: (dc) => ({ name: "status", dc }),
};

/** The shortcuts and their effects, as the help dialog lists them. */
export const KEY_LIST: readonly (readonly [keys: string, effect: string])[] = [
  ["/  or  Ctrl K", "Search"],
  ["j  k  or  ↓  ↑", "Next and previous row"],
  ["Enter", "Open the row"],
  ["Esc", "Close, or back"],
  ["g  then  s n k c m a v", "Services, Nodes, Key/Value, Changes, Mesh, Access, Servers"],
  ["g  then  d t", "Datacenters, Status"],
  ["f", "Filter this list"],
  ["w", "Why is an instance not found?"],
  ["e", "Edit the key or the config entry"],
  ["Ctrl Enter", "Review and save"],
  ["y", "Copy the link to this page"],
  ["?", "This list"],
];

let isAfterG = false;

export function observeKeys(): void {
  document.addEventListener("keydown", (event) => {
    if (event.defaultPrevented || event.altKey) return;
    const isCommand = event.ctrlKey || event.metaKey;
    if (isCommand && event.key.toLowerCase() === "k") {
      event.preventDefault();
      isSearchOpen.value = true;
      return;
    }
    // The editor is inside a shadow root, for which `event.target` would be the element around it.
    const target = event.composedPath()[0] as HTMLElement;
    if (isCommand || document.querySelector("dialog[open]") !== null) return;
    if (target.matches("input, textarea, select, [contenteditable]")) {
      if (event.key === "Escape") target.blur();
      return;
    }
    if (handle(event.key)) event.preventDefault();
  });
}

function handle(key: string): boolean {
  if (key === "ArrowDown" || key === "ArrowUp") return moveToRow(key === "ArrowDown" ? 1 : -1);
  if (key === "Escape") return goBack();
  if (!preferences.value.hasLetterShortcuts) return false;
  const page = isAfterG ? PAGES[key] : undefined;
  isAfterG = key === "g";
  if (page !== undefined) {
    open(hrefOf(page(datacenter.value)));
    return true;
  }
  switch (key) {
    case "/":
      isSearchOpen.value = true;
      return true;
    case "?":
      isKeyListOpen.value = true;
      return true;
    case "j":
      return moveToRow(1);
    case "k":
      return moveToRow(-1);
    case "y":
      void copy(location.href, "Link");
      return true;
    default:
      return useControl(key);
  }
}

function useControl(key: string): boolean {
  if (!/^[a-z]$/.test(key)) return false;
  const control = document.querySelector<HTMLElement>(`[data-key="${key}"]`);
  if (control === null) return false;
  if (control.matches("input, select")) control.focus();
  else control.click();
  return true;
}

/**
 * Moves the focus to the next or the previous row. Without a focused row, arrows scroll the page as
 * usual, and `j` starts with the first row.
 */
function moveToRow(step: number): boolean {
  const links = [...document.querySelectorAll<HTMLElement>('[role="row"]')].flatMap((row) => {
    const link = row.querySelector<HTMLElement>("a, button");
    return link === null ? [] : [{ row, link }];
  });
  const at = links.findIndex(({ row }) => row.contains(document.activeElement));
  const next = links[at === -1 ? 0 : at + step];
  next?.link.focus();
  next?.row.scrollIntoView({ block: "nearest" });
  return next !== undefined;
}

function goBack(): boolean {
  const focused = document.activeElement;
  if (focused instanceof HTMLElement && focused !== document.body) {
    focused.blur();
    return true;
  }
  if (history.length > 1) history.back();
  return true;
}
