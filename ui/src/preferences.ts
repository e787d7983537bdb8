/** Settings of this browser, and the effect of those that concern the whole page. */
import { computed, effect, signal } from "@preact/signals";
import { readStorage, writeStorage } from "./browser.ts";

const KEY = "rollcall-preferences";
export interface Preferences {
  readonly theme: "system" | "light" | "dark";
  readonly density: "comfortable" | "compact";
  /** Shortcuts of a single letter, which can disturb speech input. */
  readonly hasLetterShortcuts: boolean;
  /** Values of keys appear only after a click, for shared screens. */
  readonly hidesValues: boolean;
}
const DEFAULTS: Preferences = {
  theme: "system",
  density: "comfortable",
  hasLetterShortcuts: true,
  hidesValues: false,
};

export const preferences = signal<Preferences>({
  ...DEFAULTS,
  ...(JSON.parse(readStorage("local", KEY) || "{}") as Partial<Preferences>),
});

export function setPreferences(changed: Partial<Preferences>): void {
  preferences.value = { ...preferences.value, ...changed };
  writeStorage("local", KEY, JSON.stringify(preferences.value));
}

const narrow = typeof matchMedia === "undefined" ? undefined : matchMedia("(max-width: 699px)");
const isNarrow = signal(narrow?.matches === true);

/** styles/tokens.css has the same heights. */
export const rowHeightPx = computed(() =>
  isNarrow.value ? 56 : preferences.value.density === "compact" ? 32 : 44,
);

export function applyPreferences(): void {
  narrow?.addEventListener("change", ({ matches }) => (isNarrow.value = matches));
  effect(() => {
    const { theme, density } = preferences.value;
    document.documentElement.dataset["theme"] = theme;
    document.documentElement.dataset["density"] = density;
  });
}
