/** The differences in the HTTP API, in DNS, for names in two spellings, and in agents. */
import { parseIp } from "../../../go/index.ts";
import { FAIL_OPEN } from "../../../model/index.ts";
import { queriesWithExpressions, type ServiceRecord } from "../../../server/state/index.ts";
import { entries, NO_CONFIG, ofConfig, type Facts } from "../facts.ts";
import { BY_LATER_WRITES, BY_LOAD, BY_OUTAGES, BY_REQUESTS, EVERYWHERE, type Rows } from "./row.ts";

/** Names the services whose instances match. */
const services =
  (matches: (instances: readonly ServiceRecord[], facts: Facts) => boolean) =>
  (facts: Facts): string[] => {
    const { state } = facts.snapshot;
    return state.serviceNames().filter((name) => matches(state.instances(name), facts));
  };

export function hasHostName({ Node, Service }: ServiceRecord, { snapshot }: Facts): boolean {
  const address = Service.Address || snapshot.state.node(Node)?.Address || "";
  return address !== "" && parseIp(address) === undefined;
}

const portNamesOf = ({ Service }: ServiceRecord): string =>
  (Service.Ports ?? [])
    .map(({ Name }) => Name)
    .toSorted()
    .join();

const CONNECTIONS_PER_AGENT = 4;

/** Names the addresses with more agents than the limit of connections allows. */
const crowdedAddresses = ofConfig(({ server, limits }, { snapshot }) => {
  const counts = new Map<string, number>();
  for (const name of server && limits.rpcMaxConnsPerClient > 0 ? snapshot.agents.keys() : []) {
    const address = snapshot.state.node(name)?.Address ?? "";
    counts.set(address, (counts.get(address) ?? 0) + 1);
  }
  return [...counts].flatMap(([address, count]) =>
    CONNECTIONS_PER_AGENT * count > limits.rpcMaxConnsPerClient
      ? `${count} agents at ${address}`
      : [],
  );
});

export const HTTP_API: Rows = {
  "names-in-paths": {
    subject:
      "A path that ends with a service, check, node or config entry whose name has `//`, `/./` or `/../`, such as a URL",
    consul: "is redirected to another name",
    rollcall: "addresses that record. Write a slash at the start of the name as `%2F`",
    reason: "Each record that can be registered must be removable",
    noDetector: BY_REQUESTS,
  },
  "service-list-wakes": {
    subject: "Blocking queries of `/v1/catalog/services`",
    consul: "return at every change of a service",
    rollcall: "return when a name, kind or tag changes",
    reason: "The result has not changed otherwise",
    noDetector: BY_REQUESTS,
  },
  "removed-node": {
    subject: "A blocking query on a node that is removed",
    consul: "returns after its wait time",
    rollcall: "returns immediately",
    reason: "The result has changed",
    noDetector: BY_REQUESTS,
  },
  "catalog-index": {
    subject: "`X-Consul-Index` of the catalog, also between the servers of a mixed cluster",
    consul: "rises for lists of nodes when a service changes",
    rollcall:
      "rises for the old name of a renamed instance, and for lists of checks when an unchanged check is written",
    reason: "An index must rise when its result changes",
    noDetector: BY_REQUESTS,
  },
  "connect-tag": {
    subject: "`?tag` for `/v1/health/connect`",
    consul: "applies only to blocking and cached queries",
    rollcall: "applies to all queries",
    reason: "A parameter that selects records must apply",
    noDetector: BY_REQUESTS,
  },
  "acquire-text": {
    subject: "`?acquire=` with a session ID that is not a UUID",
    consul: "1.8 has an error text of its own",
    rollcall: "has the text of Consul 1.16 in all modes",
    reason: "Clients do not depend on this text",
    noDetector: BY_REQUESTS,
  },
  "follower-reads": {
    subject: "Default and consistent reads",
    consul: "are answered by the leader",
    rollcall:
      "are answered by [each server](../internals/servers.md#consistency-of-reads), with the same guarantees",
    reason: "Reads scale with the servers",
    noDetector: "Clients get the same results",
  },
  "stale-reads": {
    subject: "`?stale` reads from a server that restarted without a quorum",
    consul: "fail after 7 s",
    rollcall: "return the state from before the leader was lost",
    reason: "Discovery continues in an outage",
    noDetector: BY_OUTAGES,
  },
  "first-join": {
    subject: "Requests to a client agent during its first join",
    consul: "fail with `No known Consul servers`",
    rollcall: "wait for the join, at most for `rpc_hold_timeout`",
    reason: "Programs start together with their agent",
    noDetector: BY_REQUESTS,
  },
  "ports-and-port": {
    subject: "Registration of a service with `Ports` and `Port`",
    consul: "refused",
    rollcall: "accepted if `Port` is the default port, as in responses",
    reason: "A response can be written back",
    noDetector: BY_REQUESTS,
  },
  "lock-delay": {
    subject: "A transaction that ends a session and then acquires its lock",
    consul: "acquires the lock at once",
    rollcall: "refused, because of the lock delay",
    reason: "The old holder may still run",
    noDetector: BY_REQUESTS,
  },
  "blocked-keys": {
    subject: "`http_config.block_endpoints` with a key, such as `/v1/kv/secret`",
    consul: "blocks reads of this key",
    rollcall: "also blocks lists of keys, transactions, watches and snapshots that contain it",
    reason: "The setting is a restriction",
    difference: [
      "These entries of http_config.block_endpoints also block lists of keys, transactions, watches and snapshots.",
      ofConfig(({ http }) => http.blockEndpoints.filter((path) => path.startsWith("/v1/kv"))),
    ],
  },
  "web-pages": {
    subject: "Requests from web pages, and other host names for a loopback address",
    consul: "accepted",
    rollcall: "[refused](#requests-from-web-pages), except for those that `http_config` allows",
    reason: "A malicious page can use the browser of an operator",
    noDetector: BY_REQUESTS,
  },
};

