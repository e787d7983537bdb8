/**
 * Builds the previous release from the git history, with the packages that are installed now. It
 * needs no network.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PREVIOUS_VERSION } from "../../../src/model/version.ts";
import { AGENT_NODE, run } from "../harness/programs.ts";

export const PREVIOUS_RELEASE = {
  version: PREVIOUS_VERSION,
  commit: "d9f77f09782e1e5aeec56c86a6b1799a1261f643",
} as const;

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const BUILDS = join(ROOT, ".cache/releases");
const SOURCES = [
  "package.json",
  "tsconfig.json",
  "bin",
  "client",
  "scripts",
  "src",
  ":!*.test.ts",
  ":!*/testdata/*",
];
/** Tests need none of these parts, which are slow or depend on the installed packages. */
export const SKIPPED_STEPS = {
  "build-ui.ts": 'export const buildUi = () => ({ files: "{}", moduleIds: [] });',
  "code-cache.ts": "",
  "licenses.ts": 'export const bundleLicenses = () => "";',
};

/** Returns false in a shallow clone, in an archive of the sources, and without git. */
export const hasPreviousRelease = (): boolean =>
  spawnSync("git", ["-C", ROOT, "cat-file", "-e", `${PREVIOUS_RELEASE.commit}^{tree}`]).status ===
  0;

/** Returns the path of its command. */
export async function buildPreviousRelease(): Promise<string> {
  const { commit } = PREVIOUS_RELEASE;
  const command = join(BUILDS, commit, "bin/rollcall");
  if (existsSync(command)) return command;
  mkdirSync(BUILDS, { recursive: true });
  const build = mkdtempSync(join(BUILDS, "incomplete-"));
  try {
    const archive = join(build, "sources.tar");
    await runOrThrow(["git", "-C", ROOT, "archive", `--output=${archive}`, commit, ...SOURCES]);
    await runOrThrow(["tar", "-xf", archive, "-C", build]);
    rmSync(archive);
    for (const [name, text] of Object.entries(SKIPPED_STEPS)) {
      writeFileSync(join(build, "scripts/build", name), text);
    }
    await runOrThrow([AGENT_NODE, join(build, "scripts/build/bundle.ts")]);
    // Another test file may have built it in the meantime.
    if (!existsSync(command)) renameSync(build, join(BUILDS, commit));
  } finally {
    rmSync(build, { recursive: true, force: true });
  }
  return command;
}

/**
 * Returns the standard output.
 *
 * @throws {Error} with the output, unless the exit code is 0
 */
export async function runOrThrow(argv: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(argv);
  if (code !== 0) throw new Error(`${argv.join(" ")}: exit code ${code}\n${stdout}${stderr}`);
  return stdout;
}
