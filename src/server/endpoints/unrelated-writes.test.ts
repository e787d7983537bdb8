/** Counts the work that a write causes for the queries of other records. */
import { expect, test, vi } from "vitest";
import { decodeConfigEntry, normalizeConfigEntry } from "../../mesh/config-entries/index.ts";
import { SYSTEM_METADATA, ZERO_PROXY, type Command } from "../../model/index.ts";
import type { Answer, MethodName } from "../../rpc/index.ts";
import {
  configEntryCommand,
  finishMigrationCommand,
  systemMetadataCommand,
} from "../state/index.ts";
import type { CaContext } from "./handler.ts";
import { InstanceJoin } from "./instance-join.ts";
import { endpointsUnderTest, query, register } from "./testkit.ts";

const entry = (Kind: string, Name: string, fields: object): Command => {
  const decoded = decodeConfigEntry(JSON.stringify({ Kind, Name, ...fields }));
  return configEntryCommand("upsert", normalizeConfigEntry(decoded));
};

/** The writes that concern one service. Each version differs from the previous one. */
function writesOf(name: string, version: number): Record<string, Command> {
  const Meta = { version: String(version) };
  const instance = (ID: string, fields: object) =>
    register(name, { service: { ID, Service: ID, Meta, ...fields } });
  const check = (ServiceID: string) =>
    register(name, { checks: [{ CheckID: `of ${ServiceID}`, ServiceID, Output: Meta.version }] });
  const Proxy = { ...ZERO_PROXY, DestinationServiceName: name };
  const Coord = { Vec: [version, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0 };
  return {
    instance: instance(name, { Address: `${name}.example` }),
    proxy: instance(`${name}-proxy`, { Kind: "connect-proxy", Proxy }),
    ingress: instance(`${name}-in`, { Kind: "ingress-gateway" }),
    egress: instance(`${name}-out`, { Kind: "terminating-gateway" }),
    "instance check": check(name),
    "proxy check": check(`${name}-proxy`),
    "node check": check(""),
    coordinate: { type: "CoordinateBatchUpdate", body: [{ Node: name, Segment: "", Coord }] },
    defaults: entry("service-defaults", name, { Meta }),
    resolver: entry("service-resolver", name, { Meta }),
    intentions: entry("service-intentions", name, {
      Meta,
      Sources: [{ Name: `${name}-client`, Action: "allow" }],
    }),
    "ingress entry": entry("ingress-gateway", `${name}-in`, {
      Meta,
      Listeners: [{ Port: 80, Services: [{ Name: name }] }],
    }),
    "egress entry": entry("terminating-gateway", `${name}-out`, {
      Meta,
      Services: [{ Name: name }],
    }),
  };
}

const WEB = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, Status: "any" };
const MODE = { Mode: "" };
const CA = { created: () => Promise.resolve() } as CaContext;