export const DNS: Rows = {
  "dns-source-address": {
    subject: "The source address of DNS replies over UDP, on `0.0.0.0` or `::`",
    consul: "is the address that was queried",
    rollcall:
      "is that address for the first 64 addresses of the interfaces, within 2 seconds after one appears. For others, such as 127.0.0.2, the kernel selects it",
    reason: "Node does not tell the destination of a datagram",
    difference: [
      "DNS over UDP works for 64 addresses of the interfaces. If clients query others, such as 127.0.0.2, list the addresses in addresses.dns.",
      ofConfig(({ dnsAddrs, ports }) =>
        dnsAddrs.filter((address) => ports.dns > 0 && ["0.0.0.0", "::"].includes(address)),
      ),
    ],
  },
  "heartbeat-interval": {
    subject: "The last contact of a follower to its leader",
    consul: "is up to 100 ms old. Autopilot compares this age with `last_contact_threshold`",
    rollcall:
      "is up to 180 ms old. Autopilot compares only the delay of the next heartbeat with `last_contact_threshold`",
    reason:
      "Each heartbeat costs processor time, and a server with little of it must still get its vote",
    noDetector: EVERYWHERE,
  },
  "dns-without-servers": {
    subject: "DNS queries to a client agent while no server responds",
    consul:
      "fail at once if the servers refuse connections, and otherwise wait for the timeouts of RPC",
    rollcall:
      "fail within 2 s, unless the agent cache has the result. `cache.persist` keeps that cache across restarts",
    reason: "Resolvers give up after 5 s",
    noDetector: BY_OUTAGES,
  },
  "unused-cached-results": {
    subject: "A result of the agent cache that is no longer requested",
    consul: "is refreshed for three days",
    rollcall:
      "is refreshed for 15 minutes to three days, depending on how long it was in use. In an outage, it can be older",
    reason: "Each refreshed result costs the servers a blocking query",
    noDetector: BY_REQUESTS,
  },
  "empty-names": {
    subject:
      "DNS queries for `service.consul`, `dc1.consul` and other names without records, but with names below them",
    consul: "NXDOMAIN",
    rollcall: "NOERROR without records",
    reason: "After NXDOMAIN, resolvers may deny all names below (RFC 8020)",
    noDetector: BY_REQUESTS,
  },
  "fail-open": {
    subject:
      'A service without a healthy instance, with `fail-open = "true"` in the `Meta` of its `service-defaults`',
    consul: "NXDOMAIN",
    rollcall: "returns [failing instances](../runbooks/bad-check.md)",
    reason: "A wrong check must not remove a whole service",
    difference: [
      "DNS will return failing instances of these services while none is healthy. To prevent it, remove fail-open from their Meta.",
      entries("service-defaults", ({ Meta }) => Meta?.[FAIL_OPEN] === "true"),
    ],
  },
  "host-names": {
    subject: "A and AAAA queries for an address that is a host name",
    consul: "the CNAME, with addresses of the other type too; recursors are asked only for A",
    rollcall: "the CNAME, with addresses of the requested type",
    reason: "An answer must fit its question",
    difference: [
      "These services have host names as addresses. DNS returns only addresses of the requested type for them.",
      services((instances, facts) => instances.some((one) => hasHostName(one, facts))),
    ],
  },
  "alt-domain": {
    subject: "DNS replies that later versions have changed",
    consul:
      "unknown addresses cause SERVFAIL without recursors; names are in `domain` after a question in `alt_domain`",
    rollcall: "as in Consul 1.22: NXDOMAIN; names are in the domain of the question",
    reason: "Later versions have corrected them",
    difference: [
      "Answers to questions in this domain have names in the same domain.",
      ofConfig(({ dnsAltDomain }) => (dnsAltDomain === "" ? [] : [`alt_domain ${dnsAltDomain}`])),
    ],
  },
  "srv-host-names": {
    subject: "SRV queries for a service whose instances have names as addresses",
    consul: "also return the addresses of all these names",
    rollcall: "return the addresses of at most 32 names",
    reason: "Each name needs a query to a recursor",
    difference: [
      "SRV answers for these services have the addresses of only 32 host names.",
      services(
        (instances, facts) => instances.filter((one) => hasHostName(one, facts)).length > 32,
      ),
    ],
  },
  "named-ports": {
    subject: "DNS queries for a named port, such as `web.service.admin.port.consul`",
    consul: "NXDOMAIN if any instance does not have the port",
    rollcall: "return the instances that have it",
    reason: "A rollout of a new port must not hide the service",
    difference: [
      "The instances of these services have different named ports. DNS returns those that have the requested one.",
      services((instances) => new Set(instances.map(portNamesOf)).size > 1),
    ],
  },
  "dns-sample": {
    subject: "Instances from which DNS selects its answers",
    consul: "all",
    rollcall: "16,384 random ones on each agent, until the service changes",
    reason: "It limits the memory of each agent",
    difference: [
      "Each agent selects its DNS answers from 16,384 instances of these services.",
      services(({ length }) => length > 16_384),
    ],
  },
};

