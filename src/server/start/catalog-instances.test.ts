import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { CURRENT } from "../../raft/index.ts";
import { catalogInstances } from "./catalog-instances.ts";
import { Store } from "../state/index.ts";

test("reports no instance from a store without the state, and the current one after the repair", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const store = new Store();
  let notify = (): void => {};
  const consensus = {
    condition: CURRENT,
    onCondition: (listener: () => void) => ((notify = listener), { [Symbol.dispose]() {} }),
  };
  let count = 0;
  using _watch = catalogInstances(store, consensus, scheduler).watch("n", "db", () => count++);
  consensus.condition = { kind: "damaged", reason: "", hasState: false };
  store.restore({ tables: new Store().snapshot(), lastIndex: 0 });
  await clock.run(100);
  expect(count).toBe(1);
  consensus.condition = CURRENT;
  notify();
  await clock.run(100);
  expect(count).toBe(2);
});
