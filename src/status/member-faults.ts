/**
 * The faults that agents report in their gossip tags, because the catalog cannot show them
 * (src/model/reports/member-faults.ts).
 */
import type { Member } from "@rollcall/client";

/** Selects the live members that report a fault. */
export const FAULTS_FILTER =
  'Status == 1 and ("sync_error" in Tags or "indirect" in Tags or "conflict" in Tags or "clock" in Tags or "dns" in Tags)';

export interface MemberFaults {
  /** Why each of these nodes cannot update the catalog. */
  readonly unsynced: ReadonlyMap<string, string>;
  /** The services whose tokens are denied on each of these nodes, which are not in `unsynced`. */
  readonly denied: ReadonlyMap<string, readonly string[]>;
  /** The members that do not answer each of these nodes directly, as a text. */
  readonly indirect: ReadonlyMap<string, string>;
  /** The address of another agent with the name of each of these nodes. */
  readonly conflicts: ReadonlyMap<string, string>;
  /** How the clock of each of these servers differs from the others, as a text. */
  readonly clocks: ReadonlyMap<string, string>;
  /** Why the DNS of each of these nodes finds no service. */
  readonly dns: ReadonlyMap<string, string>;
  /** The names of the services on each unsynced node. */
  readonly services: ReadonlyMap<string, readonly string[]>;
}
export const NO_FAULTS: MemberFaults = {
  unsynced: new Map(),
  denied: new Map(),
  indirect: new Map(),
  conflicts: new Map(),
  clocks: new Map(),
  dns: new Map(),
  services: new Map(),
};

const SYNC_ERRORS: Readonly<Record<string, string>> = {
  "certificate-expired": "its certificate has expired",
  "tls-failed": "TLS connections to the servers are failing",
  "no-server": "it cannot reach any server",
  "no-leader": "it cannot reach a leader",
  "token-denied": "a token is denied",
  "storage-full": "storage is full",
  "rate-limited": "it is being rate limited",
};

/** The reason in `dns` if the token has not worked since the start of the agent. */
export const DNS_NEVER_WORKED = "its token has no permissions";

export function memberFaultsOf(members: readonly Pick<Member, "Name" | "Tags">[]): MemberFaults {
  const read = <T>(tag: string, describe: (value: string) => T) =>
    new Map(
      members.flatMap(({ Name, Tags }) =>
        Tags?.[tag] === undefined ? [] : [[Name, describe(Tags[tag])] as const],
      ),
    );

  const [unsynced, denied] = [new Map<string, string>(), new Map<string, string[]>()];
  for (const [node, [reason = "", names]] of read("sync_error", (value) => value.split(":"))) {
    if (names === undefined) unsynced.set(node, SYNC_ERRORS[reason] ?? "see its log");
    else denied.set(node, names.match(/[^,]+/g) ?? []);
  }

  return {
    ...NO_FAULTS,
    unsynced,
    denied,
    conflicts: read("conflict", (address) => address),
    dns: read("dns", (value) =>
      value === "none" ? DNS_NEVER_WORKED : "its token has lost its permissions",
    ),
    clocks: read(
      "clock",
      (value) =>
        `about ${value.slice(1)} ${value.startsWith("-") ? "behind" : "ahead of"} the other servers`,
    ),
    indirect: read("indirect", (value) =>
      value.replaceAll(",", ", ").replace(/\+(\d+)$/, (_, count: string) => {
        return count === "1" ? "1 other node" : `${count} other nodes`;
      }),
    ),
  };
}

/** Returns the faults as they affect one service: a node where its token is denied is unsynced. */
export function faultsForService(faults: MemberFaults, service: string): MemberFaults {
  const own = [...faults.denied]
    .filter(([, names]) => names.some((name) => name.toLowerCase() === service.toLowerCase()))
    .map(([node]) => [node, `the token for ${service} is denied`] as const);
  return { ...faults, unsynced: new Map([...faults.unsynced, ...own]) };
}

const NODES_MAX = 3;

/** Returns a sentence for each service whose token is denied, by the service's name. */
export function deniedTexts({ denied }: MemberFaults): ReadonlyMap<string, string> {
  return new Map(
    [...new Set([...denied.values()].flat())].toSorted().map((service) => {
      const nodes = [...denied.keys()].filter((node) => denied.get(node)?.includes(service));
      const where =
        nodes.length > NODES_MAX ? `${nodes.length} nodes` : nodes.toSorted().join(", ");
      return [service, `Its token is denied on ${where}, so its changes do not reach the catalog`];
    }),
  );
}

/** Returns the faults of a node in short, for a list; "" without any. */
export function faultReason(faults: MemberFaults, node: string): string {
  const { unsynced, indirect, conflicts, clocks, dns } = faults;
  return [
    ...(conflicts.has(node) ? [`name conflict with the agent at ${conflicts.get(node)}`] : []),
    ...(unsynced.has(node) ? [`cannot update the catalog: ${unsynced.get(node)}`] : []),
    ...(indirect.has(node) ? [`no direct answer from ${indirect.get(node)}`] : []),
    ...(clocks.has(node) ? [`clock is ${clocks.get(node)}`] : []),
    ...(dns.has(node) ? [`DNS finds no service: ${dns.get(node)}`] : []),
  ].join("; ");
}

/** Returns a sentence for each reason for which some of these nodes cannot update the catalog. */
export function unsyncedTexts({ unsynced }: MemberFaults, nodes: readonly string[]): string[] {
  const byReason = new Map<string, Set<string>>();
  for (const node of nodes) {
    const reason = unsynced.get(node);
    if (reason !== undefined) byReason.set(reason, (byReason.get(reason) ?? new Set()).add(node));
  }
  return [...byReason].map(
    ([reason, names]) =>
      `Checks on ${[...names].join(", ")} may be outdated. The agent cannot update the catalog: ${reason}.`,
  );
}

/** Returns a sentence for each side of the pairs that a node belongs to. */
export function indirectTexts({ indirect }: MemberFaults, node: string): string[] {
  return [...indirect]
    .filter(([name, others]) => name === node || others.split(", ").includes(node))
    .map(
      ([name, others]) =>
        `${name} gets no direct answer from ${others}. Requests between them may fail: check the firewalls and routes.`,
    );
}

/** Returns a sentence if another agent has the name of a node. */
export function conflictTexts({ conflicts }: MemberFaults, node: string): string[] {
  const address = conflicts.get(node);
  if (address === undefined) return [];
  return [
    `The agent at ${address} is also named ${node}. Only one of the two can update the catalog: give the newer one a different node_name.`,
  ];
}

/** Returns a sentence if the clock of a server differs from those of the others. */
export function clockTexts({ clocks }: MemberFaults, node: string): string[] {
  if (!clocks.has(node)) return [];
  return [
    `The clock on ${node} is ${clocks.get(node)}, so tokens expire and certificates become valid at the wrong time. Synchronize the clocks, for example with NTP.`,
  ];
}

/** Returns a sentence if the DNS of a node lacks permissions. */
export function dnsTexts({ dns }: MemberFaults, node: string): string[] {
  if (!dns.has(node)) return [];
  const advice =
    dns.get(node) === DNS_NEVER_WORKED
      ? "Set acl.tokens.dns to a token with the builtin/dns templated policy."
      : "Check the Changes page for a deleted or modified policy or token.";
  return [`DNS on ${node} cannot resolve any services because ${dns.get(node)}. ${advice}`];
}
