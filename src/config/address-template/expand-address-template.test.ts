/** test/interop/hosts/addresses.test.ts compares the results with Consul. */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import type { NetworkInterface } from "../../platform/index.ts";
import { SimRandom } from "../../platform/sim/index.ts";
import { expandAddressTemplate } from "./expand-address-template.ts";
import { isNotForwardable, isSpecialPurpose } from "./rfc-networks.ts";
import { parseSubnet } from "./subnet.ts";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 10_000);

const networkWith = (interfaces: readonly NetworkInterface[], defaultInterface?: string) => ({
  interfaces: () => interfaces,
  defaultInterface: () => defaultInterface,
});
const expand = (template: string, interfaces: readonly NetworkInterface[] = INTERFACES): string =>
  expandAddressTemplate(template, networkWith(interfaces)).text;

const INTERFACES = [
  { name: "lo", address: "127.0.0.1", internal: true },
  { name: "lo", address: "::1", internal: true },
  { name: "eth0", address: "fe80::1", internal: false },
  { name: "eth0", address: "10.0.0.5", internal: false },
  { name: "eth1", address: "9.9.9.7", internal: false },
  { name: "eth1", address: "2600::7", internal: false },
  { name: "eth2", address: "192.168.1.9", internal: false },
  { name: "eth3", address: "192.0.2.2", internal: false },
];

test.each([
  ["10.0.0.1", "10.0.0.1"],
  ["{{ GetPrivateIP }}", "10.0.0.5"],
  ["{{GetPrivateIPs}}", "10.0.0.5 192.168.1.9"],
  ["{{ GetPublicIP }}", "9.9.9.7"],
  ["{{ GetPublicIPs }}", "9.9.9.7 2600::7"],
  ['{{ GetInterfaceIP "eth0" }}', "10.0.0.5"],
  ["{{ GetInterfaceIP `eth1` }}", "9.9.9.7"],
  ['{{ GetInterfaceIP "nope" }}', ""],
  ['{{ GetInterfaceIPs "lo" }} 1.2.3.4', "127.0.0.1 ::1 1.2.3.4"],
  ['{{ GetAllInterfaces | include "network" "192.168.0.0/16" | attr "address" }}', "192.168.1.9"],
  [
    '{{ GetAllInterfaces | include "name" "^eth" | include "type" "ipv4" | join "address" "," }}',
    "10.0.0.5,9.9.9.7,192.168.1.9,192.0.2.2",
  ],
  [
    '{{ GetAllInterfaces | exclude "flags" "loopback" | include "type" "IPv6" | limit 1 | attr "name" }}',
    "eth0",
  ],
  [
    '{{ GetAllInterfaces | include "rfc" "1918" | sort "-address" | join "address" " " }}',
    "192.168.1.9 10.0.0.5",
  ],
  ['{{ GetAllInterfaces | unique "name" | offset 1 | join "name" " " }}', "eth0 eth1 eth2 eth3"],
  ['{{ GetPrivateInterfaces | attr "name" }}', "eth0"],
  ['{{ GetPublicInterfaces | attr "name" }}', "eth1"],
])("%s is %s", (template, expanded) => {
  expect(expand(template)).toBe(expanded);
});

// The order of Consul 1.8.7 for the addresses of one interface.
test("sorts addresses of large networks first, and IPv6 last", () => {
  const addresses = [
    ["2600::1", 64],
    ["192.168.1.1", 16],
    ["8.8.8.8", 24],
    ["172.16.0.3", 12],
    ["10.1.1.1", 8],
    ["9.9.9.9", 16],
    ["64:ff9b::1", 96],
    ["fd00::2", 64],
  ] as const;
  const all = addresses.map(([address, prefixBits]) => ({
    name: "eth0",
    address,
    prefixBits,
    internal: false,
  }));
  const expanded = ["GetPrivateIP", "GetPrivateIPs", "GetPublicIPs"].map((name) =>
    expand(`{{ ${name} }}`, all),
  );
  expect(expanded).toEqual([
    "10.1.1.1",
    "10.1.1.1 172.16.0.3 192.168.1.1 fd00::2 64:ff9b::1",
    "9.9.9.9 8.8.8.8 2600::1",
  ]);
  expect(expand('{{ GetInterfaceIP "eth0" }}', all)).toBe("10.1.1.1");
});

test("prefers the first address of the default route to those of many larger networks", () => {
  const bridges = Array.from(
    { length: 15 },
    (_, i) => [`br${i}`, `172.${17 + i}.0.1`, 16] as const,
  );
  const all = [...bridges, ["eth0", "10.0.0.9", 24] as const, ["eth0", "10.0.0.2", 24] as const];
  const network = networkWith(
    all.map(([name, address, prefixBits]) => ({ name, address, prefixBits, internal: false })),
    "eth0",
  );
  expect(expandAddressTemplate("{{ GetPrivateIP }}", network).text).toBe("10.0.0.9");
  expect(expandAddressTemplate("{{ GetPublicIP }}", network).warning).toMatch(/br11 and 5 more\)$/);
});

