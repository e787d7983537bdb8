/** The differences in the HTTP API, in DNS, for names in two spellings, and in agents. */
import { parseIp } from "../../../encoding/go/index.ts";
import { FAIL_OPEN, hasHiddenWanAddress } from "../../../model/index.ts";
import { queriesWithExpressions, type ServiceRecord } from "../../../server/state/index.ts";
import { entries, NO_CONFIG, ofConfig, type Facts } from "../facts.ts";
import { BY_LATER_WRITES, BY_LOAD, BY_OUTAGES, BY_REQUESTS, EVERYWHERE, type Rows } from "./row.ts";
import { TELEMETRY } from "./telemetry.ts";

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
      "The name of a service, check, node or config entry contains `//`, `/./` or `/../`, as a URL does, and a request has that name at the end of its path",
    consul: "The agent shortens the path, and redirects the request to another name",
    rollcall:
      "The request applies to the record with exactly that name. If the name starts with a slash, write that slash as `%2F`",
    reason: "You must be able to remove each record that you can register",
    noDetector: BY_REQUESTS,
  },
  "service-list-wakes": {
    subject: "A blocking query of `/v1/catalog/services`",
    consul: "The query returns at every change of any service",
    rollcall:
      "The query returns too, but up to a second later if the names, kinds and tags of all services stay the same",
    reason: "The changes of many instances then need only one response",
    noDetector: BY_REQUESTS,
  },
  "removed-node": {
    subject: "A node is removed while a blocking query waits for it",
    consul: "The query returns only at the end of its wait time",
    rollcall: "The query returns immediately",
    reason: "The result of the query has changed",
    noDetector: BY_REQUESTS,
  },
  "catalog-index": {
    subject:
      "The header `X-Consul-Index` of reads of the catalog. In a mixed cluster, its value can depend on the server that answers",
    consul: "The index of a list of nodes also rises when a service changes",
    rollcall:
      "When an instance gets another service name, the index of the old name rises too. The index of a list of checks also rises when a check is written without a change",
    reason:
      "An index must rise whenever its result changes, or blocking queries would miss the change",
    noDetector: BY_REQUESTS,
  },
  "gateway-indexes": {
    subject: "`CreateIndex` and `ModifyIndex` in `/v1/catalog/gateway-services`",
    consul: "They show when the service was linked to the gateway",
    rollcall: "They are the indexes of the gateway's config entry",
    reason: "Rollcall derives these links instead of storing them",
    noDetector: BY_REQUESTS,
  },
  "connect-tag": {
    subject: "`?tag` for `/v1/health/connect`",
    consul: "The parameter applies only to blocking and cached queries",
    rollcall: "The parameter applies to all queries",
    reason: "A client that asks for a tag must not get instances without it",
    noDetector: BY_REQUESTS,
  },
  "wan-addresses": {
    subject:
      "With `translate_wan_addrs`, an HTTP or DNS lookup finds a service or node that has a WAN address in another datacenter",
    consul:
      "The lookup can return the local address, because tags such as `lan_ipv6`, or the `wan_ipv4` that the agent adds, win over `wan`. If a node's WAN address is a host name, its CNAME record points to the local address",
    rollcall: "The lookup returns the WAN address that you set",
    reason: "Other datacenters usually can't reach the local address",
    difference: [
      "With translate_wan_addrs, other datacenters will get the WAN addresses of these services or their nodes, where Consul returns local ones. Make sure that they are reachable.",
      services((instances, { snapshot }) =>
        instances.some(({ Node, Service }) =>
          [Service, snapshot.state.node(Node)].some((one) => one && hasHiddenWanAddress(one)),
        ),
      ),
    ],
  },
  "follower-reads": {
    subject: "Reads without `?stale`, including those with `?consistent`",
    consul: "The leader answers all of them",
    rollcall:
      "[Each server](../internals/servers.md#consistency-of-reads) answers them, with the same guarantees",
    reason: "More servers can then answer more reads",
    noDetector: "Clients get the same results",
  },
  "stale-reads": {
    subject:
      "A read with `?stale` from a server that has restarted while the cluster has no quorum",
    consul: "The read fails after 7 seconds",
    rollcall: "The read returns the data from before the cluster lost its leader",
    reason: "Service discovery must continue during an outage",
    noDetector: BY_OUTAGES,
  },
  "first-join": {
    subject: "A request to a client agent that is still joining the cluster for the first time",
    consul: "The request fails with `No known Consul servers`",
    rollcall: "The request waits until the agent has joined, at most for `rpc_hold_timeout`",
    reason: "Programs often start at the same time as their agent",
    noDetector: BY_REQUESTS,
  },
  "ports-and-port": {
    subject: "The registration of a service has both `Ports` and `Port`",
    consul: "The agent refuses the registration",
    rollcall: "The agent accepts it if `Port` equals the default port in `Ports`",
    reason:
      "Responses contain both fields, and a client should be able to register a service as it has read it",
    noDetector: BY_REQUESTS,
  },
  "lock-delay": {
    subject: "A transaction ends a session, and then acquires a lock that this session held",
    consul: "The transaction acquires the lock at once",
    rollcall: "The transaction is refused, because the lock delay of the ended session applies",
    reason: "The program that held the lock may still be running",
    noDetector: BY_REQUESTS,
  },
  "check-without-id": {
    subject: "A transaction has the verb `cas` or `delete` for a check without an ID or a name",
    consul:
      "Consul 1.8 ignores that operation, and applies the others. If it is the leader, its data then differs from that of a Rollcall server",
    rollcall: "The whole transaction fails",
    reason: "The transaction fails in Consul 1.16 too",
    noDetector: BY_LATER_WRITES,
  },
  "blocked-keys": {
    subject: "`http_config.block_endpoints` with a key, such as `/v1/kv/secret`",
    consul: "The agent blocks reads of this key",
    rollcall:
      "The agent also blocks the lists of keys, transactions, watches and snapshots that contain the key",
    reason: "Otherwise, a client could read the blocked key through those requests",
    difference: [
      "These entries of http_config.block_endpoints also block lists of keys, transactions, watches and snapshots.",
      ofConfig(({ http }) => http.blockEndpoints.filter((path) => path.startsWith("/v1/kv"))),
    ],
  },
  "web-pages": {
    subject:
      "Requests that a web page sends from a browser, and requests that reach a loopback address under another host name",
    consul: "The agent accepts them",
    rollcall:
      "The agent [refuses them](#requests-from-web-pages), unless `http_config` allows the page or the host name. The agent's own pages may also write with a secret ACL token",
    reason: "A malicious page could use an operator's browser to reach the agent",
    noDetector: BY_REQUESTS,
  },
};

