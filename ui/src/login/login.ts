/**
 * Logging in, with a pasted token or at an OpenID Connect provider.
 *
 *     this tab → /v1/acl/oidc/auth-url → provider → <content path>oidc/callback?code=…&state=…
 *              → /v1/acl/oidc/callback → token
 *
 * A callback counts only in the tab that has started the login, and only once. Otherwise a link
 * could log the user in as somebody else (RFC 6749 §10.12). The servers check that too: they need
 * the client nonce, which no URL contains.
 */
import type { ACLOIDCMethod, Consistency, ErrorReason } from "@rollcall/client";
import { signal } from "@preact/signals";
import { describeError, isAclNotFound, reasonOf } from "../api/errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { randomSecret, readStorage, writeStorage } from "../browser.ts";
import { client, consistency } from "../api/connection.ts";
import { replace, urlOf } from "../navigation/location.ts";
import { currentCredential, type Credential } from "../api/token.ts";
import { switchToken } from "./end-login.ts";

const PENDING_KEY = "rollcall-login";
/** The path is that of Consul Enterprise's UI, so its auth methods need no change. */
const REDIRECT_URI = urlOf("oidc/callback");
/** Each datacenter has its own auth methods. The UI uses those of its agent, on every page. */
const LOGIN_OPTIONS = { dc: agentSettings.datacenter, token: "" };

const OUTAGES = new Set<ErrorReason | undefined>([
  "no-leader",
  "no-servers",
  "server-unreachable",
  "token-unresolved",
]);

/** The record of a login that a tab keeps while the browser is at the provider. */
interface PendingLogin {
  readonly method: string;
  readonly state: string;
  readonly clientNonce: string;
  /** The page on which the login has started. */
  readonly returnHref: string;
  readonly isKept: boolean;
}

/** Whether the browser has returned from the provider, and waits for its token. */
export const isCompletingLogin = signal(false);
/** The reason why the last login has failed, or "". */
export const loginError = signal("");

/**
 * Logs in with the secret ID of an existing token.
 *
 * @throws {Error} with a text for the user
 */
export async function logInWithSecret(secret: string, isKept: boolean): Promise<void> {
  // A browser cannot send other characters in a header.
  if (!/^[ -~]+$/.test(secret)) {
    throw new Error("A secret ID has only ASCII characters. Check what you pasted.");
  }
  try {
    await requireToken(secret);
  } catch (error) {
    const text = isAclNotFound(error)
      ? "No token matches this secret ID."
      : `Couldn't check the token: ${describeError(error)}.`;
    throw new Error(text, { cause: error });
  }
  const current = currentCredential();
  switchToken(secret === current.secret ? current : { secret }, isKept);
}

/**
 * Throws if the token does not exist. Without a leader, any server may confirm it. If none can, the
 * token is accepted, because the operator needs the Cluster page, which the agent can serve with a
 * cached or a recovery token.
 */
async function requireToken(secret: string): Promise<void> {
  const read = (mode: Consistency) =>
    client.peek().acl.token.self({ token: secret, consistency: mode });
  try {
    await read(consistency.peek());
  } catch (error) {
    if (!OUTAGES.has(reasonOf(error))) throw error;
    await read("stale").catch((again: unknown) => {
      if (!OUTAGES.has(reasonOf(again))) throw again;
    });
  }
}

/** Returns the auth methods whose provider may send the browser back to this UI. */
export async function readProviders(): Promise<readonly ACLOIDCMethod[]> {
  const request = { ...LOGIN_OPTIONS, "redirect-uri": REDIRECT_URI };
  return (await client.peek().call("GET /v1/acl/oidc/methods", request)).value ?? [];
}

/**
 * Sends the browser to the login page of the provider of an auth method.
 *
 * @throws {Error} with a text for the user
 */
export async function startProviderLogin(method: string, isKept: boolean): Promise<void> {
  const clientNonce = randomSecret();
  const login = {
    AuthMethod: method,
    RedirectURI: REDIRECT_URI,
    ClientNonce: clientNonce,
    Meta: { client: "web UI" },
  };
  const url = new URL(await client.peek().acl.startBrowserLogin(login, LOGIN_OPTIONS));
  // The provider chooses this URL, and one with `javascript:` would run as a part of this page.
  if (!/^https?:$/.test(url.protocol)) {
    throw new Error("The provider's login URL must use HTTP or HTTPS.");
  }

  const state = url.searchParams.get("state") ?? "";
  const pending: PendingLogin = { method, state, clientNonce, returnHref: location.href, isKept };
  writeStorage("session", PENDING_KEY, JSON.stringify(pending));
  if (readStorage("session", PENDING_KEY) === "") {
    throw new Error("This login method requires browser storage. Allow this site to store data.");
  }
  location.assign(url);
}

/**
 * Completes a login, if a provider has sent the browser here. The authorization code has left the
 * address bar and the history of the tab when the function returns its promise.
 */
export async function completeProviderLogin(): Promise<void> {
  if (location.origin + location.pathname !== REDIRECT_URI) return;
  const query = new URLSearchParams(location.search);
  const pending = takePendingLogin(query.get("state") ?? "");
  replace(pending?.returnHref ?? urlOf("."));
  if (pending === undefined) {
    loginError.value =
      "This login was not started in this tab or has already been used. Log in again.";
    return;
  }
  const refusal = query.get("error");
  if (refusal !== null) {
    const reason = query.get("error_description") ?? refusal;
    loginError.value = `The identity provider rejected the login: ${reason}`;
    return;
  }

  isCompletingLogin.value = true;
  try {
    switchToken(await redeemCode(pending, query.get("code") ?? ""), pending.isKept);
  } catch (error) {
    loginError.value = describeFailure(error as Error, pending.method);
  }
  isCompletingLogin.value = false;
}

function describeFailure(error: Error, method: string): string {
  return reasonOf(error) === "permission-denied"
    ? `You're authenticated, but you have no permissions here. Ask an administrator to add a binding rule to the ${method} auth method.`
    : `Login failed: ${describeError(error)}`;
}

/** Returns the login with this state, and deletes it. A forged state cancels no other login. */
function takePendingLogin(state: string): PendingLogin | undefined {
  const text = readStorage("session", PENDING_KEY);
  const pending = text === "" ? undefined : (JSON.parse(text) as PendingLogin);
  if (pending?.state !== state) return undefined;
  writeStorage("session", PENDING_KEY, "");
  return pending;
}

async function redeemCode(pending: PendingLogin, Code: string): Promise<Credential> {
  const { method: AuthMethod, state: State, clientNonce: ClientNonce } = pending;
  const { SecretID, AccessorID } = await client
    .peek()
    .acl.completeBrowserLogin({ AuthMethod, State, Code, ClientNonce }, LOGIN_OPTIONS);
  return { secret: SecretID, issued: { accessorId: AccessorID, datacenter: LOGIN_OPTIONS.dc } };
}
