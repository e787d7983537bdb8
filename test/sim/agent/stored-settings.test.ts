/**
 * Settings that the first leader stores. A later change of the files is reported, since it has no
 * effect.
 */
import { expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";

const ARGV = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];

/**
 * Starts a server with each configuration in turn, on one data directory. Returns the last one's
 * log and status of the CA.
 */
async function startInTurn(...configurations: readonly string[]) {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  let last = { warnings: "", roots: "" };
  for (const hcl of configurations) {
    const agent = await startTestAgent(hcl, { platform, argv: ARGV });
    await platform.clock.run(30_000);
    const { body } = await agent.call("GET /v1/connect/ca/roots");
    const warnings = agent.lines.filter((line) => /\[WARN\].*with "rollcall /.test(line));
    last = { warnings: warnings.join("\n"), roots: body };
    await platform.clock.until(agent.stop());
  }
  return last;
}

const ca = (settings: string): string => `connect { enabled = true, ${settings} }`;
const VAULT = ca(`ca_provider = "vault"
  ca_config { address = "http://127.0.0.1:1", token = "secret", root_pki_path = "r", intermediate_pki_path = "i" }`);
const lifetime = (ttl: string): string =>
  ca(`ca_config { leaf_cert_ttl = "${ttl}", csr_max_per_second = 7 }`);
const entries = (protocol: string): string => `config_entries { bootstrap = [
  { kind = "proxy-defaults", name = "global", config { protocol = "${protocol}", limit = 5 } },
  { kind = "api-gateway", name = "gateway", listeners = [{ name = "l", port = 80, protocol = "tcp" }] },
  { kind = "service-intentions", name = "db", sources = [{ name = "*", action = "deny" }, { name = "web", action = "allow" }] },
] }`;
const token = (secret: string): string =>
  `acl { enabled = true, tokens { initial_management = "${secret}" } }`;

test.each([
  [
    "connect.ca_config",
    lifetime("2h"),
    lifetime("3h"),
    /connect ca set-config": settings=LeafCertTTL$/,
  ],
  ["connect.ca_provider", ca(""), VAULT, /connect ca set-config": settings=Provider$/],
  [
    "autopilot",
    "autopilot { min_quorum = 3 }",
    "autopilot { min_quorum = 5 }",
    /autopilot set-config": settings=MinQuorum$/,
  ],
  [
    "config_entries.bootstrap",
    entries("http"),
    entries("grpc"),
    /config write": kind=proxy-defaults name=global$/,
  ],
  [
    "acl.tokens.initial_management",
    token("secret1"),
    token("secret2"),
    /acl token delete": accessorID=\S+$/,
  ],
])("only a change of %s causes a warning", { tags: "ci" }, async (_key, first, second, warning) => {
  expect((await startInTurn(first, first)).warnings).toBe("");
  const { warnings } = await startInTurn(first, second);
  expect(warnings.trim().split("\n")).toEqual([expect.stringMatching(warning)]);
  expect(warnings).not.toContain("secret");
});

test("the settings of the CA in the files apply until there is a root", async () => {
  expect(await startInTurn(VAULT, lifetime("2h"))).toEqual({
    warnings: "",
    roots: expect.stringContaining("BEGIN CERTIFICATE") as string,
  });
});
