/**
 * The end of a login. The tab loads a new document, so that no result, draft, dialog or message
 * reaches the next user, wherever the code has kept it.
 */
import { effect } from "@preact/signals";
import { client } from "../api/connection.ts";
import { describeError, isAclNotFound } from "../api/errors.ts";
import {
  currentCredential,
  discardToken,
  hasLoginEnded,
  storeToken,
  wasRejected,
  type Credential,
} from "../api/token.ts";
import { say } from "../components/messages.tsx";
import { reloadWith, takeReloadNote } from "../navigation/location.ts";

/** The page stays blank for at most this time. */
const DELETION_LIMIT_MS = 3000;

/** The only facts that the next document receives. */
interface Note {
  readonly wasRejected?: boolean;
  readonly text?: string;
  readonly isError?: boolean;
}

/** The token that the user has given up in this tab. */
let abandoned: Credential | undefined;

/** Logs out in all tabs, and deletes the token from the cluster if the UI has created it. */
export function logOut(): void {
  abandoned = currentCredential();
  discardToken();
}

export function switchToken(credential: Credential, isKept: boolean): void {
  const former = currentCredential();
  if (former.secret !== credential.secret) abandoned = former;
  storeToken(credential, { isKept });
}

export function observeLoginEnd(): void {
  const note = (takeReloadNote() ?? {}) as Note;
  wasRejected.value = note.wasRejected === true;
  if (note.text !== undefined) say(note.text, note);

  effect(() => {
    if (hasLoginEnded.value) void replaceDocument();
  });
}

async function replaceDocument(): Promise<void> {
  const note = { wasRejected: wasRejected.peek() };
  reloadWith({ ...note, ...(await deleteIfIssued(abandoned)) });
}

/** Leaves a pasted token alone, because apps and other people may use it too. */
async function deleteIfIssued(credential: Credential | undefined): Promise<Note> {
  if (credential?.issued === undefined) return {};
  const { secret, issued } = credential;
  try {
    const request = { dc: issued.datacenter, token: secret, timeoutMs: DELETION_LIMIT_MS };
    await client.peek().call("POST /v1/acl/logout", request);
    return { text: "The token from your previous login was deleted" };
  } catch (error) {
    if (isAclNotFound(error)) return {};
    const text = `Token ${issued.accessorId} was removed from this browser, but it stays valid until it expires or an administrator deletes it: ${describeError(error)}`;
    return { text, isError: true };
  }
}
