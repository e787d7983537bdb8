/**
 * The `prepare` script. It builds the package when npm installs it from a Git URL or a folder,
 * because npm does not run `prepack` then. The published package contains this file, because npm
 * also runs it for an unpacked tarball.
 */
import { existsSync } from "node:fs";

const { env } = process;

// To prepare a Git URL, npm runs a second `npm install` in a temporary clone, with the URL in this
// variable. If the first install is global, the second one is too. It then replaces the package
// with a link to the clone, and npm deletes the clone and reports success.
const gitUrl = env["_PACOTE_NO_PREPARE_"]?.split("\n").at(-1);
const isGlobal = env["npm_config_global"] === "true" || env["npm_config_location"] === "global";
if (gitUrl !== undefined && isGlobal) {
  console.error(
    `npm cannot install Rollcall globally from a Git URL. Run this instead:\n  npm install --global "./$(npm pack --silent '${gitUrl}')"`,
  );
  process.exit(1);
}

// `npm ci` and `npm install` in the checkout also run this script, but without this variable.
const isDependency = env["npm_package_resolved"] !== undefined;
// `npm pack` sets the variable too. It has run `prepack` for a folder, but not for a Git URL.
const isPacking = env["npm_command"] === "pack" || env["npm_command"] === "publish";
const isBuilt = isPacking && existsSync(new URL("../dist", import.meta.url));
if (isDependency && !isBuilt && existsSync(new URL("../src", import.meta.url))) {
  const { NPM, runOrExit } = await import("./run-program.mjs");
  // npm passes on the flags of the user's command, and `npm ci` refuses to run with `--global`.
  const build = [...NPM, "run", "prepack", "--global=false", "--location=project"];
  // The standard output belongs to the caller, such as `npm pack --json`.
  await runOrExit(build, { stdio: ["ignore", 2, 2] });
}
