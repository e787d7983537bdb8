/** `rollcall members`: lists the members of the gossip pool. */
import type { ValueOf } from "../api/index.ts";
import {
  CLOCK_TAG,
  CONFLICT_TAG,
  describeClockTag,
  DNS_TAG,
  INDIRECT_TAG,
  ROLLCALL_TAG,
  SYNC_ERROR_TAG,
} from "../model/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags, partitionFlag } from "./base/client-flags.ts";
import { prefixErrors, type Command } from "./base/command.ts";
import { flag } from "./base/flags.ts";
import { compileStatusPattern } from "./base/status-pattern.ts";
import { formatTable } from "./output/table.ts";

type Member = NonNullable<ValueOf<"GET /v1/agent/members">>[number];

const ALL_SEGMENTS = "_all";
const NO_MATCH = 2;
/** Names of the status numbers in the API. */
const STATUSES = ["none", "alive", "leaving", "left", "failed"] as const;

export const members: Command = {
  name: "members",
  usage: `
Usage: rollcall members [options]

  Lists the cluster members that the agent knows about through gossip. The exit
  code is 2 if no members match.

  "Build" is the Consul version that a member reports. Unless the binary is
  invoked as "consul", additional columns show each member's Rollcall version
  and any problems it reports: failed catalog updates, no direct response from
  other members, a duplicate node name, or clock skew between servers.

      $ rollcall members -status='failed|left'`,
  flags: [
    ...clientFlags,
    partitionFlag,
    flag("bool", "detailed", "Show all tags."),
    flag(
      "text",
      "filter",
      "Filter expression that members must match, such as 'Tags.role == \"consul\"'.",
    ),
    flag("text", "segment", "Include only members of this network segment (Consul Enterprise)."),
    flag("text", "status", "Regular expression to match member status."),
    flag("bool", "wan", "List the servers in all datacenters. Requires a server."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const matches = compileStatusPattern(flags.has("status") ? flags.text("status") : ".*");
    const segment = flags.has("segment") ? flags.text("segment") : ALL_SEGMENTS;

    using api = await createApiClient(context);
    const filter = flags.has("filter") ? flags.text("filter") : undefined;
    const query = { segment, filter, wan: flags.bool("wan") ? "1" : undefined };
    const request = api.call("GET /v1/agent/members", { query });
    const all = await prefixErrors("Error retrieving members", request);
    // An agent is always a member itself, so an empty list means that ACLs have hidden all members.
    if (all?.length === 0 && !flags.has("filter")) {
      context.stderr("Your token can't see any members. It needs node:read.\n");
    }

    const listed = (all ?? [])
      .filter((member) => matches(statusOf(member)))
      .map((member) => withScope(member, segment))
      .toSorted(
        (a, b) =>
          Number(isServer(b)) - Number(isServer(a)) ||
          compare(tag(a, "segment"), tag(b, "segment")) ||
          compare(a.Name, b.Name),
      );
    if (listed.length === 0) return NO_MATCH;

    const table = flags.bool("detailed") ? detailedRows(listed) : rows(listed);
    const isLikeConsul = context.isCalledAsConsul === true || flags.bool("detailed");
    for (const [title, cellOf] of isLikeConsul ? [] : Object.entries(OWN_COLUMNS)) {
      if (listed.every((member) => cellOf(member) === "")) continue;
      const column = [title, ...listed.map((member) => cellOf(member) || "-")];
      for (const [at, cell] of column.entries()) table[at]?.push(cell);
    }
    stdout(`${formatTable(table)}\n`);
    return 0;
  },
};

/** The columns that Consul lacks. A column that is empty for all members is left out. */
const OWN_COLUMNS = {
  Rollcall: (member: Member): string => tag(member, ROLLCALL_TAG),
  Problem: (member: Member): string => {
    // A failed member keeps its last tags.
    if (statusOf(member) !== "alive") return "";
    const [reason, names] = [tag(member, SYNC_ERROR_TAG), tag(member, INDIRECT_TAG)];
    const [other, clock] = [tag(member, CONFLICT_TAG), tag(member, CLOCK_TAG)];
    return [
      ...(other === "" ? [] : [`name conflict with the agent at ${other}`]),
      ...(reason === "" ? [] : [`cannot update the catalog: ${reason}`]),
      ...(names === "" ? [] : [`no direct answer from ${names}`]),
      ...(clock === "" ? [] : [describeClockTag(clock)]),
      ...(tag(member, DNS_TAG) === ""
        ? []
        : [
            `DNS finds no service: its token ${tag(member, DNS_TAG) === "none" ? "has no permissions" : "has lost its permissions"}`,
          ]),
    ].join("; ");
  },
};

/** Sets the tags of the partition and the segment. Servers are in all segments. */
function withScope(member: Member, requested: string): Member {
  const isInAll = requested === ALL_SEGMENTS && isServer(member);
  const segment = isInAll ? "<all>" : tag(member, "segment") || "<default>";
  return { ...member, Tags: { ...member.Tags, ap: tag(member, "ap") || "default", segment } };
}

const KINDS: Readonly<Record<string, string>> = { consul: "server", node: "client" };

function rows(listed: readonly Member[]): string[][] {
  return [
    ["Node", "Address", "Status", "Type", "Build", "Protocol", "DC", "Partition", "Segment"],
    ...listed.map((member) => {
      const start = [member.Name, addressOf(member), statusOf(member)];
      const kind = KINDS[tag(member, "role")];
      if (kind === undefined) return [...start, "unknown", "", "", "", "", ""];
      const build = tag(member, "build").split(":")[0] ?? "";
      const rest = ["vsn", "dc", "ap", "segment"].map((name) => tag(member, name));
      return [...start, kind, build, ...rest];
    }),
  ];
}

function detailedRows(listed: readonly Member[]): string[][] {
  return [
    ["Node", "Address", "Status", "Tags"],
    ...listed.map((member) => {
      const tags = Object.entries(member.Tags ?? {}).map(([key, value]) => `${key}=${value}`);
      return [member.Name, addressOf(member), statusOf(member), tags.toSorted(compare).join(",")];
    }),
  ];
}

const tag = ({ Tags }: Member, name: string): string => Tags?.[name] ?? "";
const isServer = (member: Member): boolean => tag(member, "role") === "consul";
const statusOf = ({ Status }: Member): string => STATUSES[Status] ?? "unknown";
const addressOf = ({ Addr, Port }: Member): string =>
  Addr.includes(":") ? `[${Addr}]:${Port}` : `${Addr}:${Port}`;
const compare = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);
