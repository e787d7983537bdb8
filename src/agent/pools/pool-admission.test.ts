/** The rules for members of a pool, with one row for each. */
import { expect, test } from "vitest";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import {
  admitToLan,
  admitToWan,
  admitVersions,
  NodeIds,
  type JoiningMember,
} from "./pool-admission.ts";

const OWN = {
  nodeName: "me",
  nodeId: "id-me",
  datacenter: "dc1",
  segment: "",
  nodeWithId: (id: string) => ({ "id-old": "old", "id-other": "other" })[id],
  hasId: (name: string, id: string) => id === "id-old" && (name === "old" || name === "double"),
};
const CLIENT: Tags = { role: "node", dc: "dc1", segment: "", id: "id-a", build: "1.8.7:" };
const SERVER: Tags = { ...CLIENT, role: "consul", port: "8300", vsn: "2", raft_vsn: "3" };
const joining = (
  name: string,
  tags: Tags,
  state: JoiningMember["state"] = "alive",
): JoiningMember => ({
  name,
  tags,
  state,
});
const errorOf = (members: readonly JoiningMember[]): string => {
  try {
    admitToLan(members, OWN);
    return "";
  } catch (error) {
    return (error as Error).message;
  }
};

test.each<[string, readonly JoiningMember[], string]>([
  ["a client of this datacenter", [joining("a", CLIENT)], ""],
  [
    "this agent's ID with another name",
    [joining("a", { ...CLIENT, id: "id-me" })],
    "Member 'a' has conflicting node ID 'id-me' with this agent's ID",
  ],
  ["this agent itself", [joining("me", { ...CLIENT, id: "id-me" })], ""],
  [
    "one ID twice in a list",
    [joining("a", CLIENT), joining("b", CLIENT)],
    "Member 'b' has conflicting node ID 'id-a' with member 'a'",
  ],
  [
    "the ID of an alive member",
    [joining("new", { ...CLIENT, id: "id-old" })],
    "Member 'new' has conflicting node ID 'id-old' with member 'old'",
  ],
  ["the alive member with this ID itself", [joining("old", { ...CLIENT, id: "id-old" })], ""],
  [
    "an alive member that already has the same ID as another",
    [joining("double", { ...CLIENT, id: "id-old" })],
    "",
  ],
  [
    "an alive member that changes its ID to that of another",
    [joining("old", { ...CLIENT, id: "id-other" })],
    "Member 'old' has conflicting node ID 'id-other' with member 'other'",
  ],
  ["one ID twice, the first has failed", [joining("a", CLIENT, "dead"), joining("b", CLIENT)], ""],
  ["one ID twice, the first has left", [joining("a", CLIENT, "left"), joining("b", CLIENT)], ""],
  [
    "one ID twice, in a version without unique IDs",
    [joining("a", { ...CLIENT, build: "0.8.4:" }), joining("b", CLIENT)],
    "",
  ],
  [
    "one ID twice, in the first version with unique IDs",
    [joining("a", { ...CLIENT, build: "0.8.5:" }), joining("b", CLIENT)],
    "Member 'b' has conflicting node ID 'id-a' with member 'a'",
  ],
  [
    "a client of another datacenter",
    [joining("a", { ...CLIENT, dc: "dc2" })],
    "Member 'a' part of wrong datacenter 'dc2'",
  ],
  [
    "a server of another datacenter",
    [joining("s", { ...SERVER, dc: "dc2" })],
    "Member 's' part of wrong datacenter 'dc2'",
  ],
  [
    "another segment",
    [joining("a", { ...CLIENT, segment: "alpha" })],
    "Member 'a' part of wrong segment 'alpha' (expected '')",
  ],
  ["a Serf member that is not a Consul agent", [joining("x", { role: "web" })], ""],
])("LAN: %s", (_, members, expected) => {
  expect(errorOf(members).replace(/: if one machine .*/, "")).toBe(expected);
});

test("the error for a conflicting ID says how to fix it", () => {
  expect(errorOf([joining("a", CLIENT), joining("b", CLIENT)])).toContain(
    'delete "node-id" (and "raft" on a server) from the copy\'s data directory and restart its agent; if one of them is gone, ' +
      'run "rollcall force-leave a" or "rollcall force-leave b" to remove it',
  );
});

test("WAN: accepts only servers, of any datacenter", () => {
  expect(() => admitToWan([joining("s.dc2", { ...SERVER, dc: "dc2" })])).not.toThrow();
  expect(() => admitToWan([joining("c.dc2", CLIENT)])).toThrow("Member 'c.dc2' is not a server");
});

test("finds a member by its current node ID until it fails", () => {
  const ids = new NodeIds();
  ids.update({ name: "a", tags: { id: "1" }, status: "alive" });
  ids.update({ name: "a", tags: { id: "2" }, status: "alive" });
  expect([ids.nameOf("1"), ids.nameOf("2")]).toEqual([undefined, "a"]);
  ids.update({ name: "a", tags: { id: "2" }, status: "failed" });
  expect(ids.nameOf("2")).toBeUndefined();
  ids.update({ name: "renamed", tags: { id: "2" }, status: "alive" });
  ids.update({ name: "a", tags: { id: "2" }, status: "left" });
  expect(ids.nameOf("2")).toBe("renamed");
});

test.each<[Tags, JoiningMember["state"], boolean]>([
  [{ ...SERVER, rollcall: "1.0.0" }, "alive", false],
  [{ ...SERVER, rollcall: "1.0.0" }, "suspect", false],
  [{ ...SERVER, rollcall: "1.0.0" }, "dead", true],
  [{ ...SERVER, rollcall: "1.0.0" }, "left", true],
  [{ ...CLIENT, rollcall: "1.0.0" }, "alive", true],
  [{ ...SERVER, rollcall: "1.3.0" }, "alive", false],
  [{ ...SERVER, rollcall: "2.0.0" }, "alive", false],
  [{ ...SERVER, rollcall: "3.0.0" }, "alive", true],
  [SERVER, "alive", true],
])(
  "refuses only running servers before the previous release: %j, %s",
  (tags, state, isAdmitted) => {
    const admit = () => admitVersions([joining("a", tags, state)]);
    if (isAdmitted) expect(admit).not.toThrow();
    else expect(admit).toThrow(/runs Rollcall [12]\.\d\.0, .* to Rollcall 3\.0\.0 first/);
  },
);
