import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Tables } from "../state/index.ts";
import { LeftoverKeys } from "./leftover-keys.ts";

/** Each scan waits a second at each of its pauses, as on a busy server. */
function setup(keys: readonly string[]) {
  const { clock } = simPlatform({ seed: "leftovers" });
  const rows = new Map(keys.map((key) => [key, {}]));
  const tables = () =>
    ({
      kv: { rows: new Map(rows), size: rows.size, get: (key: string) => rows.get(key) },
    }) as unknown as Tables;
  const counts = { scans: 0 };
  const store = { tables: tables(), snapshot: () => ((counts.scans += 1), tables()) };
  const scheduler = { yield: () => new Promise<void>((resume) => clock.after(1000, resume)) };
  const leftovers = new LeftoverKeys({ clock, scheduler } as never, store);
  return { clock, rows, counts, report: () => clock.until(leftovers.report(500)) };
}

test("says that it doesn't know during its first scan, and scans many keys rarely", async () => {
  const many = Array.from({ length: 100_000 }, (_, at) => `a/${at}`);
  const { clock, counts, report } = setup([...many, "z/.run/web/good"]);
  expect(await report()).toEqual({ LeftoverFolders: [], IsScanningKeys: true });

  while ((await report()).IsScanningKeys);
  await clock.run(90_000);
  expect(await report()).toEqual({ LeftoverFolders: ["z/.run/"], IsScanningKeys: false });
  expect(counts.scans).toBe(1);

  await clock.run(20_000);
  expect((await report()).LeftoverFolders).toEqual(["z/.run/"]);
  expect(counts.scans).toBe(2);
});

test("lists 20 folders, and the next one as soon as one is deleted", async () => {
  const { rows, report } = setup(Array.from({ length: 21 }, (_, at) => `${at}/.run/web/turn`));
  expect((await report()).LeftoverFolders).toHaveLength(20);

  rows.delete("0/.run/web/turn");
  expect((await report()).LeftoverFolders).toContain("20/.run/");
});
