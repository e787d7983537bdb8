/**
 * Every list of the API is the same after a snapshot has moved between Consul 1.16 and Rollcall.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  Certificates,
  Cluster,
  eventually,
  http,
  nextAddress,
  run,
  type Implementation,
} from "../harness/index.ts";
import { RandomWrites } from "./random-writes.ts";

const ADDRESS = nextAddress();
/** The management token of the recorded snapshots. */
const ROOT = "11111111-2222-3333-4444-555555555555";
const headers = { "X-Consul-Token": ROOT };
const ACLS = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", default = "${ROOT}" } }`;

type Lists = Readonly<Record<string, unknown>>;

/** A leader rewrites or removes the records of these nodes, which are agents. */
const isAgent = (value: unknown): boolean => {
  const { Node } = (value ?? {}) as { readonly Node?: string | { readonly Node: string } };
  return ["s1", "c1"].includes((typeof Node === "object" ? Node.Node : Node) ?? "");
};
const expires = (value: unknown): boolean => Object.hasOwn(Object(value), "ExpirationTime");
/** Consul builds these lists from maps, which have no order. */
const UNORDERED = /^\/v1\/(acl\/(policies|roles)|catalog\/services)$/;
/**
 * The snapshots of Consul 1.16.4 lose the localities of nodes, and its restore the manual virtual
 * IPs.
 */
const LOST_BY_CONSUL = new Set(["Locality", "ManualVirtualIPs"]);

/**
 * Removes the records of agents, tokens that expire, and zero values: `api-comparison/` compares
 * the shapes of responses.
 */
