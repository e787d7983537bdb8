/**
 * Replication of intentions and config entries between datacenters of all programs, with ACLs that
 * deny by default.
 *
 * @module-tag extended
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  Cluster,
  eventually,
  http,
  nextAddress,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";
import { waitForMesh } from "./mesh-agent.ts";

const FEDERATIONS: readonly {
  readonly primary: Implementation;
  readonly secondaries: readonly Implementation[];
}[] = [
  { primary: "rollcall", secondaries: ["rollcall"] },
  { primary: "rollcall", secondaries: ["consul-1.16"] },
  { primary: "consul-1.16", secondaries: ["rollcall"] },
];
const MANAGEMENT = "11111111-2222-3333-4444-555555555555";
const REPLICATION = "aaaaaaaa-2222-3333-4444-555555555555";
/** The rules that Consul's documentation gives. */
const RULES = `acl = "write" operator = "write" service_prefix "" { policy = "read" intentions = "read" }`;
const PATH = "/v1/connect/intentions";

async function send<T>(address: string, method: string, path: string, json?: object): Promise<T> {
  const body = json === undefined ? {} : { body: JSON.stringify(json) };
  const response = await http(address, path, {
    method,
    headers: { "X-Consul-Token": MANAGEMENT },
    ...body,
  });
  if (response.status !== 200) throw new Error(`${method} ${address}${path}: ${response.body}`);
  // Hashes have 64 bits.
  return JSON.parse(response.body.replace(/"Hash": ?(\d+)/g, '"Hash":"$1"')) as T;
}

const EXTENSION = {
  Name: "builtin/lua",
  Arguments: { ProxyType: "connect-proxy", Listener: "inbound", Script: "-- a" },
};
const SDS = { ClusterName: "sds", CertResource: "edge" };
const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/v1" } }];
const ENTRIES = [
  { Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true } },
  { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http", limit: 3 } },
  { Kind: "service-resolver", Name: "api", Subsets: { v1: { OnlyPassing: true } } },
  {
    Kind: "service-splitter",
    Name: "api",
    Splits: [{ Weight: 99.99, ServiceSubset: "v1" }, { Weight: 0.01 }],
  },
];
/** Only a primary datacenter of Consul writes these here. */
const ENTRIES_OF_CONSUL = [
  { Kind: "service-defaults", Name: "lua", Protocol: "http", EnvoyExtensions: [EXTENSION] },
  {
    Kind: "ingress-gateway",
    Name: "edge",
    TLS: { SDS },
    Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name: "api" }] }],
  },
  {
    Kind: "jwt-provider",
    Name: "idp",
    JSONWebKeySet: { Remote: { URI: "https://idp.example.com/jwks" } },
  },
  {
    Kind: "service-intentions",
    Name: "jwt",
    JWT: { Providers: [{ Name: "idp" }] },
    Sources: [{ Name: "web", Action: "allow" }],
  },
  { Kind: "http-route", Name: "route", Parents: [] },
];

const FLAGS = [
  '-hcl=primary_datacenter = "dc1" connect { enabled = true }',
  `-hcl=acl { enabled = true default_policy = "deny" enable_token_replication = true tokens { agent = "${MANAGEMENT}" } }`,
];