export const DNS: Rows = {
  "dns-source-address": {
    subject:
      "The address from which an agent sends DNS replies over UDP, if it listens on `0.0.0.0` or `::`",
    consul: "The reply comes from the address to which the client sent the query",
    rollcall:
      "The same holds for the first 64 addresses of the machine's interfaces, and for a new address after at most 2 seconds. For other addresses, such as 127.0.0.2, the kernel selects the source address, so the client may discard the reply",
    reason: "Node.js does not tell a program to which address a UDP packet was sent",
    difference: [
      "On these wildcard addresses, DNS over UDP works only for the first 64 addresses of the machine's interfaces. If clients send queries to another address, such as 127.0.0.2, list each address in addresses.dns.",
      ofConfig(({ dnsAddrs, ports }) =>
        dnsAddrs.filter((address) => ports.dns > 0 && ["0.0.0.0", "::"].includes(address)),
      ),
    ],
  },
  "heartbeat-interval": {
    subject: "The time since a healthy follower last had contact with the leader",
    consul: "The time is up to 100 ms. Autopilot compares this time with `last_contact_threshold`",
    rollcall:
      "The time is up to 180 ms. Autopilot compares `last_contact_threshold` only with the time by which the next heartbeat is overdue",
    reason:
      "Each heartbeat costs processor time, and a server with little processor time must still become a voter",
    noDetector: EVERYWHERE,
  },
  "expired-ttl-status": {
    subject: "An agent restarts after a TTL check from its configuration has expired",
    consul: "The check gets the `status` of its configuration again, which can be `passing`",
    rollcall: "The check is critical until its next update",
    reason: "A restart must not bring a failed instance back into discovery",
    noDetector: BY_OUTAGES,
  },
  "dns-without-servers": {
    subject: "DNS queries to a client agent while no server responds",
    consul:
      "A query fails at once if the servers refuse connections. Otherwise, it waits until the call to the servers times out",
    rollcall:
      "The agent answers from its cache if it can, and otherwise fails within 2 seconds. With `cache.persist`, the cache survives a restart",
    reason: "DNS resolvers stop waiting after 5 seconds",
    noDetector: BY_OUTAGES,
  },
  "unused-cached-results": {
    subject: "A result in the agent cache that no client requests any longer",
    consul: "The agent keeps the result current for three days",
    rollcall:
      "The agent keeps the result current for between 15 minutes and three days, depending on how long it was in use. So during an outage, a rarely used result can be older than with Consul",
    reason: "Each result that an agent keeps current costs the servers a blocking query",
    noDetector: BY_REQUESTS,
  },
  "dns-sizes": {
    subject: "A DNS answer that is close to the client's size limit, or exceeds it",
    consul:
      "A shortened answer loses its EDNS record. It can omit an instance that would fit, and over TCP it can be marked as truncated although it has every instance",
    rollcall:
      "The answer keeps its EDNS record, which can take the place of one instance. It has every instance that fits, and is marked as truncated only if one is missing. For instances with their own address, the TXT records with node metadata take more space, so they are omitted sooner",
    reason: "RFC 6891 requires the EDNS record, and clients need instances more than metadata",
    noDetector: BY_REQUESTS,
  },
  "empty-names": {
    subject:
      "A DNS query for a name that has no records itself, but has names below it, such as `service.consul` or `dc1.consul`",
    consul: "The answer is NXDOMAIN (no such name)",
    rollcall: "The answer is NOERROR, without records",
    reason:
      "After NXDOMAIN, a resolver may assume that no name below that name exists either (RFC 8020)",
    noDetector: BY_REQUESTS,
  },
  "fail-open": {
    subject:
      'A DNS query for a service that has no healthy instance, and has `fail-open = "true"` in the `Meta` of its `service-defaults`',
    consul: "The answer is NXDOMAIN",
    rollcall: "The answer has the [failing instances](../runbooks/bad-check.md)",
    reason: "The setting keeps a wrong check from removing a whole service",
    difference: [
      "DNS will return failing instances of these services while none is healthy. To prevent it, remove fail-open from their Meta.",
      entries("service-defaults", ({ Meta }) => Meta?.[FAIL_OPEN] === "true"),
    ],
  },
  "host-names": {
    subject: "A DNS query of type A or AAAA for an instance whose address is a host name",
    consul:
      "The answer has a CNAME record, and can have addresses of the type that the client did not request. The agent asks its recursors only for A records",
    rollcall: "The answer has a CNAME record, and only addresses of the requested type",
    reason: "A client that asks for IPv6 addresses must not get IPv4 addresses, and the reverse",
    difference: [
      "These services have host names as addresses. DNS returns only addresses of the requested type for them.",
      services((instances, facts) => instances.some((one) => hasHostName(one, facts))),
    ],
  },
  "alt-domain": {
    subject: "Two kinds of DNS replies that Consul has changed since 1.16",
    consul:
      "Without recursors, the lookup of an unknown IP address gets SERVFAIL. The answer to a query in `alt_domain` has names in `domain`",
    rollcall:
      "The lookup of an unknown IP address gets NXDOMAIN. The names in an answer are in the same domain as the query",
    reason: "Consul 1.22 behaves like Rollcall",
    difference: [
      "DNS answers to queries in this alternative domain will contain names in that domain, where Consul uses the main domain.",
      ofConfig(({ dnsAltDomain }) => (dnsAltDomain === "" ? [] : [`alt_domain ${dnsAltDomain}`])),
    ],
  },
  "srv-host-names": {
    subject: "An SRV query for a service whose instances have host names as their addresses",
    consul: "The answer also has the IP addresses of all these host names",
    rollcall: "The answer has the IP addresses of at most 32 host names",
    reason: "The agent must send a query to a recursor for each host name",
    difference: [
      "SRV answers for these services have the addresses of only 32 host names.",
      services(
        (instances, facts) => instances.filter((one) => hasHostName(one, facts)).length > 32,
      ),
    ],
  },
  "srv-version": {
    subject: "The TXT records with node metadata that accompany an SRV answer",
    consul: "They include `consul-version`",
    rollcall: "They omit `consul-version`. A node lookup still returns it",
    reason:
      "Each instance would repeat it, which makes replies too long for clients such as HAProxy",
    noDetector: EVERYWHERE,
  },
  "named-ports": {
    subject: "DNS queries for a named port, such as `web.service.admin.port.consul`",
    consul: "The answer is NXDOMAIN if any instance lacks the port",
    rollcall: "The answer has the instances that have the port",
    reason: "While you add a port to one instance after the other, lookups must keep working",
    difference: [
      "The instances of these services have different named ports. DNS returns those that have the requested one.",
      services((instances) => new Set(instances.map(portNamesOf)).size > 1),
    ],
  },
  "dns-sample": {
    subject:
      "The instances from which DNS selects its answers, for a service with more than 16,384 instances",
    consul: "The agent selects from all instances",
    rollcall:
      "Each agent selects from a random sample of 16,384 instances, and draws a new sample when the service changes",
    reason: "The sample limits the memory that each agent needs",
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
      "Consul 1.8 calculates from left to right, joins adjacent strings, and reads `010` as an octal number",
    rollcall:
      "Rollcall evaluates expressions as Consul 1.16 does, with operator precedence, comparisons and conditions",
    reason: "Consul itself has changed the language since 1.8",
    difference: [
      "These templates have expressions. If Consul 1.8 has stored them, they can get another meaning, or become invalid.",
      ({ snapshot }) => queriesWithExpressions(snapshot.state),
    ],
  },
  "chain-spelling": {
    subject:
      "A config entry would break the discovery chain of another service, which refers to the entry in another spelling",
    consul: "The servers store the entry, and then refuse later entries of other services",
    rollcall: "The servers refuse the entry",
    reason: "The error must appear at the write that causes the problem",
    noDetector: BY_LATER_WRITES,
  },
  "check-spelling": {
    subject: "An instance has a check that spells the ID of the instance differently",
    consul: "You cannot deregister the instance",
    rollcall: "You can deregister the instance",
    reason: "You must be able to remove each record that you can register",
    noDetector: BY_LATER_WRITES,
  },
  "service-id-spelling": {
    subject:
      "You register a service or check whose ID differs only in case from another ID at the same agent",
    consul: "The agent accepts both, but the catalog has only one of them",
    rollcall:
      "The HTTP API refuses the second registration. If both are in configuration files, the agent logs a warning",
    reason: "A successful registration must not remove another record",
    noDetector: BY_LATER_WRITES,
  },
  "node-spelling": {
    subject: "The node name in a check or a network coordinate",
    consul: "The record keeps the spelling of the request that wrote it",
    rollcall: "The record gets the spelling under which the node is registered",
    reason: "A node should have the same name in all results",
    noDetector: BY_LATER_WRITES,
  },
  "gateway-spelling": {
    subject:
      "You write the entry of a terminating gateway again, with its name in another spelling",
    consul:
      "The servers store the entry. If its services stay the same, the servers can later assign different virtual IPs to one service, even if all of them run Consul",
    rollcall: "The servers refuse the entry",
    reason: "All servers must keep the same data",
    noDetector: BY_LATER_WRITES,
  },
  "renamed-node": {
    subject: "A node that has an ID registers again, with its name in another spelling",
    consul:
      "Consul 1.8 deletes the services of the node, so its data then differs from that of a Rollcall server",
    rollcall: "The node keeps its services",
    reason: "Consul 1.16 keeps the services too",
    noDetector: BY_LATER_WRITES,
  },
};

