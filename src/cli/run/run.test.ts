import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import type { ChildRequest } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

// Before the simulated clock starts: loading takes real time.
import "./run.ts";

/** Runs a command line whose app can't be started, and returns what it has tried to start. */
async function runLine(line: string) {
  const platform = simPlatform({ seed: 1 });
  const started: string[] = [];
  const startChild = ({ argv }: ChildRequest) => {
    started.push(argv.join(" "));
    return Promise.reject(new Error("no such app"));
  };
  const { host, output } = createTestHost(platform, { startChild });
  const exitCode = await platform.clock.until(runCli(line.split(" "), host));
  return { exitCode, started, isHelp: output.stdout.startsWith("Usage: rollcall run") };
}

test.each(["db -h 0.0.0.0", "db --help", "-- db -h"])("the app gets all of %j", async (app) => {
  const started = [app.replace("-- ", "")];
  expect(await runLine(`run -name=db ${app}`)).toEqual({ exitCode: 1, started, isHelp: false });
});

test.each(["run -h", "run -name=db -help db", "run -name db --help", "-h run -name=db db -h"])(
  "%j prints the help",
  async (line) => {
    expect(await runLine(line)).toEqual({ exitCode: 0, started: [], isHelp: true });
  },
);
