/** `rollcall members`: lists the members of the gossip pool. */
import { jsonDecoder, int, list, map, struct, text, type Static } from "../model/index.ts";
import { createApiClient } from "./api-client.ts";
import { clientFlags, partitionFlag } from "./client-flags.ts";
import { prefixErrors, type Command } from "./command.ts";
import { flag } from "./flags.ts";
import { compileStatusPattern } from "./status-pattern.ts";
import { formatTable } from "./table.ts";

const Member = struct("AgentMember", {
  Name: text(),
  Addr: text(),
  Port: int(),
  Tags: map(text()),
  Status: int(),
});
type Member = Static<typeof Member>;
const decodeMembers = jsonDecoder(list(Member), { unknown: "ignore" });

const ALL_SEGMENTS = "_all";
const NO_MATCH = 2;
/** Names of the status numbers in the API. */
const STATUSES = ["none", "alive", "leaving", "left", "failed"] as const;

export const members: Command = {
  name: "members",
  usage: `
Usage: rollcall members [options]

  Lists the members of the cluster that the agent knows through gossip. If no
  member matches, the exit code is 2.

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
    flag("text", "segment", "Only members of this network segment (Consul Enterprise)."),
    flag("text", "status", "Regular expression for the status of members."),
    flag("bool", "wan", "List the servers of all datacenters. Requires a server."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const matches = compileStatusPattern(flags.has("status") ? flags.text("status") : ".*");
    using api = await createApiClient(context);
    const all = await prefixErrors(
      "Error retrieving members",
      api
        .fetch("GET", "/v1/agent/members", {
          query: [
            ["segment", flags.has("segment") ? flags.text("segment") : ALL_SEGMENTS],
            ...(flags.bool("wan") ? ([["wan", "1"]] as const) : []),
            ...(flags.has("filter") ? ([["filter", flags.text("filter")]] as const) : []),
          ],
        })
        .then(decodeMembers),
    );
    const listed = (all ?? [])
      .filter((member) => matches(statusOf(member)))
      .map(withSegment)
      .toSorted((a, b) => compare(a.Name, b.Name) || compare(tag(a, "segment"), tag(b, "segment")));
    if (listed.length === 0) return NO_MATCH;
    stdout(`${formatTable(flags.bool("detailed") ? detailedRows(listed) : rows(listed))}\n`);
    return 0;
  },
};

/** Shows the segment of servers, which are in all segments, as `<all>`. */
function withSegment(member: Member): Member {
  if (tag(member, "role") !== "consul") return member;
  return { ...member, Tags: { ...member.Tags, segment: "<all>" } };
}

const KINDS: Readonly<Record<string, string>> = { consul: "server", node: "client" };

function rows(listed: readonly Member[]): string[][] {
  const head = ["Node", "Address", "Status", "Type", "Build", "Protocol", "DC", "Segment"];
  return [
    head,
    ...listed.map((member) => {
      const start = [member.Name, addressOf(member), statusOf(member)];
      const kind = KINDS[tag(member, "role")];
      if (kind === undefined) return [...start, "unknown", "", "", "", ""];
      const build = tag(member, "build").split(":")[0] ?? "";
      const segment = tag(member, "segment") || "<default>";
      return [...start, kind, build, tag(member, "vsn"), tag(member, "dc"), segment];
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
const statusOf = ({ Status }: Member): string => STATUSES[Status] ?? "unknown";
const addressOf = ({ Addr, Port }: Member): string =>
  Addr.includes(":") ? `[${Addr}]:${Port}` : `${Addr}:${Port}`;
const compare = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);
