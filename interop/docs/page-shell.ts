/**
 * Runs the commands of a documentation page in a shell with its own network, host name and process namespace:
 * agents can use their default ports, and end with the shell.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { outputMatches, type Block } from "./page-blocks.ts";
import { run } from "../harness/programs.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
/** Entries of the repository that the commands use. */
const LINKED_ENTRIES = ["bin", "examples", "interop"];
/** Maximum time until the output of a command matches. Long enough for a busy machine. */
const LIMIT_MS = 60_000;
const RETRY_DELAY_MS = 150;

const NAMESPACES = ["unshare", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];
const UNSHARE = process.getuid?.() === 0 ? NAMESPACES : [...NAMESPACES, "--map-root-user"];
/** Brings up the loopback interface (SIOCSIFFLAGS); not every machine has `ip`. */
const LOOPBACK_UP = `socket(S, 2, 2, 0) && ioctl(S, 0x8914, $_ = pack("a16s", "lo", 1)) or die $!`;

/** Programs that the pages use without installing them. */
const TOOLS = ["curl", "dig", "jq", "openssl", "consul", "haproxy", "prometheus"];

/**
 * Returns what this machine lacks to run pages: a program, or namespaces, which containers may forbid.
 * @param tools programs that only some pages use
 */
export async function findMissingRequirement(
  ...tools: readonly string[]
): Promise<string | undefined> {
  const required = [...TOOLS, ...tools];
  const found = await run(["bash", "-c", `command -v ${required.join(" ")}; true`]);
  const missing = required.filter((tool) => !found.stdout.includes(`/${tool}\n`));
  if (missing.length > 0) return `no ${missing.join(", ")}`;
  try {
    const { code } = await run([...UNSHARE, "perl", "-e", LOOPBACK_UP]);
    return code === 0 ? undefined : "no network namespaces";
  } catch {
    return "no unshare";
  }
}

type Command = Extract<Block, { kind: "command" }>;

mkdirSync(join(root, ".cache"), { recursive: true });

export class PageShell implements Disposable {
  /** Inside the repository, so that Node resolves its packages, and `rollcall` itself. */
  readonly #home = mkdtempSync(join(root, ".cache/page-"));
  readonly #workingDirectory = join(this.#home, "rollcall");
  readonly #shell: ChildProcess;
  /** Exit codes of the commands, from file descriptor 3. */
  readonly #exitCodes: AsyncIterator<string>;
  #outputCount = 0;

  constructor() {
    mkdirSync(this.#workingDirectory);
    for (const name of LINKED_ENTRIES) {
      symlinkSync(join(root, name), join(this.#workingDirectory, name));
    }
    // Otherwise curl prints its progress, since the output is not a terminal.
    writeFileSync(join(this.#home, ".curlrc"), "silent\nshow-error\n");
    const [command = "", ...args] = UNSHARE;
    this.#shell = spawn(command, [...args, "bash"], {
      cwd: this.#workingDirectory,
      env: { ...process.env, HOME: this.#home, PATH: `${root}bin:${process.env["PATH"]}` },
      stdio: ["pipe", "ignore", "ignore", "pipe"],
    });
    const exitCodes = createInterface({ input: this.#shell.stdio[3] as Readable });
    this.#exitCodes = exitCodes[Symbol.asyncIterator]();
    this.#send(`hostname vm; perl -e '${LOOPBACK_UP}'; set -m`);
  }

  write(name: string, text: string): void {
    const path = join(this.#workingDirectory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /**
   * Repeats a command until its result is the expected one, since its effect may need some time.
   * @returns the last output if it never matched
   */
  async runCommand({ command, output, until, order }: Command): Promise<string | undefined> {
    const end = performance.now() + LIMIT_MS;
    const backgroundOutput = until === "output begins" ? this.#start(command) : undefined;
    for (;;) {
      const { code, printed } =
        backgroundOutput === undefined
          ? await this.#run(command)
          : { code: 0, printed: read(backgroundOutput) };
      // Without an expected output only the exit code shows a failure.
      if (until === "exit code 0" ? code === 0 : output !== "" || code === 0) {
        const expected = {
          "output matches": output,
          "output begins": `${output}\n…`,
          "exit code 0": "…",
        };
        if (outputMatches(printed, { expected: expected[until], order })) return undefined;
      }
      if (performance.now() > end) return `${printed}(exit code ${code})`;
      await pause(RETRY_DELAY_MS);
    }
  }

  /** Starts a command in the background. @returns the file with its output */
  #start(command: string): string {
    const output = this.#createOutputFile();
    this.#send(`({ ${command}\n} >${output} 2>&1 </dev/null 3>&- &)`);
    return output;
  }

  async #run(command: string): Promise<{ code: number; printed: string }> {
    const output = this.#createOutputFile();
    // `jobs` removes the shell's own messages about ended jobs from the output.
    this.#send(
      `jobs >/dev/null 2>&1\n{ ${command}\n} >${output} 2>&1 </dev/null 3>&-\necho $? >&3`,
    );
    const exitCode = await Promise.race([this.#exitCodes.next(), pause(LIMIT_MS)]);
    const printed = read(output);
    if (exitCode === undefined) throw new Error(`timed out: ${command}\n${printed}`);
    return { code: Number(exitCode.value), printed };
  }

  #createOutputFile(): string {
    const path = join(this.#home, `${this.#outputCount++}.out`);
    writeFileSync(path, "");
    return path;
  }

  #send(line: string): void {
    this.#shell.stdin?.write(`${line}\n`);
  }

  [Symbol.dispose](): void {
    // The kernel kills all other processes of the namespace, too.
    this.#shell.kill("SIGKILL");
    rmSync(this.#home, { recursive: true, force: true, maxRetries: 5 });
  }
}

const read = (path: string): string => readFileSync(path, "utf8");
const pause = (ms: number): Promise<undefined> =>
  new Promise((resolve) => setTimeout(resolve, ms, undefined));
