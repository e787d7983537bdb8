/**
 * HTTPS checks of both programs have the same results, and use the agent's certificates only if
 * `enable_agent_tls_for_checks` is set.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import { beforeAll, describe, expect, test } from "vitest";
import { pem, testFile } from "../../../src/tls/testkit.ts";
import { eventually, startDevAgent, tagsOf, type AgentProcess } from "../harness/index.ts";

const FOR_CHECKS = "enable_agent_tls_for_checks = true";

/** Responds with the name that the client requested, and the name in the client's certificate. */
const service = createServer(
  { cert: pem("server.pem"), key: pem("server.key"), requestCert: true, rejectUnauthorized: false },
  ({ socket }, response) => {
    const tls = socket as TLSSocket & { readonly servername: string };
    const { subject } = tls.getPeerCertificate();
    response.end(`name ${tls.servername}, client ${String(subject?.CN ?? "unknown")}`);
  },
);
const url = (): string => `https://localhost:${(service.address() as AddressInfo).port}/`;

beforeAll(async () => {
  service.listen(0, "127.0.0.1");
  await once(service, "listening");
  return () => void service.close();
});

/** Returns the output of a check's first run. */
async function outputOf(agent: AgentProcess, TLSSkipVerify: boolean): Promise<string> {
  const check = { Name: "https", HTTP: url(), Interval: "100ms", Timeout: "2m", TLSSkipVerify };
  const registered = await agent.request("/v1/agent/check/register", {
    method: "PUT",
    body: JSON.stringify(check),
  });
  expect(registered.status).toBe(200);
  const { body } = await eventually(
    `${agent.implementation} runs the check`,
    () => agent.request("/v1/agent/checks"),
    (response) => response.body.includes("localhost"),
  );
  const [{ Output }] = Object.values(JSON.parse(body) as object) as [{ readonly Output: string }];
  return Output;
}

const REFUSED = 'Get "URL": tls: failed to verify certificate: x509: certificate';
const PASSED = "HTTP GET URL: 200 OK Output:";
const CASES: readonly [settings: string, TLSSkipVerify: boolean, output: string][] = [
  ["", false, `${REFUSED} signed by unknown authority`],
  ["", true, `${PASSED} name localhost, client unknown`],
  [FOR_CHECKS, false, `${REFUSED} is valid for server.dc1.consul, localhost, not n1`],
  [FOR_CHECKS, true, `${PASSED} name n1, client client.dc1.consul`],
  [
    `${FOR_CHECKS} server_name = "server.dc1.consul"`,
    false,
    `${PASSED} name server.dc1.consul, client client.dc1.consul`,
  ],
];

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`an HTTPS check of ${implementation}`, { tags: tagsOf(implementation) }, () => {
    test.each(CASES)(
      "with '%s' and TLSSkipVerify %s: %s",
      async (settings, skipsVerify, output) => {
        const files = `ca_file = "${testFile("ca.pem")}" cert_file = "${testFile("client.pem")}" key_file = "${testFile("client.key")}"`;
        // With a certificate, Consul refuses the plaintext gRPC port of development mode.
        const flags = [`-hcl=${files} ${settings}`, "-grpc-port=-1"];
        await using agent = await startDevAgent({ implementation, name: "n1", flags });
        expect(await outputOf(agent, skipsVerify)).toBe(output.replace("URL", url()));
      },
    );
  });
}
