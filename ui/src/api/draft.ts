/**
 * The contents of forms. They stay when a dialog closes or another page opens, and the browser asks
 * before it reloads or closes the tab. They are never stored, because they can contain secrets.
 */
import { signal } from "@preact/signals";
import { datacenter } from "./connection.ts";
import { isSame } from "./is-same.ts";
import { hasLoginEnded } from "./token.ts";

type TextField<T> = { [K in keyof T]: T[K] extends string ? K : never }[keyof T];

export interface FormDraft<T> {
  readonly value: T;
  /** Whether the draft holds unsaved work. */
  readonly isChanged: boolean;
  readonly set: (value: T) => void;
  readonly discard: () => void;
  /** Returns the attributes that connect an input to one field of the value. */
  readonly bind: (field: TextField<T>) => {
    readonly value: string;
    readonly onInput: (event: { readonly currentTarget: { readonly value: string } }) => void;
  };
}

interface Entry {
  readonly value: unknown;
  readonly isChanged: boolean;
}

const drafts = signal<ReadonlyMap<string, Entry>>(new Map());

function store(key: string, entry: Entry | undefined): void {
  const changed = new Map(drafts.peek());
  if (entry === undefined) changed.delete(key);
  else changed.set(key, entry);
  drafts.value = changed;
}

/**
 * Returns the draft of a form in the open datacenter. An untouched draft follows `initial`.
 *
 * @param hasWork whether a value that differs from `initial` is worth a warning
 */
export function useDraft<T>(
  id: string,
  initial: T,
  hasWork: (value: T) => boolean = () => true,
): FormDraft<T> {
  const key = `${datacenter.value} ${id}`;
  const valueOf = (entry: Entry | undefined): T => (entry ? (entry.value as T) : initial);
  const entry = drafts.value.get(key);
  const set = (value: T): void =>
    store(key, isSame(value, initial) ? undefined : { value, isChanged: hasWork(value) });

  return {
    value: valueOf(entry),
    isChanged: entry?.isChanged === true,
    set,
    discard: () => store(key, undefined),
    bind: (field) => ({
      value: valueOf(entry)[field] as string,
      onInput: ({ currentTarget }) =>
        set({ ...valueOf(drafts.peek().get(key)), [field]: currentTarget.value }),
    }),
  };
}

export function guardDrafts(): void {
  addEventListener("beforeunload", (event) => {
    const hasWork = [...drafts.value.values()].some(({ isChanged }) => isChanged);
    if (hasWork && !hasLoginEnded.value) event.preventDefault();
  });
}
