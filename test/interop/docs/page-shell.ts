/**
 * Runs the commands of a documentation page in a shell with its own network, host name and process
 * namespace: agents can use their default ports, and end with the shell.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { outputMatches, type Block } from "./page-blocks.ts";
import { DEADLINE_MS } from "../harness/index.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
/** Entries of the repository that the commands use. */
const LINKED_ENTRIES = ["bin", "examples", "test/interop"];
/** One command can restart a whole cluster. */
const COMMAND_DEADLINE_MS = 3 * DEADLINE_MS;

/** Writes that a page shows. They must succeed as soon as the cluster receives them. */
const WRITE =
  /^(curl .*-X PUT|\S+ (kv (put|delete|restore|sync -yes)|undo|config write|services (register|export)|intention create|acl \w+ create|backup restore)\b)/;
const SECURE = /\brollcall secure\b/;
/** Errors of an agent that a page has started in the background, and that is not ready yet. */
const NOT_READY =
  /connection refused|Failed to connect|No known Consul servers|No cluster leader|No path to datacenter|Remote DC has no server|ACL not found/;

const NAMESPACES = ["unshare", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];
const UNSHARE = process.getuid?.() === 0 ? NAMESPACES : [...NAMESPACES, "--map-root-user"];
/** Brings up the loopback interface (SIOCSIFFLAGS); not every machine has `ip`. */
const LOOPBACK_UP = `socket(S, 2, 2, 0) && ioctl(S, 0x8914, $_ = pack("a16s", "lo", 1)) or die $!`;

/**
 * The tags of a test with a shell: its namespaces, and the programs that most pages use without
 * installing them.
 */
export const SHELL_TAGS = ["user-namespaces", "perl", "curl", "dig", "jq", "openssl", "pkill"];

/**
 * zsh is interactive, because only then does it take `#` for an argument, as it does for a reader.
 * Without `setsid`, it would use the terminal of the tests.
 */
const SHELLS = {
  bash: ["bash"],
  zsh: "setsid env PS1= PS2= zsh --no-rcs --no-zle --no-prompt-sp --no-prompt-cr --no-bg-nice -is".split(
    " ",
  ),
};

type Command = Extract<Block, { kind: "command" }>;

export class PageShell implements Disposable {
  /** Inside the repository, so that Node resolves its packages, and `rollcall` itself. */
  readonly #home = createHome();
  readonly #workingDirectory = join(this.#home, "rollcall");
  readonly #shell: ChildProcess;
  /** Exit codes of the commands, from file descriptor 3. */
  readonly #exitCodes: AsyncIterator<string>;
  #outputCount = 0;
  readonly #isZsh: boolean;

  /** Returns a shell with the defaults of macOS: zsh, and no loopback address but 127.0.0.1. */
  static likeMacOs(): PageShell {
    const shell = new PageShell(UNSHARE, "zsh");
    shell.#send("ip address del 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo || exit");
    return shell;
  }

  /**
   * @param enter the command that runs the shell in its namespaces; by default it creates new ones
   */
  constructor(enter: readonly string[] = UNSHARE, name: keyof typeof SHELLS = "bash") {
    this.#isZsh = name === "zsh";
    mkdirSync(join(this.#workingDirectory, "test"), { recursive: true });
    for (const name of LINKED_ENTRIES) {
      symlinkSync(join(root, name), join(this.#workingDirectory, name));
    }
    // Otherwise curl prints its progress, since the output is not a terminal.
    writeFileSync(join(this.#home, ".curlrc"), "silent\nshow-error\n");
    const [command = "", ...args] = enter;
    this.#shell = spawn(command, [...args, ...SHELLS[name]], {
      stdio: ["pipe", "ignore", "ignore", "pipe"],
    });
    const exitCodes = createInterface({ input: this.#shell.stdio[3] as Readable });
    this.#exitCodes = exitCodes[Symbol.asyncIterator]();
    this.#send(
      `cd '${this.#workingDirectory}'; export HOME='${this.#home}' PATH='${root}bin':$PATH`,
    );
    this.#send(`hostname vm; perl -e '${LOOPBACK_UP}'; set -m`);
  }

  write(name: string, text: string): void {
    const path = join(this.#workingDirectory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Writes the files, runs the commands, and compares their output. */
  async runBlocks(blocks: readonly Block[]): Promise<void> {
    for (const block of blocks) {
      if (block.runBy !== undefined) continue;
      if (block.kind === "file") this.write(block.name, block.text);
      if (block.kind !== "command") continue;
      const mismatch = await this.#runCommand(block);
      const { command, output } = block;
      // The summary of a run shows only the message, in which the compared texts are shortened.
      expect(`$ ${command}\n${mismatch ?? output}`, mismatch).toBe(`$ ${command}\n${output}`);
    }
  }

  /**
   * Repeats a command until its result is the expected one, since the effect of earlier commands
   * may need some time. Repeats a write only while the agent is not ready.
   *
   * @returns the last output if it never matched
   */
  async #runCommand({ command, output, until, order }: Command): Promise<string | undefined> {
    const began = performance.now();
    const backgroundOutput = until === "output begins" ? this.#start(command) : undefined;
    for (;;) {
      const { code, printed } =
        backgroundOutput === undefined
          ? await this.#run(command)
          : { code: 0, printed: read(backgroundOutput) };
      // Without an expected output only the exit code shows a failure.
      const isExitCodeChecked = output === "" || (output === "…" && SECURE.test(command));
      if (code === 0 || !isExitCodeChecked) {
        const expected = {
          "output matches": output,
          "output begins": `${output}\n…`,
          "exit code 0": "…",
        };
        if (outputMatches(printed, { expected: expected[until], order })) return undefined;
      }
      const waitedMs = performance.now() - began;
      const isFailedWrite = WRITE.test(command) && !NOT_READY.test(printed);
      if (isFailedWrite || waitedMs > DEADLINE_MS) return `${printed}(exit code ${code})`;
      // Each attempt starts programs, so a long wait makes fewer of them.
      await sleep(Math.min(150 + waitedMs / 4, 1000));
    }
  }

  /**
   * Starts a command in the background.
   *
   * @returns the file with its output
   */
  #start(command: string): string {
    const output = this.#createOutputFile();
    this.#send(`({ ${command}\n} >${output} 2>&1 </dev/null 3>&- &)`);
    return output;
  }

  async #run(command: string): Promise<{ code: number; printed: string }> {
    const output = this.#createOutputFile();
    // In zsh, a group in braces takes a job number, so `kill %1` would miss a page's first job.
    const redirected = this.#isZsh
      ? `exec >${output} 2>&1\n${command}`
      : `{ ${command}\n} >${output} 2>&1 </dev/null 3>&-`;
    // `jobs` removes the shell's own messages about ended jobs from the output.
    this.#send(`jobs >/dev/null 2>&1\n${redirected}\necho $? >&3`);
    const exitCode = await Promise.race([
      this.#exitCodes.next(),
      sleep(COMMAND_DEADLINE_MS, undefined, { ref: false }),
    ]);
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

function createHome(): string {
  mkdirSync(join(root, ".cache"), { recursive: true });
  return mkdtempSync(join(root, ".cache/page-"));
}
