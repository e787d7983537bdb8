import { expect, test, vi } from "vitest";
import {
  DEFAULT_SERVICE,
  virtualIpFor,
  virtualIpOf,
  ZERO_PROXY,
  type NodeService,
} from "../../model/index.ts";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import { ReadView } from "../state/index.ts";
import { endpointsUnderTest } from "./testkit.ts";
import { missingVirtualIps } from "./virtual-ip.ts";

const proxyOf = (name: string, ID: string, address?: string): NodeService => ({
  ...DEFAULT_SERVICE,
  Kind: "connect-proxy",
  ID,
  Service: "proxy",
  Port: 21_000,
  TaggedAddresses:
    address === undefined ? null : { "consul-virtual": { Address: address, Port: 1 } },
  Proxy: { ...ZERO_PROXY, DestinationServiceName: name },
});

function catalog() {
  const { delegate, store, apply } = endpointsUnderTest();
  const request = (Service: NodeService) => ({
    Datacenter: "dc1",
    ID: "",
    Node: "n",
    Address: "10.0.0.1",
    TaggedAddresses: null,
    NodeMeta: null,
    Locality: null,
    Service,
    Check: null,
    Checks: null,
    SkipNodeUpdate: false,
  });
  const addressOf = (id: string): string | undefined =>
    virtualIpOf(store.view().service("n", id)?.Service ?? DEFAULT_SERVICE);
  const register = async (service: NodeService): Promise<string | undefined> => {
    await delegate.call("Catalog.Register", request(service));
    return addressOf(service.ID);
  };
  /** Writes like a leader that assigns no addresses. */
  const write = (service: NodeService) => apply({ type: "Register", body: request(service) });
  return { delegate, store, apply, addressOf, register, write };
}

test("all instances of a service in the mesh have one address; other services have none", async () => {
  const { register } = catalog();
  const address = await register(proxyOf("web", "1"));
  expect(address).toMatch(/^2[45]\d\./);
  expect(await register(proxyOf("WEB", "2"))).toBe(address);
  expect(
    await register({ ...DEFAULT_SERVICE, ID: "3", Service: "web", Connect: { Native: true } }),
  ).toBe(address);
  expect(await register({ ...DEFAULT_SERVICE, ID: "4", Service: "web" })).toBeUndefined();
  expect(await register(proxyOf("db", "5"))).not.toBe(address);
});

test("a service keeps its second address after the owner of its first one is gone", async () => {
  const first = await catalog().register(proxyOf("web", "1"));
  const { delegate, register, write } = catalog();
  write(proxyOf("other", "0", first));
  const second = await register(proxyOf("web", "1"));
  expect(second).not.toBe(first);
  await delegate.call("Catalog.Deregister", {
    Datacenter: "dc1",
    Node: "n",
    ServiceID: "0",
    CheckID: "",
  });
  expect(await register(proxyOf("web", "2"))).toBe(second);
});

test("a registration or transaction cannot choose the address of another service", async () => {
  const { delegate, register, addressOf } = catalog();
  const ofWeb = await register(proxyOf("web", "1"));
  const own = await register(proxyOf("other", "2", ofWeb));
  expect(own).not.toBe(ofWeb);
  const Service = { Verb: "set", Node: "n", Service: proxyOf("other", "3", ofWeb) } as const;
  const Ops = [{ KV: null, Node: null, Service, Check: null, Intention: null }];
  await delegate.call("Txn.Apply", { Datacenter: "dc1", Ops });
  expect(addressOf("3")).toBe(own);
});

test("adds the addresses of instances that Consul has written", async () => {
  const { store, apply, write, addressOf } = catalog();
  write(proxyOf("web", "1"));
  for (const command of missingVirtualIps(store, "dc1")) apply(command);
  expect(addressOf("1")).toBe(await catalog().register(proxyOf("web", "1")));
  expect([...missingVirtualIps(store, "dc1")]).toEqual([]);
});

async function catalogWithGateway() {
  const all = catalog();
  const Services = [{ Name: "Web" }, { Name: "*" }];
  const Entry = decodeConfigEntry(
    JSON.stringify({ Kind: "terminating-gateway", Name: "exit", Services }),
  );
  await all.delegate.call("ConfigEntry.Apply", { Datacenter: "dc1", Op: "upsert", Entry });
  const stored = (): NodeService =>
    all.store.view().service("n", "exit")?.Service ?? DEFAULT_SERVICE;
  return { ...all, stored };
}
const gatewayWith = (tag: string, Address = ""): NodeService => ({
  ...DEFAULT_SERVICE,
  Kind: "terminating-gateway",
  ID: "exit",
  Service: "exit",
  Port: 8443,
  TaggedAddresses: { [tag]: { Address, Port: 0 } },
});

test("a terminating gateway has the addresses of the services that its entry names, and no others", async () => {
  const { register, stored } = await catalogWithGateway();
  await register(gatewayWith("consul-virtual:db", "240.0.0.1"));
  expect(Object.keys(stored().TaggedAddresses ?? {})).toEqual(["consul-virtual:web"]);
  expect(await register(proxyOf("web", "1"))).toBe(virtualIpFor("web", stored()));
});

test("a proxy does not get an address that a gateway has for another service", async () => {
  const first = await catalog().register(proxyOf("db", "1"));
  const { register, write, stored } = await catalogWithGateway();
  write(gatewayWith("consul-virtual:web", first));
  expect(await register(proxyOf("db", "1"))).not.toBe(first);
  await register(gatewayWith("lan", "10.0.0.1"));
  expect(virtualIpFor("web", stored())).toBe(first);
});

test("a transaction with many proxies of a service reads its instances once", async () => {
  const { delegate, register, addressOf } = catalog();
  const address = await register(proxyOf("web", "first"));
  const Ops = Array.from({ length: 100 }, (_, at) => {
    const Service = { Verb: "set", Node: "n", Service: proxyOf("web", `${at}`) } as const;
    return { KV: null, Node: null, Service, Check: null, Intention: null };
  });
  using reads = vi.spyOn(ReadView.prototype, "instancesAt");
  await delegate.call("Txn.Apply", { Datacenter: "dc1", Ops });
  expect(reads).toHaveBeenCalledOnce();
  expect(addressOf("99")).toBe(address);
});
