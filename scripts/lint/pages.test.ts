/**
 * Checks all Markdown pages of the repository: links, marks of commands, and the names and versions
 * that they mention. Also checks the pages and source files that comments name.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { lexer } from "marked";
import { expect, test } from "vitest";
import {
  firstLineOf,
  isExamplePage,
  readMarkedCode,
  withoutGenerated,
} from "../../test/interop/docs/page-blocks.ts";
import { CONTENTS, readContents, slugOf } from "../build/contents.ts";
import { ENVOY_VERSIONS, VERSION } from "../../src/model/index.ts";

const SOURCE_FOLDERS = "bench client docs examples packaging scripts site src test ui";

const root = fileURLToPath(new URL("../..", import.meta.url));
const read = (path: string): string => readFileSync(root + path, "utf8");
const exists = (path: string): boolean => existsSync(root + path);

/** Returns the first group of each match. */
const findAll = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, group = ""]) => group);

function listFiles(folder: string): string[] {
  return readdirSync(root + folder, { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!entry.isDirectory()) return entry.isFile() ? [path] : [];
    const isSource =
      folder === ""
        ? SOURCE_FOLDERS.split(" ").includes(entry.name)
        : !/^(node_modules|dist|\..*)$/.test(entry.name);
    return isSource ? listFiles(path) : [];
  });
}

