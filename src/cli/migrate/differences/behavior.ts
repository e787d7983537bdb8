/** The differences in the HTTP API, in DNS, for names in two spellings, and in agents. */
import { parseIp } from "../../../encoding/go/index.ts";
import { FAIL_OPEN, hasHiddenWanAddress } from "../../../model/index.ts";
import type { ServiceRecord } from "../../../server/state/index.ts";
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
      "A request path ends with a service, check, node or config entry name that contains `//`, `/./` or `/../`, such as a URL",
    consul: "The agent normalizes the path and redirects to a different name",
    rollcall:
      "The request applies to the record with exactly that name. If the name starts with a slash, write that slash as `%2F`",
    reason: "You must be able to remove anything you can register",
    noDetector: BY_REQUESTS,
  },
  "service-list-wakes": {
    subject: "A blocking query on `/v1/catalog/services`",
    consul: "The query returns whenever any service changes",
    rollcall:
      "The query still returns, but up to a second later if the names, kinds and tags of all services stay the same",
    reason: "Many instance changes can be batched into one response",
    noDetector: BY_REQUESTS,
  },
  "removed-node": {
    subject: "A node is removed while a blocking query waits for it",
    consul: "The query doesn't return until it times out",
    rollcall: "The query returns immediately",
    reason: "The query's result has changed",
    noDetector: BY_REQUESTS,
  },
  "catalog-index": {
    subject:
      "The `X-Consul-Index` header on catalog reads. In a mixed cluster, its value can depend on which server responds",
    consul: "A node list's index also increases when a service changes",
    rollcall:
      "When an instance's service name changes, the old name's index increases too. A check list's index increases even when a check is rewritten unchanged",
    reason:
      "An index must increase whenever its result changes, or blocking queries would miss the change",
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
      "The lookup can return the local address, because tags such as `lan_ipv6`, or the `wan_ipv4` that the agent adds, take precedence over `wan`. If a node's WAN address is a hostname, its CNAME record points to the local address",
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
    consul: "The leader serves all of them",
    rollcall:
      "[Each server](../internals/servers.md#read-consistency) serves them, with the same guarantees",
    reason: "Read capacity grows with the number of servers",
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
    rollcall: "The request waits up to `rpc_hold_timeout` for the agent to join",
    reason: "Apps often start at the same time as their agent",
    noDetector: BY_REQUESTS,
  },
  "ports-and-port": {
    subject: "A service registration has both `Ports` and `Port`",
    consul: "The agent rejects the registration",
    rollcall: "The agent accepts it if `Port` equals the default port in `Ports`",
    reason:
      "Responses contain both fields, and a client should be able to read a service and register it again unchanged",
    noDetector: BY_REQUESTS,
  },
  "lock-delay": {
    subject: "A transaction ends a session and then acquires a lock that the session held",
    consul: "The transaction acquires the lock immediately",
    rollcall: "The transaction is rejected because the session's lock delay applies",
    reason: "The process that held the lock may still be running",
    noDetector: BY_REQUESTS,
  },
  "remote-sessions": {
    subject: "An app asks a client agent to create a session in another datacenter",
    consul: "The agent rejects the request, because only a server's HTTP API accepts it",
    rollcall: "The agent forwards the request",
    reason: "The session is the same, whichever agent receives the request",
    noDetector: BY_REQUESTS,
  },
  "blocked-keys": {
    subject: "`http_config.block_endpoints` with a key, such as `/v1/kv/secret`",
    consul: "The agent blocks reads of this key",
    rollcall:
      "The agent also blocks key listings, transactions, watches and snapshots that contain the key",
    reason: "Otherwise, a client could read the blocked key through those requests",
    difference: [
      "These http_config.block_endpoints entries also block key listings, transactions, watches and snapshots.",
      ofConfig(({ http }) => http.blockEndpoints.filter((path) => path.startsWith("/v1/kv"))),
    ],
  },
  "hidden-check-credentials": {
    subject: "Credentials in a check's output, or in its `Definition` in the catalog",
    consul: "Every token that can read the check sees them",
    rollcall:
      "The output has `***` in place of the URL's user, password and query. The `Definition` [shows credentials](../../SECURITY.md#where-secrets-appear) only to tokens that can write the check",
    reason: "Many clusters let anonymous requests read all services",
    noDetector: BY_REQUESTS,
  },
  "web-pages": {
    subject:
      "Browser requests under an unknown hostname, and writes from web pages on other origins",
    consul: "The agent accepts them",
    rollcall:
      "The agent [rejects them](#requests-from-web-pages), unless `http_config` allows the page or the hostname. The agent's own pages work under any hostname with a secret ACL token",
    reason: "A malicious page could use an operator's browser to reach the agent",
    noDetector: BY_REQUESTS,
  },
};

