/**
 * Gives each command an input of 1 GiB, which it must refuse with less than 256 MiB of memory.
 *
 * @module-tag extended
 * @module-tag root-namespaces
 * @module-tag python3
 */
import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { PEM_READERS, TEXT_READERS } from "../../../src/cli/base/user-files.testkit.ts";
import { createDirectory, nextAddress, ROLLCALL, run } from "../harness/index.ts";

const address = nextAddress();

/** Runs a program, and prints the peak resident memory of its largest process, in KiB. */
const MEASURE = `
import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
print("\\npeak", resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)`;

/**
 * Runs a shell script in which `rollcall` sees an imitated memory limit of 256 MiB, and has no
 * agent to connect to. Fails if it exceeds that limit.
 */
async function runWithLittleMemory(directory: string, script: string) {
  const setup = `
    mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory || exit
    echo 268435456 | tee memory.max > memory/memory.limit_in_bytes
    cd "$1"
    export CONSUL_HTTP_ADDR=${address}:1
    rollcall() { "$0" "$@"; }`;
  const shell = ["unshare", "--mount", "bash", "-c", `${setup}\n${script}`, ROLLCALL, directory];
  const result = await run(["python3", "-c", MEASURE, ...shell]);
  expect(Number(/^peak (\d+)$/m.exec(result.stdout)?.[1])).toBeLessThan(256 * 1024);
  return result;
}

const SERVER = `agent -server -data-dir=data -bind=${address} -client=${address}`;

const READERS: readonly { line: string; path: string; files?: Readonly<Record<string, string>> }[] =
  [
    ...TEXT_READERS,
    ...PEM_READERS,
    { line: "kv put key @a", path: "a" },
    { line: "kv put key -", path: "-" },
    { line: "kv sync settings app/", path: "settings/dump.json" },
    { line: "exec -", path: "-" },
    { line: "run -service=a.json true", path: "a.json" },
    { line: "secure install -root=machine", path: "-" },
    { line: "migrate check -snapshot=a", path: "a" },
    { line: "tls cert create -client -ca=a", path: "a" },
    { line: `${SERVER} -config-file=a.json`, path: "a.json" },
    { line: SERVER, path: "data/raft/peers.json", files: { "data/raft/peers.info": "" } },
  ];

test.each(READERS)("$line refuses a large $path", async ({ line, path, files }) => {
  const directory = createDirectory();
  for (const [name, text] of Object.entries({ ...files, [path]: "" })) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  truncateSync(join(directory, path), 2 ** 30);

  const script = path === "-" ? `cat ./- | rollcall ${line}` : `rollcall ${line}`;
  const { code, stdout, stderr } = await runWithLittleMemory(directory, script);
  const name = path === "-" ? "standard input" : path;
  expect(stdout + stderr).toMatch(new RegExp(`${name} is larger than the limit of \\d+ MiB`));
  expect(code).toBeGreaterThan(0);
});

test.each(["/dev/zero", "<(yes)"])("stops reading %s, which has no size", async (path) => {
  const { stderr } = await runWithLittleMemory(createDirectory(), `rollcall kv put key @${path}`);
  expect(stderr).toContain("is larger than the limit of 32 MiB");
});

test("reads all parts of a pipe that is given as a file", async () => {
  const pipe = `<(echo 'data_dir = "data"'; yes '# comment' | head -20000; echo 'bind_addr = "${address}"')`;
  const script = `rollcall validate -config-format=hcl ${pipe}`;
  expect(await runWithLittleMemory(createDirectory(), script)).toMatchObject({ code: 0 });
});
