/** An agent whose servers run Consul 1.16.4. Their replies are recorded. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { sidecarOf, upstreamTo } from "../../mesh/xds/testkit.ts";
import {
  fakeAgent,
  META,
  recordingLogger,
  startTestServer,
  type LoggedLine,
} from "../../http/testkit.ts";
import {
  CaRoots,
  DEFAULT_SERVICE,
  DiscoveryTarget,
  zeroValue,
  type NodeService,
} from "../../model/index.ts";
import { any, codecOf, MsgpackReader, type AnyValue } from "../../encoding/msgpack/index.ts";
import { pause, type Clock } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { type Delegate, type MethodName, type Methods } from "../../rpc/index.ts";
import { METHODS } from "../../rpc/methods/table.ts";
import { agentWith, SETTLE_MS } from "../mesh/testkit.ts";
import { withRestrictionLog } from "./unsupported-restrictions.ts";

/** Bodies of replies in base64, by method and name. */
const RECORDED = JSON.parse(
  readFileSync(
    new URL("../../rpc/testdata/consul-1.16-restrictions.json", import.meta.url),
    "utf8",
  ),
) as Readonly<Record<string, string>>;
const recorded = (key: string): Uint8Array | undefined =>
  RECORDED[key] === undefined ? undefined : Buffer.from(RECORDED[key], "base64");

function decode<M extends MethodName>(method: M, bytes: Uint8Array | undefined) {
  const { reply } = METHODS[method];
  const wire = reply.codec.read(new MsgpackReader(bytes ?? new Uint8Array()));
  return reply.fromWire?.(wire, {} as never) as Methods[M]["reply"];
}

/** Replaces the replies for which there is a recording. */
const withRecordings = (delegate: Delegate, clock: () => Clock): Delegate => ({
  call: async (method, args, options) => {
    const { Name, Names, MinQueryIndex } = args as Record<string, unknown>;
    const bytes = recorded(`${method} ${String(Name ?? Names)}`);
    if (bytes === undefined) return delegate.call(method, args, options);
    if (MinQueryIndex !== 0 && options?.signal) await pause(clock(), 60_000, options.signal);
    return decode(method, bytes);
  },
});

