/** Debian machines that boot with systemd, and the packages of Rollcall for them. */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { VERSION } from "../../../src/model/version.ts";
import { PREVIOUS_RELEASE, runOrThrow } from "../cluster/previous-release.ts";
import { blocksOf } from "../docs/page-blocks.ts";
import { readGuide } from "../docs/read-guide.ts";
import {
  AGENT_NODE,
  createDirectory,
  eventually,
  run,
  type CommandResult,
  type Program,
} from "../harness/index.ts";
import { findProgram } from "../harness/requirements.ts";
import { buildExecutable, buildPreviousFiles } from "../packaging/release-files.ts";
import { Box } from "./box.ts";

const SCRIPT = fileURLToPath(new URL("systemd-machines.sh", import.meta.url));

const PACKAGES_SCRIPT = new URL("../../../scripts/release/linux-packages.ts", import.meta.url).href;

/** The name of the package in the guides. */
const DEB = `rollcall_${VERSION}_amd64.deb`;

/**
 * Answers the questions of apt, which has no mirror. Lets dpkg write without `fsync`, which only
 * costs time here.
 */
const PREPARE_APT = `echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes; : >/etc/apt/sources.list
  echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/fast`;

/**
 * Containers of systemd-nspawn in a box, with addresses of 10.0.0.0/8 on one bridge. The box is
 * the machine of the operator: there, `ssh` logs in to the others as root, or as the user `deploy`,
 * who may use sudo. A test needs the tags of a box, `nspawn`, `openssh` and `debian-root`.
 */
export class SystemdMachines implements AsyncDisposable {
  readonly box: Box;
  readonly #containers = new Map<string, Program>();
  readonly #system: string;

  private constructor(box: Box, system: string) {
    this.box = box;
    this.#system = system;
  }

