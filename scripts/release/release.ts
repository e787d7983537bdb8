/**
 * `npm run release`: builds the files of a release into release/: npm packages, executables,
 * packages for Debian and RPM distributions, a container image, a list of all dependencies (SBOM)
 * and checksums. The same sources give the same bytes, except for the recorded bytecode in the
 * executable for this machine.
 *
 *     npm run release                  all targets
 *     npm run release -- linux-x64     only this target
 *
 * node-programs.mjs lists the targets. The packages need dpkg-deb and rpmbuild, and the image needs
 * apt-get. Without one of these programs, its files are skipped with a message.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { rmSync, writeFileSync } from "node:fs";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildLinuxPackages } from "./linux-packages.ts";
import { HOST, packageOf, TARGETS } from "../build/node-programs.mjs";
import { buildOciImage } from "./oci-image.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const release = join(root, "release");
const { version }: { version: string } = JSON.parse(
  readFileSync(join(root, "package.json"), "utf8"),
);

// Tools write this time, not the current one, into archives.
const env: NodeJS.ProcessEnv = { ...process.env, SOURCE_DATE_EPOCH: "1700000000" };
// A release contains the Node programs that its SBOM lists.
delete env.NODE_BINARY;
delete env.NODE_VERSION_TO_EMBED;
const run = (command: string, args: readonly string[], cwd = root) =>
  execFileSync(command, args, { cwd, env, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
const report = (text: string) => process.stderr.write(`release: ${text}\n`);

function buildExecutable(target: string) {
  report(`building the executable for ${target}`);
  const output = join(
    release,
    `rollcall-${version}-${target}${extname(packageOf(target).program)}`,
  );
  run(process.execPath, ["scripts/build/build-exe.mjs", target, output]);
  return output;
}

function writeChecksums() {
  const lines = readdirSync(release).map((name) => {
    const hash = createHash("sha256").update(readFileSync(join(release, name)));
    return `${hash.digest("hex")}  ${name}\n`;
  });
  writeFileSync(join(release, "SHA256SUMS"), lines.join(""));
}

const requested = process.argv.slice(2);
// Refuses an unknown target before it deletes the previous files.
for (const target of requested) packageOf(target);
rmSync(release, { recursive: true, force: true });
mkdirSync(release);
report("building the npm packages");
// The script `prepack` of the first package builds everything.
run("npm", ["pack", "--silent", `--pack-destination=${release}`, "."]);
run("npm", ["pack", "--silent", "--ignore-scripts", `--pack-destination=${release}`, "./client"]);
cpSync(join(root, "LICENSE"), join(release, "LICENSE"));
const targets = requested.length > 0 ? requested : Object.keys(TARGETS);
for (const target of targets) {
  const executable = buildExecutable(target);
  if (target.startsWith("linux-")) {
    buildLinuxPackages({ executable, target, version, release, run, report });
  }
  // The image contains packages for this machine.
  if (target !== HOST) continue;
  if (spawnSync("apt-get", ["--version"]).status !== 0) {
    report("no container image: apt-get is not installed; use `docker build` instead");
  } else {
    report("building the container image");
    buildOciImage({ executable, version, output: join(release, `rollcall-${version}-oci.tar`) });
  }
}
const sbom = run(process.execPath, ["scripts/release/sbom.ts", ...targets]);
writeFileSync(join(release, `rollcall-${version}.cdx.json`), sbom);
writeChecksums();
report(`finished: ${release}`);
