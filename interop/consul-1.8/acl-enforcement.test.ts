/**
 * Replays recorded requests with tokens of different permissions: a complete agent with ACLs must
 * allow, refuse and filter them as Consul 1.8.7 did. Cases run in order, since some depend on
 * earlier ones.
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startTestAgent, type TestAgent } from "../../src/agent/testkit.ts";
import type { WireResponse } from "../../src/http/testkit.ts";
import { simPlatform } from "../../src/platform/sim/index.ts";
import { normalizeResponse, type Variation } from "./fixture-normalize.ts";
import type { Fixture, Step } from "./fixture-replay.ts";

type Case = Pick<Fixture, "id" | "title" | "request" | "response" | "varies">;

const { setup, cases } = JSON.parse(
  readFileSync(new URL("../testdata/http/acl-enforcement.json", import.meta.url), "utf8"),
) as { readonly setup: readonly Step[]; readonly cases: readonly Case[] };

const CONFIG = 'acl { enabled = true default_policy = "deny" } api_compatibility = "1.8"';

const EXCLUDED: Readonly<Record<string, RegExp>> = {
  "the service mesh is not supported": /^enf-(?:intention|config)-|^enf-agent-sidecar-/,
};
/**
 * With these responses, Consul confirms the address of a hidden node. docs/migrate/differences.md
 * lists the difference.
 */
const STRICTER = new Set(["enf-register-same-node-ok", "enf-register-noop-anon"]);
const isIncluded = ({ id }: Case): boolean =>
  !STRICTER.has(id) && !Object.values(EXCLUDED).some((pattern) => pattern.test(id));

let agent: TestAgent;
const captured = new Map<string, string>();

async function send({ method, path, headers = {}, body, capture = {} }: Step) {
  const fill = (text: string): string =>
    text.replace(/\{\{(\w+)\}\}/g, (all, name: string) => captured.get(name) ?? all);
  const text = typeof body === "string" || body === undefined ? body : JSON.stringify(body);
  const sent = agent.send({
    method,
    path: fill(path),
    headers: Object.fromEntries(
      Object.entries(headers).map(([name, value]) => [name, fill(value)]),
    ),
    ...(text === undefined ? {} : { body: fill(text) }),
  });
  const response = await agent.platform.clock.until(sent);
  for (const [name, pointer] of Object.entries(capture)) {
    const record = JSON.parse(response.body) as Readonly<Record<string, string>>;
    captured.set(name, record[pointer.slice(1)] ?? "");
  }
  return response;
}

beforeAll(async () => {
  agent = await startTestAgent(CONFIG, {
    platform: simPlatform({ seed: "enforcement", hostname: "node-d" }),
    // A development agent would indent the responses.
    argv: ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"],
  });
  while ((await send({ method: "GET", path: "/v1/status/leader" })).body === '""') {
    await agent.platform.clock.run(100);
  }
  for (const step of setup.filter(({ path }) => !path.startsWith("/v1/connect/"))) {
    const { status, body } = await send(step);
    expect([step.path, status, body]).toEqual([step.path, 200, body]);
  }
});
afterAll(() => agent[Symbol.asyncDispose]());

test.each(cases.filter(isIncluded).map((one) => [`${one.id}: ${one.title}`, one] as const))(
  "%s",
  async (_, { request, response, varies = [] }) => {
    const ours = await send(request);
    const headers = Object.entries(response.headers);
    expect(normalized(ours, varies)).toEqual(normalized({ ...response, headers }, varies));
  },
);

test.each(cases.filter(({ id }) => STRICTER.has(id)))(
  "$id: is denied, unlike in Consul",
  async ({ request, response }) => {
    expect([response.status, (await send(request)).status]).toEqual([200, 403]);
  },
);

/** Rollcall names the missing permission, as Consul does since version 1.12. */
function normalized(response: WireResponse, varies: readonly Variation[]) {
  const headers = response.headers.filter(([name]) => name !== "Connection");
  const body = response.body.replace(
    /Permission denied: [^"\\]*(?:\\?"[^"\\]*\\?"(?:\. The anonymous[^.]*\.)?)?/g,
    "Permission denied",
  );
  return normalizeResponse({ ...response, headers, body }, varies);
}
