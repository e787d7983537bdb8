/**
 * Keyboard shortcuts. A page offers an action by marking a control with `data-key`: the shortcut
 * clicks or focuses it. Rows are the elements with the role `row`; their first link is the one that
 * `j` and `k` move to.
 */
import { signal } from "@preact/signals";
import { hrefOf, open } from "../navigation/location.ts";
import { datacenter } from "../api/connection.ts";
import { copy } from "../components/messages.tsx";
import { preferences } from "../preferences.ts";
import { SECTIONS } from "../navigation/sections.ts";
import { isSearchOpen } from "../search/search-dialog.tsx";

export const isKeyListOpen = signal(false);

/** The shortcuts and their effects, as the help dialog lists them. */
export const KEY_LIST: readonly (readonly [keys: string, effect: string])[] = [
  ["/ or Ctrl K", "Search"],
  ["j or ↓", "Next row"],
  ["k or ↑", "Previous row"],
  ["Enter", "Open the row"],
  ["Esc", "Close or go back"],
  ["f", "Filter the list"],
  ["w", "Diagnose the service"],
  ["e", "Edit the key or config entry"],
  ["Ctrl Enter", "Review and save"],
  ["y", "Copy a link to this page"],
  ...SECTIONS.map(({ letter, label }) => [`g then ${letter}`, `Go to ${label}`] as const),
  ["?", "Show this list"],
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
    const menu = document.querySelector(":popover-open");
    if (menu !== null) {
      moveInMenu(menu, event);
      return;
    }
    if (target.matches("input, textarea, select, [contenteditable]")) {
      if (event.key === "Escape") target.blur();
      return;
    }
    if (handle(event.key)) event.preventDefault();
  });
}

function moveInMenu(menu: Element, event: KeyboardEvent): void {
  if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
  event.preventDefault();

  const items = [...menu.querySelectorAll<HTMLElement>("a, button:enabled")];
  const at = items.findIndex((item) => item === document.activeElement);
  items.at(event.key === "ArrowDown" ? (at + 1) % items.length : Math.max(at, 0) - 1)?.focus();
}

function handle(key: string): boolean {
  if (key === "ArrowDown" || key === "ArrowUp") return moveToRow(key === "ArrowDown" ? 1 : -1);
  if (key === "Escape") return goBack();
  if (!preferences.value.hasLetterShortcuts) return false;
  const page = isAfterG ? SECTIONS.find(({ letter }) => letter === key)?.to : undefined;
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
  const links = [...document.querySelectorAll<HTMLElement>('[role="row"], tbody > tr')].flatMap(
    (row) => {
      const link = row.querySelector<HTMLElement>("a, button");
      return link === null ? [] : [{ row, link }];
    },
  );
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
