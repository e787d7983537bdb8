/** A real Docker or Podman engine in a box, with the image of this checkout. */
import { realpathSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { VERSION } from "../../../src/model/version.ts";
import { eventually } from "../harness/programs.ts";
import { findProgram } from "../harness/requirements.ts";
import { buildImageArchive } from "../packaging/release-files.ts";
import { Box } from "./box.ts";

/** The trees with the engines of Debian 12 (20.10) and Debian 13 (26). Their events differ. */
export const ENGINES = ["docker-20", "docker-26"] as const;
/** The tree with the Podman of Debian 12. */
export const PODMAN = "podman-4";
type Engine = (typeof ENGINES)[number] | typeof PODMAN;

export const IMAGE = `rollcall:${VERSION}`;

/** The group of the engine's socket. */
export const SOCKET_GROUP = 999;

const PLUGINS = "/usr/local/lib/docker/cli-plugins";
const PODMAN_SCRIPT = fileURLToPath(new URL("podman.sh", import.meta.url));

/** Returns the tags of a test that starts this engine. */
export const dockerTags = (engine: Engine): string[] => [
  ..."nightly root-namespaces cgroups apt-get iptables curl jq container-runtime".split(" "),
  engine,
];

function daemonOf(engine: Engine): string[] {
  if (engine === PODMAN) return ["bash", PODMAN_SCRIPT, String(SOCKET_GROUP)];
  // Version 20.10 lowers its own score for the OOM killer by default, which needs a privilege of
  // the machine.
  const flags = engine === "docker-20" ? ["--oom-score-adjust=0"] : [];
  return ["dockerd", "--storage-driver=overlay2", `--group=${SOCKET_GROUP}`, ...flags];
}

/**
 * Returns a box in which the command `docker` works, and `docker compose` for a test with the tag
 * `docker-compose`.
 */
export async function startDocker(engine: Engine): Promise<Box> {
  const archive = await buildImageArchive();
  // A cluster has four agents.
  const box = await Box.start(["container-runtime", engine], { cpuWeight: 4 });
  try {
    // The machine can have an engine of its own, whose settings do not apply here.
    await box.output(`rm -rf /etc/docker; mkdir -p ${PLUGINS}`);
    const compose = findProgram("docker-compose");
    if (compose !== undefined) {
      await box.output(`ln -sf ${realpathSync(compose)} ${PLUGINS}/docker-compose`);
    }
    box.startProgram(daemonOf(engine));
    await waitForOutput(
      box,
      `test $(stat -c %g /run/docker.sock) = ${SOCKET_GROUP}; docker version`,
    );
    await box.output(`docker load --input ${archive}`);
    return box;
  } catch (error) {
    await box[Symbol.asyncDispose]();
    throw error;
  }
}

/** Repeats a script until it succeeds with the expected output, and returns that output. */
export function waitForOutput(
  box: Box,
  script: string,
  expected: string | RegExp = /^/,
  deadlineMs?: number,
): Promise<string> {
  const isExpected = (text: string): boolean =>
    typeof expected === "string" ? text === expected : expected.test(text);
  return eventually(
    `${script} prints ${expected}`,
    () => box.output(script),
    isExpected,
    deadlineMs,
  );
}

/** Returns a word that a shell passes on unchanged. */
export const quote = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** A container that is removed with its anonymous volumes at the end of its scope. */
export class Container implements AsyncDisposable {
  readonly #box: Box;
  readonly id: string;

  private constructor(box: Box, id: string) {
    this.#box = box;
    this.id = id;
  }

  /** Runs `docker run -d FLAGS IMAGE COMMAND`. A shell expands the flags and the command. */
  static async start(box: Box, flags = "", command = ""): Promise<Container> {
    return new Container(box, await box.output(`docker run -d ${flags} ${IMAGE} ${command}`));
  }

  /**
   * Runs a script in the container, and returns its output.
   *
   * @throws if the script fails
   */
  exec(script: string): Promise<string> {
    return this.#box.output(`docker exec ${this.id} sh -ec ${quote(script)}`);
  }

  /**
   * Repeats a script in the container until it succeeds with the expected output. The error
   * contains the container's log.
   */
  async waitFor(script: string, expected?: string | RegExp): Promise<string> {
    const command = `docker exec ${this.id} sh -ec ${quote(script)}`;
    try {
      return await waitForOutput(this.#box, command, expected);
    } catch (cause) {
      throw new Error(`${script} failed; log:\n${await this.docker("logs --tail 80")}`, { cause });
    }
  }

  /**
   * Runs a command of Docker, such as `stop`, for this container. Returns its standard output and
   * standard error.
   */
  docker(command: string): Promise<string> {
    return this.#box.output(`docker ${command} ${this.id} 2>&1`);
  }

  /** Returns the address in the default network. */
  address(): Promise<string> {
    return this.docker("inspect -f {{.NetworkSettings.IPAddress}}");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.docker("rm --force --volumes");
  }
}
