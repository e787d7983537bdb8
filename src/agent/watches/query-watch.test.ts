import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { watchChanges } from "./watch-changes.ts";
import { planWatch } from "./watch-plan.ts";

test("polls a prepared query, whose index never changes, and ignores the order", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const results = [[1, 2], [2, 1], [3]];
  const changes = watchChanges({
    clock,
    logger: noLogger,
    type: "service",
    plan: planWatch("service", new Map([["service", ["web.query.consul"]]])),
    signal: new AbortController().signal,
    async get() {
      const Nodes = results.shift()?.map((Port) => ({ Service: { Port } }));
      expect(Nodes).toBeDefined();
      return { status: 200, index: 1n, body: JSON.stringify({ Nodes }) };
    },
  });

  const startedAt = clock.now();
  await changes.next();
  expect(await clock.until(changes.next())).toMatchObject({
    value: { json: expect.stringContaining('"Port":3') },
  });
  expect(clock.now() - startedAt).toBe(10_000);
});
