import { expect, test } from "vitest";
import { loadConfig } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

const TLS = 'ca_file = "/ca.pem" verify_outgoing = true';
const SERVER = `${TLS} server = true cert_file = "/c.pem" key_file = "/c.key"`;

async function load(...hcl: readonly string[]) {
  return loadReceived({}, ...hcl);
}

async function loadReceived(
  received: Readonly<Record<string, unknown>>,
  ...hcl: readonly string[]
) {
  const fragments = hcl.map((text) => `-hcl=${text}`);
  const argv = ["-node=n1", "-bind=127.0.0.1", "-data-dir=/data", ...fragments];
  return loadConfig({ platform: await platformWithFiles({}), argv, received });
}

test.each([
  ["auto_config.intro_token", '"b"', { autoConfig: { introToken: "b" } }],
  ["auto_config.intro_token_file", '"/b"', { autoConfig: { introTokenFile: "/b" } }],
  ["auto_config.server_addresses", '["b:1"]', { autoConfig: { serverAddresses: ["a", "b:1"] } }],
  ["auto_config.dns_sans", '["b"]', { tls: { autoCertificate: { dnsNames: ["b"] } } }],
  ["auto_config.ip_sans", '["::1"]', { tls: { autoCertificate: { ipAddresses: ["::1"] } } }],
])("%s is a setting of clients with auto_config.enabled", async (key, value, expected) => {
  const required = 'enabled = true intro_token = "a" server_addresses = ["a"]';
  const { config } = await load(
    `${TLS} auto_config { ${required} }`,
    `auto_config { ${key.replace("auto_config.", "")} = ${value} }`,
  );
  expect(config).toMatchObject(expected);
  expect([config.autoConfig.isEnabled, config.tls.autoCertificate.isEnabled]).toEqual([true, true]);
});

test("the token of a client overrides its file", async () => {
  const { warnings } = await load(
    `${TLS} auto_config { enabled = true intro_token = "a" intro_token_file = "/b" server_addresses = ["a"] }`,
  );
  expect(warnings).toEqual([
    "Both an intro token and intro token file are set. The intro token will be used instead of the file",
  ]);
});

test.each([
  ["auto_config.authorization.static.jwks_url", '"u"', { JWKSURL: "u" }],
  ["auto_config.authorization.static.jwks_ca_cert", '"c"', { JWKSCACert: "c" }],
  ["auto_config.authorization.static.oidc_discovery_url", '"u"', { OIDCDiscoveryURL: "u" }],
  ["auto_config.authorization.static.oidc_discovery_ca_cert", '"c"', { OIDCDiscoveryCACert: "c" }],
  ["auto_config.authorization.static.bound_issuer", '"i"', { BoundIssuer: "i" }],
  [
    "auto_config.authorization.static.jwt_validation_pub_keys",
    '["k"]',
    { JWTValidationPubKeys: ["k"] },
  ],
  ["auto_config.authorization.static.bound_audiences", '["a"]', { BoundAudiences: ["a"] }],
  ["auto_config.authorization.static.jwt_supported_algs", '["a"]', { JWTSupportedAlgs: ["a"] }],
  ["auto_config.authorization.static.claim_mappings", '{ a = "b" }', { ClaimMappings: { a: "b" } }],
  [
    "auto_config.authorization.static.list_claim_mappings",
    '{ a = "b" }',
    { ListClaimMappings: { a: "b" } },
  ],
  ["auto_config.authorization.static.expiration_leeway", '"1s"', { ExpirationLeeway: 1e9 }],
  ["auto_config.authorization.static.not_before_leeway", '"1s"', { NotBeforeLeeway: 1e9 }],
  ["auto_config.authorization.static.clock_skew_leeway", '"1s"', { ClockSkewLeeway: 1e9 }],
])("%s is a setting of the verification", async (key, value, expected) => {
  const name = key.slice(key.lastIndexOf(".") + 1);
  const { config } = await load(`${SERVER} auto_config { authorization {
    enabled = true static { ${name} = ${value} claim_assertions = ["value.n == \\"\${node}\\""] }
  } }`);
  expect(config.autoConfig.authorization?.jwt).toMatchObject(expected);
  expect(config.autoConfig.authorization?.claimAssertions).toEqual(['value.n == "${node}"']);
  expect(config.connect.isEnabled).toBe(true);
});

test("auto_config.authorization.enabled: warns if auto_config.authorization.static.claim_assertions accept the name of any node", async () => {
  const { warnings } = await load(`${SERVER} auto_config { authorization { enabled = true } }`);
  expect(warnings.join()).toContain("claim_assertions does not contain ${node}");
});

// The texts of `consul validate`.
const TOKEN = 'intro_token = "t"';
const SERVERS = 'server_addresses = ["a"]';
const AUTHORIZATION = "auto_config { authorization { enabled = true } }";
test.each([
  ["auto_config { enabled = true }", "cannot be set without configuring TLS for server"],
  [`${TLS} auto_config { enabled = true }`, "One of auto_config.intro_token, auto_config.intro"],
  [`${TLS} auto_config { enabled = true ${TOKEN} }`, "set without providing a list of addresses"],
  [`${SERVER} auto_config { enabled = true ${TOKEN} ${SERVERS} }`, "true for server agents."],
  [
    `${TLS} auto_encrypt { tls = true } auto_config { enabled = true ${TOKEN} ${SERVERS} }`,
    "both auto_encrypt.tls and auto_config.enabled cannot be set to true.",
  ],
  [AUTHORIZATION, "auto_config.authorization.enabled cannot be set to true for client agents"],
  [`server = true ${AUTHORIZATION}`, "cannot be set without providing a TLS certificate for the"],
  [
    `${SERVER} primary_datacenter = "dc0" acl { enabled = true } ${AUTHORIZATION}`,
    "requires also enabling ACL token replication (acl.enable_token_replication)",
  ],
])("refuses %s", async (hcl, error) => {
  await expect(load(hcl)).rejects.toThrow(error);
});

test("settings from the servers replace defaults, and extend lists", async () => {
  const received = { acl: { enabled: true, tokens: { agent: "a" } }, retry_join: ["10.0.0.1"] };
  const { config } = await loadReceived(
    received,
    'retry_join = ["10.0.0.2"] acl { enabled = false }',
  );
  expect(config.acl.enabled).toBe(false);
  expect(config.tokens.agent).toBe("a");
  expect(config.gossip.lan.retryJoin).toEqual(["10.0.0.1", "10.0.0.2"]);
});
