/**
 * Compares the requests that the derived cases cannot send: those that succeed only once, or with
 * a secret from an earlier response, and those for paths that redirect.
 *
 * After a change, record Consul again: set `CONSUL_1_16` and `RECORD=1`, and run this file.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { startAgentWithFlags } from "../../harness/embedded-agent.ts";
import { eventually, http, nextAddress, Program, PROGRAMS } from "../../harness/index.ts";
import { listDifferences, toComparable, type Comparable } from "./comparable.ts";
import { AUTH_METHOD, BINDING_RULE, loginWith } from "./records.ts";

const RECORDING = new URL("testdata/single-requests-1.16.json", import.meta.url);
const SETTINGS = 'disable_update_check = true acl { enabled = true default_policy = "deny" }';

type Responses = Record<string, Comparable>;

async function sendRequests(
  start: (flags: readonly string[]) => AsyncDisposable | Promise<AsyncDisposable>,
): Promise<Responses> {
  const address = nextAddress();
  const flags = ["-dev", `-bind=${address}`, `-client=${address}`, `-hcl=${SETTINGS}`];
  await using _agent = await start(flags);
  const responses: Responses = {};
  /** Returns the secret in the response, if it has one. */
  async function send(title: string, request: string, token = "", json?: object): Promise<string> {
    const [method = "", path = ""] = request.split(" ");
    const { status, headers, body } = await http(address, path, {
      method,
      headers: { "X-Consul-Token": token },
      ...(json && { body: JSON.stringify(json) }),
    });
    responses[title] = toComparable(request, { status, headers, text: body });
    return /"SecretID": "(.*)"/.exec(body)?.[1] ?? "";
  }

  await eventually(
    "the leader has created the anonymous token",
    () => http(address, "/v1/acl/token/self", { headers: { "X-Consul-Token": "anonymous" } }),
    ({ status }) => status === 200,
  );
  const root = await send("bootstrap", "PUT /v1/acl/bootstrap");
  await send("auth method", "PUT /v1/acl/auth-method", root, { Name: "jwt", ...AUTH_METHOD });
  await send("binding rule", "PUT /v1/acl/binding-rule", root, BINDING_RULE);
  const own = await send(
    "login",
    "POST /v1/acl/login",
    "",
    loginWith({ sub: "web", iat: 1e9, exp: 4e9 }),
  );
  await send("logout", "POST /v1/acl/logout", own);
  await send("after the logout", "GET /v1/acl/token/self", own);
  await send("join", `PUT /v1/agent/join/${address}`, root);

  const paths = ["/", "/v1/kv?keys", "/v1/agent/self/", "/v1/acl/list", "/v1/acl/info/a"];
  const others = ["HEAD /v1/kv/a", "PUT /v1/acl/create", "POST /v1/acl/rules/translate"];
  for (const request of [...paths.map((path) => `GET ${path}`), ...others]) {
    await send(request, request, root);
  }
  return responses;
}

const readRecording = () => JSON.parse(readFileSync(RECORDING, "utf8")) as Responses;

test("Consul 1.16.4 responds like its recording", { tags: ["consul-1_16"] }, async () => {
  const consul = await sendRequests(
    (flags) => new Program([PROGRAMS["consul-1.16"], "agent", ...flags]),
  );
  if (process.env["RECORD"] !== undefined) {
    writeFileSync(RECORDING, `${JSON.stringify(consul, undefined, 1)}\n`);
  }
  expect(consul).toEqual(readRecording());
});

test("responds like the recording of Consul 1.16.4", async () => {
  const rollcall = await sendRequests(startAgentWithFlags);
  const differences = Object.entries(readRecording()).flatMap(([title, consul]) =>
    listDifferences(consul, rollcall[title] as Comparable).map((text) => `${title}: ${text}`),
  );
  // The redirect to the web UI has the headers of all other responses.
  expect(differences).toEqual([
    'GET /: headers.vary: missing → "Accept-Encoding"',
    'GET /: headers.x-consul-default-acl-policy: missing → "deny"',
  ]);
});