export const SPELLINGS: Rows = {
  "query-expressions": {
    subject: "Expressions in templates of prepared queries",
    consul:
      "in 1.8, calculates from left to right, joins adjacent strings, and reads `010` as an octal number",
    rollcall: "has the language of 1.16, with operator precedence, comparisons and conditions",
    reason: "Later versions have changed the language",
    difference: [
      "These templates have expressions. If Consul 1.8 has stored them, they can get another meaning, or become invalid.",
      ({ snapshot }) => queriesWithExpressions(snapshot.state),
    ],
  },
  "chain-spelling": {
    subject: "A config entry that breaks a discovery chain which spells its name in another way",
    consul: "is stored, and later entries of other services are refused",
    rollcall: "is refused",
    reason: "The error must name the entry that causes it",
    noDetector: BY_LATER_WRITES,
  },
  "check-spelling": {
    subject: "An instance whose check spells its ID in another way",
    consul: "cannot be deregistered",
    rollcall: "is deregistered",
    reason: "A deregistration must work",
    noDetector: BY_LATER_WRITES,
  },
  "service-id-spelling": {
    subject:
      "A service or check whose ID differs only in case from that of another one at the same agent",
    consul: "is registered, and the catalog has only one of the two",
    rollcall: "is refused by the API. In a configuration file, it causes a warning",
    reason: "A successful registration must not remove another record",
    noDetector: BY_LATER_WRITES,
  },
  "node-spelling": {
    subject: "The node of a check or coordinate",
    consul: "has the spelling of the write",
    rollcall: "has the spelling of the node",
    reason: "A node has one name",
    noDetector: BY_LATER_WRITES,
  },
  "gateway-spelling": {
    subject: "A terminating gateway whose name changes only in case",
    consul:
      "is stored. If its services stay the same, servers can later assign different virtual IPs, also among Consul's own",
    rollcall: "is refused",
    reason: "Servers must stay equal",
    noDetector: BY_LATER_WRITES,
  },
  "renamed-node": {
    subject: "A node with an ID whose name changes only in case",
    consul: "in 1.8, loses its services, and then differs from a Rollcall server",
    rollcall: "keeps them, as in 1.16",
    reason: "Later versions have corrected it",
    noDetector: BY_LATER_WRITES,
  },
};

