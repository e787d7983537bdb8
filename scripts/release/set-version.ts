/**
 * Sets Rollcall's version in the code, the packages, the Helm chart, the examples and the docs, and
 * the supported major version in SECURITY.md.
 *
 *     npm run set-version MAJOR.MINOR.PATCH
 */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { VERSION } from "../../src/model/version.ts";

const PAGES = [
  "README.md",
  "packaging/recover-pod.yaml",
  "client/README.md",
  "docs/**/*.md",
  "examples/**/*.{md,yaml}",
];
const MANIFESTS = ["package.json", "package-lock.json", "client/package.json", "ui/package.json"];

/**
 * The files, and the text before the version in each place. The same number elsewhere is a
 * statement about that release, or the version of another package.
 */
const PLACES: readonly (readonly [files: readonly string[], before: RegExp])[] = [
  [["src/model/version.ts"], /const VERSION = "/],
  [["packaging/helm/Chart.yaml"], /^(?:version|appVersion): /],
  [MANIFESTS, /"name": "(?:rollcall|@rollcall\/\w+)",\s+"version": "|"@rollcall\/client": "/],
  [PAGES, /\brollcall(?:-client)?[-_:]|^Rollcall v|refs\/tags\/v|<all> +/],
];

const [version = ""] = process.argv.slice(2);
if (!/^\d+\.\d+\.\d+$/.test(version)) {
  console.error("usage: npm run set-version MAJOR.MINOR.PATCH");
  process.exit(2);
}

/** Rewrites a file and prints its name, unless the replacement changes nothing. */
function replaceIn(file: string, place: RegExp, replacement: string): void {
  const text = readFileSync(file, "utf8");
  const changed = text.replace(place, replacement);
  if (changed === text) return;

  writeFileSync(file, changed);
  console.log(file);
}

for (const [files, before] of PLACES) {
  const place = new RegExp(`(?<=${before.source})${VERSION.replaceAll(".", "\\.")}(?!\\d)`, "gm");
  for (const file of globSync(files, { cwd: "." })) replaceIn(file, place, version);
}
replaceIn("SECURITY.md", /(?<=the latest )\d+\.x/, version.replace(/\..*/, ".x"));
