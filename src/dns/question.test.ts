import { expect, test } from "vitest";
import { unreachable } from "../errors/index.ts";
import { hexOf } from "./choose-address.ts";
import { parseLookup, type Lookup } from "./question.ts";
import { QUERY_TYPES, RECORD_TYPES } from "./records.ts";

const ZONES = [["alt", "example"], ["consul"]];
const TYPES: Readonly<Record<string, number>> = {
  A: RECORD_TYPES.A.code,
  SRV: RECORD_TYPES.SRV.code,
  SOA: RECORD_TYPES.SOA.code,
  NS: RECORD_TYPES.NS.code,
  PTR: RECORD_TYPES.PTR.code,
  AXFR: QUERY_TYPES.AXFR,
};

function show(lookup: Lookup): string {
  switch (lookup.kind) {
    case "service": {
      const tag = lookup.tag === undefined ? "" : ` tag ${lookup.tag}`;
      const port = lookup.port === undefined ? "" : ` port ${lookup.port}`;
      return `service ${lookup.service}${tag}${port}${inDc(lookup.datacenter)}${ofPeer(lookup)}`;
    }
    case "connect":
    case "ingress":
    case "virtual":
      return `${lookup.kind} ${lookup.service}${inDc(lookup.datacenter)}${ofPeer(lookup)}`;
    case "node":
      return `node ${lookup.node}${inDc(lookup.datacenter)}${ofPeer(lookup)}`;
    case "query":
      return `query ${lookup.query}${inDc(lookup.datacenter)}`;
    case "address":
      return `address ${hexOf(lookup.address)}`;
    case "reverse":
      return `reverse ${lookup.address === undefined ? "nothing" : hexOf(lookup.address)}`;
    case "empty-non-terminal":
      return `${lookup.kind}${inDc(lookup.datacenter)}`;
    case "nxdomain":
    case "out-of-zone":
    case "zone-transfer":
    case "name-servers":
    case "start-of-authority":
      return lookup.kind;
    default:
      return unreachable(lookup);
  }
}
const ofPeer = ({ peer }: { readonly peer?: string }): string => (peer ? ` of ${peer}` : "");
const inDc = (datacenter: string): string => (datacenter === "" ? "" : ` in ${datacenter}`);