for (const { primary, secondaries } of FEDERATIONS) {
  describe(
    `a primary datacenter of ${primary} with ${secondaries.join(" and ")}`,
    { tags: tagsOf(primary, ...secondaries) },
    () => {
      const PRIMARY = nextAddress();
      const addresses = secondaries.map(nextAddress);
      const addressOf = (program: Implementation): string =>
        addresses[secondaries.indexOf(program)] ?? "";
      const entries = primary === "rollcall" ? ENTRIES : [...ENTRIES, ...ENTRIES_OF_CONSUL];
      const clusters: Cluster[] = [];
      afterAll(() => Promise.all(clusters.map((cluster) => cluster[Symbol.asyncDispose]())));

      const write = (method: string, path: string, json?: object) =>
        send<{ ID: string }>(PRIMARY, method, path, json);
      const expectAllowed = (
        program: Implementation,
        expected: Readonly<Record<string, boolean>>,
      ) =>
        eventually(
          `${program} decides ${JSON.stringify(expected)}`,
          () =>
            Promise.all(
              Object.keys(expected).map(async (pair) => {
                const query = `source=${pair.replace(" ", "&destination=")}`;
                return (
                  await send<{ Allowed: boolean }>(
                    addressOf(program),
                    "GET",
                    `${PATH}/check?${query}`,
                  )
                ).Allowed;
              }),
            ),
          (seen) => seen.join() === Object.values(expected).join(),
        );

      let id = "";
      beforeAll(async () => {
        const dc1 = new Cluster({
          servers: [{ address: PRIMARY, implementation: primary }],
          flags: [...FLAGS, `-hcl=acl { tokens { master = "${MANAGEMENT}" } }`],
          token: MANAGEMENT,
        });
        clusters.push(dc1);
        await waitForMesh(dc1.agent("s1"));
        const policy = { Name: "replication", Rules: RULES };
        await write("PUT", "/v1/acl/policy", policy);
        await write("PUT", "/v1/acl/token", {
          SecretID: REPLICATION,
          Policies: [{ Name: policy.Name }],
        });
        for (const entry of entries) await write("PUT", "/v1/config", entry);
        if (primary === "consul-1.16") {
          await write("PUT", "/v1/config", {
            Kind: "exported-services",
            Name: "default",
            Services: [{ Name: "db", Consumers: [{ Peer: "east" }] }],
          });
        }
        ({ ID: id } = await write("POST", PATH, {
          SourceName: "web",
          DestinationName: "db",
          Action: "allow",
        }));
        await write("POST", PATH, { SourceName: "*", DestinationName: "api", Action: "allow" });
        const Sources = [
          { Name: "web", Permissions },
          { Name: "cli", Action: "allow" },
          { Name: "pay", Peer: "east", Action: "allow" },
        ];
        await write("PUT", "/v1/config", { Kind: "service-intentions", Name: "api", Sources });
        // The secondaries start after the writes, and so replicate each entry once.
        for (const [at, implementation] of secondaries.entries()) {
          const servers = [{ address: addressOf(implementation), implementation }];
          const flags = [...FLAGS, `-hcl=acl { tokens { replication = "${REPLICATION}" } }`];
          clusters.push(new Cluster({ dc: `dc${at + 2}`, servers, flags, joinWan: dc1 }));
        }
        for (const cluster of clusters) await cluster.waitForLeader();
      });

      test.each(secondaries)(
        "%s gets the intentions, and allows no local service in place of a peer's",
        async (program) => {
          await expectAllowed(program, {
            "web db": true,
            "cli db": false,
            "cli api": true,
            "web api": false,
            "pay api": false,
          });
        },
      );

      test.each(secondaries)("%s gets the config entries", async (program) => {
        const kinds = [...ENTRIES, ...ENTRIES_OF_CONSUL].map(({ Kind }) => Kind);
        const read = async (address: string): Promise<string> => {
          const lists = await Promise.all(
            kinds.map((kind) => send<object[]>(address, "GET", `/v1/config/${kind}`)),
          );
          const own = { CreateIndex: 0, ModifyIndex: 0, Status: 0 };
          return JSON.stringify(lists.flat().map((entry) => ({ ...entry, ...own })));
        };
        const expected = await read(PRIMARY);
        await eventually(
          `${program} has ${expected}`,
          () => read(addressOf(program)),
          (own) => own === expected,
        );
        expect(await send(addressOf(program), "GET", "/v1/config/exported-services")).toEqual([]);
      });

      test("all get later changes, also those that a secondary datacenter forwards", async () => {
        await write("PUT", `${PATH}/${id}`, {
          SourceName: "web",
          DestinationName: "db",
          Action: "deny",
        });
        for (const [at, program] of secondaries.entries()) {
          const intention = { SourceName: `s${at}`, DestinationName: "db", Action: "allow" };
          await send(addressOf(program), "POST", PATH, intention);
          await expectAllowed(program, { "web db": false, [`s${at} db`]: true });
        }
      });

      if (secondaries.includes("rollcall")) {
        test("Rollcall reports no error, and writes nothing again", async () => {
          type State = Readonly<Record<"Type" | "LastError" | "Written", unknown>>;
          const states = await send<State[]>(
            addressOf("rollcall"),
            "GET",
            "/v1/operator/replication",
          );
          expect(states).toMatchObject([
            { Type: "config entries", LastError: "" },
            { Type: "intentions", LastError: "" },
          ]);
          expect(states[0]?.Written).toBe(
            entries.filter(({ Kind }) => Kind !== "service-intentions").length,
          );
        });
      }
    },
  );
}
