/** @module-tag ci */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { VERSION } from "../../src/model/version.ts";
import { ROOT } from "../run-program.mjs";

const FILES = [
  "package.json",
  "client/package.json",
  "ui/package.json",
  "src/model/version.ts",
  "packaging/helm/Chart.yaml",
  "examples/compose/compose.yaml",
  "docs/deploy/installing.md",
];

test("sets the version everywhere, but not that of another package", () => {
  const cwd = mkdtempSync(join(tmpdir(), "rollcall-version-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const file of [...FILES, "package-lock.json", "SECURITY.md"]) {
    cpSync(join(ROOT, file), join(cwd, file));
  }
  const read = (file: string, folder = cwd) => readFileSync(join(folder, file), "utf8");
  const changedPackages = (): string[] => {
    const [before, after] = [ROOT, cwd].map(
      (folder) => JSON.parse(read("package-lock.json", folder)).packages,
    );
    return Object.keys(before).filter((name) => before[name].version !== after[name].version);
  };

  execFileSync(process.execPath, [join(ROOT, "scripts/release/set-version.ts"), "98.7.6"], { cwd });

  for (const file of FILES) expect(read(file), file).toContain("98.7.6");
  expect(read("docs/deploy/installing.md")).not.toContain(`v${VERSION}`);
  expect(changedPackages()).toEqual(["", "client", "ui"]);
  expect(read("SECURITY.md")).toContain("the latest 98.x release");
});

test("SECURITY.md supports the current major version", () => {
  const [major] = VERSION.split(".");
  const page = readFileSync(join(ROOT, "SECURITY.md"), "utf8");
  expect(page).toContain(`the latest ${major}.x release`);
});
