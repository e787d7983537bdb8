/** A small checkout for tests of the scripts, with programs that only record how they were run. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

/** Records its name and arguments, and fails if they contain the text in `FAILING`. */
const RECORDER = `#!/bin/sh
  call="\${0##*/} $*"; echo "$call" >>"$CALLS"; echo "output of $call"
  case $call in *"\${FAILING:-nothing}"*) exit 3 ;; esac`;

/** Like npm, `ci` records whether it has installed the development packages. */
const NPM = `${RECORDER}
  case $2 in
    --include=dev) echo '{ "dev": true }' >node_modules/.package-lock.json ;;
    --omit=dev) echo '{}' >node_modules/.package-lock.json ;;
  esac`;

/** Also records `FULL_SIZE`. */
const VITEST = `
  import { appendFileSync } from "node:fs";
  const { CALLS, FAILING, FULL_SIZE } = process.env;
  appendFileSync(CALLS, ["FULL_SIZE=" + FULL_SIZE, "vitest", ...process.argv.slice(2)].join(" ") + "\\n");
  if (FAILING === "vitest") process.exit(3);`;

/** Reports the file in `CHANGED` as the only change. */
const GIT = `#!/bin/sh
  printf '%s\\0' "$CHANGED"`;

const BUNDLE = `
  import { appendFileSync, mkdirSync } from "node:fs";
  appendFileSync(process.env.CALLS, "bundle\\n");
  mkdirSync("dist/bin", { recursive: true });
  if (process.env.FAILING === "bundle") process.exit(3);`;

const FILES = {
  "package.json": '{ "type": "module" }',
  "package-lock.json": "{}",
  "tsconfig.json": "{}",
  LICENSE: "",
  "node_modules/.package-lock.json": '{ "dev": true }',
  "node_modules/vitest/vitest.mjs": VITEST,
  "path/npm": NPM,
  "bin/rollcall": RECORDER,
  "scripts/test/tools.sh": RECORDER,
  "scripts/test/peers.sh": RECORDER,
  "scripts/build/bundle.ts": BUNDLE,
  "client/src/index.ts": "",
  "docs/README.md": "",
  "src/config/key-effects/testkit.ts": "",
  "test/sim/features/history.test.ts": "",
  "ui/package.json": "{}",
  "ui/src/main.tsx": "",
  "bench/run.ts": "",
  "path/git": GIT,
  "test/interop/ui/web-ui.test.ts": "",
};

/** Creates the checkout in a path with a space. Its `PATH` has no programs but npm and git. */
export function createCheckout() {
  const root = mkdtempSync(join(tmpdir(), "rollcall wörk-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  };
  const filter = (path: string): boolean => !/\.test\.ts$|node_modules$/.test(path);
  cpSync(import.meta.dirname, join(root, "scripts"), { recursive: true, filter });
  for (const [path, text] of Object.entries(FILES)) write(path, text);

  const run = (command: string, variables: Readonly<Record<string, string>> = {}) => {
    write("calls", "");
    const env = { PATH: join(root, "path"), CALLS: join(root, "calls"), ...variables };
    const { status, stdout } = spawnSync(process.execPath, command.split(" "), { cwd: root, env });
    const calls = readFileSync(env.CALLS, "utf8").trim().split("\n");
    return { status, stdout: stdout.toString(), calls };
  };
  const remove = (path: string): void => rmSync(join(root, path));
  return { write, remove, run };
}
