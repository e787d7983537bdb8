/**
 * A login with the browser, for auth methods of type `oidc`: prints the page of the identity
 * provider, and waits until the provider redirects the browser to this program.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import {
  AclOidcAuthUrlParams,
  AclOidcCallbackParams,
  createUuid,
  jsonEncoder,
  type AclToken,
} from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { abortOnSignal, Failure, prefixErrors, type CommandContext } from "../base/command.ts";

const encodeStart = jsonEncoder(AclOidcAuthUrlParams);
const encodeCallback = jsonEncoder(AclOidcCallbackParams);

/**
 * The address on which Consul's CLI waits for the browser. The auth method's `AllowedRedirectURIs`
 * must contain it, with the path below.
 */
export const DEFAULT_CALLBACK_ADDRESS = "localhost:8550";
const CALLBACK_PATH = "/oidc/callback";

export interface BrowserLogin {
  readonly method: string;
  readonly meta: Readonly<Record<string, string>>;
  /** The `host:port` of the redirect URI. */
  readonly address: string;
}

/**
 * Lets the user log in with a browser, and returns the new token.
 *
 * @throws {Failure} if the login fails or is interrupted
 */
export async function loginWithBrowser(
  context: CommandContext,
  api: ApiClient,
  { method: AuthMethod, meta: Meta, address }: BrowserLogin,
): Promise<AclToken> {
  const { platform, stderr } = context;
  const [, host = "", port = ""] = /^(.+):(\d+)$/.exec(address) ?? [];
  if (host === "") throw new Failure(`Invalid callback address: ${address}`);
  const ClientNonce = createUuid(platform.random.bytes(16));
  using interrupted = abortOnSignal(context);
  let resolve: (token: AclToken) => void = () => {};
  let reject: (reason: unknown) => void = () => {};
  const loggedIn = new Promise<AclToken>((...settle) => ([resolve, reject] = settle));
  // An interruption can come before the result is awaited.
  loggedIn.catch(() => {});
  interrupted.signal.addEventListener("abort", () => reject(new Failure("Interrupted")));

  const complete = async (query: URLSearchParams): Promise<AclToken> => {
    const error = query.get("error");
    if (error !== null) {
      throw new Failure(`Error logging in: ${query.get("error_description") ?? error}`);
    }
    const [State, Code] = [query.get("state") ?? "", query.get("code") ?? ""];
    const body = `${encodeCallback({ AuthMethod, State, Code, ClientNonce, Meta })}\n`;
    const request = api.call("POST /v1/acl/oidc/callback", { body });
    return prefixErrors("Error logging in", request);
  };
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const url = new URL(request.url ?? "", "http://localhost");
    const respond = (status: number, text: string): Promise<void> =>
      new Promise((done) => {
        const length = { "content-length": text.length };
        response.writeHead(status, {
          "content-type": "text/plain",
          connection: "close",
          ...length,
        });
        response.once("close", done).end(text);
      });
    if (url.pathname !== CALLBACK_PATH) return respond(404, "Not found");
    try {
      const token = await complete(url.searchParams);
      await respond(200, "You are logged in. You can close this page.");
      resolve(token);
    } catch (error) {
      await respond(500, "Login failed. Check your terminal for details.");
      reject(error);
    }
  };
  const server = createServer((request, response) => void answer(request, response));
  const local = { host: host === "localhost" ? "127.0.0.1" : host, port: Number(port) };
  const listening = platform.network.listen(local, (stream) => {
    server.emit("connection", stream);
  });
  await using _listener = await prefixErrors("Error waiting for the callback", listening);

  const RedirectURI = `http://${address}${CALLBACK_PATH}`;
  const body = `${encodeStart({ AuthMethod, RedirectURI, ClientNonce, Meta })}\n`;
  const starting = api.call("POST /v1/acl/oidc/auth-url", { body });
  const { AuthURL } = await prefixErrors("Error logging in", starting);
  stderr(`Open this page in a browser to log in:\n\n    ${AuthURL}\n\n`);
  // Awaited here: the end of this function closes the listener.
  return await loggedIn;
}
