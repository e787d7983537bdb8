/** Reads that depend on a text which the user is still typing. */
import type { Client } from "@rollcall/client";
import { useEffect, useState } from "preact/hooks";
import type { Instance } from "../../../src/status/index.ts";
import { client, consistency } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { after } from "../browser.ts";
import { parseAddress, readInstancesAt } from "./instances-at.ts";

const TYPING_PAUSE_MS = 150;

export interface TypedRead<T> {
  /** While the read is loading, this is the result of the previous one. */
  readonly value?: T | undefined;
  readonly error?: Error | undefined;
  readonly isLoading: boolean;
}

/** Runs `read` once `key` has stopped changing. Without `read`, there is no result. */
export function useTypedRead<T>(
  key: string,
  read: ((api: Client, signal: AbortSignal) => Promise<T>) | undefined,
): TypedRead<T> {
  const api = client.value;
  const [last, setLast] = useState<{ api: Client; key: string; value?: T; error?: Error }>();
  useEffect(() => {
    if (read === undefined) return undefined;
    const stopped = new AbortController();
    const cancel = after(TYPING_PAUSE_MS, () => {
      read(api, stopped.signal).then(
        (value) => stopped.signal.aborted || setLast({ api, key, value }),
        (error: Error) => stopped.signal.aborted || setLast({ api, key, error }),
      );
    });
    return () => {
      cancel();
      stopped.abort();
    };
  }, [api, key]);

  if (read === undefined) return { isLoading: false };
  if (last?.api !== api) return { isLoading: true };
  const isLoading = last.key !== key;
  return { value: last.value, error: isLoading ? undefined : last.error, isLoading };
}

/** Returns the instances at the typed address. There are none if the text is no address. */
export function useInstancesAt(text: string): TypedRead<readonly Instance[]> {
  const address = parseAddress(text);
  const found = useTypedRead(
    JSON.stringify(address),
    address &&
      ((api, signal) => readInstancesAt(api, address, { signal, consistency: consistency.peek() })),
  );
  return found.isLoading ? { isLoading: true } : found;
}

/** Returns a sentence if the instances at an address are still unknown, or else "". */
export const describeAddressSearch = ({ isLoading, error }: TypedRead<unknown>): string =>
  isLoading
    ? "Searching instance addresses…"
    : error === undefined
      ? ""
      : `Can't search instance addresses: ${describeError(error)}`;
