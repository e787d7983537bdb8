/**
 * The program that each agent runs, and the progress of a migration from Consul. Both follow from
 * the tags of gossip.
 */
import type { Member } from "@rollcall/client";

type Agent = Pick<Member, "Name" | "Status" | "Tags">;

/** Serf's numbers for alive and failed members. */
const PRESENT = new Set([1, 4]);

const isRollcall = ({ Tags }: Agent): boolean => Tags?.["rollcall"] !== undefined;

/** Returns the name and the version of the program, such as `Consul 1.16.4`. */
export function programOf(agent: Agent): string {
  const [reported = ""] = (agent.Tags?.["build"] ?? "").split(":");
  if (!isRollcall(agent)) return `Consul ${reported}`.trim();
  return `Rollcall ${agent.Tags?.["rollcall"] ?? ""}`;
}

export interface Progress {
  readonly role: "servers" | "clients";
  readonly count: number;
  /** The names of those that run Consul. */
  readonly remaining: readonly string[];
}

/**
 * Returns how far the servers and the clients have moved from Consul. Returns nothing if no agent
 * runs Consul.
 */
export function migrationProgress(members: readonly Agent[]): readonly Progress[] {
  const present = members.filter(({ Status }) => PRESENT.has(Status));
  if (present.every(isRollcall)) return [];
  return (["servers", "clients"] as const)
    .map((role) => {
      const agents = present.filter(
        ({ Tags }) => (Tags?.["role"] === "consul") === (role === "servers"),
      );
      const remaining = agents.filter((agent) => !isRollcall(agent)).map(({ Name }) => Name);
      return { role, count: agents.length, remaining: remaining.toSorted() };
    })
    .filter(({ count }) => count > 0);
}
