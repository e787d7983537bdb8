import { makeParentDirectory, type Platform } from "../../../platform/index.ts";
import { readFiles, type FilePlan } from "./plan-files.ts";
import { SCRATCH_DIRECTORY } from "./remote-command.ts";
import type { MachinePlan } from "./requests.ts";
import { tryProgram } from "./run-program.ts";
import { hideSecretsInOutput, isConfigFile } from "./settings-text.ts";

const COPY = `${SCRATCH_DIRECTORY}/config`;
const UPGRADE_ADVICE = "If the key is newer than the machine's Rollcall, upgrade with -release.";

/**
 * Runs `validate` on a copy of the configuration directory as it will be. In the copy, each path of
 * an installed file, such as a certificate, points to the copy of that file.
 *
 * @param executable the one that will run the files, which can be an older one than this
 */
export async function validateFiles(
  platform: Platform,
  executable: string,
  { target, before, after, otherFiles }: FilePlan,
): Promise<Pick<MachinePlan, "refusals" | "warnings">> {
  const { disk } = platform;
  const files = [...(await readFiles(disk, target, otherFiles.filter(isConfigFile))), ...after];
  const withCopiedPaths = (text: string): string =>
    [...before.keys(), ...after.keys()].reduce(
      (changed, path) => changed.replaceAll(`"${target}/${path}"`, () => `"${COPY}/${path}"`),
      text,
    );
  await disk.makeDirectory(SCRATCH_DIRECTORY, { mode: 0o700 });
  try {
    for (const [path, text] of files) {
      await makeParentDirectory(disk, `${COPY}/${path}`);
      await disk.replace(`${COPY}/${path}`, Buffer.from(withCopiedPaths(text)));
    }
    const { isOk, output } = await tryProgram(platform, [executable, "validate", "-quiet", COPY]);
    const text = hideSecretsInOutput(output.replaceAll(COPY, target), new Map(files));
    if (isOk) return { refusals: [], warnings: text === "" ? [] : [text] };
    const advice = text.includes("invalid config key") ? `\n${UPGRADE_ADVICE}` : "";
    return { refusals: [(text || `${executable} validate failed.`) + advice], warnings: [] };
  } finally {
    for (const [path] of files) await disk.remove(`${COPY}/${path}`);
  }
}
