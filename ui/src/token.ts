/**
 * The ACL token of this tab. It is sent only in the header of API requests. A new tab receives it
 * from an open one, and logging out reaches all tabs.
 */
import { signal } from "@preact/signals";
import { readStorage, wallMs, writeStorage } from "./browser.ts";

const KEY = "rollcall-token";
const KEPT_FOR_MS = 12 * 60 * 60 * 1000;

type Message =
  | Readonly<{ kind: "request" }>
  | Readonly<{ kind: "token"; token: string }>
  | Readonly<{ kind: "logout" }>;

export const token = signal(readStorage("session", KEY) || keptToken());
/** The agent rejected the last token, and it was deleted. */
export const wasRejected = signal(false);

const tabs = typeof BroadcastChannel === "undefined" ? undefined : new BroadcastChannel(KEY);
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- only windows have one
const send = (message: Message): void => tabs?.postMessage(message);

export function logIn(secret: string, { isKept }: { readonly isKept: boolean }): void {
  setToken(secret);
  writeStorage("local", KEY, isKept ? JSON.stringify([wallMs() + KEPT_FOR_MS, secret]) : "");
  send({ kind: "token", token: secret });
}

export function logOut(): void {
  forget();
  send({ kind: "logout" });
}

/** Deletes a token that the agent does not know any more. */
export function rejectToken(rejected: string): void {
  if (token.peek() !== rejected || rejected === "") return;
  logOut();
  wasRejected.value = true;
}

export function shareToken(): void {
  if (tabs === undefined) return;
  tabs.addEventListener("message", ({ data }: MessageEvent<Message>) => {
    if (data.kind === "logout") forget();
    else if (data.kind === "token") setToken(data.token);
    else if (token.peek() !== "") send({ kind: "token", token: token.peek() });
  });
  if (token.peek() === "") send({ kind: "request" });
}

function setToken(secret: string): void {
  writeStorage("session", KEY, secret);
  wasRejected.value = false;
  token.value = secret;
}

function forget(): void {
  writeStorage("session", KEY, "");
  writeStorage("local", KEY, "");
  token.value = "";
}

function keptToken(): string {
  const text = readStorage("local", KEY);
  if (text === "") return "";
  const [endMs, secret] = JSON.parse(text) as [number, string];
  if (wallMs() < endMs) return secret;
  writeStorage("local", KEY, "");
  return "";
}