export const AGENTS: Rows = {
  "join-lookup": {
    subject: "A host name with a dot in `retry_join` or `join`",
    consul: "is first asked of one name server, with type ANY over TCP",
    rollcall: "is resolved like every name, so `/etc/hosts` usually comes first",
    reason: "One address is enough to join, and many servers refuse ANY",
    noDetector: "The check does not read the `/etc/hosts` of agents",
  },
  "ca-files": {
    subject: "A change of `connect.ca_provider` or `connect.ca_config` in the files",
    consul: "has no effect",
    rollcall: "applies while the CA has no root; later the leader logs it",
    reason: "A wrong Vault token must be correctable",
    noDetector: "It concerns only later changes of the files",
  },
  "check-redirects": {
    subject: "Redirects of HTTP checks",
    consul: "followed",
    rollcall:
      "not from another host to a loopback address, not to the port of the agent's API, and to another host only with GET and HEAD",
    reason: "A checked service must not lead the agent to its own API",
    noDetector: "Only the checked service knows whether it redirects",
  },
  systemd: {
    subject: "systemd units with `Type=notify`",
    consul: "ready after the first join",
    rollcall:
      "ready when the ports are open; [needs Perl, Python or `NotifyAccess=all`](../deploy/installing.md#systemd-without-a-package)",
    reason: "A start without servers must not time out",
    noDetector: "The check does not read units",
  },
  "lost-servers": {
    subject: "A client that has lost all servers",
    consul: "retries their old addresses",
    rollcall: "also resolves `retry_join` again, and finds servers with new addresses",
    reason: "Servers in containers change their addresses",
    noDetector: BY_OUTAGES,
  },
  "fault-tags": {
    subject: "An agent that cannot update the catalog, or reaches a member only indirectly",
    consul: "logs it at most",
    rollcall:
      "also reports it in [gossip tags](../runbooks/hidden-failures.md), which `members` shows",
    reason: "Checks cannot show these failures",
    noDetector: BY_OUTAGES,
  },
  "dead-voters": {
    subject: "A failed voter, while the stored `MinQuorum` of autopilot is 0",
    consul: "is removed, and returns without a vote",
    rollcall:
      "[keeps its vote](../internals/servers.md#failed-servers) until a replacement votes, if fewer than `bootstrap_expect` or three voters would remain",
    reason: "A rolling reboot must not cost the quorum",
    difference: [
      'Autopilot keeps a failed voter until it has a replacement. To shrink the cluster, use "leave" or "force-leave". A MinQuorum of 1 keeps the behavior of Consul.',
      ({ snapshot: { state, serverNames } }) => {
        const stored = state.autopilot();
        const isChanged = stored?.CleanupDeadServers && stored.MinQuorum === 0n;
        return isChanged && serverNames.size >= 3 ? ["MinQuorum = 0"] : [];
      },
    ],
  },
  "restarted-checks": {
    subject: "Checks after a restart of their agent",
    consul: "are critical until their first run, at a random time within the interval",
    rollcall: "keep their status in the catalog. Healthy ones run again within a second",
    reason: "A restart must not remove healthy instances",
    noDetector: EVERYWHERE,
  },
  "lone-server": {
    subject: "A server with `bootstrap_expect` whose `retry_join` reaches only itself",
    consul: "stops joining",
    rollcall: "keeps joining until it knows another server",
    reason: "Otherwise the cluster can fail to form",
    noDetector: "It concerns only new clusters",
  },
  "cloud-providers": {
    subject: "[`retry_join` with `provider=…`](../deploy/cloud-auto-join.md)",
    consul:
      "also aliyun, hcp, linode, packet, scaleway, softlayer, tencentcloud, triton and vsphere; the log contains the arguments with their credentials",
    rollcall: "also Hetzner Cloud; the log contains no arguments",
    reason: "Not implemented. Logs must not have secrets",
    blocker: [
      "These providers find no agents. Use addresses, names or another provider.",
      ({ config }) =>
        config?.warnings.flatMap(
          (text) => /provider (\w+) is not supported/.exec(text)?.[1] ?? [],
        ) ?? [NO_CONFIG],
    ],
  },
  dogstatsd: {
    subject: "`telemetry.dogstatsd_addr` with `unix://`",
    consul: "sends the metrics to the socket",
    rollcall: "warns, and sends none. Use UDP: in Consul's Helm chart, `socketTransportType=UDP`",
    reason: "Node has no Unix datagram sockets",
    detectedBy: "config-warnings",
  },
  validate: {
    subject: "`validate`",
    consul: "accepts some checks, watches and values with which the agent does not start",
    rollcall: "refuses them",
    reason: "It must predict the start",
    detectedBy: "config-errors",
  },
  "empty-template": {
    subject: "A template in `addresses` that finds no address",
    consul: "listens on all addresses of `client_addr`",
    rollcall: "warns, and listens only on the loopback addresses of `client_addr`",
    reason: "The template is meant to exclude other networks",
    detectedBy: "config-warnings",
  },
  "address-templates": {
    subject: "Address templates",
    consul: "read the interfaces from the kernel, and the default route from `ip`",
    rollcall:
      "select the same addresses, except in [a few cases](../reference/address-templates.md#differences-from-consul)",
    reason: "Node has no access to netlink",
    noDetector: "It depends on the interfaces of each machine",
  },
  "rpc-connections": {
    subject: "RPC connections of an agent to one server",
    consul: "1",
    rollcall:
      "up to 4, for lists of keys and many blocking queries. Raise `limits.rpc_max_conns_per_client` if many agents share an address",
    reason: "A large reply must not delay others",
    difference: [
      "An agent opens up to 4 connections to a server. Raise limits.rpc_max_conns_per_client for these addresses.",
      crowdedAddresses,
    ],
  },
  "request-limits": {
    subject: "Calls beyond `limits.request_limits`",
    consul: "are refused, whoever sends them",
    rollcall:
      "are refused for [the heaviest callers](../reference/limits.md#rate-limits). The others can exceed the burst by as much again",
    reason: "One caller must not make all others fail",
    noDetector: BY_LOAD,
  },
  "several-addresses": {
    subject: "Several private IPv4 addresses, without `bind_addr` or `advertise_addr`",
    consul: "does not start",
    rollcall:
      "advertises [the one from which it reaches `retry_join`](../deploy/addresses.md#without-a-template)",
    reason: "Each machine with Docker has several",
    noDetector: "No running agent of Consul has such a configuration",
  },
  metrics: {
    subject: "Metrics",
    consul:
      "also those of Go, BoltDB, its caches, its gRPC connections and inner steps of Raft and of replication, and old names that begin with `consul.consul`",
    rollcall: "[those of this list](../reference/metrics.md)",
    reason: "They describe the program",
    noDetector: "The check does not know your dashboards and alerts",
  },
  "web-ui": {
    subject: "Web UI",
    consul: "its own",
    rollcall: "[another one](../operate/web-ui.md), at the same address",
    reason: "It uses only the public API",
    noDetector: EVERYWHERE,
  },
  trace: {
    subject: "`/debug/pprof/trace`",
    consul: "for `go tool trace`",
    rollcall: "for Chrome's developer tools ([profiles](../operate/monitoring.md#profiles))",
    reason: "It describes the program",
    noDetector: BY_REQUESTS,
  },
};
