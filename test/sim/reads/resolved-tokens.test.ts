/**
 * A write of an ACL record removes only the affected tokens from the resolver's cache. This test
 * compares the cached permissions with fresh ones, after each of many random writes and restores.
 */
import { expect, test } from "vitest";
import { simPlatform, SimRandom } from "../../../src/platform/sim/index.ts";
import { aclContextOf } from "../../../src/server/access/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import { createCommandSource, IDS, secretOf } from "./random-writes.ts";

const SECRETS = IDS.map(secretOf);
/** Each set of rules that the commands can give to a token allows other ones of these reads. */
const READS = [
  ["acl", ""],
  ["key", "a"],
  ["key", "a/b"],
  ["mesh", ""],
  ["session", "n1"],
  ["node", "n1"],
  ["node", "n2"],
  ["service", "db"],
] as const;

const platform = simPlatform({ seed: 1 });
const resolverOf = (store: Store) => aclContextOf({ platform, store }).tokens;

function permissionsOf(tokens: ReturnType<typeof resolverOf>): readonly (string | undefined)[] {
  return SECRETS.map((secret) => {
    const authorizer = tokens.find(secret)?.authorizer;
    return authorizer && READS.filter(([of, name]) => authorizer.allows(of, name, "read")).join();
  });
}

test("a token has its current permissions, and its watchers know", { tags: "extended" }, () => {
  const causes = new Set<string>();
  for (let seed = 1; seed <= 8; seed += 1) {
    const store = new Store();
    const tokens = resolverOf(store);
    const random = new SimRandom(seed);
    const draw = createCommandSource(random.fork("commands"), store);
    let backup = store.snapshot();

    while (store.lastIndex < 150) {
      const command = draw();
      if (!/^ACL($|Token|Policy|Role)/.test(command.type)) continue;
      const before = permissionsOf(tokens);
      const notified = new Set<number>();
      const watches = SECRETS.map((secret, at) => tokens.onChange(secret, () => notified.add(at)));
      // A watched token need not be cached.
      if (random.float() < 0.05) store.clearCache();

      const cause = random.float() < 0.05 ? "restore" : command.type;
      const previous = store.snapshot();
      if (cause !== "restore") store.apply(store.lastIndex + 1, command);
      else {
        store.restore({ tables: backup, lastIndex: store.lastIndex + 1 });
        backup = previous;
      }

      const where = `seed ${seed}, ${cause} at ${store.lastIndex}`;
      const expected = permissionsOf(resolverOf(new Store(store.tables)));
      expect(permissionsOf(tokens), where).toEqual(expected);
      const changed = [...SECRETS.keys()].filter((at) => before[at] !== expected[at]);
      expect([...notified], where).toEqual(expect.arrayContaining(changed));
      if (changed.length > 0) causes.add(cause);
      for (const watch of watches) watch[Symbol.dispose]();
    }
  }
  // A write that never changes a permission would pass the comparison.
  const writes = ["Token", "Policy", "Role"].flatMap((of) => [`ACL${of}Set`, `ACL${of}Delete`]);
  expect(causes).toEqual(new Set([...writes, "ACL", "restore"]));
});