const files = listFiles("");
const pages = files
  .filter((path) => path.endsWith(".md"))
  .map((path) => {
    const text = read(path);
    const written = withoutGenerated(text);
    const prose = text.replaceAll(/^ *```.*?^ *```/gms, "");
    return {
      path,
      written,
      prose,
      anchors: new Set(findAll(prose, /^#+ (.*)$/gm).map(slugOf)),
    };
  });
type Page = (typeof pages)[number];

/** Expects that `findFaults` returns nothing for all pages. */
function expectNoFaults(findFaults: (page: Page) => readonly string[]): void {
  const faults = pages.flatMap((page) => findFaults(page).map((fault) => `${page.path}: ${fault}`));
  expect(faults.join("\n")).toBe("");
}

/** Whether the file exists, and has the heading after `#`. */
function isTarget(link: string): boolean {
  const [path = "", anchor] = link.split("#");
  if (anchor === undefined) return exists(path);
  return pages.some((page) => page.path === path && page.anchors.has(anchor));
}

test("each link leads to a file, or to a heading of a page", () => {
  expect(pages.length).toBeGreaterThan(50);
  expectNoFaults(({ path, prose }) =>
    findAll(prose, /(?:\]\(|\b(?:src|href)=")([^)"\s]+)/g).filter((href) => {
      if (/^[a-z]+:/.test(href)) return false;
      return !isTarget(href.startsWith("#") ? path + href : posix.join(posix.dirname(path), href));
    }),
  );
});

test("each page that a comment, a message or an alert names exists", () => {
  const faults = files
    .filter((path) => !/\/testdata\/|\.(png|json\.gz)$/.test(path))
    .flatMap((path) =>
      findAll(read(path), /\b(docs\/[a-zA-Z\d/-]+\.md(?:#[\w-]+)?)/g)
        .filter((link) => !isTarget(link))
        .map((link) => `${path}: ${link}`),
    );
  expect(faults.join("\n")).toBe("");
});

const COMMENT_LINE = /^\s*(?:\/\*\*|\*) .*|(?:^|\s)\/\/ .*/gm;
/** Matches the name or path of a TypeScript file, but no pattern such as `lookup-<form>.ts`. */
const SOURCE_NAME = /(?<![\w<>*./-])((?:\.\.?\/)*\w[\w./-]*\.tsx?)\b/g;
const fileSet = new Set(files);

/** Whether `name` leads to a file from `folder`, from a folder above it, or from `src/`. */
function leadsToFile(name: string, folder: string): boolean {
  if (fileSet.has(posix.join(folder, name))) return true;
  if (folder !== ".") return leadsToFile(name, posix.dirname(folder));
  return exists(name) || fileSet.has(`src/${name}`);
}

test("each source file that a comment names exists, and has its folder if it lies elsewhere", () => {
  const faults = files
    .filter((path) => /\.tsx?$/.test(path) && !path.includes("/testdata/"))
    .flatMap((path) => {
      const comments = read(path).match(COMMENT_LINE) ?? [];
      return findAll(comments.join("\n"), SOURCE_NAME)
        .filter((name) => !leadsToFile(name, posix.dirname(path)))
        .map((name) => `${path}: ${name}`);
    });
  expect(faults.join("\n")).toBe("");
});

test("the table of contents lists each page of docs/ once", () => {
  const sections = readContents(read(CONTENTS));
  const listed = sections.flatMap((section) => section.pages.map(({ source }) => source));
  expectNoFaults(({ path }) => {
    const { length } = listed.filter((source) => source === path);
    return path.startsWith("docs/") && path !== CONTENTS && length !== 1
      ? [`listed ${length} times`]
      : [];
  });
});

test("each command is run by a test, or has a mark with the reason", () => {
  expectNoFaults(({ path, written }) => {
    if (!/```|^ {4}/m.test(written)) return [];
    return readMarkedCode(lexer(written)).flatMap(({ isSession, text, runBy, reasonNotRun }) => {
      const block = firstLineOf(text);
      if (reasonNotRun !== undefined) {
        return reasonNotRun.split(" ").length < 2 ? [`no specific reason for ${block}`] : [];
      }
      const runner =
        runBy ??
        (path.startsWith("docs/runbooks/") ? "test/interop/docs/runbooks.test.ts" : undefined);
      if (runner === undefined) {
        return isSession && !isExamplePage(path) ? [`no test runs ${block}`] : [];
      }
      const name = path.startsWith("docs/runbooks/") ? "docs/runbooks" : path;
      return exists(runner) && read(runner).includes(name)
        ? []
        : [`${runner} does not read ${block}`];
    });
  });
});

test("no command has a comment, which an interactive zsh passes on as arguments", () => {
  expectNoFaults(({ written }) => findAll(written, /^ *\$ (.* # .*)$/gm));
});

/**
 * The flags of each command, from the generated reference. Its first section has those that all
 * commands share.
 */
const [[, SHARED_FLAGS] = ["", []], ...COMMAND_FLAGS] = read("docs/reference/commands.md")
  .split(/^### /m)
  .slice(1)
  .map((section) => [firstLineOf(section), findAll(section, /^\| `(-[\w-]+)/gm)] as const);

/** @param words the arguments of `rollcall` */
function isCommandLine(words: string): boolean {
  // `lock` can start another command of Rollcall.
  const [, outer, inner] = /^(lock .*?) rollcall (.*)$/.exec(words) ?? [];
  if (outer && inner) return isCommandLine(outer) && isCommandLine(inner);

  const [name, flags = []] =
    COMMAND_FLAGS.findLast(([one]) => `${words} `.startsWith(`${one} `)) ?? [];
  if (name === undefined) return COMMAND_FLAGS.some(([one]) => one.startsWith(`${words} `));
  // The flags after `--` are those of the app that the command starts.
  return findAll(words.replace(/ -- .*/, ""), / (-[a-z][\w-]*)/g).every(
    (flag) => flags.includes(flag) || SHARED_FLAGS.includes(flag),
  );
}

test("each command and flag exists, also in sentences and in blocks that are not run", () => {
  expectNoFaults(({ written }) =>
    findAll(
      written.replaceAll(/\\\n\s*/g, ""),
      /(?:`|\$ )(?:bin\/)?rollcall ([a-z][^`|;&>#'"()\n]*)/g,
    ).filter((words) => !isCommandLine(words.trim())),
  );
});

test("each script of npm and each file of the repository that a page names exists", () => {
  const { scripts } = JSON.parse(read("package.json")) as { scripts: object };
  const folders = SOURCE_FOLDERS.replaceAll(" ", "|");
  const file = new RegExp(
    String.raw`[\` ]((?:${folders})/[\w./-]+\.(?:ts|tsx|mjs|sh|yml|json|hcl))\b`,
    "g",
  );
  expectNoFaults(({ written }) => [
    ...findAll(written, /npm run ([a-z][\w:-]*)/g).filter((script) => !(script in scripts)),
    ...findAll(written, file).filter((path) => !exists(path) && !exists(`src/${path}`)),
  ]);
});

const minorOf = (version = ""): string => version.replace(/\.\d+$/, "");
const { engines } = JSON.parse(read("package.json")) as { engines: { node: string } };

test.each([
  ["the files of a release", /\brollcall(?:-client)?[-_:](\d+\.\d+\.\d+)/g, VERSION],
  [
    "Envoy",
    /Envoy\b[^\n]{0,40}?(1\.[3-9]\d to 1\.\d+)/g,
    `${minorOf(ENVOY_VERSIONS.at(-1))} to ${minorOf(ENVOY_VERSIONS[0])}`,
  ],
  ["the oldest Node", /Node (\d+\.\d+) or newer/g, engines.node.replace(">=", "")],
  [
    "the configuration directory",
    /(\/etc\/rollcall(?!-cli)(?:\.d)?)/g,
    findAll(read("packaging/rollcall.service"), /-config-dir=(\S+)/g)[0],
  ],
  [
    "the data directory",
    /(\/var\/(?!log\/)\w+\/rollcall)/g,
    findAll(read("packaging/linux/00-defaults.hcl"), /data_dir = "(.*)"/g)[0],
  ],
])("all pages agree with the code on %s", (_, pattern, expected) => {
  expect(pages.some(({ written }) => findAll(written, pattern).length > 0)).toBe(true);
  expectNoFaults(({ written }) => findAll(written, pattern).filter((found) => found !== expected));
});