  /**
   * @param system the tree of scripts/test/peers.sh that the machines boot
   * @param cpuWeight see `Box.start`
   */
  static async start(
    addresses: readonly string[],
    { system = "debian-root", cpuWeight = addresses.length + 1 } = {},
  ): Promise<SystemdMachines> {
    const box = await Box.start(["nspawn", "openssh"], { cpuWeight });
    const machines = new SystemdMachines(box, system);
    try {
      await box.output(SCRIPT);
      await Promise.all(addresses.map((address) => machines.boot(address)));
      return machines;
    } catch (error) {
      await machines[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts a machine that is new or has been turned off. */
  async boot(address: string): Promise<void> {
    const layers = ["openssh", this.#system].map(findProgram).join(":");
    const machine = this.box.startProgram(["boot", address, layers, join(this.box.home, address)]);
    this.#containers.set(address, machine);
    const readState = async (): Promise<string> =>
      machine.isRunning ? (await this.run(address, "systemctl is-system-running")).stdout : "ended";
    const state = await eventually(`${address} has booted`, readState, (text) =>
      /running|degraded|ended/.test(text),
    );
    expect(state, machine.output).toBe("running\n");
    await this.output(address, PREPARE_APT);
  }

  /** Turns a machine off. In a `power cut`, its units get no time to stop. */
  async turnOff(address: string, how: "shutdown" | "power cut"): Promise<void> {
    await this.box.run(
      how === "shutdown" ? `console ${address} systemctl poweroff` : `cut-power ${address}`,
    );
    await this.waitUntilOff(address);
  }

  /** Cuts a machine's power for good. From then on, nothing answers at its address. */
  async lose(address: string): Promise<void> {
    await this.box.output(`unplug ${address}`);
    await this.turnOff(address, "power cut");
  }

  /** Waits for the end of a shutdown. A machine that reboots also ends, and needs `boot`. */
  async waitUntilOff(address: string): Promise<void> {
    const isOff = async () => this.#containers.get(address)?.isRunning === false;
    await eventually(`${address} is off`, isOff, Boolean);
  }

  /** Runs a script of bash on a machine. The script ends at the first command that fails. */
  run(address: string, script: string): Promise<CommandResult> {
    return run(this.box.command(["console", address, `set -eo pipefail\n${script}`]));
  }

  /**
   * Like `run`, but returns the trimmed standard output.
   *
   * @throws with the end of the journal if the script fails
   */
  async output(address: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(address, script);
    if (code === 0) return stdout.trim();
    const journal = await this.run(address, "journalctl --lines=20");
    throw new Error(
      `exit code ${code} on ${address}: ${script}\n${stdout}${stderr}${journal.stdout}`,
    );
  }

  /** Returns the end of the agent's log on each running machine. */
  async readJournals(): Promise<string> {
    const running = [...this.#containers].filter(([, machine]) => machine.isRunning);
    const logs = running.map(async ([address]) => {
      const { stdout } = await this.run(address, "journalctl -u rollcall -o cat --lines=25");
      return `--- ${address}\n${stdout}`;
    });
    return (await Promise.all(logs)).join("");
  }

  /**
   * Installs or upgrades the deb with the command of docs/deploy/installing.md.
   *
   * @param packages a result of `buildPackages`
   */
  async install(address: string, packages: string): Promise<void> {
    await this.box.output(`scp ${packages}/*.deb ${address}:/root/${DEB}`);
    const [install = ""] = commandsOf("deploy/installing", "Debian, Ubuntu, RHEL, Fedora");
    await this.output(address, `${install}\nrm ${DEB}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.box[Symbol.asyncDispose]();
  }
}

/** Returns the commands that a reader sees in a section. */
export const commandsOf = (page: string, heading: string): string[] =>
  blocksOf(readGuide(page, heading)).flatMap((block) =>
    block.kind === "command" && block.until !== "exit code 0" ? [block.command] : [],
  );

/**
 * A program for `node -e` that builds the packages without compression, which would take most of a
 * test's time.
 */
const BUILD_PACKAGES = `
  import { execFileSync } from "node:child_process";
  import { readFileSync, writeFileSync } from "node:fs";
  const [script, executable, version, release, tools] = process.argv.slice(-5);
  function run(tool, args) {
    const spec = args.at(-1);
    if (tool === "rpmbuild") writeFileSync(spec, readFileSync(spec, "utf8").replace("w6.gzdio", "w.ufdio"));
    if (tools.includes(tool)) execFileSync(tool, args.filter((arg) => arg !== "-z6").map((arg) => arg.replace("-Zgzip", "-Znone")));
  }
  (await import(script)).buildLinuxPackages({ executable, target: "linux-" + process.arch, version, release, run, report() {} });`;

async function build(script: string, executable: string, version: string, tools: string) {
  const directory = createDirectory();
  const node = [AGENT_NODE, "--input-type=module", "-e", BUILD_PACKAGES];
  const built = await run([...node, script, executable, version, directory, tools]);
  expect(built.code, built.stderr).toBe(0);
  return directory;
}

/**
 * Returns a directory with the package of the checkout. Its version is higher than that of the
 * previous release.
 */
export async function buildPackages(tool: "dpkg-deb" | "rpmbuild" = "dpkg-deb"): Promise<string> {
  return build(PACKAGES_SCRIPT, await buildExecutable(), `${VERSION}+checkout`, tool);
}

/** Returns a directory with the executable and the deb of the checkout, as in a release. */
export async function buildRelease(): Promise<string> {
  const executable = await buildExecutable();
  const directory = await build(PACKAGES_SCRIPT, executable, VERSION, "dpkg-deb");
  copyFileSync(executable, join(directory, `rollcall-${VERSION}-linux-${process.arch}`));
  await runOrThrow([
    "sh",
    "-ec",
    'cd "$0"; sums=$(sha256sum *); echo "$sums" >SHA256SUMS',
    directory,
  ]);
  return directory;
}

/**
 * Returns a directory with the deb of the previous release. A test needs the tag
 * `previous-release`.
 */
export async function buildPreviousPackages(): Promise<string> {
  const { sources, executable } = await buildPreviousFiles();
  const script = join(sources, "scripts/release/linux-packages.ts");
  return build(script, executable, PREVIOUS_RELEASE.version, "dpkg-deb");
}
