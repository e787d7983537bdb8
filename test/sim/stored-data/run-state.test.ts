import { expect, test } from "vitest";
import { withChecksum } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import type { RunOptions } from "../../../src/run/index.ts";
import { StateFile } from "../../../src/run/state-file.ts";
import { readGoldenFile } from "./golden-file.ts";

test("a state file of 3.0.0 has all the settings that a rollback needs", async () => {
  const path = "state/run-orders%3A1.json";
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/state");
  const content = readGoldenFile("3.0.0/apps").files[path] ?? "";
  await platform.disk.replace(`/${path}`, Buffer.from(content, "base64"));

  const options = { service: { ID: "orders:1" }, prefixes: ["orders/"], stateDirectory: "/state" };
  const file = new StateFile({ ...options, platform } as unknown as RunOptions);
  await file.load();

  const { target, running, previous, good } = file.state.progress;
  const texts = [target?.settings, running, previous, good].map((settings) =>
    [...(settings?.values.values() ?? [])].map((value) => Buffer.from(value).toString()).join(" "),
  );
  expect(texts).toEqual(['"pässword" 2', '"pässword" 2', '"pässword" 1', '"pässword" 1']);
});

test.each([false, true])("a state file of 4.0.0 keeps maintenance (isLost: %s)", async (isLost) => {
  // Never change this text: it is what 4.0.0 has stored.
  const text = `{"format":1,"prefixes":"","progress":{},"crashes":[],"maintenance":{"reason":"failover","isLost":${isLost}}}`;
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/state");
  await platform.disk.replace("/state/run-db.json", withChecksum(text));

  const options = { service: { ID: "db" }, prefixes: [], stateDirectory: "/state" };
  const file = new StateFile({ ...options, platform } as unknown as RunOptions);
  await file.load();
  expect(file.state.maintenance).toEqual({ reason: "failover", isLost });
});
