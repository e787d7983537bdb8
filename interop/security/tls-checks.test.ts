/** HTTPS checks of both programs have the same results, and use the agent's certificates only if `enable_agent_tls_for_checks` is set. */
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DisposableScope } from "../../src/platform/index.ts";
import { pem, testFile } from "../../src/tls/testkit.ts";
import { eventually, http, Program, startAgentAt } from "../harness/testkit.ts";

const FOR_CHECKS = "enable_agent_tls_for_checks = true";
/** The settings of the agents, and their addresses by program. */
const AGENTS = {
  "": { consul: "127.0.43.1", rollcall: "127.0.43.2" },
  [FOR_CHECKS]: { consul: "127.0.43.3", rollcall: "127.0.43.4" },
  [`${FOR_CHECKS} server_name = "server.dc1.consul"`]: {
    consul: "127.0.43.5",
    rollcall: "127.0.43.6",
  },
} as const;
const scope = new DisposableScope();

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
  const files = `ca_file = "${testFile("ca.pem")}" cert_file = "${testFile("client.pem")}" key_file = "${testFile("client.key")}"`;
  for (const [settings, { consul, rollcall }] of Object.entries(AGENTS)) {
    const flags = ["-node=n1", `-hcl=${files} ${settings}`];
    const own = [`-bind=${consul}`, `-client=${consul}`];
    scope.use(new Program(["consul", "agent", "-dev", ...own, ...flags]));
    scope.use(await startAgentAt(rollcall, flags));
  }
}, 60_000);
afterAll(async () => {
  await scope[Symbol.asyncDispose]();
  service.close();
});

/** Returns the output of a check's first run. */
async function outputOf(address: string, TLSSkipVerify: boolean): Promise<string> {
  const ID = `skip-${TLSSkipVerify}`;
  const check = { ID, Name: ID, HTTP: url(), Interval: "100ms", TLSSkipVerify };
  await eventually(
    `${address} registers the check`,
    () => http(address, "/v1/agent/check/register", { method: "PUT", body: JSON.stringify(check) }),
    ({ status }) => status === 200,
  );
  const { body } = await eventually(
    `${address} runs the check`,
    () => http(address, `/v1/agent/checks?filter=CheckID=="${ID}"`),
    (response) => !response.body.includes('"Output":""') && response.body.includes("localhost"),
  );
  const [{ Output }] = Object.values(JSON.parse(body) as object) as [{ readonly Output: string }];
  return Output;
}

const VALID_NAMES = "server.dc1.consul, localhost";
test.each<[settings: keyof typeof AGENTS, TLSSkipVerify: boolean, output: string]>([
  ["", false, "x509: certificate signed by unknown authority"],
  ["", true, "name localhost, client unknown"],
  [FOR_CHECKS, false, `x509: certificate is valid for ${VALID_NAMES}, not n1`],
  [FOR_CHECKS, true, "name n1, client client.dc1.consul"],
  [
    `${FOR_CHECKS} server_name = "server.dc1.consul"`,
    false,
    "name server.dc1.consul, client client.dc1.consul",
  ],
])("an HTTPS check with '%s' and TLSSkipVerify %s: %s", async (settings, skipsVerify, output) => {
  const { consul, rollcall } = AGENTS[settings];
  const expected = await outputOf(consul, skipsVerify);
  expect(expected).toContain(output);
  expect(await outputOf(rollcall, skipsVerify)).toBe(expected);
});
