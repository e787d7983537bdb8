// Requests for the configuration of a client agent: valid ones, and those that a hostile client
// could send.
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { AutoConfigRequest, type AutoConfigResponse } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { ACL_CONFIG, aclUnderTest } from "../access/testkit.ts";
import { loadLogins } from "../start/acl-context.ts";
import { createAutoConfigContext } from "../start/auto-config-context.ts";
import { requestFor, serviceUri, TRUST_DOMAIN } from "../ca/testkit.ts";
import { pemOf, signJwt, type JwtOptions } from "../login/testkit.ts";

const AUTHORIZATION = {
  jwt: {
    JWTValidationPubKeys: [pemOf("rsa")],
    BoundIssuer: "ci",
    BoundAudiences: ["consul"],
    ClaimMappings: { node: "node" },
  },
  claimAssertions: ['value.node == "${node}"'],
};
const NOW_S = Math.floor(simPlatform({ seed: 1 }).clock.wallMs() / 1000);
const CLAIMS = { iss: "ci", aud: "consul", iat: NOW_S, exp: NOW_S + 600, node: "n1" };
const agentUri = (node: string): string => `spiffe://unknown/agent/client/dc/dc1/id/${node}`;

async function serverUnderTest(isEnabled = true) {
  const config = { ...testConfig, acl: ACL_CONFIG };
  const { autoConfig } = config;
  const context = createAutoConfigContext({
    config: isEnabled
      ? { ...config, autoConfig: { ...autoConfig, authorization: AUTHORIZATION } }
      : config,
    currentConfig: () => config,
    pool: { joinAddresses: () => ["10.0.0.1:8301"], primaryKey: () => "a2V5" },
    tls: { authorities: () => ["PEM"] },
    logins: loadLogins(simPlatform({ seed: 1 })),
  });
  const acl = await aclUnderTest(ACL_CONFIG, undefined, context);
  const request = (
    given: Partial<AutoConfigRequest>,
    claims: object = {},
    options: JwtOptions = {},
  ): Promise<AutoConfigResponse> =>
    acl.delegate.call("AutoConfig.InitialConfiguration", {
      Request: {
        ...AutoConfigRequest.zero,
        Node: "n1",
        JWT: signJwt({ ...CLAIMS, ...claims }, options),
        CSR: requestFor({ uris: [agentUri(given.Node ?? "n1")] }),
        ...given,
      },
    });
  return { ...acl, request };
}

test("a client with a valid JWT gets its configuration, certificate and token", async () => {
  const { request, call } = await serverUnderTest();
  const response = await request({});
  const secret = response.Config?.ACL?.Tokens?.Agent ?? "";
  expect(response).toMatchObject({
    Config: {
      Datacenter: "dc1",
      NodeName: "n1",
      ACL: { Enabled: true, PolicyTTL: "30s", DefaultPolicy: "deny" },
      Gossip: { Encryption: { Key: "a2V5" }, RetryJoinLAN: ["10.0.0.1:8301"] },
      TLS: { MinVersion: "tls12" },
    },
    CARoots: { TrustDomain: TRUST_DOMAIN, Roots: [{ Active: true }] },
    Certificate: { Agent: "n1", AgentURI: `spiffe://${TRUST_DOMAIN}/agent/client/dc/dc1/id/n1` },
    ExtraCACertificates: ["PEM"],
  });
  const query = { TokenID: secret, TokenIDType: "secret" } as const;
  const { value } = await call("ACL.TokenRead", { ...DEFAULT_QUERY, ...query });
  expect(value.Token).toMatchObject({
    Description: 'Auto Config Token for Node "n1"',
    Local: true,
    Policies: null,
    NodeIdentities: [{ NodeName: "n1", Datacenter: "dc1" }],
  });
});

const ASSERTION = "Permission denied: Failed JWT claim assertion";
const FIELD = "Permission denied: Invalid request field. node = ";
const SIGNATURE = "no known key successfully validated the token signature";
type Row = [
  what: string,
  error: string,
  request: Partial<AutoConfigRequest>,
  claims?: object,
  jwt?: JwtOptions,
];
test.each<Row>([
  ["no JWT", "Failed JWT authorization: missing jwt", { JWT: "" }],
  ["a huge JWT", "must have three parts", { JWT: `${"a.".repeat(2)}${"a".repeat(70_000)}` }],
  ["the signature of another key", SIGNATURE, {}, {}, { key: "otherRsa" }],
  ["the algorithm none", SIGNATURE, {}, {}, { alg: "none" }],
  ["the public key as a secret", SIGNATURE, {}, {}, { alg: "HS256" }],
  ["an expired JWT", "token is expired (exp)", {}, { exp: NOW_S - 61 }],
  ["a JWT that expired without saying so", "is expired", {}, { exp: undefined, iat: NOW_S - 300 }],
  ["a JWT without times", "no issue time, notbefore, or", {}, { exp: undefined, iat: undefined }],
  ["another audience", "aud claim does not match any bound audience", {}, { aud: "vault" }],
  ["another issuer", "invalid issuer claim (iss)", {}, { iss: "other" }],
  ["the name of another node", ASSERTION, { Node: "n2" }],
  ["a JWT without the asserted claim", ASSERTION, {}, { node: undefined }],
  ["a node name that ends the filter", FIELD, { Node: 'n2" or "a" == "a' }],
  ["a node name that is a raw string", FIELD, { Node: "`n2`" }],
  ["no node name", FIELD, { Node: "" }],
  ["a network segment", "Network segments are not supported", { Segment: "alpha" }],
  ["another datacenter", 'invalid datacenter "dc2"', { Datacenter: "dc2" }],
  ["a certificate for another node", "(n2)", { CSR: requestFor({ uris: [agentUri("n2")] }) }],
  [
    "a certificate for a service",
    "not an Agent",
    { CSR: requestFor({ uris: [serviceUri("web")] }) },
  ],
  [
    "a certificate with the name of a server",
    "CSR must not have the name of a server",
    { CSR: requestFor({ uris: [agentUri("n1")], dnsNames: ["server.dc1.consul"] }) },
  ],
  ["no certificate request", "no PEM-encoded data found", { CSR: "" }],
])("refuses %s, and changes nothing", async (_, error, given, claims, jwt) => {
  const { request, store } = await serverUnderTest();
  await request({});
  const before = store.lastIndex;
  await expect(request(given, claims, jwt)).rejects.toThrow(error);
  expect(store.lastIndex).toBe(before);
});

test("refuses all requests unless auto_config.authorization is enabled", async () => {
  const { request } = await serverUnderTest(false);
  await expect(request({})).rejects.toThrow("Auto Config is disabled");
});
