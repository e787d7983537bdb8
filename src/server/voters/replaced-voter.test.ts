import { expect, test } from "vitest";
import { VERSION } from "../../model/index.ts";
import { findReplacedVoter } from "./replaced-voter.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";

// Each letter is a voter: `a` leads, `n` is this server, `f` has failed, and `u` is not in the
// pool.
test.each([
  ["a failed voter under Consul", undefined, "abfn", "f"],
  ["an unknown voter under Consul", undefined, "abun", "u"],
  ["no voter under this version", VERSION, "abfn", undefined],
  ["no voter if all are alive", undefined, "abcn", undefined],
  ["no voter if a removal would not lower the quorum", undefined, "afn", undefined],
  ["no voter if another server is newer", undefined, "anfb", undefined],
])("finds %s", (_, RollcallVersion, voters, expected) => {
  const members = voters.split("").map((id) => ({ id, address: id, isVoter: true }));
  const byId = (id: string) =>
    id === "u" ? undefined : { status: id === "f" ? "failed" : "alive", tags: { RollcallVersion } };

  const lookup = { byId } as unknown as ServerLookup;
  expect(findReplacedVoter({ leader: members[0], members }, lookup, "n")?.id).toBe(expected);
});
