import { expect, test } from "vitest";
import {
  SYSTEM_METADATA,
  ZERO_PROXY,
  type NodeService,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { registration } from "../../endpoints/testkit.ts";
import { Store } from "../store.ts";
import { systemMetadataCommand } from "../system-metadata-write.ts";

function catalog({ isEnabled = true } = {}) {
  const store = new Store();
  const apply = (command: Parameters<Store["apply"]>[1]) =>
    store.apply(store.lastIndex + 1, command);
  for (const key of isEnabled
    ? [SYSTEM_METADATA.virtualIps, SYSTEM_METADATA.gatewayVirtualIps]
    : []) {
    apply(systemMetadataCommand(key, "true"));
  }
  const tagsOf = (id: string) => store.view().service("n", id)?.Service.TaggedAddresses;
  const register = (ID: string, service: Partial<NodeService> = {}, PeerName = "") => {
    const body = registration("n", { service: { ID, Service: ID, Port: 80, ...service } });
    apply({ type: "Register", body: { ...body, PeerName } });
    return tagsOf(ID);
  };
  const entry = (Op: string, Entry: OpaqueRecord) =>
    apply({ type: "ConfigEntry", body: { Datacenter: "", Op, Entry } });
  return {
    apply,
    register,
    entry,
    tagsOf,
    link: (...names: string[]) =>
      entry("upsert", {
        Kind: "terminating-gateway",
        Name: "g",
        Services: names.map((Name) => ({ Name })),
      }),
    deregister: (ServiceID: string) =>
      apply({ type: "Deregister", body: { Datacenter: "", Node: "n", ServiceID, CheckID: "" } }),
    addressOf: (name: string) => store.view().virtualIp(name)?.address,
    manualOf: (name: string) => store.view().virtualIp(name)?.manual,
  };
}

const NATIVE = { Connect: { Native: true } };
const proxyOf = (DestinationServiceName: string) => ({
  Kind: "connect-proxy",
  Proxy: { ...ZERO_PROXY, DestinationServiceName },
});

test("counts from 240.0.0.1, and replaces an address that the caller gave", () => {
  const { register } = catalog();
  const TaggedAddresses = { "consul-virtual": { Address: "240.9.9.9", Port: 1 } };
  expect([
    register("a-proxy", proxyOf("a")),
    register("b", { ...NATIVE, TaggedAddresses }),
    register("A", NATIVE),
    register("plain"),
  ]).toEqual([
    ...[1, 2, 1].map((last) => ({ "consul-virtual": { Address: `240.0.0.${last}`, Port: 80 } })),
    null,
  ]);
});

test("assigns nothing until the leader has enabled virtual IPs", () => {
  expect(catalog({ isEnabled: false }).register("a", NATIVE)).toBeNull();
});

test("gives an imported service an address of its own", () => {
  const { register, addressOf } = catalog();
  register("a", NATIVE, "peer");
  expect(addressOf("a")).toBeUndefined();
  register("a", NATIVE);
  expect(addressOf("a")).toBe("240.0.0.2");
});

test("uses only the address that was freed last again", () => {
  const { register, deregister, addressOf } = catalog();
  for (const name of ["a", "b"]) register(name, NATIVE);
  for (const name of ["a", "b"]) deregister(name);
  for (const name of ["c", "d"]) register(name, NATIVE);
  expect(["a", "c", "d"].map(addressOf)).toEqual([undefined, "240.0.0.2", "240.0.0.3"]);
});

test("keeps an address until the last instance and the last config entry are gone", () => {
  const { register, deregister, entry, addressOf } = catalog();
  const defaults = { Kind: "service-defaults", Name: "a" };
  entry("upsert", defaults);
  register("a");
  deregister("a");
  expect(addressOf("a")).toBe("240.0.0.1");
  entry("delete", defaults);
  expect(addressOf("a")).toBeUndefined();
});

test("the instances of a terminating gateway follow its entry", () => {
  const { register, link, tagsOf, addressOf } = catalog();
  link("a");
  register("g", { Kind: "terminating-gateway" });
  expect(tagsOf("g")).toEqual({ "consul-virtual:a": { Address: "240.0.0.1", Port: 0 } });
  link("b");
  expect(tagsOf("g")).toEqual({ "consul-virtual:b": { Address: "240.0.0.2", Port: 0 } });
  expect(addressOf("a")).toBe("240.0.0.1");
});

test("frees the address of a service that a terminating gateway without instances no longer links", () => {
  const { link, addressOf } = catalog();
  link("a");
  link("b");
  expect(addressOf("a")).toBeUndefined();
});

test.each(["a", "*"])("keeps the address of a service that a gateway links as %s", (linked) => {
  const { register, deregister, link, addressOf } = catalog();
  register("a-proxy", proxyOf("a"));
  link(linked);
  register("a");
  deregister("a");
  expect(addressOf("a")).toBe("240.0.0.1");
});

test.each<[title: string, name: string, instance: Partial<NodeService>]>([
  ["a service in the mesh", "a", NATIVE],
  ["a gateway", "a", { Kind: "mesh-gateway" }],
  ["the service of the servers", "consul", {}],
])(
  "frees the address of %s, which the wildcard of a gateway does not include",
  (_, name, instance) => {
    const { register, deregister, link, addressOf } = catalog();
    register("proxy", proxyOf(name));
    link("*");
    register(name, instance);
    expect(addressOf(name)).toBe("240.0.0.1");
    deregister(name);
    expect(addressOf(name)).toBeUndefined();
  },
);

test("moves a manual address to the service that gets it", () => {
  const { apply, register, manualOf } = catalog();
  const nameOf = (Name: string) => ({ Peer: "", ServiceName: { Name } });
  const assign = (name: string, ManualIPs: string[]) =>
    apply({
      type: "UpdateVirtualIP",
      body: { Service: nameOf(name), IP: null, ManualIPs, CreateIndex: 0, ModifyIndex: 0 },
    });
  for (const name of ["a", "b"]) register(name, NATIVE);
  assign("a", ["10.0.0.1", "10.0.0.2"]);
  expect(assign("unknown", ["10.0.0.1"])).toMatchObject({ value: { Found: false } });
  expect(assign("b", ["10.0.0.2"])).toMatchObject({ value: { UnassignedFrom: [nameOf("a")] } });
  expect(["a", "b"].map(manualOf)).toEqual([["10.0.0.1"], ["10.0.0.2"]]);
});
