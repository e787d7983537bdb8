import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { registration } from "../endpoints/testkit.ts";
import { Store } from "../state/index.ts";
import { LostServices } from "./lost-services.ts";

test.each([
  { length: 128, kept: 100 },
  { length: 100_000, kept: 10 },
])("keeps the newest $kept of 100 lost names with $length characters", ({ length, kept }) => {
  const store = new Store();
  const lost = new LostServices(simPlatform({ seed: 1 }).clock, store);
  using _observing = store.observe(lost);
  const names = Array.from({ length: 100 }, (_, at) => String(at).padEnd(length, "x"));

  // Each new name of the only instance loses the previous name, and the catalog does not grow.
  for (const [at, Service] of [...names, "last"].entries()) {
    const body = registration("n1", { service: { ID: "instance", Service } });
    store.apply(at + 1, { type: "Register", body });
  }

  const numbers = lost.list(() => names).map(({ Name }) => Number.parseInt(Name, 10));
  expect(numbers).toEqual([...names.keys()].slice(-kept));
});
