import type { Platform } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";

const OUTPUT_MAX_BYTES = 16_384;

type Argv = readonly [string, ...string[]];

/** Runs a program without a shell, and returns its output. */
export async function tryProgram(
  { processes }: Platform,
  argv: Argv,
): Promise<Readonly<{ isOk: boolean; output: string }>> {
  const { signal } = new AbortController();
  const result = await processes.run({ argv, outputMaxBytes: OUTPUT_MAX_BYTES, signal });
  if (result.kind === "unstartable") return { isOk: false, output: result.message };
  const output = Buffer.from(result.output).toString("utf8").trim();
  return { isOk: result.kind === "exit" && result.code === 0, output };
}

/** @throws {Failure} with the output of a program that has failed */
export async function runProgram(platform: Platform, argv: Argv): Promise<string> {
  const { isOk, output } = await tryProgram(platform, argv);
  if (!isOk) throw new Failure(`${argv.join(" ")} failed: ${output}`);
  return output;
}