export const AGENTS: Rows = {
  "windows-service": {
    subject: "The agent runs as a Windows service",
    consul: "Windows starts the executable directly",
    rollcall:
      "The agent needs [a service wrapper](moving-from-consul.md#on-windows), such as WinSW",
    reason: "Node cannot call the Windows service control manager without a native addon",
    difference: [
      "Rollcall cannot run as a Windows service by itself, so replacing consul.exe is not enough. Run the agent under a service wrapper, such as WinSW.",
      ({ host }) => (host.os === "windows" ? [host.hostname] : []),
    ],
  },
  "join-lookup": {
    subject: "A host name with a dot in `retry_join` or `join`",
    consul: "The agent first asks one name server directly, with a query of type ANY over TCP",
    rollcall:
      "The agent resolves the name like any other name, so an entry in `/etc/hosts` usually wins",
    reason: "One address is enough to join, and many name servers refuse queries of type ANY",
    noDetector: "The check does not read the `/etc/hosts` of agents",
  },
  "ca-files": {
    subject:
      "You change `connect.ca_provider` or `connect.ca_config` in the configuration files of the servers",
    consul: "The change has no effect",
    rollcall:
      "The change applies as long as the CA has no root certificate. After that, the leader only logs that the files differ",
    reason: "You must be able to correct a wrong Vault token that keeps the CA from starting",
    noDetector: "It concerns only later changes of the files",
  },
  "check-redirects": {
    subject: "The target of an HTTP check responds with a redirect",
    consul: "The agent follows every redirect",
    rollcall:
      "The agent does not follow a redirect to the port of its own API, or from another host to a loopback address. It follows a redirect to another host only with the methods GET and HEAD",
    reason: "A checked service must not be able to make the agent call its own API",
    noDetector: "Only the checked service knows whether it redirects",
  },
  "check-credentials": {
    subject: "An HTTP check with credentials in its headers is redirected",
    consul:
      "The agent removes `Authorization` and `Cookie` for another host, and sends headers such as `X-Api-Key` to any host",
    rollcall:
      "For another host, and from HTTPS to HTTP, the agent removes all headers whose names suggest credentials. Another port or a subdomain of the same host gets them. The output of a failed check names the removed headers",
    reason: "A redirect must not reveal a secret to another host, or send it without encryption",
    noDetector: "Only the checked service knows whether it redirects",
  },
  "json-type-errors": {
    subject: "A field in the JSON body of a request has the wrong type",
    consul:
      "The error names the field by a path that depends on the Go release of the build. For a new intention, the status of an invalid body is 500",
    rollcall: "The error can have another path, and its status is 400 also for an intention",
    reason: "Both programs refuse the request, and the path has names from Consul's source code",
    noDetector: BY_REQUESTS,
  },
  "hcl-numbers": {
    subject:
      "The rules of a policy have an invalid number, such as `08` or `1e`, under an unknown key",
    consul: "The servers ignore the key",
    rollcall: "The servers refuse the rules",
    reason: "No rule takes a number, so such a key is a mistake",
    detectedBy: "policies",
  },
  "leading-zeros": {
    subject: "An IPv4 address has leading zeros, such as `010.0.0.1`",
    consul: "Consul 1.16 does not treat the text as an IP address",
    rollcall: "The numbers are decimal, so this address is `10.0.0.1`",
    reason: "Consul 1.8 accepts such addresses, and existing records must keep their meaning",
    noDetector: "Such an address does not work with Consul 1.16",
  },
  "only-server-age": {
    subject: "The only server of a cluster was stopped for longer than `server_rejoin_age_max`",
    consul: "The server refuses to start",
    rollcall: "The server starts, unless it has addresses to join other than its own",
    reason: "No other server can have newer data",
    noDetector: "It concerns only later starts of the server",
  },
  "handler-redirects": {
    subject: "The HTTP handler of a watch responds with a redirect",
    consul:
      "The agent follows every redirect. After 301, 302 and 303, it sends a GET without the data",
    rollcall:
      "The agent follows 307 and 308 within the same scheme, host and port, and logs other redirects as errors",
    reason: "The data and the headers of a watch must reach only the configured server",
    noDetector: "Only the handler knows whether it redirects",
  },
  systemd: {
    subject:
      "The moment at which an agent tells a systemd unit with `Type=notify` that it is ready",
    consul: "The agent is ready when it has joined the cluster",
    rollcall:
      "The agent is ready when its ports are open. To send that message, it [needs Perl, Python or `NotifyAccess=all`](../deploy/installing.md#systemd-without-a-package)",
    reason: "The start of an agent must not time out while the servers are down",
    noDetector: "The check does not read systemd units",
  },
  "lost-servers": {
    subject: "A client agent can no longer reach any server",
    consul: "The agent keeps trying the old addresses of the servers",
    rollcall:
      "The agent also resolves the names in `retry_join` again, so it finds servers that have new addresses",
    reason: "Servers in containers often get new addresses",
    noDetector: BY_OUTAGES,
  },
  "fault-tags": {
    subject:
      "An agent cannot update the catalog, or reaches another member only through third members",
    consul: "At most, the agent logs the problem",
    rollcall:
      "The agent also reports the problem in its [gossip tags](../runbooks/hidden-failures.md), so `members` shows it on every machine",
    reason: "Health checks cannot show these failures",
    noDetector: BY_OUTAGES,
  },
  "unsafe-leave": {
    subject: "`leave` or `remove-peer` would cost the cluster its quorum",
    consul: "The command succeeds, and the cluster has no leader afterward",
    rollcall:
      "The leader first takes the vote from failed servers. If it cannot, [the command fails](../internals/servers.md#leave-and-failure), and names the safe way",
    reason: "A planned change must not need a recovery",
    noDetector: BY_OUTAGES,
  },
  "second-bootstrap": {
    subject: "A server with `bootstrap` and without data, or with `-dev`, joins another server",
    consul: "Both servers lead, or they combine two different logs",
    rollcall:
      "The server [joins the existing cluster](../internals/servers.md#bootstrap) without a bootstrap. With `-dev`, the join fails",
    reason: "The servers of one cluster must have the same data",
    noDetector: BY_OUTAGES,
  },
  "dead-voters": {
    subject: "A voting server fails, while autopilot's setting `MinQuorum` is 0",
    consul: "Autopilot removes the server. If the server comes back, it has no vote at first",
    rollcall:
      "If fewer than three voters would remain, the server [keeps its vote](../internals/servers.md#failed-servers) until a replacement votes, or until another server leaves",
    reason: "Rebooting one server after the other must not cost the cluster its quorum",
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
    consul:
      "Each check is critical until its first run, which happens at a random time within its interval",
    rollcall:
      "Each check keeps the status that it has in the catalog, unless the node has failed or rebooted. A check that was healthy runs again within a second",
    reason: "The restart of an agent must not remove healthy instances from DNS",
    noDetector: EVERYWHERE,
  },
  "lone-server": {
    subject: "A server has `bootstrap_expect`, and its `retry_join` reaches only the server itself",
    consul: "The server counts that as a successful join, and stops trying",
    rollcall: "The server keeps trying until it knows another server",
    reason: "Otherwise, servers that start at the same time may never find each other",
    noDetector: "It concerns only new clusters",
  },
  "cloud-providers": {
    subject: "[`retry_join` with `provider=…`](../deploy/cloud-auto-join.md)",
    consul:
      "Consul also has the providers aliyun, hcp, linode, packet, scaleway, softlayer, tencentcloud, triton and vsphere. Its log contains the arguments of the provider, including credentials",
    rollcall:
      "Rollcall lacks those providers, and adds one for Hetzner Cloud. Its log contains no arguments",
    reason: "Those providers are not implemented. A log must not contain secrets",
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
    consul: "The agent sends its metrics to the Unix socket",
    rollcall:
      "The agent logs a warning, and sends no metrics there. Use UDP instead. In Consul's Helm chart, set `socketTransportType=UDP`",
    reason: "Node.js has no Unix datagram sockets",
    detectedBy: "config-warnings",
  },
  validate: {
    subject: "The command `validate`",
    consul:
      "The command accepts some checks, watches and values with which the agent then fails to start",
    rollcall: "The command refuses them",
    reason: "The command must predict whether the agent starts",
    detectedBy: "config-errors",
  },
  "empty-template": {
    subject: "A template in `addresses` that finds no address",
    consul: "The agent listens on all addresses of `client_addr`",
    rollcall:
      "The agent logs a warning, and listens only on the loopback addresses of `client_addr`",
    reason: "The purpose of such a template is to keep other networks out",
    detectedBy: "config-warnings",
  },
  "address-templates": {
    subject: "Address templates",
    consul:
      "The agent gets the network interfaces from the kernel, and the default route from the program `ip`",
    rollcall:
      "The agent uses other sources, but selects the same addresses, except in [a few cases](../reference/address-templates.md#differences-from-consul)",
    reason: "Node.js has no access to the kernel's netlink interface",
    noDetector: "It depends on the interfaces of each machine",
  },
  "rpc-connections": {
    subject: "The number of RPC connections from an agent to one server",
    consul: "The agent opens one connection",
    rollcall:
      "The agent opens up to four, if it reads lists of keys or has many blocking queries. If many agents share an IP address, raise `limits.rpc_max_conns_per_client`",
    reason: "A large reply must not delay the other replies",
    difference: [
      "An agent opens up to 4 connections to a server. Raise limits.rpc_max_conns_per_client for these addresses.",
      crowdedAddresses,
    ],
  },
  "request-limits": {
    subject: "A server gets more calls than `limits.request_limits` allows",
    consul: "The server refuses the excess calls, regardless of their sender",
    rollcall:
      "The server refuses the calls of [the heaviest callers](../reference/limits.md#rate-limits). For the other callers, it allows a burst of up to twice the usual size",
    reason: "One busy caller must not make the calls of all others fail",
    noDetector: BY_LOAD,
  },
  "several-addresses": {
    subject:
      "A machine has several private IPv4 addresses, and its agent has neither `bind_addr` nor `advertise_addr`",
    consul: "The agent does not start",
    rollcall:
      "The agent advertises [the address from which it reaches `retry_join`](../deploy/addresses.md#without-a-template)",
    reason: "Every machine with Docker has several such addresses",
    noDetector: "No running agent of Consul has such a configuration",
  },
  ...TELEMETRY,
  "web-ui": {
    subject: "Web UI",
    consul: "The agent serves Consul's web UI",
    rollcall: "The agent serves [Rollcall's own web UI](../operate/web-ui.md), at the same address",
    reason: "Rollcall's UI is a separate design, built on its HTTP API",
    noDetector: EVERYWHERE,
  },
  trace: {
    subject: "`/debug/pprof/trace`",
    consul: "The endpoint returns a file for `go tool trace`",
    rollcall:
      "The endpoint returns a file for Chrome's developer tools. See [Profiles](../operate/monitoring.md#profiles)",
    reason: "Rollcall runs on Node.js, and not on Go",
    noDetector: BY_REQUESTS,
  },
};
