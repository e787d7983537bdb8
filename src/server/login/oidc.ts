/**
 * Auth method type `oidc`: a person logs in with the browser at an OpenID Connect provider, by the
 * authorization code flow (OpenID Connect Core 1.0 §3.1). The settings and the API are those of
 * Consul Enterprise.
 *
 *     client → /v1/acl/oidc/auth-url → browser → provider → redirect with code and state → client → /v1/acl/oidc/callback
 */
import { isRecord } from "../../encoding/json/index.ts";
import { refused } from "../../errors/index.ts";
import type { AuthMethodType, BrowserLogin, LoginPlatform } from "./auth-method-type.ts";
import { identityOf, type Claims } from "./claims.ts";
import {
  algorithmFault,
  caFault,
  claimsFault,
  issuerOf,
  issuerVerifier,
  jwt,
  remoteFault,
} from "./jwt.ts";
import { Issuer } from "./key-source.ts";
import { openState, sealState, type OidcState } from "./oidc-state.ts";
import { ProviderError, requestProvider } from "./provider.ts";
import { mappingFault, textOf, textsOf, type Settings } from "./settings.ts";

/** The time that a login may take, from the request for the URL until the callback. */
const LOGIN_MAX_MS = 10 * 60_000;
const REASON_MAX_CHARS = 100;
/** The end of the redirect URIs of the web UI and of `rollcall login`. */
const CALLBACK_PATH = "/oidc/callback";
/** The default port on which `rollcall login` waits for the browser. */
const COMMAND_PORT = 8550;

const REQUIRED = [
  "OIDCDiscoveryURL",
  "OIDCClientID",
  "OIDCClientSecret",
  "AllowedRedirectURIs",
] as const;
const SETTINGS: ReadonlySet<string> = new Set([
  ...REQUIRED,
  "OIDCDiscoveryCACert",
  "OIDCScopes",
  "OIDCACRValues",
  "BoundAudiences",
  "JWTSupportedAlgs",
  "ClaimMappings",
  "ListClaimMappings",
  /** This setting is accepted but has no effect, because tokens and claims are never logged. */
  "VerboseOIDCLogging",
]);

export const oidc: AuthMethodType = {
  settingNames: SETTINGS,
  async findFault(settings, platform) {
    return settingsFault(settings) ?? (await remoteFault(settings, platform));
  },
  selectable: jwt.selectable,
  variablesOf: (identity) => jwt.variablesOf(identity),
  open: (settings, platform) => ({
    authenticate: () => Promise.reject(refused("this auth method requires a browser login")),
    browser: openBrowserLogin(settings, platform),
  }),
};

/**
 * Whether the web UI with this redirect URI may name the auth method to a caller without a token.
 * An operator publishes a method by allowing the URI of the UI. The URI of `rollcall login` is the
 * same in each cluster, so it would reveal methods that nobody has published.
 */
export function isOfferedAt(settings: Settings, redirectUri: string): boolean {
  return (
    redirectUri.endsWith(CALLBACK_PATH) &&
    !redirectUri.endsWith(`:${COMMAND_PORT}${CALLBACK_PATH}`) &&
    textsOf(settings["AllowedRedirectURIs"]).includes(redirectUri)
  );
}

function settingsFault(settings: Settings): string | undefined {
  const missing = REQUIRED.find((key) => textsOf(settings[key]).every((text) => text === ""));
  if (missing !== undefined) return `'${missing}' must be set for type "oidc"`;
  return (
    caFault(settings, "OIDCDiscoveryCACert", "OIDCDiscoveryURL") ??
    algorithmFault(settings) ??
    mappingFault(settings)
  );
}

/** An auth method in its role as a client of the provider. */
interface OidcClient {
  readonly settings: Settings;
  readonly platform: LoginPlatform;
  readonly issuer: Issuer;
  readonly clientId: string;
  readonly clientSecret: string;
}

