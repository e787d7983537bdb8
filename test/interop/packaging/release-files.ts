/**
 * Files of a release, built from the present bundle of the checkout. They stay in .cache/release
 * until their inputs change, so that all test files share them.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { VERSION } from "../../../src/model/version.ts";
import { PREVIOUS_RELEASE, SKIPPED_STEPS } from "../cluster/previous-release.ts";
import { AGENT_NODE, run } from "../harness/programs.ts";

const CHECKOUT = fileURLToPath(new URL("../../..", import.meta.url));
const CACHE = join(CHECKOUT, ".cache/release");

const filesIn = (directory: string): string[] =>
  readdirSync(join(CHECKOUT, directory), { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => join(directory, name));

const executableInputs = (): string[] => [
  ...filesIn("dist/bin"),
  "bin/launch.cjs",
  "scripts/build/build-exe.ts",
  "scripts/build/node-programs.ts",
  "scripts/build/package.json",
];

/**
 * Returns the directory that a shell command has filled. The command gets the directory as `$out`,
 * and `args` as `$1` ….
 */
async function buildOnce(
  name: string,
  inputs: readonly string[],
  [command, ...args]: readonly [string, ...string[]],
): Promise<string> {
  const hash = createHash("sha256");
  for (const input of inputs) hash.update(readFileSync(join(CHECKOUT, input)));
  const current = `${name}-${hash.digest("hex").slice(0, 16)}`;
  mkdirSync(CACHE, { recursive: true });
  for (const entry of readdirSync(CACHE)) {
    if (entry.startsWith(`${name}-`) && !entry.startsWith(current)) {
      rmSync(join(CACHE, entry), { recursive: true, force: true });
    }
  }
  const directory = join(CACHE, current);
  const script = `cd "${CHECKOUT}"; [ ! -d "$0" ] || exit 0
    out=$0.unfinished; rm -rf "$out"; mkdir "$out"; ${command}; mv "$out" "$0"`;
  const lock = ["flock", join(CACHE, `${name}.lock`)];
  const { code, stderr } = await run([...lock, "sh", "-ec", script, directory, ...args]);
  if (code !== 0) throw new Error(`building the ${name} failed: ${stderr}`);
  return directory;
}

/** Returns the path of the single executable for this machine. */
export async function buildExecutable(): Promise<string> {
  const command = `"$1" scripts/build/build-exe.ts linux-${process.arch} "$out/rollcall"`;
  const directory = await buildOnce("executable", executableInputs(), [command, process.execPath]);
  return join(directory, "rollcall");
}

const imageInputs = (): string[] => [
  ...executableInputs(),
  "Dockerfile",
  "scripts/release/oci-image.ts",
  "packaging/copy-manual.sh",
  ...filesIn("packaging/image"),
];

/**
 * A program for `node -e` that takes the path of scripts/release/oci-image.ts, an executable, a
 * version and the path of the archive.
 */
const BUILD_IMAGE = `
  const [script, executable, version, output] = process.argv.slice(-4);
  (await import(script)).buildOciImage({ executable, version, output, level: 0 });`;

/** Returns the path of the archive with the container image `rollcall:VERSION`. */
export async function buildImageArchive(): Promise<string> {
  const command = `"$1" --input-type=module -e "$2" ./scripts/release/oci-image.ts "$3" ${VERSION} "$out/image.tar"`;
  const args = [AGENT_NODE, BUILD_IMAGE, await buildExecutable()];
  return join(await buildOnce("archive", imageInputs(), [command, ...args]), "image.tar");
}

/**
 * Files of the previous release, which its own scripts have built with the packages that are
 * installed now.
 */
export interface PreviousFiles {
  /** The directory with its sources, including its chart and the scripts for its packages. */
  readonly sources: string;
  readonly executable: string;
  /** The archive with the container image `rollcall:previous`. */
  readonly imageArchive: string;
}

/**
 * Builds the files of the previous release, without its web UI. A test needs the tag
 * `previous-release`.
 */
export async function buildPreviousFiles(): Promise<PreviousFiles> {
  const command = `git archive ${PREVIOUS_RELEASE.commit} | tar -x -C "$out"
    mkdir -p .cache/node "$out/.cache"; ln -s "$PWD/.cache/node" "$out/.cache/"; ln -s "$PWD/node_modules" "$out/"; cd "$out"
    echo "$3" >scripts/build/build-ui.ts; "$1" scripts/build/bundle.ts
    "$1" scripts/build/build-exe.ts linux-${process.arch} "$out/rollcall"
    "$1" --input-type=module -e "$2" ./scripts/release/oci-image.ts "$out/rollcall" previous "$out/image.tar"`;
  const inputs = ["test/interop/cluster/previous-release.ts"];
  const sources = await buildOnce("previous", inputs, [
    command,
    AGENT_NODE,
    BUILD_IMAGE,
    SKIPPED_STEPS["build-ui.ts"],
  ]);
  return {
    sources,
    executable: join(sources, "rollcall"),
    imageArchive: join(sources, "image.tar"),
  };
}
