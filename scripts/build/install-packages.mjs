/** Installs npm packages for the scripts of package.json, so that a bare clone needs no setup. */
import { existsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NPM, runOrExit } from "../run-program.mjs";

const FLAGS = ["--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];

/** Marks an installation without the development packages. Each `npm ci` deletes this file. */
const PARTIAL_MARK = "node_modules/.without-dev-packages";

/**
 * Installs the packages of a lock file, unless they are up to date. Exits if npm fails.
 *
 * @param {string} folder The directory of the lock file.
 * @param {"all" | "without-dev"} [selection] The development packages take half of the time, and
 *   the bundle needs none of them. `all` includes them also if `NODE_ENV` is `production`.
 */
export async function installPackages(folder, selection = "all") {
  const locked = statSync(join(folder, "package-lock.json"));
  const installed = statSync(join(folder, "node_modules/.package-lock.json"), {
    throwIfNoEntry: false,
  });
  const isCurrent = installed !== undefined && installed.mtimeMs >= locked.mtimeMs;
  const isPartial = existsSync(join(folder, PARTIAL_MARK));
  if (isCurrent && !(isPartial && selection === "all")) return;

  // A contributor who has the development packages keeps them when the lock file changes.
  const omitsDev = selection === "without-dev" && (installed === undefined || isPartial);
  console.error("Installing the npm packages …");
  // The standard output belongs to the caller, such as `npm pack --json`.
  await runOrExit([...NPM, "ci", omitsDev ? "--omit=dev" : "--include=dev", ...FLAGS], {
    cwd: folder,
    stdio: ["ignore", 2, 2],
  });
  if (omitsDev) writeFileSync(join(folder, PARTIAL_MARK), "");
}