function startServer() {
  const server = endpointsUnderTest(1, undefined, undefined, () => CA);
  server.apply(finishMigrationCommand());
  server.apply(systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  for (const name of ["web", "other"]) {
    Object.values(writesOf(name, 0)).forEach((one) => server.apply(one));
  }
  return server;
}

const CONNECT = ["proxy", "egress", "proxy check", "node check", "egress entry"];

// oxfmt-ignore
test.each<[MethodName, object, string[]]>([
  ["Health.ConnectNodes", WEB, CONNECT],
  ["Catalog.ConnectNodes", WEB, CONNECT],
  ["Health.IngressNodes", WEB, ["ingress", "node check", "ingress entry"]],
  ["Health.ServiceNodes", { ...WEB, Near: "web" }, ["instance", "instance check", "node check", "coordinate"]],
  ["Health.ServiceNodes", { ...WEB, ServiceName: "web-proxy", MergeCentralConfig: true }, ["proxy", "proxy check", "node check", "defaults"]],
  ["Catalog.ServiceNodes", { ...WEB, ServiceAddress: "web.example" }, ["instance"]],
  ["Catalog.GatewayServices", { ServiceName: "web-in" }, ["ingress entry"]],
  ["Catalog.GatewayServices", { ServiceName: "web-out" }, ["instance", "egress entry"]],
  ["Internal.ServiceGateways", { ServiceName: "web", ServiceKind: "terminating-gateway" }, ["egress", "node check", "egress entry"]],
  ["Internal.GatewayServiceDump", { ServiceName: "web-in" }, ["instance", "instance check", "node check", "ingress entry"]],
  ["Internal.PeeredUpstreams", {}, []],
  ["Coordinate.Node", { Node: "web" }, ["coordinate"]],
  ["ConfigEntry.Get", { Kind: "service-intentions", Name: "web" }, ["intentions"]],
  ["ConfigEntry.List", { Kind: "service-router" }, []],
  ["ConfigEntry.ResolveServiceConfig", { Name: "web", ...MODE, MeshGateway: MODE, UpstreamServiceNames: [] }, ["defaults"]],
  ["DiscoveryChain.Get", { Name: "web", OverrideProtocol: "", OverrideConnectTimeout: 0, OverrideMeshGateway: MODE }, ["defaults", "resolver"]],
  ["Intention.Match", { By: "destination", Names: ["web"] }, ["intentions"]],
  ["Intention.Match", { By: "source", Names: ["web-client"] }, ["intentions"]],
])("a blocking %s of %j is evaluated only for its own records", async (method, args, expected) => {
  const { apply, delegate, platform, store } = startServer();
  const read = (MinQueryIndex: number, signal: AbortSignal) =>
    delegate.call(method, query({ ...args, MinQueryIndex }), { signal }) as Promise<Answer<object>>;
  const evaluations = vi.spyOn(store, "addResult");

  const evaluatedFor: string[] = [];
  for (const name of ["other", "new", "web"]) {
    for (const [title, command] of Object.entries(writesOf(name, 1))) {
      const stopping = new AbortController();
      const { meta } = await read(0, stopping.signal);
      read(meta.Index, stopping.signal).catch(() => {});
      await platform.clock.run(1);
      evaluations.mockClear();
      expect(apply(command).kind).toBe("done");
      await platform.clock.run(1);
      if (evaluations.mock.calls.length > 0) evaluatedFor.push(name === "web" ? title : `${name}: ${title}`);
      stopping.abort();
    }
  }
  expect(evaluatedFor).toEqual(expected);
});

test("a check of another service keeps the index of a service's proxies", async () => {
  const { apply, delegate } = startServer();
  const indexAfter = async (command: Command | undefined): Promise<number> => {
    if (command !== undefined) apply(command);
    return (await delegate.call("Health.ConnectNodes", query(WEB) as never)).meta.Index;
  };
  const first = await indexAfter(undefined);
  expect(await indexAfter(writesOf("other", 1)["proxy check"])).toBe(first);
  expect(await indexAfter(writesOf("web", 1)["proxy check"])).toBe(first + 2);
  // The proxy leaves the result, and no remaining instance has its name.
  const Proxy = { ...ZERO_PROXY, DestinationServiceName: "other" };
  const service = { ID: "web-proxy", Service: "web-proxy", Kind: "connect-proxy", Proxy };
  expect(await indexAfter(register("web", { service }))).toBe(first + 3);
});

test.each([10, 100])("a check joins only its own of %i instances again", async (count) => {
  const { apply, delegate } = endpointsUnderTest();
  const write = (node: number, Output: string) =>
    apply(
      register(`n${node}`, {
        service: { ID: "web", Service: "web" },
        checks: [{ CheckID: "c", ServiceID: "web", Output }],
      }),
    );
  const read = () => delegate.call("Health.ServiceNodes", query(WEB) as never);
  for (let node = 0; node < count; node += 1) write(node, "old");
  await read();

  using joins = vi.spyOn(InstanceJoin.prototype, "get");
  write(0, "new");
  const { Nodes } = (await read()).value;
  expect(Nodes.map(({ Checks }) => Checks?.[0]?.Output).slice(0, 2)).toEqual(["new", "old"]);
  expect(joins).toHaveBeenCalledTimes(1);
});
