/** The data directory of a client agent of Consul 1.16.4, with what that agent reported. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { readText, startTestAgent, writeFile } from "../../../src/agent/testkit.ts";

type Records = Readonly<Record<string, Readonly<Record<string, unknown>>>>;
const recorded = JSON.parse(
  readFileSync(
    new URL("../../../src/agent/testdata/consul-1.16-data-dir.json", import.meta.url),
    "utf8",
  ),
) as { readonly files: Readonly<Record<string, string>>; services: Records; checks: Records };

/** Without the fields that come from config entries, the catalog, or a run of a check. */
const registered = (records: unknown): unknown =>
  JSON.parse(JSON.stringify(records), (key, value: unknown) =>
    ["Config", "AccessLogs", "TaggedAddresses", "Status", "Output"].includes(key)
      ? undefined
      : value,
  );

/**
 * Without empty fields, the list of checks that Consul ignores, and the ID that Consul omits for
 * the checks inside a service.
 */
const meaningOf = (json: string): unknown =>
  JSON.parse(json.replace(/("ChkType":\{)"CheckID":"[^"]*",/, "$1"), (key, value: unknown) =>
    key === "Output" ||
    key === "Checks" ||
    !value ||
    value === "0s" ||
    JSON.stringify(value) === "{}"
      ? undefined
      : value,
  );

test.each([
  ["as recorded", /^$/],
  ["after a restart of Consul, which deletes the default checks of sidecars", /"Connect Sidecar /],
])(
  "a client loads all registrations and tokens %s, and leaves files with the same meaning",
  async (_, deleted) => {
    const platform = simPlatform({ seed: 1 });
    const expires = `"Expires":${Math.floor(platform.clock.wallMs() / 1000) + 60}`;
    for (const [path, text] of Object.entries(recorded.files)) {
      if (deleted.test(text)) continue;
      await writeFile(platform, `/data/${path}`, text.replace(/"Expires":\d+/, expires));
    }
    const argv = ["-node=c1", "-data-dir=/data", "-bind=127.0.0.21"];
    const hcl = "acl { enable_token_persistence = true }";
    const client = await platform.clock.until(startTestAgent(hcl, { platform, argv }));
    const get = (path: string) => platform.clock.until(client.get(path));
    expect(registered(await get("/v1/agent/services"))).toEqual(registered(recorded.services));
    const checks = await get("/v1/agent/checks");
    expect(registered(checks)).toEqual(registered(recorded.checks));
    expect(checks).toMatchObject({ ttl: { Status: "passing", Output: "ok" } });
    expect(await get("/v1/agent/self")).toMatchObject({
      Config: { NodeID: recorded.files["node-id"] },
    });
    expect(client.agent.config.acl.tokens).toMatchObject({
      default: "aaaaaaaa-0000-0000-0000-000000000000",
      configFileServiceRegistration: "aaaaaaaa-0000-0000-0000-000000000001",
      agentRecovery: "aaaaaaaa-0000-0000-0000-000000000008",
    });
    await platform.clock.until(client.stop());
    for (const [path, text] of Object.entries(recorded.files)) {
      if (!/^(?:services|checks)\/\w+$/.test(path)) continue;
      expect(meaningOf(await readText(platform, `/data/${path}`)), path).toEqual(meaningOf(text));
    }
  },
);
