/**
 * Decides which servers of a comparison are wrong: only the servers that differ from a majority of
 * all voters. It does no I/O.
 */
import { ReplicaResult, zeroValue, type Verification } from "../../model/index.ts";
import type { ComparedServer, Comparison } from "./compare-servers.ts";
import { hashOf, type Difference } from "./state-hashes.ts";

/**
 * Returns the servers whose state a majority of the voters shares, or an empty list if there is no
 * such majority. Voters that could not be compared count toward the total.
 */
function majorityOf({ compared, failures }: Comparison): readonly ComparedServer[] {
  const countVoters = (all: readonly Pick<ComparedServer, "server">[]): number =>
    all.filter(({ server }) => server.isVoter).length;
  const voterCount = countVoters([...compared, ...failures]);
  const groups = compared.map(({ group }) =>
    compared.filter((other) => group !== undefined && other.group === group),
  );
  return groups.find((members) => countVoters(members) > voterCount / 2) ?? [];
}

/** Returns the IDs of the servers that differ from a majority. */
export function outvotedIn(comparison: Comparison): readonly string[] {
  const [correct] = majorityOf(comparison);
  if (correct === undefined) return [];
  return comparison.compared
    .filter(({ group }) => group !== undefined && group !== correct.group)
    .map(({ server }) => server.id);
}

const OPPOSITE = { missing: "extra", extra: "missing", changed: "changed" } as const;

/**
 * Converts a comparison into the result of `rollcall operator verify`. Each server that differs
 * gets the verdict `no-majority` (it is unknown which side is right). If a majority of the voters
 * contradicts the server, the caller replaces that verdict, for example by `repairing`.
 */
export function verificationOf(comparison: Comparison): Verification {
  const { index, compared, failures } = comparison;
  const [base] = compared;
  const majority = majorityOf(comparison);
  const [correct] = majority;
  /**
   * Differences are measured against the first server, so that server has none of its own. If it is
   * not in the majority, its report shows how it differs from this server: a member of the
   * majority, or else the first server that differs.
   */
  const opponent = correct ?? compared.find(({ difference }) => difference !== undefined);
  const contrast = (one: ComparedServer): [ComparedServer | undefined, Difference | undefined] => {
    if (majority.includes(one)) return [correct, undefined];
    if (one.difference !== undefined) return [base, one.difference];
    const found = opponent?.difference;
    return [opponent ?? base, found && { ...found, Difference: OPPOSITE[found.Difference] }];
  };

  const empty = zeroValue(ReplicaResult);
  const Servers = [
    ...failures.map(({ server: { id: ID, name: Name }, error }): ReplicaResult => {
      return { ...empty, ID, Name, Status: "unknown", Error: error };
    }),
    ...compared.map((one): ReplicaResult => {
      const [other, difference] = contrast(one);
      const { id: ID, name: Name } = one.server;
      const ComparedWith = other?.server.name ?? "";
      const result = { ...empty, ID, Name, Status: "equal", Index: one.index, ComparedWith };
      if (difference === undefined) return result;
      return { ...result, ...difference, Status: "different", Verdict: "no-majority" };
    }),
  ];

  const shown = majority.find(({ tables }) => tables !== undefined) ?? base;
  return {
    Index: index,
    Tables: (shown?.tables ?? []).map(({ Name, Records, Pages }) => {
      return { Name, Records, Hash: hashOf((Pages ?? []).join()) };
    }),
    Servers: Servers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1)),
  };
}
