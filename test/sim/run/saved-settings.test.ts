/**
 * Saved settings outlive the flags and the cluster that they came from.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { PREFIX, startOrdersCluster } from "./orders-cluster.ts";

test.each([
  ["keystore", "secret\0", "keystore is not text"],
  ["ld_preload", "/secret.so", "would set LD_PRELOAD"],
])("the saved file %s becomes no variable without -config-dir", async (name, value, reason) => {
  await using cluster = await startOrdersCluster();
  await cluster.set(name, value);
  const first = cluster.start({ flags: [`-config=${PREFIX}`, "-config-dir=/settings"] });
  await cluster.clock.run(5000);
  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);

  const flags = [...first.options.flags, "-config-dir="];
  const second = new SimWrapper({ ...first.options, flags });
  cluster.wrappers.push(second);
  await cluster.clock.run(3000);

  expect([first.apps.length, second.apps.length, second.exitCode]).toEqual([1, 0, 1]);
  expect((await cluster.processCheck())?.Output).toContain(reason);
});
