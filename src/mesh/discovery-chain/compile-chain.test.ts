/** Replays discovery chains that were recorded from Consul. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseDuration } from "../../encoding/go/index.ts";
import { DiscoveryChain, jsonEncoder } from "../../model/index.ts";
import { decodeConfigEntry } from "../config-entries/index.ts";
import { EntryList } from "../config-entries/testkit.ts";
import { compileDiscoveryChain } from "./compile-chain.ts";
import type { FindEntry } from "./entry-lookup.ts";

interface Recording {
  readonly title: string;
  readonly entries: readonly object[];
  readonly requests: readonly {
    readonly path: string;
    readonly body?: {
      readonly OverrideProtocol?: string;
      readonly OverrideConnectTimeout?: string;
      readonly OverrideMeshGateway?: { readonly Mode: string };
    };
    readonly status: number;
    readonly response: { readonly Chain: { readonly CustomizationHash?: string } };
  }[];
}

/** The responses of Consul 1.16.4, without the virtual IPs, which the state store adds. */
const directory = new URL("../testdata/chains/", import.meta.url);
const recordings = readdirSync(directory).map(
  (name) => JSON.parse(readFileSync(new URL(name, directory), "utf8")) as Recording,
);
const encode = jsonEncoder(DiscoveryChain);

test.each(recordings)("$title", ({ entries: written, requests }) => {
  const entries = new EntryList();
  for (const entry of written) expect(entries.put(entry)).toEqual({ status: 200, body: "true" });
  const hashes: string[] = [];
  for (const { path, body, response } of requests) {
    const url = new URL(path, "http://consul");
    const overrides = {
      protocol: body?.OverrideProtocol ?? "",
      connectTimeout: parseDuration(body?.OverrideConnectTimeout ?? "0") ?? 0,
      meshGatewayMode: body?.OverrideMeshGateway?.Mode ?? "",
    };
    const request = {
      service: url.pathname.split("/").at(-1) ?? "",
      datacenter: url.searchParams.get("compile-dc") ?? "dc1",
      trustDomain: "{{trust-domain}}",
      overrides,
    };
    const chain = compileDiscoveryChain(request, entries.find);
    const { CustomizationHash = "", ...expected } = response.Chain;
    expect(chain.CustomizationHash !== "").toBe(CustomizationHash !== "");
    if (chain.CustomizationHash !== "") hashes.push(chain.CustomizationHash);
    expect(JSON.parse(encode({ ...chain, CustomizationHash: "" }))).toEqual(expected);
  }
  expect(new Set(hashes).size).toBe(hashes.length);
});

test("a nested split has the header changes of both splitters; its own take precedence", () => {
  const entries = new EntryList();
  const split = (Name: string, Service: string, RequestHeaders: object) =>
    entries.put({
      Kind: "service-splitter",
      Name,
      Splits: [{ Weight: 100, Service, RequestHeaders }],
    });
  entries.put({ Kind: "service-defaults", Name: "c", Protocol: "http" });
  split("b", "c", { Set: { both: "inner" }, Remove: ["x"] });
  split("a", "b", { Set: { both: "outer", outer: "1" }, Remove: ["y"] });
  const request = { service: "a", datacenter: "dc1", trustDomain: "" };
  const { Nodes, StartNode } = compileDiscoveryChain(request, entries.find);
  expect(Nodes?.[StartNode]?.Splits?.[0]?.Definition?.RequestHeaders).toEqual({
    Add: {},
    Set: { both: "inner", outer: "1" },
    Remove: ["y", "x"],
  });
});

test("an override that disables a splitter changes the hash, even with the service's own protocol", () => {
  const entries = new EntryList();
  entries.put({ Kind: "service-defaults", Name: "b", Protocol: "http" });
  entries.put({ Kind: "service-splitter", Name: "a", Splits: [{ Weight: 100, Service: "b" }] });
  const request = { service: "a", datacenter: "dc1", trustDomain: "" };
  const chain = compileDiscoveryChain({ ...request, overrides: { protocol: "tcp" } }, entries.find);
  expect(chain.CustomizationHash).not.toBe("");
});

test.each([
  ["multiply", 20, ["a", "b"]],
  ["are nested thousands of times", 5000, ["a"]],
])("refuses splitters that %s", (_, depth, sides) => {
  const NO_HEADERS = { ServiceSubset: "", RequestHeaders: null, ResponseHeaders: null };
  const find = (kind: string, Name: string) => {
    const level = Number.parseInt(Name, 10);
    if (kind !== "service-splitter" || level === 0) return undefined;
    const Splits = sides.map((side) => ({ Weight: 50, Service: level - 1 + side, ...NO_HEADERS }));
    return { Name, Splits };
  };
  const withHttp = (kind: string, name: string) =>
    kind === "proxy-defaults"
      ? decodeConfigEntry(JSON.stringify({ Kind: kind, Config: { protocol: "http" } }))
      : find(kind, name);
  const request = { service: `${depth}a`, datacenter: "dc1", trustDomain: "t" };
  expect(() => compileDiscoveryChain(request, withHttp as FindEntry)).toThrow(
    "limit: discovery_chain_size",
  );
});
