import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import { sidecarOf } from "../../connect/xds/testkit.ts";
import { findMoreTraffic } from "./mesh-traffic.ts";

const allow = (source: object) => ({ Kind: "service-intentions", Sources: [source] });
const exported = (Name: string) => ({ Kind: "exported-services", Services: [{ Name }] });
const LINKED = { Kind: "terminating-gateway", Services: [{ Name: "web" }] };

test.each<readonly [readonly object[], string]>([
  [[allow({ Name: "web" }), LINKED, { Kind: "jwt-provider", ClockSkewSeconds: 30 }], ""],
  [[exported("web")], ""],
  [[allow({ Name: "web", Permissions: [{}] })], "service-intentions e (paths)"],
  [[allow({ Name: "web", Peer: "eu" })], "service-intentions e (peers)"],
  [
    [
      allow({ Name: "*", Action: "allow" }),
      { ...allow({ Name: "web", Action: "deny" }), Name: "*" },
    ],
    "service-intentions e (wildcards)",
  ],
  [[allow({ Name: "Web" })], "service-intentions e (case of names)"],
  [[{ Kind: "jwt-provider", ClockSkewSeconds: 90 }], "jwt-provider e (JWT)"],
  [[{ Kind: "proxy-defaults", Expose: { Checks: true } }], "proxy-defaults e (exposed paths)"],
  [[{ Kind: "service-defaults", Mode: "transparent" }], "service-defaults e (transparent proxies)"],
  [[LINKED, exported("web")], "terminating-gateway e (terminating gateways)"],
  [[{ Kind: "http-route" }], "http-route e (API gateways)"],
  [[exported("db")], "exported-services e (exported services)"],
  [
    [{ Kind: "service-defaults", EnvoyExtensions: [{ Name: "builtin/ext-authz" }] }],
    "service-defaults e (extensions)",
  ],
  [
    [{ Kind: "api-gateway", Listeners: [{ TLS: { MinVersion: "TLSv1_1" } }] }],
    "api-gateway e (TLS of gateways)",
  ],
  [
    [{ Kind: "ingress-gateway", TLS: { TLSMinVersion: "TLSv1_0" }, Listeners: [{}] }],
    "ingress-gateway e (TLS of gateways)",
  ],
  [
    [
      {
        Kind: "ingress-gateway",
        Listeners: [{ Services: [{ Hosts: ["a:1"], TLS: { SDS: {} } }] }],
      },
    ],
    "ingress-gateway e (TLS of gateways)",
  ],
])("finds in %j: %s", (given, expected) => {
  const entries = given.map((entry) => decodeConfigEntry(JSON.stringify({ Name: "e", ...entry })));
  const proxies = [{ service: sidecarOf("web", {}) }];
  const serviceNames = new Set(["web"]);
  expect(findMoreTraffic({ entries, proxies, serviceNames }).join()).toBe(expected);
});

test("finds a service that has only sidecars, if there is a mesh gateway", () => {
  const proxies = [
    sidecarOf("web", {}),
    sidecarOf("db", {}),
    sidecarOf("", {}, { Kind: "mesh-gateway" }),
  ].map((service) => ({ service }));
  const mesh = { entries: [], proxies, serviceNames: new Set(["web"]) };
  expect(findMoreTraffic(mesh)).toEqual(["db (exported services)"]);
  expect(findMoreTraffic({ ...mesh, proxies: proxies.slice(0, 2) })).toEqual([]);
});
