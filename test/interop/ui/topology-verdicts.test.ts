/**
 * The edges that the web UI draws, on random meshes: their verdicts are those of
 * `/v1/agent/connect/authorize`. The agent runs in this process. `FULL_SIZE=1` tests 200 meshes.
 *
 * @module-tag nightly
 */
import { Client, type Intention } from "@rollcall/client";
import { expect, test } from "vitest";
import { systemRuntime } from "../../../client/src/runtime.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { readTopology } from "../../../ui/src/mesh/read-topology.ts";
import { decisionText, type Edge } from "../../../ui/src/mesh/topology.ts";
import { IS_FULL_SIZE } from "../harness/index.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const MESHES_PER_POLICY = IS_FULL_SIZE ? 50 : 4;
const DENYING =
  'acl { enabled = true, default_policy = "deny", tokens { master = "root", default = "root" } }';
const JWT = { Providers: [{ Name: "idp" }] };
const JWKS = Buffer.from('{"keys":[]}').toString("base64");

function clientOf(agent: SimAgent): Client {
  const fetch = async (url: string, { method = "GET", body }: RequestInit): Promise<Response> => {
    const path = url.slice(url.indexOf("/v1/"));
    const sending = agent.send({ method, path, ...(typeof body === "string" ? { body } : {}) });
    const { status, headers, body: text } = await agent.platform.clock.until(sending);
    return new Response(Buffer.from(text, "latin1"), {
      status,
      headers: Object.fromEntries(headers),
    });
  };
  return new Client({ address: "http://agent", token: "", runtime: { ...systemRuntime, fetch } });
}

/**
 * Registers five services and an ingress gateway, and writes their intentions. Returns their names,
 * and `source destination` of each upstream.
 */
async function writeMesh(api: Client, random: SimRandom, prefix: string) {
  const names = ["a", "b", "c", "d", "e"].map((letter) => prefix + letter);
  const gateway = `${prefix}gateway`;
  const some = (all: readonly string[]): string[] => all.filter(() => random.chance(0.4));
  const register = (Service: object) =>
    api.call("PUT /v1/catalog/register", { body: { Node: "mesh", Address: "10.0.0.1", Service } });
  const registered: string[] = [];
  for (const name of names) {
    const called = some(names.filter((other) => other !== name));
    registered.push(...called.map((other) => `${name} ${other}`));
    // Namesakes, which are not the local service.
    const others = [{ DestinationPeer: "east" }, { DestinationType: "prepared_query" }].flatMap(
      (kind) => some(names.slice(0, 2)).map((DestinationName) => ({ DestinationName, ...kind })),
    );
    const Upstreams = [...called.map((DestinationName) => ({ DestinationName })), ...others].map(
      (one, at) => ({ ...one, LocalBindPort: 1000 + at }),
    );
    await register({ Service: name, Port: 80 });
    await register({
      Kind: "connect-proxy",
      Service: `${name}-proxy`,
      Port: 81,
      Proxy: { DestinationServiceName: name, Upstreams },
    });
  }
  const Services = [{ Name: `${prefix}a` }];
  registered.push(`${gateway} ${prefix}a`);
  await register({ Kind: "ingress-gateway", Service: gateway, Port: 82 });
  await api.config.set({
    Kind: "ingress-gateway",
    Name: gateway,
    Listeners: [{ Port: 8080, Protocol: "http", Services }],
  });
  const Kind = "service-intentions";
  await api.config.delete(Kind, "*");
  for (const Name of [...names, "*"]) {
    const source = (name: string, Peer = "") => ({
      Name: name,
      Peer,
      ...(Name !== "*" && random.chance(0.25)
        ? {
            Permissions: [
              { Action: random.chance(0.5) ? "allow" : "deny", HTTP: { PathPrefix: "/v1" } },
            ],
          }
        : { Action: random.chance(0.5) ? "allow" : "deny" }),
    });
    const Sources = [
      ...some([...names, gateway, "*"]).map((name) =>
        source(random.chance(0.1) ? name.toUpperCase() : name),
      ),
      ...some([`${prefix}b`, "*"]).map((name) => source(name, "east")),
    ];
    const extra = Name !== "*" && random.chance(0.15) ? { JWT } : {};
    if (Sources.length > 0 && random.chance(0.8)) {
      await api.config.set({ Kind, Name, Sources, ...extra });
    }
  }
  return { names: [...names, gateway], registered };
}