const rows = `
# name                             type  lookup
web.service.consul                 A     service web
web.service.dc2.consul             A     service web in dc2
web.service.a.b.consul             A     nxdomain
web.service.dc2.dc.consul          A     service web in dc2
web.service.http.port.consul       SRV   service web port http
v1.web.service.dc2.dc.http.port.consul  SRV   service web tag v1 port http in dc2
_web._tcp.service.http.port.consul  SRV   service web port http
_web._tcp.http.port.dc2.dc.consul  SRV   service web port http in dc2
web.service.dc2.dc.dc3.dc.consul   A     nxdomain
web.service.x.peer.consul          A     service web of x
web.service.x.peer.dc1.dc.consul   A     nxdomain
service.x.peer.consul              A     empty-non-terminal
web.query.x.peer.consul            A     nxdomain
web.service.http.port.dc2.consul   A     nxdomain
v1.web.service.consul              A     service web tag v1
prod.x.web.service.consul          A     service web tag prod.x
web.service.alt.example            A     service web
service.service.consul             A     service service
service.consul                     A     empty-non-terminal
_web._tcp.service.consul           SRV   service web
_web._tcp.service.consul           A     service web
_web._v1.service.dc2.consul        SRV   service web tag v1 in dc2
_web._udp.service.consul           SRV   service web tag udp
_web._tcp.consul                   SRV   service web
_web._tcp.dc2.consul               SRV   service web in dc2
_web._tcp.a.b.consul               SRV   nxdomain
_web._tcp.consul                   A     nxdomain
_web.tcp.service.consul            SRV   service tcp tag _web
web._tcp.service.consul            SRV   service _tcp tag web
a._web._tcp.service.consul         SRV   service _tcp tag a._web
_._tcp.service.consul              SRV   nxdomain
_web._.service.consul              SRV   service web
n1.node.consul                     A     node n1
n1.rack2.node.dc2.consul           A     node n1.rack2 in dc2
n1.node.dc2.dc.consul              A     node n1 in dc2
n1.node.a.b.consul                 A     nxdomain
node.consul                        A     empty-non-terminal
query.dc2.consul                   A     empty-non-terminal in dc2
addr.dc2.consul                    A     empty-non-terminal in dc2
dc2.consul                         A     empty-non-terminal in dc2
dc2.dc.consul                      A     empty-non-terminal in dc2
service.dc2.dc.consul              A     empty-non-terminal in dc2
dc.consul                          A     empty-non-terminal
port.dc2.dc.consul                 A     empty-non-terminal in dc2
_tcp.service.consul                SRV   empty-non-terminal
service.a.b.consul                 A     nxdomain
addr.a.b.consul                    A     nxdomain
a.b.consul                         A     nxdomain
connect.consul                     A     empty-non-terminal
node.node.consul                   A     node node
0a000001.addr.consul               A     address 0a000001
0a000001.addr.dc9.x.consul         A     address 0a000001
x.0a000001.addr.consul             A     nxdomain
0a0000011.addr.consul              A     nxdomain
0a00000g.addr.consul               A     nxdomain
0a00.addr.consul                   A     nxdomain
zz.addr.consul                     A     nxdomain
addr.consul                        A     empty-non-terminal
web.query.consul                   A     query web
nearest.web.query.dc2.consul       A     query nearest.web in dc2
web.query.a.b.consul               A     nxdomain
query.consul                       A     empty-non-terminal
web.connect.consul                 A     connect web
x.web.virtual.dc2.dc.consul        A     virtual web in dc2
web.virtual.eu.consul              A     virtual web of eu
web.virtual.eu.peer.consul         A     virtual web of eu
web.connect.eu.peer.consul         A     nxdomain
n1.node.eu.peer.consul             A     node n1 of eu
web.service.eu.ap.dc1.dc.consul    A     nxdomain
web.service.team.ns.consul         A     nxdomain
web.service.group.sg.consul        A     nxdomain
web.ingress.consul                 A     ingress web
web.query.dc2.dc.consul            A     query web in dc2
_web._tcp.query.consul             SRV   query web
_nearest.web._tcp.query.consul     SRV   query nearest.web
consul                             A     empty-non-terminal
consul                             SOA   start-of-authority
web.service.consul                 SOA   start-of-authority
ghost.consul                       NS    name-servers
alt.example                        NS    name-servers
web.service.consul                 AXFR  zone-transfer
xconsul                            A     out-of-zone
example.com                        SOA   out-of-zone
consul.example.com                 A     out-of-zone
1.0.0.10.in-addr.arpa              PTR   reverse 0a000001
1.0.0.10.in-addr.arpa              A     reverse 0a000001
0.0.10.in-addr.arpa                PTR   reverse nothing
1.00.0.10.in-addr.arpa             PTR   reverse nothing
256.0.0.10.in-addr.arpa            PTR   reverse nothing
in-addr.arpa                       PTR   reverse nothing
1.ip6.arpa                         PTR   reverse nothing
arpa                               PTR   out-of-zone
`
  .trim()
  .split("\n")
  .slice(1)
  .map((row) => row.split(/ {2,}/) as [string, string, string]);

test.each(rows)("%s %s is parsed as %s", (name, type, expected) => {
  expect(show(parseLookup(name.split("."), TYPES[type] ?? -1, ZONES))).toBe(expected);
});

test("parses a reverse name of an IPv6 address", () => {
  const digits = "fe800000000000000000000000000006".split("");
  const labels = [...digits.toReversed(), "ip6", "arpa"];
  expect(show(parseLookup(labels, RECORD_TYPES.PTR.code, ZONES))).toBe(
    `reverse ${digits.join("")}`,
  );
});
