/** The output of `rollcall licenses`: the licenses of Rollcall, the bundled packages, and Node. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const RULE = "=".repeat(80);
const root = fileURLToPath(new URL("../..", import.meta.url));

/**
 * @param {string} title
 * @param {string} text
 */
const chapter = (title, text) => `${RULE}\n${title}\n${RULE}\n\n${text.trim()}\n`;

/** @param {string} directory */
function licenseOf(directory) {
  /** @type {{ name: string; version: string; license: string; author?: unknown }} */
  const { name, version, license, author } = JSON.parse(
    readFileSync(join(directory, "package.json"), "utf8"),
  );
  const file = readdirSync(directory).find((entry) => /^licen[cs]e/i.test(entry));
  const title = `${name} ${version} (${license})`;
  if (file !== undefined) return chapter(title, readFileSync(join(directory, file), "utf8"));
  if (license !== "MIT" || typeof author !== "string") {
    throw new Error(`${name} has no license file`);
  }
  return chapter(
    title,
    `Copyright ${author}\n\nLicensed under the MIT License, like the package \`jose\` in this list.`,
  );
}

/**
 * Returns the directory of the package that contains a bundled module, or undefined for modules of
 * Rollcall.
 *
 * @param {string} moduleId
 */
function packageOf(moduleId) {
  // A helper of the bundler.
  if (moduleId.startsWith("\0")) return join(root, "node_modules/rolldown");
  return /^.*[/\\]node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+/.exec(moduleId)?.[0];
}

/** Not a package: src/connect/xds/envoy-api.ts is derived from its files. */
const ENVOY_API = chapter(
  "Envoy API (Apache-2.0)",
  "Copyright The Envoy Project Authors\n\nLicensed under the Apache License, Version 2.0, like the package `long` in this list.",
);

/** @param {readonly string[]} moduleIds all modules in the bundle */
export function bundleLicenses(moduleIds) {
  const packages = new Set(moduleIds.map(packageOf).filter((found) => found !== undefined));
  const sorted = [...packages].sort((a, b) => (a < b ? -1 : 1));
  return [...[root, ...sorted].map(licenseOf), ENVOY_API].join("\n");
}

/**
 * Returns the parts that a text of `bundleLicenses` names, Rollcall first. A part that is no
 * package has no version.
 *
 * @param {string} text
 */
export function listLicensedParts(text) {
  const titles = new RegExp(`^${RULE}\\n(.+?)(?: (\\d\\S*))? \\((.+)\\)\\n${RULE}$`, "gm");
  return Array.from(text.matchAll(titles), ([, name = "", version, license = ""]) => ({
    name,
    version,
    license,
  }));
}

/**
 * Returns the license of Node, which includes those of its dependencies. Searches the paths of
 * Node's archives, Debian's packages and Homebrew; NODE_LICENSE overrides them.
 *
 * @param {string} nodeBinary
 * @param {string} version for example v24.24.0
 */
export function nodeLicense(nodeBinary, version) {
  const binaryDir = dirname(nodeBinary);
  const paths = [
    process.env.NODE_LICENSE,
    join(binaryDir, "LICENSE"),
    join(binaryDir, "../LICENSE"),
    join(binaryDir, "../share/doc/nodejs/LICENSE"),
    join(binaryDir, "../share/doc/node/LICENSE"),
  ];
  const found = paths.find((path) => path !== undefined && existsSync(path));
  if (found === undefined) {
    throw new Error(
      `license of ${nodeBinary} not found: set NODE_LICENSE to the file LICENSE from Node's archive`,
    );
  }
  return chapter(`Node.js ${version}`, readFileSync(found, "utf8"));
}
