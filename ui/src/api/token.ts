/**
 * The ACL token of this tab. It is sent only in the header of API requests. A new tab receives it
 * from an open one, and logging out reaches all tabs.
 *
 * The document owns everything that belongs to a login. It never uses a second token: when its
 * token ends, `login/end-login.ts` replaces the whole document.
 */
import { signal } from "@preact/signals";
import { randomSecret, readStorage, wallMs, writeStorage } from "../browser.ts";

const KEY = "rollcall-token";
const ISSUED_KEY = "rollcall-token-issued";
/**
 * Names the current login in the local storage, and the login of the tab's token in the session
 * storage. A tab that is closed, unloaded or on another site misses the message of a logout, but
 * finds on its return that the two differ.
 */
const LOGIN_ID_KEY = "rollcall-login-id";
const KEPT_FOR_MS = 12 * 60 * 60 * 1000;

export interface Credential {
  /** The secret ID; "" if the user is not logged in. */
  readonly secret: string;
  /** Set if the UI has created the token, by a login at an identity provider. */
  readonly issued?: Readonly<{ accessorId: string; datacenter: string }> | undefined;
}
const NO_CREDENTIAL: Credential = { secret: "" };

type Message =
  | Readonly<{ kind: "request" }>
  | Readonly<{ kind: "token"; credential: Credential; loginId: string }>
  | Readonly<{ kind: "logout" }>;

let current = storedCredential();
export const currentCredential = (): Credential => current;

/** The token of this document. It changes only from "" to a secret. */
export const token = signal(current.secret);
/** Whether the token of this document is no longer the token of the tab. */
export const hasLoginEnded = signal(false);
/** The agent rejected the last token, and it was deleted. */
export const wasRejected = signal(false);

const tabs = typeof BroadcastChannel === "undefined" ? undefined : new BroadcastChannel(KEY);
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- only windows have one
const send = (message: Message): void => tabs?.postMessage(message);

const sendCredential = (): void =>
  send({ kind: "token", credential: current, loginId: currentLoginId() });

/** Makes all tabs use a token. `isKept` also stores it for later tabs. */
export function storeToken(credential: Credential, { isKept }: { readonly isKept: boolean }): void {
  writeStorage("local", LOGIN_ID_KEY, randomSecret());
  setCredential(credential, currentLoginId());
  const { secret, issued } = credential;
  writeStorage(
    "local",
    KEY,
    isKept ? JSON.stringify([wallMs() + KEPT_FOR_MS, secret, issued]) : "",
  );
  sendCredential();
}

/** Removes the token from all tabs, and from the storage of the browser. */
export function discardToken(): void {
  discardOwnCopy();
  send({ kind: "logout" });
}

/** Deletes a token that the agent does not know any more. */
export function rejectToken(rejected: string): void {
  if (current.secret !== rejected || rejected === "") return;
  wasRejected.value = true;
  discardToken();
}

export function shareToken(): void {
  // The Back button can revive a document whose token has ended meanwhile.
  addEventListener("pageshow", ({ persisted }) => {
    if (persisted) setCredential(storedCredential(), currentLoginId());
  });
  if (tabs === undefined) return;
  tabs.addEventListener("message", ({ data }: MessageEvent<Message>) => {
    if (data.kind === "logout") discardOwnCopy();
    // A tab that was opened before an upgrade of the agent sends no credential.
    else if (data.kind === "token") setCredential(data.credential ?? current, data.loginId ?? "");
    else if (current.secret !== "") sendCredential();
  });
  if (current.secret === "") send({ kind: "request" });
}

function setCredential(credential: Credential, loginId: string): void {
  const { secret } = credential;
  current = credential;
  storeInTab(credential, loginId);
  if (secret !== "") wasRejected.value = false;
  if (token.peek() === "") token.value = secret;
  else if (token.peek() !== secret) hasLoginEnded.value = true;
}

function discardOwnCopy(): void {
  writeStorage("local", KEY, "");
  writeStorage("local", LOGIN_ID_KEY, "");
  setCredential(NO_CREDENTIAL, "");
}

function storeInTab({ secret, issued }: Credential, loginId: string): void {
  writeStorage("session", KEY, secret);
  writeStorage("session", ISSUED_KEY, issued ? JSON.stringify(issued) : "");
  writeStorage("session", LOGIN_ID_KEY, loginId);
}

function currentLoginId(): string {
  return readStorage("local", LOGIN_ID_KEY);
}

function storedCredential(): Credential {
  if (readStorage("session", LOGIN_ID_KEY) !== currentLoginId()) storeInTab(NO_CREDENTIAL, "");
  return tabCredential() ?? keptCredential() ?? NO_CREDENTIAL;
}

function tabCredential(): Credential | undefined {
  const [secret, issued] = [readStorage("session", KEY), readStorage("session", ISSUED_KEY)];
  if (secret === "") return undefined;
  return issued === ""
    ? { secret }
    : { secret, issued: JSON.parse(issued) as Credential["issued"] };
}

function keptCredential(): Credential | undefined {
  const text = readStorage("local", KEY);
  if (text === "") return undefined;
  const [endMs, secret, issued] = JSON.parse(text) as [number, string, Credential["issued"]?];
  if (wallMs() < endMs) return { secret, issued: issued ?? undefined };
  writeStorage("local", KEY, "");
  return undefined;
}

export const isLoginOpen = signal(false);
