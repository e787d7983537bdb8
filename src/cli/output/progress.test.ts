import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import type { OutputName } from "../base/command.ts";
import { Progress } from "./progress.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

const ERASE = "\r\u001b[K";
const terminalOn = (name: OutputName, columns = 80) => ({
  terminalSize: (output: OutputName) => (output === name ? { columns, rows: 24 } : undefined),
});
const drawnTwice = (line: string): string => `${ERASE}${line}${ERASE}`.repeat(2);

test.each([
  ["a terminal", terminalOn("stderr"), "", 200, drawnTwice("Sending: 1.5 MB of 3.0 MB (0 s)")],
  ["a narrow terminal", terminalOn("stderr", 8), "", 200, drawnTwice("Sending")],
  ["quick work", terminalOn("stderr"), "", 199, ""],
  ["NO_COLOR", terminalOn("stderr"), "1", 200, ""],
  ["a redirected stderr", terminalOn("stdout"), "", 200, ""],
])(
  "shows progress only to a waiting person: %s",
  async (_name, terminal, noColor, durationMs, stderr) => {
    const platform = simPlatform({ seed: 1 });
    platform.host.setEnv("NO_COLOR", noColor);
    const { host, output } = createTestHost(platform, terminal);
    {
      using progress = new Progress(host, "Starting");
      const slices = Readable.from([new Uint8Array(1e6), new Uint8Array(5e5)]);
      expect(await Readable.from(progress.track("Sending", slices, 3e6)).toArray()).toHaveLength(2);
      platform.clock.advance(durationMs);
      progress.print("Done\n");
    }
    platform.clock.advance(1000);
    expect(output).toEqual({ stdout: "Done\n", stderr });
  },
);

test.each([
  ["snapshot save /new.snap", "Waiting for the snapshot"],
  ["snapshot restore /old.snap", "Restoring the snapshot: 0.1 MB of 0.1 MB"],
  ['kv import [{"key":"a"},{"key":"b"}]', "Importing key 1 of 2"],
  ["operator verify", "Comparing the servers"],
  ["backup verify", "Looking for the backup"],
  ["backup restore", "Looking for the backup"],
])("%s shows its progress, and erases it before an error", async (line, step) => {
  const platform = simPlatform({ seed: 1 });
  const { clock, disk, network } = platform;
  await disk.replace("/old.snap", new Uint8Array(100_000));
  await using _agent = await network.listen({ host: "127.0.0.1", port: 8500 }, (stream) => {
    stream.resume();
    clock.after(2100, () => stream.destroy());
  });
  // The help loads the command, which takes real time.
  await runCli([...line.split(" "), "-h"], createTestHost(platform).host);

  const { host, output } = createTestHost(platform, terminalOn("stderr"));
  expect(await clock.until(runCli(line.split(" "), host))).toBe(1);
  expect(output.stderr).toContain(`${ERASE}${step} (2 s)${ERASE}Error`);
});
