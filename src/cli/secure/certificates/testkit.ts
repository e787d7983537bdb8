/** The certificates with which the holder of the intermediate CA's key could pose as a server. */
import { X509Certificate } from "node:crypto";
import type { KeyPair } from "../../../mesh/ca/index.ts";
import { forgeCertificate, type Forgery } from "../../../mesh/ca/testkit.ts";

const SERVER = "server.dc1.consul";
const CLIENT = "client.dc1.consul";

const FORGERIES: Readonly<Record<string, Forgery>> = {
  "a server's name": { dnsNames: [SERVER] },
  "a server's name beside a client's": { dnsNames: [CLIENT, SERVER] },
  "a server's name in capitals": { dnsNames: [SERVER.toUpperCase()] },
  "a server's name as the bare common name": { commonName: SERVER },
  "a server's common name, and a client's name": { commonName: SERVER, dnsNames: [CLIENT] },
  "a server's name within a client's": { dnsNames: [`x, DNS:${SERVER}, DNS:${CLIENT}`] },
  "a server's name for mesh gateways": { dnsNames: [`server-1.${SERVER}`] },
  "a server's name in another datacenter": { dnsNames: ["server.dc2.consul"] },
  "a wildcard": { dnsNames: ["*.dc1.consul"] },
  "a server's hostname": { dnsNames: ["consul.example.com"] },
  "a server's IPv4 address": { ipAddresses: ["127.42.0.1"] },
  "a server's IPv6 address": { ipAddresses: ["::1"] },
  "a server's URI": { uris: ["spiffe://1.consul/agent/server/dc/dc1"] },
  "a service's URI": { uris: ["spiffe://1.consul/ns/default/dc/dc1/svc/web"] },
};

/** Returns each forged certificate by its description. */
export function forgeServerCertificates(intermediate: KeyPair): ReadonlyMap<string, KeyPair> {
  const below = (commonName: string): KeyPair =>
    forgeCertificate(forgeCertificate(intermediate, { commonName, isAuthority: true }), {
      dnsNames: [SERVER],
    });
  // A CA with its issuer's name doesn't count toward the path length (RFC 5280 §4.2.1.9).
  const ownName = new X509Certificate(intermediate.certificate).subject.replace("CN=", "");
  return new Map([
    ...Object.entries(FORGERIES).map(
      ([title, forgery]) => [title, forgeCertificate(intermediate, forgery)] as const,
    ),
    ["a further CA", below("another CA")],
    ["a further CA with the intermediate's name", below(ownName)],
  ]);
}
