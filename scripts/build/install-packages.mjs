import { statSync } from "node:fs";
import { join } from "node:path";
import { NPM, runOrExit } from "../run-program.mjs";

/** The build needs the development packages, also if `NODE_ENV` is `production`. */
const FLAGS = ["--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];

/**
 * Installs the packages of a lock file, unless they are up to date. Exits if npm fails.
 *
 * @param {string} folder The directory of the lock file.
 */
export async function installPackages(folder) {
  const locked = statSync(join(folder, "package-lock.json"));
  const installed = statSync(join(folder, "node_modules/.package-lock.json"), {
    throwIfNoEntry: false,
  });
  if (installed !== undefined && installed.mtimeMs >= locked.mtimeMs) return;

  console.error("Installing the npm packages …");
  // The standard output belongs to the caller, such as `npm pack --json`.
  await runOrExit([...NPM, "ci", ...FLAGS], { cwd: folder, stdio: ["ignore", 2, 2] });
}
