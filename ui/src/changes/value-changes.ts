/** The old and new values of the latest key writes, for lists of changes. */
import type { StateChange } from "@rollcall/client";
import { useMemo } from "preact/hooks";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { decodeBase64, textOf } from "../values/value-text.ts";
import { readEntries } from "../api/read-entries.ts";
import { shortChange, type ShortChange } from "./short-change.ts";

/** Values can be large, so only the latest writes show theirs. */
const WRITES_MAX = 60;
const KEPT_MAX = 500;

type Found = readonly (readonly [id: string, change: ShortChange])[];

/**
 * Returns a function that gives the changed part of a value by the write's index and key. It gives
 * undefined for old writes, binary values, and keys that the token may not write.
 *
 * @param changes the listed changes, latest first
 */
export function useValueChanges(changes: readonly StateChange[]) {
  const known = useMemo(() => ({ index: 0, found: [] as Found }), [client.value]);
  const latest = changes.find(isEdit)?.Index ?? 0;

  useLoaded(async () => {
    if (latest <= known.index) return;
    const found = await readValueChanges(known.index);
    known.found = [...found, ...known.found].slice(0, KEPT_MAX);
    known.index = Math.max(known.index, latest);
  }, String(latest));

  const byId = new Map(known.found);
  return (index: number, key: string): ShortChange | undefined => byId.get(`${index} ${key}`);
}

const isEdit = ({ Kind, Action, Count }: StateChange): boolean =>
  Kind === "key" && Action === "changed" && !Count;

async function readValueChanges(after: number): Promise<Found> {
  const request = { kind: "key", values: true, after, limit: WRITES_MAX };
  const writes = (await client.peek().call("GET /v1/history", request)).value.Changes ?? [];
  const edits = writes.filter((change) => isEdit(change) && change.Previous);
  const entries = await readEntries([...new Set(edits.map(({ Name }) => Name))]);

  // The history has only previous values. A write's own value is either the current one, or the
  // previous value of a later write.
  const texts = new Map<string, string | undefined>();
  for (const { ModifyIndex, Key, Value } of entries.values()) {
    texts.set(`${ModifyIndex} ${Key}`, textOf(Value));
  }
  for (const { Name, Previous } of writes) {
    if (Previous) {
      texts.set(`${Previous.Index} ${Name}`, textOf(decodeBase64(Previous.Value ?? "")));
    }
  }

  return edits.flatMap(({ Index, Name, Previous }) => {
    const [old, written] = [Previous?.Index, Index].map((index) => texts.get(`${index} ${Name}`));
    const change = old !== undefined && written !== undefined && shortChange(Name, old, written);
    return change ? [[`${Index} ${Name}`, change] as const] : [];
  });
}
