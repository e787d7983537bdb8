/** The messages on screen, and the list of the user's own changes. */
import { signal } from "@preact/signals";
import { wallMs } from "../browser.ts";
import type { Result } from "./result.ts";

const SUCCESSES_MAX = 3;
const CHANGES_MAX = 20;

/** The identity of an action, which outlasts the form that has started it. */
export interface Source {
  readonly name: string;
  readonly dc: string;
  readonly target: string;
}

export interface Message extends Result {
  readonly id: number;
  readonly atMs: number;
  /** The action whose result this is; undefined for other messages. */
  readonly source: Source | undefined;
}

export const keyOf = ({ name, dc, target }: Source): string => `${name} ${dc} ${target}`;

export const messages = signal<readonly Message[]>([]);
/** The user's writes, latest first. */
export const ownChanges = signal<readonly Message[]>([]);
let lastId = 0;

export function addMessage(result: Result, source?: Source): void {
  lastId += 1;
  const message = { ...result, id: lastId, atMs: wallMs(), source };
  const all = [...messages.value, message];
  const surplus = all.filter(({ outcome }) => outcome === "done").slice(0, -SUCCESSES_MAX);
  messages.value = all.filter((one) => !surplus.includes(one));
  if (source !== undefined && result.outcome !== "refused") {
    ownChanges.value = [message, ...ownChanges.value].slice(0, CHANGES_MAX);
  }
}

export function dismiss(message: Message | undefined): void {
  messages.value = messages.value.filter((one) => one !== message);
}

/** Returns the message of an action that was not done, or not completely. */
export const problemOf = (source: Source): Message | undefined =>
  messages.value.find(
    (one) => one.outcome !== "done" && one.source && keyOf(one.source) === keyOf(source),
  );
