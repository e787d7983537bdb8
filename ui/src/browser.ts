/**
 * The browser's clock, timers, storage and visibility. Only this file uses these globals, so that
 * tests can load all others.
 */
import type { Runtime } from "@rollcall/client";
import { signal } from "@preact/signals";

export const wallMs = (): number => Date.now();
/**
 * Converts a time to milliseconds since 1970.
 *
 * @param text as in RFC 3339
 */
export const parseTimeMs = (text: string): number => Date.parse(text);
/** Returns the time as in RFC 3339. */
export const formatTimeMs = (atMs: number): string => new Date(atMs).toISOString();
export const random = (): number => Math.random();

/** Returns 128 bits that nobody can guess, in hex. `randomUUID` exists only on HTTPS pages. */
export const randomSecret = (): string =>
  [...crypto.getRandomValues(new Uint8Array(16))]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");

/** Calls `fire` once. Returns a function that cancels it. */
export function after(delayMs: number, fire: () => void): () => void {
  const timer = setTimeout(fire, delayMs);
  return () => clearTimeout(timer);
}

/** The network and the timers for a client of the API. */
export const runtime: Runtime = {
  // The browser's cache would keep secrets on disk, also after a logout.
  fetch: (url, init) => fetch(url, { ...init, cache: "no-store" }),
  nowMs: () => performance.now(),
  random,
  after: (delayMs, fire) => ({ cancel: after(delayMs, fire), unref: () => {} }),
  env: () => undefined,
  onExit: () => () => {},
};

/** Resolves after `delayMs`, or earlier when the signal aborts. */
export function pause(delayMs: number, until: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      until.removeEventListener("abort", end);
      resolve();
    };
    const cancel = after(delayMs, end);
    until.addEventListener("abort", end);
    if (until.aborted) end();
  });
}

/**
 * Sends a GET request to the agent, and returns its response whatever the status is, or undefined
 * if the response is not complete within `limitMs`.
 *
 * @param secret of the token, or ""
 * @throws {Error} if the connection fails
 */
export async function fetchText(url: string, secret: string, limitMs: number) {
  const late = AbortSignal.timeout(limitMs);
  const sent = { "X-Rollcall-Visit": "true", ...(secret && { "X-Consul-Token": secret }) };
  try {
    // With its cache, the browser would delay a request until an equal one has its response.
    const response = await fetch(url, { headers: sent, signal: late, cache: "no-store" });
    return { status: response.status, headers: response.headers, body: await response.text() };
  } catch (error) {
    if (late.aborted) return undefined;
    throw new Error("The agent is not responding", { cause: error });
  }
}

/** A hidden tab keeps its connections for this time, because users often return at once. */
const HIDDEN_LIMIT_MS = 30_000;

/** Whether the tab may use connections: it is visible, or was until a moment ago. */
export const isTabActive = signal(true);

/** Returns a function that stops the observation. */
export function observeVisibility(): () => void {
  let cancel = (): void => {};
  const update = (): void => {
    cancel();
    if (document.visibilityState === "visible") isTabActive.value = true;
    else cancel = after(HIDDEN_LIMIT_MS, () => (isTabActive.value = false));
  };
  document.addEventListener("visibilitychange", update);
  update();
  return () => document.removeEventListener("visibilitychange", update);
}

/** Reads from a storage that the user's browser may have disabled. */
export function readStorage(kind: "session" | "local", key: string): string {
  try {
    return (kind === "session" ? sessionStorage : localStorage).getItem(key) ?? "";
  } catch {
    return "";
  }
}

/** Stores a value in the browser. The value `""` deletes the key. */
export function writeStorage(kind: "session" | "local", key: string, value: string): void {
  try {
    const storage = kind === "session" ? sessionStorage : localStorage;
    if (value === "") storage.removeItem(key);
    else storage.setItem(key, value);
  } catch {
    // The value then lasts until the page is closed.
  }
}

/** Saves a file on the user's computer. */
export function download(name: string, content: Blob): void {
  const url = URL.createObjectURL(content);
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
  URL.revokeObjectURL(url);
}

export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyWithSelection(text);
  }
}

/**
 * Browsers offer the clipboard only to HTTPS pages and this machine, and most agents serve plain
 * HTTP.
 */
function copyWithSelection(text: string): boolean {
  const area = document.createElement("textarea");
  area.value = text;
  area.className = "offscreen";
  // Inside an open dialog, because the rest of the page cannot have the focus then.
  const parent = document.querySelector("dialog[open]") ?? document.body;
  const focused = document.activeElement;
  parent.append(area);
  area.select();
  const isCopied = document.execCommand("copy");
  area.remove();
  if (focused instanceof HTMLElement) focused.focus();
  return isCopied;
}