export const DNS: Rows = {
  "dns-source-address": {
    subject: "The source address of UDP DNS replies when the agent listens on `0.0.0.0` or `::`",
    consul: "The reply comes from the address the client queried",
    rollcall:
      "The same is true for the machine's first 64 interface addresses, and new addresses are picked up within 2 seconds. For other addresses, such as 127.0.0.2, the kernel selects the source address, so the client may discard the reply",
    reason: "Node.js doesn't expose a UDP packet's destination address",
    difference: [
      "On these wildcard addresses, DNS over UDP works only for the machine's first 64 interface addresses. If clients send queries to another address, such as 127.0.0.2, list each address in addresses.dns.",
      ofConfig(({ dnsAddrs, ports }) =>
        dnsAddrs.filter((address) => ports.dns > 0 && ["0.0.0.0", "::"].includes(address)),
      ),
    ],
  },
  "heartbeat-interval": {
    subject: "The time since a healthy follower last had contact with the leader",
    consul: "It can reach 100 ms. Autopilot compares it with `last_contact_threshold`",
    rollcall:
      "It can reach 180 ms. Autopilot compares `last_contact_threshold` only with how overdue the next heartbeat is",
    reason:
      "Heartbeats cost CPU time, and a CPU-constrained server must still be able to become a voter",
    noDetector: EVERYWHERE,
  },
  "expired-ttl-status": {
    subject: "An agent restarts after a TTL check from its configuration has expired",
    consul: "The check reverts to its configured `status`, which can be `passing`",
    rollcall: "The check is critical until its next update",
    reason: "A restart must not bring a failed instance back into discovery",
    noDetector: BY_OUTAGES,
  },
  "dns-without-servers": {
    subject: "DNS queries to a client agent while no server responds",
    consul:
      "A query fails immediately if the servers refuse connections. Otherwise, it waits until the call to the servers times out",
    rollcall:
      "The agent answers from its cache if it can, and otherwise fails within 2 seconds. With `cache.persist`, the cache survives a restart",
    reason: "DNS resolvers stop waiting after 5 seconds",
    noDetector: BY_OUTAGES,
  },
  "unused-cached-results": {
    subject: "An agent cache entry that clients no longer request",
    consul: "The agent keeps the result current for three days",
    rollcall:
      "The agent keeps the result current for between 15 minutes and three days, depending on how long it was in use. During an outage, a rarely used result can be older than with Consul",
    reason: "Keeping a result current costs the servers a blocking query",
    noDetector: BY_REQUESTS,
  },
  "dns-sizes": {
    subject: "A DNS answer that approaches or exceeds the client's size limit",
    consul:
      "A shortened answer loses its EDNS record. It can omit an instance that would fit, and over TCP it can be marked as truncated even though it contains every instance",
    rollcall:
      "The answer keeps its EDNS record, which can take the place of one instance. It contains every instance that fits, and is marked as truncated only if one is missing. For instances with their own address, the TXT records with node metadata take more space, so they are omitted sooner",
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
    rollcall: "The answer contains the [failing instances](../runbooks/bad-check.md)",
    reason: "The setting keeps a faulty check from removing a whole service",
    difference: [
      "DNS will return failing instances of these services while none is healthy. To prevent this, remove fail-open from their Meta.",
      entries("service-defaults", ({ Meta }) => Meta?.[FAIL_OPEN] === "true"),
    ],
  },
  "host-names": {
    subject: "An A or AAAA query for an instance whose address is a hostname",
    consul:
      "The answer contains a CNAME record and can include addresses of the wrong type. The agent queries its recursors only for A records",
    rollcall: "The answer contains a CNAME record and only addresses of the requested type",
    reason: "A client that asks for IPv6 addresses must not get IPv4 addresses, and vice versa",
    difference: [
      "These services have hostnames as addresses. DNS returns only addresses of the requested type for them.",
      services((instances, facts) => instances.some((one) => hasHostName(one, facts))),
    ],
  },
  "alt-domain": {
    subject: "Two kinds of DNS replies that Consul has changed since 1.16",
    consul:
      "Without recursors, looking up an unknown IP address returns SERVFAIL. Answers to `alt_domain` queries use names in `domain`",
    rollcall:
      "Looking up an unknown IP address returns NXDOMAIN. Answers use the same domain as the query",
    reason: "Consul 1.22 behaves like Rollcall",
    difference: [
      "DNS answers to queries in this alternative domain will contain names in that domain, whereas Consul uses the main domain.",
      ofConfig(({ dnsAltDomain }) => (dnsAltDomain === "" ? [] : [`alt_domain ${dnsAltDomain}`])),
    ],
  },
  "srv-host-names": {
    subject: "An SRV query for a service whose instances have hostnames as their addresses",
    consul: "The answer includes IP addresses for all these hostnames",
    rollcall: "The answer includes IP addresses for at most 32 hostnames",
    reason: "The agent must send a query to a recursor for each hostname",
    difference: [
      "SRV answers for these services include addresses for only 32 hostnames.",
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
    consul: "The answer is NXDOMAIN if any instance is missing the port",
    rollcall: "The answer contains the instances that have the port",
    reason: "Lookups must keep working while you roll out a new port",
    difference: [
      "These services' instances have different named ports. DNS returns those that have the requested one.",
      services((instances) => new Set(instances.map(portNamesOf)).size > 1),
    ],
  },
  "dns-sample": {
    subject: "DNS answers for a service with more than 16,384 instances",
    consul: "The agent selects from all instances",
    rollcall:
      "Each agent selects from a random sample of 16,384 instances and draws a new sample when the service changes",
    reason: "The sample limits the memory that each agent needs",
    difference: [
      "Each agent selects its DNS answers from 16,384 instances of these services.",
      services(({ length }) => length > 16_384),
    ],
  },
};

export const SPELLINGS: Rows = {
  "chain-spelling": {
    subject:
      "A config entry would break another service's discovery chain, which refers to it with different capitalization",
    consul: "The servers store the entry and then reject later entries for other services",
    rollcall: "The servers reject the entry",
    reason: "The error should be reported on the write that causes it",
    noDetector: BY_LATER_WRITES,
  },
  "check-spelling": {
    subject: "A check capitalizes its instance's ID differently",
    consul: "You cannot deregister the instance",
    rollcall: "You can deregister the instance",
    reason: "You must be able to remove anything you can register",
    noDetector: BY_LATER_WRITES,
  },
  "service-id-spelling": {
    subject:
      "You register a service or check whose ID differs only in case from another ID on the same agent",
    consul: "The agent accepts both, but the catalog has only one of them",
    rollcall:
      "The HTTP API rejects the second registration. If both are in configuration files, the agent logs a warning",
    reason: "A successful registration must not remove another record",
    noDetector: BY_LATER_WRITES,
  },
  "taken-checks": {
    subject: "You register a check with the ID of another service's check on the same node",
    consul: "The other service loses its check, and counts as healthy",
    rollcall:
      "On an agent, the other service keeps its check as `CHECK@SERVICE`. On an external node, the catalog and transactions reject the write",
    reason: "A failed service must not receive traffic",
    noDetector: BY_LATER_WRITES,
  },
  "datacenter-case": {
    subject:
      "A datacenter name with uppercase letters in a request, an ACL record, a service resolver or an upstream",
    consul: "The name matches no datacenter, because agents convert their own to lowercase",
    rollcall: "The name is converted to lowercase",
    reason: "The name from the configuration file must work everywhere",
    noDetector: BY_LATER_WRITES,
  },
  "terminal-text": {
    subject: "Control characters in names, tags and other stored text that a command prints",
    consul: "They reach the terminal",
    rollcall:
      "A terminal shows them escaped, as in `\\u001b`. Pipes and `kv get KEY` get the exact text",
    reason: "Other users must not control your terminal or forge rows",
    noDetector: EVERYWHERE,
  },
  "node-spelling": {
    subject: "The node name in a check or a network coordinate",
    consul: "The record keeps the capitalization used in the request",
    rollcall: "The record uses the registered node's capitalization",
    reason: "A node should have the same name in all results",
    noDetector: BY_LATER_WRITES,
  },
  "gateway-spelling": {
    subject: "You rewrite a terminating gateway's entry with its name capitalized differently",
    consul:
      "The servers store the entry. If its services stay the same, the servers can later assign different virtual IPs to one service, even if all of them run Consul",
    rollcall: "The servers reject the entry",
    reason: "All servers must keep the same data",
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
    subject: "A hostname with a dot in `retry_join` or `join`",
    consul: "The agent first sends an ANY query over TCP directly to one name server",
    rollcall:
      "The agent resolves the name like any other, so an entry in `/etc/hosts` usually wins",
    reason: "One address is enough to join, and many name servers refuse ANY queries",
    noDetector: "The check doesn't read each agent's `/etc/hosts`",
  },
  "ca-files": {
    subject:
      "You change `connect.ca_provider` or `connect.ca_config` in the servers' configuration files",
    consul: "The change has no effect",
    rollcall:
      "The change applies as long as the CA has no root certificate. After that, the leader only logs that the files differ",
    reason: "You must be able to correct a wrong Vault token that keeps the CA from starting",
    noDetector: "It only affects future changes to the files",
  },
  "check-redirects": {
    subject: "An HTTP check's target responds with a redirect",
    consul: "The agent follows every redirect",
    rollcall:
      "The agent does not follow a redirect to its own API port, or from another host to a loopback address. It follows a redirect to another host only for GET and HEAD",
    reason: "A checked service must not be able to make the agent call its own API",
    noDetector: "Only the checked service knows whether it redirects",
  },
  "check-credentials": {
    subject: "An HTTP check with credentials in its headers is redirected",
    consul:
      "The agent drops `Authorization` and `Cookie` on redirects to another host, but sends headers such as `X-Api-Key` anywhere",
    rollcall:
      "On redirects to another host or from HTTPS to HTTP, the agent drops all headers whose names suggest credentials. It keeps them for another port or a subdomain of the same host. A failed check's output lists the dropped headers",
    reason: "A redirect must not reveal a secret to another host or send it unencrypted",
    noDetector: "Only the checked service knows whether it redirects",
  },
  "json-type-errors": {
    subject: "A field in a JSON request body has the wrong type",
    consul:
      "The field's path in the error depends on the Go release that Consul was built with. An invalid body for a new intention returns 500",
    rollcall: "The error can show a different path, and the status is 400 even for intentions",
    reason: "Both reject the request, and the path uses names from Consul's source code",
    noDetector: BY_REQUESTS,
  },
  "hcl-numbers": {
    subject:
      "A policy's rules contain an invalid number, such as `08` or `1e`, under an unknown key",
    consul: "The servers ignore the key",
    rollcall: "The servers reject the rules",
    reason: "No rule takes a number, so the key must be a mistake",
    detectedBy: "policies",
  },
  "leading-zeros": {
    subject: "An IPv4 address has leading zeros, such as `010.0.0.1`",
    consul: "Consul 1.16 does not treat it as an IP address",
    rollcall: "The numbers are decimal, so this address is `10.0.0.1`",
    reason: "Older records can have these addresses, and must keep their meaning",
    noDetector: "These addresses don't work with Consul 1.16",
  },
  "only-server-age": {
    subject: "A cluster's only server was stopped for longer than `server_rejoin_age_max`",
    consul: "The server refuses to start",
    rollcall: "The server starts unless it has join addresses other than its own",
    reason: "No other server can have newer data",
    noDetector: "It only affects future server starts",
  },
  "handler-redirects": {
    subject: "A watch's HTTP handler responds with a redirect",
    consul:
      "The agent follows every redirect. After 301, 302 and 303, it sends a GET without the data",
    rollcall:
      "The agent follows 307 and 308 within the same scheme, host and port, and logs other redirects as errors",
    reason: "A watch's data and headers must reach only the configured server",
    noDetector: "Only the handler knows whether it redirects",
  },
  systemd: {
    subject: "When an agent reports readiness to a `Type=notify` systemd unit",
    consul: "The agent is ready when it has joined the cluster",
    rollcall:
      "The agent is ready when its ports are open. To notify systemd, it [needs Perl, Python or `NotifyAccess=all`](../deploy/installing.md#systemd-without-a-package)",
    reason: "Agent startup must not time out while the servers are down",
    noDetector: "The check does not read systemd units",
  },
  "lost-servers": {
    subject: "A client agent can no longer reach any server",
    consul: "The agent keeps trying the servers' old addresses",
    rollcall:
      "The agent also resolves the names in `retry_join` again, so it finds servers that have new addresses",
    reason: "Servers in containers often get new addresses",
    noDetector: BY_OUTAGES,
  },
  "fault-tags": {
    subject: "An agent cannot update the catalog, or reaches another member only indirectly",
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
      "The leader first demotes failed servers. If it cannot, [the command fails](../internals/servers.md#leave-and-failure) and explains how to proceed safely",
    reason: "A planned change must not end in disaster recovery",
    noDetector: BY_OUTAGES,
  },
  "second-bootstrap": {
    subject: "A server with `bootstrap` and no data, or with `-dev`, joins another server",
    consul: "Both servers act as leader, or they combine two different logs",
    rollcall:
      "The server [joins the existing cluster](../internals/servers.md#bootstrap) without bootstrapping. With `-dev`, the join fails",
    reason: "All servers in a cluster must have the same data",
    noDetector: BY_OUTAGES,
  },
  "dead-voters": {
    subject: "A voter fails while autopilot's `MinQuorum` is 0",
    consul: "Autopilot removes the server. If it comes back, it starts as a non-voter",
    rollcall:
      "If fewer than three voters would remain, the server [keeps its vote](../internals/servers.md#failed-servers) until a replacement becomes a voter or another server leaves",
    reason: "A rolling reboot must not cost the cluster its quorum",
    difference: [
      'Autopilot keeps a failed voter until it has a replacement. To shrink the cluster, use "leave" or "force-leave". To match Consul, set MinQuorum to 1.',
      ({ snapshot: { state, serverNames } }) => {
        const stored = state.autopilot();
        const isChanged = stored?.CleanupDeadServers && stored.MinQuorum === 0n;
        return isChanged && serverNames.size >= 3 ? ["MinQuorum = 0"] : [];
      },
    ],
  },
  "check-reasons": {
    subject: "A check's output changes, but its status doesn't",
    consul: "The catalog gets the output after about `check_update_interval`",
    rollcall:
      "The catalog gets a check's first output at once, and a failing check's new output within 15 seconds, unless that output changes with every run",
    reason: "Operators must see the current reason for a failure",
    noDetector: EVERYWHERE,
  },
  "deregistration-without-leader": {
    subject: "`deregister_critical_service_after` while the agent can't reach a leader",
    consul: "The agent deregisters the service",
    rollcall: "The agent waits for a leader, and then starts the time again",
    reason: "An app whose health check depends on the cluster must survive an outage",
    noDetector: EVERYWHERE,
  },
  "late-renewal": {
    subject: "A session is renewed after it has expired, but before its destruction is committed",
    consul: "The renewal succeeds, and the session is destroyed anyway",
    rollcall: "The renewal returns 404",
    reason: "A client must not trust a lock that it has lost",
    noDetector: EVERYWHERE,
  },
  "lock-retries": {
    subject: "The `lock` command's queries fail while it holds a lock",
    consul: "The command stops its child process after three retries",
    rollcall:
      "The command retries 14 times, or three times for a semaphore. It also stops its child process if no session renewal is confirmed for 14 seconds",
    reason: "A lock must survive an agent restart, and its 20-second lock delay keeps others out",
    noDetector: EVERYWHERE,
  },
  "restart-signal": {
    subject: "An agent receives SIGUSR2",
    consul: "The signal has no effect",
    rollcall: "The agent stops without leaving the cluster",
    reason: "A restart must keep a client's services, sessions and locks",
    noDetector: EVERYWHERE,
  },
  "restarted-checks": {
    subject: "Checks after an agent restart",
    consul:
      "Each check is critical until its first run, which happens at a random time within its interval",
    rollcall:
      "Each check keeps its catalog status unless the node has failed or rebooted. A check that was healthy runs again within a second",
    reason: "Restarting an agent must not remove healthy instances from DNS",
    noDetector: EVERYWHERE,
  },
  "lone-server": {
    subject: "A server has `bootstrap_expect`, and its `retry_join` reaches only the server itself",
    consul: "The server treats that as a successful join and stops trying",
    rollcall: "The server keeps trying until it finds another server",
    reason: "Otherwise, servers that start at the same time may never find each other",
    noDetector: "It only affects new clusters",
  },
  "cloud-providers": {
    subject: "[`retry_join` with `provider=…`](../deploy/addresses.md#cloud-auto-join)",
    consul:
      "Consul also supports aliyun, hcp, linode, packet, scaleway, softlayer, tencentcloud, triton and vsphere. It logs the provider's arguments, including credentials",
    rollcall:
      "Rollcall doesn't support those providers, but adds Hetzner Cloud. It doesn't log arguments",
    reason: "Those providers are not implemented. A log must not contain secrets",
    blocker: [
      "These providers won't find any agents. Use addresses, names or another provider.",
      ({ config }) =>
        config?.warnings.flatMap(
          (text) => /provider (\w+) is not supported/.exec(text)?.[1] ?? [],
        ) ?? [NO_CONFIG],
    ],
  },
  "cloud-credentials": {
    subject: "Cloud credentials that are incomplete or of an unsupported kind",
    consul:
      "Auto-join skips a missing AWS profile, half of a key pair or a kubeconfig file that it can't load, and uses the machine's identity. It ignores `~/.aws/config`",
    rollcall:
      "Rollcall reads [`~/.aws/config`](../reference/cloud-providers.md#aws-settings) too. If you have chosen an identity that it [can't use](../reference/cloud-providers.md), it reports an error that names the setting",
    reason: "An agent must not act with an identity that you didn't choose",
    noDetector: "It depends on each agent's environment and home directory",
  },
  dogstatsd: {
    subject: "`telemetry.dogstatsd_addr` with `unix://`",
    consul: "The agent sends its metrics to the Unix socket",
    rollcall:
      "The agent logs a warning and doesn't send metrics there. Use UDP instead. In Consul's Helm chart, set `socketTransportType=UDP`",
    reason: "Node.js has no Unix datagram sockets",
    detectedBy: "config-warnings",
  },
  validate: {
    subject: "The `validate` command",
    consul: "The command accepts some checks, watches and values that keep the agent from starting",
    rollcall: "The command rejects them",
    reason: "The command must predict whether the agent will start",
    detectedBy: "config-errors",
  },
  "empty-template": {
    subject: "A template in `addresses` that finds no address",
    consul: "The agent listens on all addresses in `client_addr`",
    rollcall:
      "The agent logs a warning and listens only on the loopback addresses in `client_addr`",
    reason: "These templates are meant to keep other networks out",
    detectedBy: "config-warnings",
  },
  "address-templates": {
    subject: "Address templates",
    consul:
      "The agent gets the network interfaces from the kernel, and the default route from `ip`",
    rollcall:
      "The agent uses other sources, but selects the same addresses, except in [a few cases](../deploy/addresses.md#differences-from-consul)",
    reason: "Node.js has no access to the kernel's netlink interface",
    noDetector: "It depends on each machine's interfaces",
  },
  "rpc-connections": {
    subject: "The number of RPC connections from an agent to one server",
    consul: "The agent opens one connection",
    rollcall:
      "The agent opens up to four if it lists keys or has many blocking queries. If many agents share an IP address, raise `limits.rpc_max_conns_per_client`",
    reason: "A large reply must not delay the other replies",
    difference: [
      "An agent opens up to 4 connections to a server. Raise limits.rpc_max_conns_per_client for these addresses.",
      crowdedAddresses,
    ],
  },
  "request-limits": {
    subject: "A server receives more calls than `limits.request_limits` allows",
    consul: "The server rejects excess calls, regardless of who sent them",
    rollcall:
      "The server rejects calls from [the heaviest callers](../reference/limits.md#rate-limits). For other callers, it allows a burst of up to twice the usual size",
    reason: "One busy caller must not cause failures for everyone else",
    noDetector: BY_LOAD,
  },
  "several-addresses": {
    subject:
      "A machine has several private IPv4 addresses, and its agent has neither `bind_addr` nor `advertise_addr`",
    consul: "The agent does not start",
    rollcall:
      "The agent advertises [the address it uses to reach `retry_join`](../deploy/addresses.md#without-a-template)",
    reason: "Every machine with Docker has several private addresses",
    noDetector: "Consul can't be running with this configuration",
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
    reason: "Rollcall runs on Node.js, not Go",
    noDetector: BY_REQUESTS,
  },
};