// Results of go-sockaddr's filters `rfc 6890` and `flags forwardable` in Consul 1.8.7.
test.each([
  ["10.1.1.1", "special", "forwardable"],
  ["198.18.0.1", "special", "forwardable"],
  ["192.88.99.1", "special", "forwardable"],
  ["192.0.2.2", "special", "not forwardable"],
  ["198.51.100.1", "special", "not forwardable"],
  ["203.0.113.5", "special", "not forwardable"],
  ["240.0.0.1", "special", "not forwardable"],
  ["0.1.2.3", "special", "not forwardable"],
  ["224.0.0.5", "common", "forwardable"],
  ["8.8.8.8", "common", "forwardable"],
  ["fd00::2", "special", "forwardable"],
  ["2001::1", "special", "forwardable"],
  ["2001:db8::1", "special", "not forwardable"],
  ["fe80::1", "special", "not forwardable"],
  ["fec0::1", "common", "forwardable"],
  ["2600::1", "common", "forwardable"],
])("%s is %s and %s", (address, kind, forwarding) => {
  const subnet = parseSubnet(address);
  expect([isSpecialPurpose(subnet), !isNotForwardable(subnet)]).toEqual([
    kind === "special",
    forwarding === "forwardable",
  ]);
});

test.each([
  ["{{ foo }}", 'function "foo" not defined'],
  ["{{ GetPrivateIP", "unclosed action"],
  ["{{ }}", "missing value for command"],
  ['{{ GetInterfaceIP "eth0 }}', "unterminated quoted string"],
  [String.raw`{{ GetInterfaceIP "eth\d" }}`, "write a regular expression between backticks"],
  ["{{ with . }}", "{{with}} has no {{end}}"],
  ["{{ 1.5 }}", "1.5 is not a 64-bit integer"],
  [`{{ ${"(".repeat(101)} }}`, "more than 100 nested levels"],
  ['{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', "more than 100 nested levels"],
  ["{{ GetDefaultInterfaces }}", "this machine has no default route"],
  ['{{ . | limit "x" }}', "error calling limit: expected an integer, got a string"],
  ['{{ GetPrivateIP | attr "address" }}', "expected a list of addresses, got a string"],
  ['{{ . | include "name" "(" }}', "error parsing regexp: missing closing )"],
  ['{{ . | include "net" "a" }}', 'unknown selector "net"; use one of: address, flag,'],
  ['{{ . | include "size" "64" }}', '"64" is not a prefix length for 127.0.0.1'],
  ['{{ . | limit 0 | exclude "size" "wrong" }}', '"wrong" is not a prefix length'],
  ['{{ . | sort "constructor" }}', 'unknown sort key "constructor"'],
  ['{{ . | math "address" "1" }}', '"1" is not a signed number'],
  ['{{ printf "%d" "a" }}', "cannot format a string with %d"],
])("rejects %s: %s", (template, reason) => {
  expect(() => expand(template)).toThrow(reason);
});

test.each([
  ['{{ GetInterfaceIP "eth9" }}', '{{ GetInterfaceIP "eth9" }}'],
  ["127.0.0.1 {{ GetPrivateIP }} {{ GetPublicIP }}", "{{ GetPublicIP }}"],
  ["{{ range GetPublicInterfaces }}a{{ end }}", "{{ range GetPublicInterfaces }}a{{ end }}"],
  ["{{ $ip := GetPublicIP }}{{ or $ip GetPrivateIP }}", undefined],
])("%s warns about %s", (template, part) => {
  const { warning } = expandAddressTemplate(template, networkWith(INTERFACES.slice(2, 4)));
  expect(warning).toBe(part && `${part} found no address (this machine has 10.0.0.5 on eth0)`);
});

const SAMPLES = [
  '{{ . | include "rfc" "1918|6890" | sort "-size,default" | math "network" "-2" | join "hex" " " }}',
  "{{- range $i, $e := GetAllInterfaces | offset -2 }}{{ if lt $i 1 }}{{ $e.Name }}{{ else }}{{ break }}{{ end }}{{ end -}} a",
  '{{ define "a" }}{{ printf "%5s:%d" (index . 0 | attr "address") 0x50 }}{{ end }}{{/* b */}}{{ template "a" $ }}',
  '{{ with $x := or (GetInterfaceIP `eth.`) "\\u0041" }}{{ $x = slice . 1 3 }}{{ len $x }}{{ end }}',
];
const PIECES = [
  ...Array.from("\"`'\\(){}|$.,=:-+%019 \n\0\ud800é"),
  ...SAMPLES.flatMap((sample) => sample.split(" ").map((word) => ` ${word} `)),
];

test("expands or rejects each mutated template", { tags: ["fuzz", "ci"] }, () => {
  const random = new SimRandom("fuzz");
  const pick = (texts: readonly string[]): string =>
    texts[random.between(0, texts.length - 1)] ?? "";
  let rejectedCount = 0;
  for (let i = 0; i < RUNS; i++) {
    let template = pick(SAMPLES);
    for (let edits = random.between(1, 3); edits > 0; edits--) {
      const at = random.between(0, template.length);
      template = template.slice(0, at) + pick(PIECES) + template.slice(at + random.between(0, 4));
    }
    try {
      expand(template);
    } catch (error) {
      rejectedCount += 1;
      if (!(error instanceof RollcallError) || error.code !== "config/invalid") {
        throw new Error(`unexpected error for ${JSON.stringify(template)}`, { cause: error });
      }
    }
  }
  expect(rejectedCount).toBeGreaterThan(RUNS / 20);
  expect(rejectedCount).toBeLessThan(RUNS * 0.98);
});