/** Returns the verdict and the deciding intention according to the agent. */
async function authorize(
  api: Client,
  domain: string,
  source: string,
  Target: string,
): Promise<string> {
  const ClientCertURI = `spiffe://${domain}/ns/default/dc/dc1/svc/${source === "*" ? "other" : source}`;
  const { value } = await api.call("POST /v1/agent/connect/authorize", {
    body: { Target, ClientCertURI },
  });
  const [, from, to] = /intention: \S*?([^/\s]+) => \S*?([^/\s]+) /.exec(value.Reason) ?? [];
  const rule = from === undefined ? "default" : `${from} ${to}`.toLowerCase();
  if (value.Authorized) return `allowed ${rule}`;
  if (value.Reason.startsWith("Matched L7")) return `per request ${rule}`;
  if (!value.Reason.includes("JWT needs Envoy")) return `denied ${rule}`;
  // The endpoint refuses every connection to a service that needs a JWT, and Envoy only those that
  // an intention denies.
  const entry = await api.config.get("service-intentions", Target);
  const isDenied = entry?.Sources?.some(
    ({ Name, Peer, Action }) => !Peer && Name === from && Action === "deny",
  );
  return `${isDenied ? "denied" : "per request"} ${rule}`;
}

const ruleOf = (one: Intention | undefined): string =>
  one === undefined ? "default" : `${one.SourceName} ${one.DestinationName}`.toLowerCase();
const pairsOf = (edges: readonly Edge[]): readonly string[] =>
  edges
    .flatMap(({ connection, isRegistered }) =>
      connection && isRegistered ? `${connection.source} ${connection.destination}` : [],
    )
    .toSorted();

test.each([
  "",
  'default_intention_policy = "deny"',
  DENYING,
  `${DENYING} default_intention_policy = "allow"`,
])("each edge has the verdict of the agent, with the configuration '%s'", async (hcl) => {
  await using agent = await startTestAgent(hcl);
  const api = clientOf(agent);
  await api.config.set({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
  await api.config.set({ Kind: "jwt-provider", Name: "idp", JSONWebKeySet: { Local: { JWKS } } });
  const { TrustDomain } = (await api.call("GET /v1/connect/ca/roots", {})).value;
  const seen = new Set<string>();
  for (let seed = 0; seed < MESHES_PER_POLICY; seed += 1) {
    const { names, registered } = await writeMesh(api, new SimRandom(`${hcl} ${seed}`), `m${seed}`);
    const [downstreams, upstreams]: [Edge[], Edge[]] = [[], []];
    for (const service of names) {
      const topology = await readTopology(api, {}, { service, dc: "dc1" });
      downstreams.push(...topology.downstreams);
      upstreams.push(...topology.upstreams);
    }
    expect([pairsOf(downstreams), pairsOf(upstreams)]).toEqual([
      registered.toSorted(),
      registered.toSorted(),
    ]);
    for (const edge of [...downstreams, ...upstreams]) {
      const { connection, verdict, intention } = edge;
      expect(decisionText(edge)).not.toContain("undefined");
      // The endpoint knows only the services of its own cluster.
      if (connection === undefined || connection.peer) continue;
      const { source, destination } = connection;
      expect(`${verdict} ${ruleOf(intention)}`, `mesh ${seed}: ${source} to ${destination}`).toBe(
        await authorize(api, TrustDomain, source, destination),
      );
      seen.add(verdict ?? "");
    }
    await api.call("PUT /v1/catalog/deregister", { body: { Node: "mesh" } });
  }
  expect([...seen].toSorted()).toEqual(["allowed", "denied", "per request"]);
});
