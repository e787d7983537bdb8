import { expect, test } from "vitest";
import { VERSION } from "../../../src/model/index.ts";
import { simPlatform, type SimPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent, writeFile } from "../../../src/agent/testkit.ts";

const CLIENT = ["-data-dir=/data", "-bind=127.0.0.1"];
const ROLES = { client: CLIENT, server: [...CLIENT, "-server", "-bootstrap-expect=3"] };
const PATH = "/data/data-format";

async function readFormatAfterStart(platform: SimPlatform, argv: string[]): Promise<unknown> {
  await using _agent = await startTestAgent("", { platform, argv });
  return JSON.parse(new TextDecoder().decode(await platform.disk.read(PATH)));
}

test.each(Object.entries(ROLES))("a %s writes the format of a new directory", async (_, argv) => {
  const stored = await readFormatAfterStart(simPlatform({ seed: 1 }), argv);
  expect(stored).toEqual({ format: 2, written_by: VERSION, last_used_by: VERSION });
});

test("an agent accepts its own format from a later release, and keeps its other fields", async () => {
  const platform = simPlatform({ seed: 1 });
  const stored = { format: 2, written_by: "9.0.0", last_used_by: "9.1.0", added: true };
  await writeFile(platform, PATH, JSON.stringify(stored));
  expect(await readFormatAfterStart(platform, CLIENT)).toEqual({
    ...stored,
    last_used_by: VERSION,
  });
});

test("an upgraded agent starts on a full disk, and records its version at the next start", async () => {
  const platform = simPlatform({ seed: 1 });
  const stored = { format: 2, written_by: "1.2.0" };
  await readFormatAfterStart(platform, CLIENT);
  await writeFile(platform, PATH, JSON.stringify(stored));

  platform.disk.capacityBytes = 0;
  expect(await readFormatAfterStart(platform, CLIENT)).toEqual(stored);

  platform.disk.capacityBytes = Infinity;
  expect(await readFormatAfterStart(platform, CLIENT)).toEqual({
    ...stored,
    last_used_by: VERSION,
  });
});

test.each([
  ['{"format":1,"written_by":"1.0.0"}', /from Rollcall 1\.0\.0, .* to Rollcall 1\.2\.0 first/],
  ['{"format":1,"written_by":"1.1.0"}', /from Rollcall 1\.1\.0, .* to Rollcall 1\.2\.0 first/],
  ['{"format":3,"written_by":"2.0.0"}', /has format 3, .* Use Rollcall 2\.0\.0 or later/],
  ['{"format":"2","written_by":"2.0.0"}', /data-format is damaged/],
  ["null", /data-format is damaged/],
  ["", /data-format is damaged/],
])(
  "an agent refuses the format '%s' before it reads or writes other files",
  async (text, error) => {
    for (const argv of Object.values(ROLES)) {
      const platform = simPlatform({ seed: 1 });
      await writeFile(platform, PATH, text);
      await writeFile(platform, "/data/node-id", "an ID of another form");
      const before = await platform.disk.list("/data");
      await expect(startTestAgent("", { platform, argv })).rejects.toThrow(error);
      expect(await platform.disk.list("/data")).toEqual(before);
      expect(new TextDecoder().decode(await platform.disk.read(PATH))).toBe(text);
    }
  },
);
