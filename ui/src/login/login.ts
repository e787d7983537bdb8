/**
 * Logging in, with a pasted token or at an OpenID Connect provider, and logging out.
 *
 *     this tab → /v1/acl/oidc/auth-url → provider → <content path>oidc/callback?code=…&state=…
 *              → /v1/acl/oidc/callback → token
 *
 * A callback counts only in the tab that has started the login, and only once. Otherwise a link
 * could log the user in as somebody else (RFC 6749 §10.12). The servers check that too: they need
 * the client nonce, which no URL contains.
 */
import { type ACLOIDCMethod } from "@rollcall/client";
import { signal } from "@preact/signals";
import { isAclNotFound, reasonOf } from "../api/errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { randomSecret, readStorage, writeStorage } from "../browser.ts";
import { client } from "../api/connection.ts";
import { replace, urlOf } from "../navigation/location.ts";
import { say } from "../components/messages.tsx";
import { currentCredential, discardToken, storeToken, type Credential } from "../api/token.ts";

const PENDING_KEY = "rollcall-login";
/** The path is that of Consul Enterprise's UI, so its auth methods need no change. */
const REDIRECT_URI = urlOf("oidc/callback");
/** Each datacenter has its own auth methods. The UI uses those of its agent, on every page. */
const LOGIN_OPTIONS = { dc: agentSettings.datacenter, token: "" };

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
  try {
    await client.peek().acl.token.self({ token: secret });
  } catch (error) {
    throw isAclNotFound(error) ? new Error("No token matches this secret ID.") : error;
  }
  const current = currentCredential();
  switchToken(secret === current.secret ? current : { secret }, isKept);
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
  // Each agent that forwards the login to the leader puts this prefix before the leader's error.
  const text = error.message.replace(/^(rpc error making call: )+/, "");
  return reasonOf(error) === "permission-denied"
    ? `You're authenticated, but you have no permissions here. Ask an administrator to add a binding rule to the ${method} auth method.`
    : `Login failed: ${text}`;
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

/** Logs out in all tabs, and deletes the token from the cluster if the UI has created it. */
export function logOut(): void {
  const former = currentCredential();
  discardToken();
  void deleteIfIssued(former);
}

function switchToken(credential: Credential, isKept: boolean): void {
  const former = currentCredential();
  storeToken(credential, { isKept });
  if (former.secret !== credential.secret) void deleteIfIssued(former);
}

/** Leaves a pasted token alone, because programs and other people may use it too. */
async function deleteIfIssued({ secret, issued }: Credential): Promise<void> {
  if (issued === undefined) return;
  try {
    await client.peek().call("POST /v1/acl/logout", { dc: issued.datacenter, token: secret });
    say("The token from your previous login was deleted");
  } catch (error) {
    if (isAclNotFound(error)) return;
    const { message } = error as Error;
    say(
      `Token ${issued.accessorId} was removed from this browser, but it stays valid until it expires or an administrator deletes it: ${message}`,
      { isError: true },
    );
  }
}