function comparable(value: unknown, ignored: ReadonlySet<string>, isSorted = false): unknown {
  if (typeof value !== "object" || value === null) return value || undefined;
  if (Array.isArray(value)) {
    const items = value
      .filter((item) => !isAgent(item) && !expires(item))
      .map((item) => comparable(item, ignored));
    if (isSorted) items.sort((a, b) => sortKeyOf(a).localeCompare(sortKeyOf(b)));
    return items.length === 0 ? undefined : items;
  }
  // A restore of Consul 1.16.4 gives this entry another hash.
  const isRehashed = ignored.size > 0 && "Kind" in value && value.Kind === "proxy-defaults";
  const fields = Object.entries(isRehashed ? { ...value, Hash: 0 } : value)
    .map(([name, field]) => [
      name,
      ignored.has(name) ? undefined : comparable(field, ignored, isSorted || UNORDERED.test(name)),
    ])
    .filter(([, field]) => field !== undefined);
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

const sortKeyOf = (item: unknown): string => (item as { ID?: string }).ID ?? String(item);

async function readLists(paths: readonly string[]): Promise<Lists> {
  const lists: Record<string, unknown> = {};
  for (const path of paths) {
    const response = await http(ADDRESS, path, { headers });
    lists[path] = response.status === 200 ? response.json() : { status: response.status };
  }
  return lists;
}

/** Starts a new cluster of one server. */
async function startServer(implementation: Implementation, settings: string): Promise<Cluster> {
  const cluster = new Cluster({
    servers: [{ implementation, address: ADDRESS }],
    flags: [`-hcl=${settings}`],
  });
  await waitUntilReady();
  return cluster;
}

const waitUntilReady = () =>
  eventually(
    "the server has a certificate authority",
    () => http(ADDRESS, "/v1/agent/connect/ca/leaf/web", { headers }),
    ({ status }) => status === 200,
  );

async function restore(body: Buffer): Promise<void> {
  const response = await http(ADDRESS, "/v1/snapshot", { method: "PUT", headers, body });
  expect(response).toMatchObject({ status: 200, body: "" });
}

const RECORDED = JSON.parse(
  gunzipSync(
    readFileSync(new URL("../testdata/snapshot-lists-1.16.json.gz", import.meta.url)),
  ).toString(),
) as Readonly<Record<string, Lists>>;

test.each(Object.keys(RECORDED))(
  "Rollcall serves the recorded snapshot %s as Consul did",
  async (name) => {
    const recorded = RECORDED[name] as Lists;
    await using _ = await startServer("rollcall", name === "default.snap" ? "" : ACLS);
    await restore(
      readFileSync(
        new URL(`../../../src/server/state/testdata/consul-1.16/${name}`, import.meta.url),
      ),
    );
    expect(comparable(await readLists(Object.keys(recorded)), new Set())).toEqual(
      comparable(recorded, new Set()),
    );
  },
);

const NAMES = ["a", "b", "c", "d", "e", "f", "edge", "exit"];
const PATHS = [
  ...Object.keys(RECORDED["mesh-acl.snap"] ?? {}),
  "/v1/health/state/any",
  "/v1/coordinate/nodes",
  ...NAMES.flatMap((name) =>
    ["health/service", "health/connect", "discovery-chain"].map((list) => `/v1/${list}/${name}`),
  ),
];

/**
 * Coordinates are written in batches. The batch with a further coordinate also has all earlier
 * ones.
 */
async function waitForCoordinates(writes: RandomWrites): Promise<void> {
  await writes.send("PUT", "catalog/register", { Node: "last", Address: "10.0.0.9" });
  const Coord = { Vec: Array.from({ length: 8 }, () => 0), Error: 1, Height: 0.001 };
  await writes.send("PUT", "coordinate/update", { Node: "last", Coord });
  const read = () => http(ADDRESS, "/v1/coordinate/nodes", { headers });
  await eventually("the last coordinate", read, ({ body }) => body.includes('"last"'));
}

/**
 * Returns the lists as Consul restores them. A check keeps the name and tags that its instance had
 * when the check was last written, but a restore of Consul copies the current ones into it.
 */
async function withRefreshedChecks(lists: Lists): Promise<Lists> {
  type Instance = Readonly<{ ID: string; Service: string; Tags: unknown }>;
  type Node = Readonly<{ Node: string; Services: readonly Instance[] | null }>;
  const nodes = (await http(ADDRESS, "/v1/internal/ui/nodes", { headers })).json() as Node[];
  const isSame = (a: string, b: unknown) => a.toLowerCase() === String(b).toLowerCase();
  return JSON.parse(JSON.stringify(lists), (_, value: Lists | null) => {
    if (value?.["CheckID"] === undefined) return value;
    const node = nodes.find(({ Node }) => isSame(Node, value["Node"]));
    const instance = node?.Services?.find(({ ID }) => isSame(ID, value["ServiceID"]));
    return {
      ...value,
      ...(instance && { ServiceName: instance.Service, ServiceTags: instance.Tags }),
    };
  }) as Lists;
}

async function readVirtualIps(): Promise<string> {
  const names = NAMES.map((name) => `${name}.virtual.consul`);
  return (await run(["dig", "+noall", "+answer", "-p", "8600", `@${ADDRESS}`, ...names])).stdout;
}

describe.each(["defaults", "ACLs and TLS"])("with %s", { tags: ["consul-1_16", "dig"] }, (mode) => {
  test.each([
    ["consul-1.16", "rollcall"],
    ["rollcall", "consul-1.16"],
  ] as const)("a snapshot moves from %s to %s and back", async (first, second) => {
    using certificates = new Certificates();
    await certificates.createCa();
    await certificates.create("server");
    const tls = `tls { internal_rpc { ${certificates.ca} ${certificates.files("server")}
      verify_incoming = true verify_outgoing = true verify_server_hostname = true } } auto_encrypt { allow_tls = true }`;
    const settings = mode === "defaults" ? "" : `${ACLS} ${tls}`;
    let expected: Readonly<Record<Implementation, object>> | undefined;
    let snapshot: Buffer | undefined;
    for (const implementation of [first, second, first]) {
      await using _ = await startServer(implementation, settings);
      if (snapshot === undefined) {
        const writes = new RandomWrites(new SimRandom(1), ADDRESS, ROOT);
        for (let count = 0; count < 600; count += 1) await writes.next();
        // A new leader of Consul would add this setting, and so change the restored state: see
        // docs/migrate/differences.md.
        const Config = { IntermediateCertTTL: "8760h" };
        await writes.send("PUT", "connect/ca/configuration", { Provider: "consul", Config });
        await waitForCoordinates(writes);
      } else await restore(snapshot);
      await waitUntilReady();
      const [lists, addresses] = [await readLists(PATHS), await readVirtualIps()];
      const stateOf = (found: Lists) => ({ lists: comparable(found, LOST_BY_CONSUL), addresses });
      if (expected) expect(stateOf(lists), implementation).toEqual(expected[implementation]);
      expect(addresses).toContain("240.0.0.");
      expected = {
        rollcall: stateOf(lists),
        "consul-1.16": stateOf(await withRefreshedChecks(lists)),
      };
      const saved = await fetch(`http://${ADDRESS}:8500/v1/snapshot`, { headers });
      snapshot = Buffer.from(await saved.arrayBuffer());
    }
  });
});
