import { expect, test } from "vitest";
import { mapInSteps } from "../collections/index.ts";
import { LongScans } from "./long-scans.ts";

test("only eight scans pause at a time", async () => {
  const scans = new LongScans(() => Promise.resolve());
  const items = Array.from({ length: 5000 }, (_, at) => at);
  const start = (instances: []) => scans.run(instances, mapInSteps(items, String));
  const services = Array.from({ length: 9 }, (): [] => []);

  const results = services.map(start);
  expect(results.findIndex((result) => !(result instanceof Promise))).toBe(8);
  for (const result of results) expect(await result).toHaveLength(5000);

  for (const instances of services) await scans.endOf(instances);
  await expect(start([])).resolves.toHaveLength(5000);
});
