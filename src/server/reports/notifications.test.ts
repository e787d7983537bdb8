import { expect, test } from "vitest";
import type { KnownServer } from "../../rpc/index.ts";
import { chooseSender } from "./notifications.ts";

const RAFT = ["a", "b", "c"].map((id) => ({ id }));

/** Returns a server for `name status`. After the name, `+` means ready, and `?` means blind. */
function serverOf(text: string): KnownServer {
  const [, name = "", ready, status = "alive"] = /^(\w+)([+?])?(?: (\w+))?$/.exec(text) ?? [];
  const tags = { Features: ready === undefined ? {} : { nt: ready === "+" ? 1 : 2 } };
  return { name, id: name, status, tags } as KnownServer;
}

test.each([
  ["the first server by name", "c+, b+, a+", "a"],
  ["no server without the tag, such as one that runs Consul", "a, b+, c+", "b"],
  ["no failed server", "a+ failed, b+ left, c+", "c"],
  ["no member that only claims to be a server", "0+, b+", "b"],
  ["a server that sees before a blind one", "a?, b?, c+", "c"],
  ["the first blind server if none sees", "c?, b?, a+ failed", "b"],
  ["nobody if no server is ready", "a, b, c", undefined],
])("chooses %s", (_, servers, expected) => {
  expect(chooseSender(servers.split(", ").map(serverOf), RAFT)?.name).toBe(expected);
});
