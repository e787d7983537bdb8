/**
 * No test file is left out of the scheduled suite, and no subject of that suite is left out of the
 * gate.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

interface Part {
  readonly name: string;
  readonly files: readonly string[];
  readonly except: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const TEST_FOLDERS = ["src", "client/src", "ui/src", "sim", "codegen", "scripts", "interop"];

const SCRIPT = new URL("parts.mjs", import.meta.url);
const { PARTS, GATE_FOLDERS, testFilesOf } = (await import(SCRIPT.href)) as {
  PARTS: readonly Part[];
  GATE_FOLDERS: readonly string[];
  testFilesOf: (part: Part) => string[];
};
const testFiles = TEST_FOLDERS.flatMap((folder) =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => `${folder}/${path}`),
);

const isIn = (file: string, { files, except }: Part): boolean =>
  files.some((prefix) => file.startsWith(prefix)) &&
  !except.some((prefix) => file.startsWith(prefix));

test("each test file runs at its full size in a part of the scheduled suite", () => {
  expect(testFiles.length).toBeGreaterThan(500);
  const fullSize = PARTS.filter(({ env }) => env["FULL_SIZE"] !== "0");
  expect(testFiles.filter((file) => !fullSize.some((part) => isIn(file, part)))).toEqual([]);
});

test("vitest runs exactly the files of a part with exceptions", { tags: "slow" }, () => {
  const part = PARTS.find(({ name }) => name === "simulations") as Part;
  const vitest = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly"];
  const words = testFilesOf(part);
  const output = execFileSync(process.execPath, [...vitest, ...words], { cwd: ROOT }).toString();
  const expected = testFiles.filter((file) => isIn(file, part));
  expect(output.match(/\S+\.test\.ts/g)?.toSorted()).toEqual(expected.toSorted());
});

test("each path that a part names exists", () => {
  const prefixes = PARTS.flatMap(({ files, except }) => [...files, ...except]);
  expect(prefixes.filter((one) => !testFiles.some((file) => file.startsWith(one)))).toEqual([]);
});

test("the gate runs each folder of interop/, or a test of it with the tag `gate`", () => {
  const files = testFiles.filter((file) => file.startsWith("interop/"));
  const folderOf = (file: string): string => `interop/${file.split("/")[1]}/`;
  const tagged = files.filter((file) =>
    /"gate"|@module-tag gate/.test(readFileSync(join(ROOT, file), "utf8")),
  );
  const covered = new Set([...GATE_FOLDERS, ...tagged.map(folderOf)]);
  expect([...new Set(files.map(folderOf))].filter((folder) => !covered.has(folder))).toEqual([]);
});