function openBrowserLogin(settings: Settings, platform: LoginPlatform): BrowserLogin {
  const issuer = new Issuer(platform, issuerOf(settings));
  const verify = issuerVerifier(issuer, settings, platform);
  const clientId = textOf(settings["OIDCClientID"]);
  const clientSecret = textOf(settings["OIDCClientSecret"]);
  const client = { settings, platform, issuer, clientId, clientSecret };

  return {
    async authorizationUrl({ AuthMethod: method, RedirectURI, ClientNonce, Meta }) {
      if (!textsOf(settings["AllowedRedirectURIs"]).includes(RedirectURI)) {
        throw refused(`unauthorized redirect_uri: ${RedirectURI}`);
      }
      const { authorizationEndpoint } = await issuer.metadata();
      if (!URL.canParse(authorizationEndpoint)) {
        throw refused("the provider has no authorization endpoint");
      }
      const Nonce = Buffer.from(platform.random.bytes(16)).toString("base64url");
      const ExpiresMs = platform.clock.wallMs() + LOGIN_MAX_MS;
      const state = { RedirectURI, ClientNonce, Nonce, Meta, ExpiresMs };
      const url = new URL(authorizationEndpoint);
      const scopes = new Set(["openid", ...textsOf(settings["OIDCScopes"])]);
      const classes = textsOf(settings["OIDCACRValues"]).join(" ");
      const parameters = {
        response_type: "code",
        client_id: clientId,
        redirect_uri: RedirectURI,
        scope: [...scopes].join(" "),
        state: sealState(state, { method, clientSecret }, platform),
        nonce: Nonce,
        ...(classes === "" ? {} : { acr_values: classes }),
      };
      for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
      return url.href;
    },

    async complete({ AuthMethod: method, State, Code, ClientNonce, Meta }) {
      const nowMs = platform.clock.wallMs();
      const state = openState(State, { method, clientSecret }, nowMs);
      // The client that completes the login is the one that started it.
      if (state.ClientNonce !== ClientNonce) throw refused("invalid client nonce");
      const claims = await verify(await redeemCode(client, Code, state));
      const fault = idTokenFault(claims, state, clientId) ?? claimsFault(claims, settings, nowMs);
      if (fault !== undefined) throw refused(fault);
      return { identity: identityOf(claims, settings), meta: { ...state.Meta, ...Meta } };
    },
  };
}

/** Returns the ID token for an authorization code (RFC 6749 §4.1.3). */
async function redeemCode(
  { settings, platform, issuer, clientId, clientSecret }: OidcClient,
  code: string,
  { RedirectURI }: OidcState,
): Promise<string> {
  const { tokenEndpoint, readsSecretInBody } = await issuer.metadata();
  const form = new URLSearchParams({
    grant_type: "authorization_code",
    code,
    redirect_uri: RedirectURI,
    ...(readsSecretInBody ? { client_id: clientId, client_secret: clientSecret } : {}),
  });
  const credentials = [clientId, clientSecret].map(encodeURIComponent).join(":");
  const authorization = `Basic ${Buffer.from(credentials).toString("base64")}`;
  const { statusCode, status, document } = await requestProvider(platform, {
    url: tokenEndpoint,
    ca: textOf(settings["OIDCDiscoveryCACert"]),
    headers: {
      "content-type": ["application/x-www-form-urlencoded"],
      ...(readsSecretInBody ? {} : { authorization: [authorization] }),
    },
    body: form.toString(),
  });

  const token = isRecord(document) ? document["id_token"] : undefined;
  if (statusCode === 200 && typeof token === "string") return token;
  const reason = isRecord(document) ? textOf(document["error"]).slice(0, REASON_MAX_CHARS) : "";
  const text = `cannot exchange the authorization code: ${status} ${reason}`.trimEnd();
  const isCodeRefused = statusCode >= 400 && statusCode < 500 && ![408, 429].includes(statusCode);
  throw isCodeRefused ? refused(text) : new ProviderError(text);
}

/**
 * Returns an error text for an ID token of another client or login (OpenID Connect Core 1.0
 * §3.1.3.7).
 */
function idTokenFault(
  { aud, all }: Claims,
  { Nonce }: OidcState,
  clientId: string,
): string | undefined {
  const party = all["azp"] ?? clientId;
  if (!aud.includes(clientId) || party !== clientId) {
    return "error validating signature: oidc: expected audience is the client ID";
  }
  return all["nonce"] === Nonce ? undefined : "invalid ID token nonce";
}
