/** The survey's DNS queries. */
import type { Lookup } from "../../src/dns/question.ts";
import { call, calls, type Call } from "./call.ts";
import { WRITES } from "./records.ts";

/** The response has an answer. */
const has = '"NOERROR",';

/** The compiler requires calls for each kind of lookup. */
// oxfmt-ignore
const BY_KIND: Record<Lookup["kind"], readonly Call[]> = {
  service: [
    ...calls(`UDP A web.service.consul
      UDP ANY web.service.dc1.consul
      TCP A web.service.consul
      TCP SRV canary.web.service.consul`, { has, write: WRITES.webCheck }),
    ...calls(`UDP A $service.service.consul
      UDP SRV _$service._tcp.service.consul`, { has, write: WRITES.check }),
    call("UDP AAAA web.service.consul", { has: "NOERROR", write: WRITES.webCheck }),
    call("UDP A $mark.service.consul", { has: "NXDOMAIN" }),
  ],
  node: calls(`UDP A $node.node.consul
    UDP TXT $node.node.consul`, { has, write: WRITES.node }),
  connect: calls("UDP A $service.connect.consul", { has, write: WRITES.sidecarCheck }),
  ingress: calls("UDP A $service.ingress.consul", { has, write: WRITES.sidecarCheck }),
  virtual: calls("UDP A $service.virtual.consul", { has, write: WRITES.sidecarCheck }),
  query: calls(`UDP A all-web.query.consul
    UDP SRV query-$k.query.consul`, { has, write: WRITES.webCheck }),
  reverse: [
    call("UDP PTR 3.0.0.10.in-addr.arpa", { has, write: WRITES.node }),
    // Consul answers SERVFAIL.
    call("UDP PTR $k.9.9.10.in-addr.arpa", { mayDiffer: true, write: WRITES.node }),
  ],
  address: calls("UDP A 0a00000$k.addr.dc1.consul", { has }),
  "start-of-authority": calls("UDP SOA consul", { has }),
  "name-servers": calls("UDP NS consul", { has }),
  nxdomain: calls("UDP A $mark.no.such.name.consul", { has: "NXDOMAIN" }),
  // Consul answers NXDOMAIN.
  "empty-non-terminal": calls("UDP A service.consul", { mayDiffer: true }),
  "zone-transfer": calls("TCP AXFR consul"),
  "out-of-zone": calls("UDP A $mark.example"),
};

export const DNS_CALLS = Object.values(BY_KIND).flat();
