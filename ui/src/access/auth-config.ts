/** The `Config` of an auth method as editable JSON, without its secrets. */
type Config = Readonly<Record<string, unknown>>;

const SECRET_FIELD = /^(OIDCClientSecret|OIDCClientAssertion|ServiceAccountJWT)$/i;
const HIDDEN = "<hidden>";

export function formatConfig(config: Config): string {
  const conceal = (name: string, value: unknown) =>
    SECRET_FIELD.test(name) && value ? HIDDEN : value;
  return JSON.stringify(config, conceal, 2);
}

/**
 * Parses an edited configuration. Each secret that is still hidden keeps its stored value.
 *
 * @throws {Error} if the text is not JSON, or a hidden secret has no stored value
 */
export function parseConfig(text: string, stored: Config): Config {
  const reveal = (name: string, value: unknown): unknown => {
    if (value !== HIDDEN) return value;
    if (!Object.hasOwn(stored, name)) throw new Error(`replace ${HIDDEN} with the real ${name}`);
    return stored[name];
  };
  return JSON.parse(text, reveal) as Config;
}

/**
 * Returns the configuration that a new auth method starts from.
 *
 * @param callbackUrl where an identity provider sends the browser after a login to this UI
 */
export function exampleConfig(type: string, callbackUrl: string): string {
  const claims = { ClaimMappings: { sub: "subject" }, ListClaimMappings: { groups: "groups" } };
  if (type === "kubernetes") {
    return formatConfig({
      Host: "https://kubernetes.default.svc",
      CACert: "",
      ServiceAccountJWT: "",
    });
  }
  if (type === "jwt") {
    return formatConfig({ JWKSURL: "", BoundIssuer: "", BoundAudiences: ["rollcall"], ...claims });
  }
  const provider = { OIDCDiscoveryURL: "", OIDCClientID: "", OIDCClientSecret: "" };
  return formatConfig({ ...provider, AllowedRedirectURIs: [callbackUrl], ...claims });
}
