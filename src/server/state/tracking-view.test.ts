import { expect, test } from "vitest";
import { CaConfiguration, zeroValue, type Command } from "../../model/index.ts";
import { kvs, register } from "../endpoints/testkit.ts";
import { caCommand } from "./mesh/ca-commands.ts";
import type { ReadView } from "./read-view.ts";
import { Store } from "./store.ts";

const CHANGES = {
  node: register("n0", { address: "10.0.0.2" }),
  check: register("n0", { checks: [{ CheckID: "disk" }] }),
  "other node": register("other"),
  "other check": register("idle", { checks: [{ CheckID: "disk" }] }),
  key: kvs("set", "a"),
  "CA configuration": caCommand.setConfiguration(zeroValue(CaConfiguration)),
};
type Change = keyof typeof CHANGES;

/** Returns the changes that make a result stale, if `web` has an instance on so many nodes. */
function listInvalidatingChanges(read: (view: ReadView) => unknown, nodeCount: number): Change[] {
  return (Object.keys(CHANGES) as Change[]).filter((name) => {
    const store = new Store();
    const apply = (command: Command) => store.apply(store.lastIndex + 1, command);
    apply(register("idle"));
    for (let at = 0; at < nodeCount; at += 1) {
      apply(register(`n${at}`, { service: { ID: "web", Service: "web" } }));
    }
    const result = store.read("query", (view) => ({ found: read(view) }));
    apply(CHANGES[name]);
    return result.isStale;
  });
}

const nodesOfAll = (view: ReadView) => view.services().map((one) => view.nodeOf(one));
const checksOfAll = (view: ReadView) => view.services().map((one) => view.checksOf(one, "node"));
const joinWeb = (view: ReadView) =>
  view.instances("web").map((one) => [view.nodeOf(one), view.checksOf(one)]);

test.each<[string, number, (view: ReadView) => unknown, Change[]]>([
  ["the nodes of all instances", 2, nodesOfAll, ["node"]],
  ["the nodes of all instances", 100, nodesOfAll, ["node", "other node"]],
  ["the checks of all instances", 2, checksOfAll, ["check"]],
  ["the checks of all instances", 100, checksOfAll, ["check", "other check"]],
  ["the nodes and checks of one service", 100, joinWeb, ["node", "check"]],
  ["a table without an index row", 1, (view) => view.ca.configuration(), ["CA configuration"]],
  ["the number of keys", 1, (view) => view.keyCount(), ["key"]],
  ["all tables", 1, (view) => view.tables.kv.size, Object.keys(CHANGES) as Change[]],
])("a result with %s depends only on what it needs (nodes: %i)", (_, nodeCount, read, changes) => {
  expect(listInvalidatingChanges(read, nodeCount)).toEqual(changes);
});