/** Returns the resources that the proxy's Envoy receives. */
async function configure(proxy: NodeService) {
  using agent: Awaited<ReturnType<typeof agentWith>> = await agentWith(proxy, undefined, (inner) =>
    withRecordings(inner, () => agent.clock),
  );
  agent.state.markConfigured(proxy.ID);
  agent.connect();
  await agent.clock.run(SETTLE_MS);
  expect(agent.received).toHaveLength(1);
  const textOf = (type: "extension" | "endpoints" | "listener"): string =>
    [...(agent.received[0]?.[type].values() ?? [])]
      .map(({ bytes }) => Buffer.from(bytes).toString("latin1"))
      .join();
  return {
    /** The sources that a rule of the filter admits; `*` for all that no intention names. */
    admitted: [
      ...new Set(
        textOf("extension")
          .split("intention-")
          .slice(1)
          .map((rule) => /\(\?i:([a-z]+|\[)/.exec(rule)?.[1]?.replace("[", "*")),
      ),
    ],
    endpoints: textOf("endpoints"),
    filters: textOf("extension") + textOf("listener"),
    listeners: [...(agent.received[0]?.listener.keys() ?? [])].map((name) => name.split(":")[0]),
  };
}
const sidecar = (service: string, ...upstreams: readonly string[]): NodeService =>
  sidecarOf(
    service,
    {
      Config: { protocol: "http" },
      Upstreams: upstreams.map((name, i) => upstreamTo(name, 9000 + i)),
    },
    { Port: 21_000 },
  );

describe("Envoy", () => {
  test.each([
    ["intentions for services of a peer", "peer", ["web"]],
    ["a required extension that Rollcall has", "extension", ["pay", "*"]],
  ])("admits only the unrestricted sources of a service with %s", async (_, service, sources) => {
    expect((await configure(sidecar(service))).admitted).toEqual(sources);
  });

  test.each([
    ["jwt", "jwt_payload_"],
    ["permission", "jwt_payload_"],
    ["extension", "envoy.filters.http.lua"],
    ["authz", "envoy.filters.http.ext_authz"],
  ])("applies the restriction of the service %s", async (service, text) => {
    expect((await configure(sidecar(service))).filters).toContain(text);
  });

  test("does not reach the local service in place of that of a peer", async () => {
    expect((await configure(sidecar("web", "api"))).endpoints).toContain("10.0.0.1");
    expect((await configure(sidecar("web", "db"))).endpoints).not.toContain("10.0.0.1");
  });

  test.each([
    ["plain", 1],
    ["sds", 1],
  ])("of the ingress gateway %s has %i listeners", async (Service, count) => {
    const gateway = { ...DEFAULT_SERVICE, Kind: "ingress-gateway", ID: Service, Service };
    expect((await configure(gateway)).listeners).toHaveLength(count);
  });
});

describe("/v1/agent/connect/authorize", () => {
  async function authorize(source: string, bytes: Uint8Array | undefined) {
    const platform = simPlatform({ seed: 1 });
    const value = { ...zeroValue(CaRoots), TrustDomain: "t.consul" };
    const reply = decode("Intention.Match", bytes);
    await using server = await startTestServer({
      platform,
      agent: fakeAgent({ caRoots: async () => ({ value, meta: META, ageMs: 0 }) }),
      handlers: { "Intention.Match": () => reply },
    });
    const body = JSON.stringify({
      Target: reply.value.Matches[0]?.[0]?.DestinationName ?? "other",
      ClientCertURI: `spiffe://t.consul/ns/default/dc/dc1/svc/${source}`,
    });
    const response = await server.send({
      method: "POST",
      path: "/v1/agent/connect/authorize",
      body,
    });
    return JSON.parse(response.body) as unknown;
  }

  test.each([
    ["pay", "jwt", false, "because JWT needs Envoy"],
    ["pay", "peer", false, "default/* => default/peer (Precedence: 8, Action: DENY)"],
    ["web", "peer", true, "default/web => default/peer (Precedence: 9, Action: ALLOW)"],
    ["pay", "extension", true, "default/pay => default/extension (Precedence: 9, Action: ALLOW)"],
  ])("decides about %s => %s", async (source, target, Authorized, reason) => {
    expect(await authorize(source, recorded(`Intention.Match ${target}`))).toEqual({
      Authorized,
      Reason: expect.stringContaining(reason) as string,
    });
  });

  /** Returns the reply with the intention that allows `pay`, and with further fields. */
  function withFields(fields: Readonly<Record<string, AnyValue>>): Uint8Array {
    const codec = codecOf(any);
    const reply = codec.decode(recorded("Intention.Match extension") ?? new Uint8Array());
    const [[intention]] = (reply as unknown as { readonly Matches: [[object]] }).Matches;
    return codec.encode({ Matches: [[{ ...intention, ...fields }]] });
  }

  test.each<[Readonly<Record<string, AnyValue>>, boolean, string]>([
    [{ Future: { Limit: 1n } }, false, "Future is not"],
    [{ Permissions: [{ HTTP: { Header: [{ Future: true }] } }] }, false, "Future is not"],
    [{ SourceSamenessGroup: "g" }, false, "SourceSamenessGroup is not"],
    [{ Future: { Limit: 0n, List: [] }, SourcePartition: "default" }, true, "Matched"],
    [{ SourcePartition: "other" }, true, "Default behavior"],
    [{ SourceNS: "other" }, true, "Default behavior"],
  ])("decides about an intention with %o", async (fields, Authorized, reason) => {
    expect(await authorize("pay", withFields(fields))).toEqual({
      Authorized,
      Reason: expect.stringContaining(reason) as string,
    });
  });
});

test("reads the settings of local upstreams from the list of Consul 1.16", () => {
  const method = "ConfigEntry.ResolveServiceConfig";
  const { UpstreamConfigs } = decode(method, recorded(`${method} extension`)).value;
  const db = UpstreamConfigs?.find(
    ({ Upstream }) => Upstream.ServiceName.Name === "db" && Upstream.Peer === "",
  );
  expect(db?.Config).toMatchObject({ connect_timeout_ms: 200n });
});

test("logs each restriction once a minute", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const lines: LoggedLine[] = [];
  const target = { ...zeroValue(DiscoveryTarget), ID: "db.default.east.dc1", Partition: "east" };
  const servers = { call: async () => ({ value: { Chain: { Targets: { target } } } }) };
  const delegate = withRestrictionLog(servers, clock, recordingLogger(lines));
  for (const Name of ["db", "db"]) await delegate.call("DiscoveryChain.Get", { Name } as never);
  expect(lines.map(({ fields }) => Object.values(fields).join(": "))).toEqual([
    "upstream db.default.east.dc1: Partition or Namespace",
  ]);
});
