/**
 * Auth method type `jwt`: a login has a JSON Web Token, which one of the configured keys verifies.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { list, map, struct, text } from "../../model/index.ts";
import type { AuthMethodType, LoginPlatform } from "./auth-method-type.ts";
import { identityOf, LEEWAYS, leewaysOf, parseClaims, timeFault, type Claims } from "./claims.ts";
import { CONFIGURABLE_ALGORITHMS, isSignedBy, parseJws, type Jws } from "./jws.ts";
import {
  fetchKeys,
  fetchMetadata,
  fixedKeys,
  isCertificate,
  Issuer,
  parsePublicKey,
  RemoteKeys,
  WRONG_SIGNATURE,
} from "./key-source.ts";
import { inContext } from "./provider.ts";
import { RSA_MIN_BITS } from "./published-keys.ts";
import {
  decodingFault,
  mappingFault,
  mappingsOf,
  textOf,
  textsOf,
  type Settings,
} from "./settings.ts";

const KEY_SOURCES = ["JWTValidationPubKeys", "JWKSURL", "OIDCDiscoveryURL"] as const;
const SETTINGS: ReadonlySet<string> = new Set([
  ...LEEWAYS,
  ...KEY_SOURCES,
  "JWKSCACert",
  "OIDCDiscoveryCACert",
  "BoundIssuer",
  "BoundAudiences",
  "JWTSupportedAlgs",
  "ClaimMappings",
  "ListClaimMappings",
]);

export const jwt: AuthMethodType = {
  settingNames: SETTINGS,
  async findFault(settings, platform) {
    return settingsFault(settings) ?? (await remoteFault(settings, platform));
  },
  selectable: struct("", { value: map(text()), list: map(list(text())) }),
  variablesOf: ({ ClaimMappings }) => mappingsOf(ClaimMappings).map(([, name]) => `value.${name}`),
  open(settings, platform) {
    const verify = createVerifier(settings, platform);
    return {
      async authenticate(bearerToken) {
        if (bearerToken === "") throw refused("missing jwt");
        const claims = await verify(bearerToken);
        const fault = claimsFault(claims, settings, platform.clock.wallMs());
        if (fault !== undefined) throw refused(fault);
        return identityOf(claims, settings);
      },
    };
  },
};

/** Returns an error text for invalid settings. Sends no requests. */
export function settingsFault(settings: Settings): string | undefined {
  for (const field of LEEWAYS) {
    const value = settings[field];
    if (typeof value !== "string" || /^-?\d+$/.test(value)) continue;
    const reason = `strconv.ParseInt: parsing ${goQuote(value)}: invalid syntax`;
    return decodingFault(`cannot parse '${field}' as int: ${reason}`);
  }
  const sources = KEY_SOURCES.filter((key) => textsOf(settings[key]).some((url) => url !== ""));
  if (sources.length !== 1) {
    return `exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type "jwt"`;
  }
  for (const [at, pem] of textsOf(settings["JWTValidationPubKeys"]).entries()) {
    const failure = `error parsing public key JWTValidationPubKeys[${at}]`;
    const key = parsePublicKey(pem);
    if (key === undefined) {
      return `${failure}: data does not contain any valid RSA, ECDSA, or ED25519 public keys`;
    }
    if ((key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_MIN_BITS) {
      return `${failure}: an RSA key needs at least ${RSA_MIN_BITS} bits`;
    }
  }
  return (
    caFault(settings, "JWKSCACert", "JWKSURL") ??
    caFault(settings, "OIDCDiscoveryCACert", "OIDCDiscoveryURL") ??
    algorithmFault(settings) ??
    mappingFault(settings)
  );
}

export function caFault(settings: Settings, ca: string, url: string): string | undefined {
  const pem = textOf(settings[ca]);
  if (pem === "") return undefined;
  if (textOf(settings[url]) === "") return `'${ca}' should not be set unless '${url}' is set`;
  if (isCertificate(pem)) return undefined;
  return `error checking ${ca}: could not parse CA PEM value successfully`;
}

export function algorithmFault({ JWTSupportedAlgs }: Settings): string | undefined {
  const unknown = textsOf(JWTSupportedAlgs).find((name) => !CONFIGURABLE_ALGORITHMS.has(name));
  return unknown === undefined ? undefined : `Invalid supported algorithm: ${unknown}`;
}

const keySetOf = (settings: Settings) => ({
  url: textOf(settings["JWKSURL"]),
  ca: textOf(settings["JWKSCACert"]),
});
export const issuerOf = (settings: Settings): { readonly url: string; readonly ca: string } => ({
  url: textOf(settings["OIDCDiscoveryURL"]),
  ca: textOf(settings["OIDCDiscoveryCACert"]),
});

/**
 * Returns an error text if the configured JWKS URL or discovery URL cannot be read, so that an
 * operator sees a wrong address at once.
 */
export async function remoteFault(
  settings: Settings,
  platform: LoginPlatform,
): Promise<string | undefined> {
  const [keySet, issuer] = [keySetOf(settings), issuerOf(settings)];
  try {
    if (keySet.url !== "") await fetchKeys(platform, keySet);
    if (issuer.url !== "") await fetchMetadata(platform, issuer);
    return undefined;
  } catch (error) {
    return `error checking ${keySet.url === "" ? "OIDCDiscoveryURL" : "JWKSURL"}: ${messageOf(error)}`;
  }
}

/**
 * Returns the claims of a token with a valid signature.
 *
 * @throws {RollcallError} `request/refused`
 */
type Verifier = (token: string) => Promise<Claims>;

function createVerifier(settings: Settings, platform: LoginPlatform): Verifier {
  if (textOf(settings["OIDCDiscoveryURL"]) !== "") {
    return issuerVerifier(new Issuer(platform, issuerOf(settings)), settings, platform);
  }
  const allowed = new Set(textsOf(settings["JWTSupportedAlgs"]));
  const isAllowed = ({ header }: Jws): boolean =>
    allowed.size === 0 || allowed.has(textOf(header["alg"]));
  const keySet = keySetOf(settings);
  if (keySet.url !== "") {
    const keys = new RemoteKeys(platform, () => keySet);
    return async (token) => {
      const jws = parse(token, "error verifying token: oidc: malformed jwt: ");
      const failure = "error verifying token: ";
      if (!isAllowed(jws)) throw refused(failure + WRONG_SIGNATURE);
      await requireSignature(failure, keys, jws);
      return parseClaims(jws.payload);
    };
  }
  const keys = fixedKeys(textsOf(settings["JWTValidationPubKeys"]));
  return async (token) => {
    const jws = parse(token, "error parsing token: ");
    const isValid = isAllowed(jws) && (await isSignedBy(platform.clock, keys, jws));
    if (isValid) return parseClaims(jws.payload);
    throw refused("no known key successfully validated the token signature");
  };
}

/**
 * Verifies a token by the rules for ID tokens (OpenID Connect Core 1.0 §3.1.3.7), except for the
 * audience.
 */
export function issuerVerifier(
  issuer: Issuer,
  { JWTSupportedAlgs }: Settings,
  { clock }: LoginPlatform,
): Verifier {
  const configured = textsOf(JWTSupportedAlgs);
  const allowed = configured.length === 0 ? ["RS256"] : configured;
  const failure = "error validating signature: ";
  const failed = (problem: string): Error => refused(failure + problem);
  return async (token) => {
    const jws = parse(token, `${failure}oidc: malformed jwt: `);
    const claims = parseClaims(jws.payload);
    if (claims.iss !== issuer.url) {
      const [expected, found] = [goQuote(issuer.url), goQuote(claims.iss)];
      throw failed(
        `oidc: id token issued by a different provider, expected ${expected} got ${found}`,
      );
    }
    if (clock.wallMs() >= claims.exp * 1000) throw failed("oidc: token is expired");
    const algorithm = textOf(jws.header["alg"]);
    if (!allowed.includes(algorithm)) {
      const expected = `[${allowed.map(goQuote).join(" ")}]`;
      throw failed(
        `oidc: id token signed with unsupported algorithm, expected ${expected} got ${goQuote(algorithm)}`,
      );
    }
    await requireSignature(`${failure}failed to verify signature: `, issuer.keys, jws);
    return claims;
  };
}

function parse(token: string, prefix: string): Jws {
  try {
    return parseJws(token);
  } catch (error) {
    throw refused(prefix + messageOf(error));
  }
}

/**
 * Verifies a signature with remote keys, and puts a prefix before each error.
 *
 * @throws {RollcallError} `request/refused`; a `ProviderError` if the keys cannot be downloaded
 */
async function requireSignature(prefix: string, keys: RemoteKeys, jws: Jws): Promise<void> {
  const fault = await keys.findFault(jws).catch((error: unknown) => {
    throw inContext(prefix, error);
  });
  if (fault !== undefined) throw refused(prefix + fault);
}

/** Returns an error text for a token that the settings do not accept. */
export function claimsFault(claims: Claims, settings: Settings, nowMs: number): string | undefined {
  const issuer = textOf(settings["BoundIssuer"]);
  const audiences = textsOf(settings["BoundAudiences"]);
  const hasIssuer = textOf(settings["OIDCDiscoveryURL"]) !== "";
  const failure = "error validating claims: ";
  // With `OIDCDiscoveryURL`, `BoundIssuer` is not compared here, because the verification has
  // already checked the issuer that the discovery returned.
  if (!hasIssuer && issuer !== "" && claims.iss !== issuer) {
    return `${failure}square/go-jose/jwt: validation failed, invalid issuer claim (iss)`;
  }
  const fault = timeFault(claims, leewaysOf(settings), nowMs);
  if (fault !== undefined) return fault;
  if (audiences.length > 0) {
    const isBound = claims.aud.some((audience) => audiences.includes(audience));
    return isBound ? undefined : `${failure}aud claim does not match any bound audience`;
  }
  return hasIssuer || claims.aud.length === 0
    ? undefined
    : `${failure}audience claim found in JWT but no audiences are bound`;
}
