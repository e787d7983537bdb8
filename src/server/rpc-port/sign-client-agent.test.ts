import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { caContextOf, requestFor, TRUST_DOMAIN } from "../ca/testkit.ts";
import { endpointsUnderTest } from "../endpoints/testkit.ts";
import { signClientAgent } from "./sign-client-agent.ts";

const { signal } = new AbortController();
const request = {
  Datacenter: "dc1",
  CSR: requestFor({ uris: ["spiffe://unknown/agent/client/dc/dc1/id/n1"] }),
};

function serverThatSigns(signsClientAgents: boolean) {
  const { delegate } = endpointsUnderTest(1, undefined, undefined, caContextOf);
  const { rpc } = testConfig.tls;
  const config = {
    datacenter: "dc1",
    autoConfig: testConfig.autoConfig,
    connect: { ...testConfig.connect, signsClientAgents },
    tls: { ...testConfig.tls, rpc: { ...rpc, verifyServerHostname: true } },
  };
  return { config, tls: { authorities: () => ["PEM"] }, delegate };
}

test("a client agent gets its certificate, and what it needs to verify servers", async () => {
  const reply = await signClientAgent(serverThatSigns(true), request, signal);
  expect(reply).toMatchObject({
    IssuedCert: { Agent: "n1", AgentURI: `spiffe://${TRUST_DOMAIN}/agent/client/dc/dc1/id/n1` },
    ConnectCARoots: { TrustDomain: TRUST_DOMAIN, Roots: [{ Active: true }] },
    ManualCARoots: ["PEM"],
    VerifyServerHostname: true,
    GossipKey: "",
  });
});

test("without auto_encrypt.allow_tls, the request is refused with Consul's text", async () => {
  await expect(signClientAgent(serverThatSigns(false), request, signal)).rejects.toThrow(
    "AutoEncrypt.AllowTLS must be enabled in order to use this endpoint",
  );
});

test("any host gets the certificate of a client agent if ACLs are disabled", async () => {
  const { IssuedCert } = await signClientAgent(serverThatSigns(true), request, signal);
  expect(IssuedCert.CertPEM).toContain("BEGIN CERTIFICATE");
  const { delegate, managementSecret } = await aclUnderTest();
  const server = { ...serverThatSigns(true), delegate };
  await expect(signClientAgent(server, request, signal)).rejects.toThrow("Permission denied");
  const withToken = { ...request, Token: managementSecret };
  expect((await signClientAgent(server, withToken, signal)).IssuedCert.Agent).toBe("n1");
});
