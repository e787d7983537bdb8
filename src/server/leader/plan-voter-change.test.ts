/** The rules for changes of the voters, and their invariants in every small cluster. */
import { expect, test } from "vitest";
import { planVoterChange, type ObservedPeer, type VoterRequest } from "./plan-voter-change.ts";

const DEFAULT = { CleanupDeadServers: true, MinQuorum: 0n };
const NO_CLEANUP = { ...DEFAULT, CleanupDeadServers: false };
const minQuorum = (MinQuorum: bigint) => ({ ...DEFAULT, MinQuorum });

/** Parses `a b- c! n?`: b does not respond, c is impaired, and n is a nonvoter. */
function peersOf(text: string): readonly ObservedPeer[] {
  return text.split(" ").map((word) => ({
    id: word.charAt(0),
    name: word.charAt(0),
    address: word.charAt(0),
    isVoter: !word.includes("?"),
    isLive: !word.includes("-"),
    isImpaired: word.includes("!"),
  }));
}

test.each([
  ["a b c", "remove b", DEFAULT, "remove b"],
  ["a b c", "remove b", minQuorum(3n), "remove b"],
  ["a b c", "remove x", DEFAULT, ""],
  ["a b c-", "remove c", NO_CLEANUP, "remove c"],
  ["a b c-", "remove b", DEFAULT, "demote c, remove b"],
  ["a b c-", "remove b", minQuorum(2n), "demote c, remove b"],
  ["a b c-", "remove b", minQuorum(3n), /only 1 of the 2 remaining .* bring back c,/],
  ["a b c-", "remove b", NO_CLEANUP, /force-leave/],
  ["a b c d- e-", "remove b", DEFAULT, "demote d, remove b"],
  ["a b c!", "remove b", DEFAULT, /bring back c,/],
  ["a! b! c!", "remove b", DEFAULT, "remove b"],
  ["a n?", "remove a", DEFAULT, /no voter would remain/],
  ["a n?", "remove n", DEFAULT, "remove n"],
  ["a n?", "promote n", DEFAULT, "addVoter n"],
  ["a b", "promote b", DEFAULT, ""],
  ["a b n?-", "promote n", DEFAULT, /n does not respond/],
  ["a b c- n?", "promote n", DEFAULT, "demote c, addVoter n"],
  ["a b c- n?", "promote n", minQuorum(3n), "demote c, addVoter n"],
  ["a b c- n?", "promote n", minQuorum(4n), "addVoter n"],
  ["a b c- n?", "promote n", NO_CLEANUP, "addVoter n"],
  ["a b! c- n?", "promote n", DEFAULT, "addVoter n"],
  ["a b c", "demote b", DEFAULT, "demote b"],
  ["a b c", "demote b", minQuorum(3n), /fewer than 3 voters/],
  ["a b c-", "demote b", DEFAULT, "demote c, demote b"],
  ["a b c-", "demote b", minQuorum(2n), /lose its quorum/],
  ["a n?", "demote n", DEFAULT, ""],
  ["a b c-", "prune-failed c", DEFAULT, /fewer than 3 voters/],
  ["a b c-", "prune-failed c", minQuorum(2n), "remove c"],
  ["a b c d-", "prune-failed d", DEFAULT, "remove d"],
  ["a b c d", "prune-failed d", DEFAULT, /d responds again/],
  ["a b! c! d-", "prune-failed d", DEFAULT, /lose its quorum/],
  ["a b c-", "prune-stale c", DEFAULT, "remove c"],
  ["a b c-", "prune-stale c", minQuorum(3n), /fewer than 3 voters/],
])("with the peers %s, plans the request %s (row %$)", (peers, text, policy, expected) => {
  const [kind, id] = text.split(" ") as [VoterRequest["kind"], string];
  const { steps, refusal } = planVoterChange(peersOf(peers), policy, { kind, id });
  if (expected instanceof RegExp) expect(refusal).toMatch(expected);
  else expect(steps?.map((step) => `${step.kind} ${step.id}`).join(", ")).toBe(expected);
});

/** Returns each cluster of these servers, in the notation of `peersOf`. */
function allClusters([name, ...others]: readonly string[]): readonly string[] {
  const own = ["", "-", "!", "?", "?-"].map((state) => `${name}${state}`);
  if (others.length === 0) return own;
  return allClusters(others).flatMap((rest) => own.map((first) => `${first} ${rest}`));
}

test("no step in a cluster of up to five voters leaves the live voters without a majority", () => {
  const kinds = ["promote", "demote", "remove", "prune-failed", "prune-stale"] as const;
  const policies = [DEFAULT, NO_CLEANUP, minQuorum(1n)];
  const requests = kinds.flatMap((kind) => policies.map((policy) => ({ kind, policy })));
  const unsafe: string[] = [];
  let stepCount = 0;

  for (const cluster of allClusters(["a", "b", "c", "d", "e"])) {
    const peers = peersOf(cluster);
    for (const { kind, policy } of requests) {
      const voters = new Set(peers.flatMap(({ id, isVoter }) => (isVoter ? id : [])));
      for (const step of planVoterChange(peers, policy, { kind, id: "a" }).steps ?? []) {
        if (step.kind === "addVoter") voters.add(step.id);
        else if (!voters.delete(step.id)) continue;
        const liveCount = peers.filter(({ id, isLive }) => isLive && voters.has(id)).length;
        if (2 * liveCount <= voters.size) unsafe.push(`${kind} a in ${cluster}`);
        stepCount += 1;
      }
    }
  }
  expect(unsafe).toEqual([]);
  expect(stepCount).toBeGreaterThan(10_000);
});
