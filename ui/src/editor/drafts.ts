/**
 * Texts in open editors. They stay when another page is opened, and the browser asks before it
 * closes the tab.
 */
import { signal } from "@preact/signals";
import { hasLoginEnded } from "../api/token.ts";

/** A stored version of a key or a config entry. */
export interface Version {
  readonly ModifyIndex: number;
  text(): string;
}

export interface Draft {
  readonly text: string;
  /** The version that was edited; undefined for a new object. */
  readonly base: Version | undefined;
}

const drafts = signal<ReadonlyMap<string, Draft>>(new Map());

export const draftOf = (id: string): Draft | undefined => drafts.value.get(id);

export function setDraft(id: string, draft: Draft | undefined): void {
  const changed = new Map(drafts.value);
  if (draft === undefined) changed.delete(id);
  else changed.set(id, draft);
  drafts.value = changed;
}

export function keepDrafts(): void {
  addEventListener("beforeunload", (event) => {
    const isChanged = [...drafts.value.values()].some(
      ({ text, base }) => text !== (base?.text() ?? ""),
    );
    if (isChanged && !hasLoginEnded.value) event.preventDefault();
  });
}
