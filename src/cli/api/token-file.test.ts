import { expect, test, vi } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { createTestHost } from "../testkit.ts";
import { TokenFile } from "./token-file.ts";

function openFile() {
  const platform = simPlatform({ seed: 1 });
  const { host, output } = createTestHost(platform);
  const write = (text: string) => platform.disk.replace("/token", Buffer.from(text));
  return { ...platform, output, write, file: new TokenFile(host, "/token", "old") };
}

test("returns a new secret after a second", async () => {
  const { clock, file, write } = openFile();
  await write("new\n");
  expect(await file.read()).toBe("old");
  await clock.run(1000);
  expect(await file.read()).toBe("new");
});

test("keeps the secret while the file is missing, invalid or empty, and warns once", async () => {
  const { file, output, write } = openFile();
  expect(await file.read(0)).toBe("old");
  for (const text of ["a\nb", ""]) {
    await write(text);
    expect(await file.read(0)).toBe("old");
  }
  expect(output.stderr).toBe(
    "Keeping the previous token: open /token: no such file or directory\n",
  );
});

test("does not read a pipe again", async () => {
  const { disk, file, write } = openFile();
  await write("input of a child process");
  vi.spyOn(disk, "list").mockResolvedValue([{ name: "token", kind: "other" }]);
  expect(await file.read(0)).toBe("old");
});
