/**
 * The iptables rules that redirect the TCP connections of a network namespace through its proxy.
 * The chains have Consul's names.
 */

export interface Redirection {
  /** The user that Envoy runs as. Its connections are not redirected. */
  readonly proxyUid: string;
  readonly inboundPort: number;
  readonly outboundPort: number;
  readonly excludedInboundPorts: readonly string[];
  readonly excludedOutboundPorts: readonly string[];
  readonly excludedOutboundCidrs: readonly string[];
  readonly excludedUids: readonly string[];
  /** The DNS server that gets the queries to port 53. */
  readonly dns: { readonly host: string; readonly port: number } | undefined;
}

const INBOUND = "CONSUL_PROXY_INBOUND";
const INBOUND_REDIRECT = "CONSUL_PROXY_IN_REDIRECT";
const OUTBOUND = "CONSUL_PROXY_OUTPUT";
const OUTBOUND_REDIRECT = "CONSUL_PROXY_REDIRECT";
const DNS_REDIRECT = "CONSUL_DNS_REDIRECT";
const DNS_PORT = 53;

/** The arguments of one iptables command for the table `nat`. */
type Rule = readonly string[];

/**
 * Returns the rules in the order of their execution. The last ones enable the chains, so that a
 * failure leaves all traffic as it was.
 */
export function redirectRules(redirection: Redirection): readonly Rule[] {
  const { proxyUid, inboundPort, outboundPort, dns } = redirection;
  const exclude = (chain: string, match: Rule, values: readonly string[]): readonly Rule[] =>
    values.map((value) => ["-A", chain, ...match, value, "-j", "RETURN"]);
  const redirect = (chain: string, port: number): Rule => [
    "-A",
    chain,
    "-p",
    "tcp",
    "-j",
    "REDIRECT",
    "--to-port",
    String(port),
  ];
  const toPort = ["-p", "tcp", "--dport"];
  const dnsRules = dns === undefined ? { chain: [], jumps: [] } : redirectDns(dns);
  return [
    ...[INBOUND, INBOUND_REDIRECT, OUTBOUND, OUTBOUND_REDIRECT].map((chain) => ["-N", chain]),
    redirect(OUTBOUND_REDIRECT, outboundPort),
    ...exclude(OUTBOUND, ["-m", "owner", "--uid-owner"], [proxyUid, ...redirection.excludedUids]),
    ...exclude(OUTBOUND, ["-d"], ["127.0.0.1/32", ...redirection.excludedOutboundCidrs]),
    ...exclude(OUTBOUND, toPort, redirection.excludedOutboundPorts),
    ["-A", OUTBOUND, "-j", OUTBOUND_REDIRECT],
    redirect(INBOUND_REDIRECT, inboundPort),
    ...exclude(INBOUND, toPort, redirection.excludedInboundPorts),
    ["-A", INBOUND, "-p", "tcp", "-j", INBOUND_REDIRECT],
    ...dnsRules.chain,
    ...dnsRules.jumps,
    ["-A", "OUTPUT", "-p", "tcp", "-j", OUTBOUND],
    ["-A", "PREROUTING", "-p", "tcp", "-j", INBOUND],
  ];
}

/**
 * Returns the rules that redirect DNS queries. If the DNS server has another port than 53, only the
 * queries to its own address are redirected, as in Consul.
 */
function redirectDns({
  host,
  port,
}: NonNullable<Redirection["dns"]>): Record<"chain" | "jumps", readonly Rule[]> {
  const matches = ["udp", "tcp"].map((protocol) => [
    "-p",
    protocol,
    ...(port === 0 ? [] : ["-d", host]),
    "--dport",
    String(DNS_PORT),
  ]);
  const destination = port === 0 ? host : `${host}:${port}`;
  return {
    chain: [
      ["-N", DNS_REDIRECT],
      ...matches.map((match) => [
        "-A",
        DNS_REDIRECT,
        ...match,
        "-j",
        "DNAT",
        "--to-destination",
        destination,
      ]),
    ],
    jumps: matches.map((match) => ["-A", "OUTPUT", ...match, "-j", DNS_REDIRECT]),
  };
}
