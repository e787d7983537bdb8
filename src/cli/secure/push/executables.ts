/** Decides which executable each machine gets, and reads it. Only `-release` upgrades a machine. */
import {
  archiveMaxBytes,
  readOptionalBytes,
  readOptionalText,
  readUserBytes,
} from "../../../limits/index.ts";
import { isAtLeast, PREVIOUS_VERSION, VERSION } from "../../../model/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { Failure, type CommandContext } from "../../base/command.ts";
import { sha256Of } from "../machine/machine-connection.ts";
import type { MachineFacts } from "../machine/requests.ts";

const EXECUTABLE_NAME = /^rollcall-(\d+\.\d+\.\d+.*)-linux-\w+$/;
const PACKAGE_ARCHITECTURES: Readonly<Record<string, Record<"deb" | "rpm", string>>> = {
  "linux-x64": { deb: "amd64", rpm: "x86_64" },
  "linux-arm64": { deb: "arm64", rpm: "aarch64" },
};

/** What to send to a machine. */
export interface Delivery {
  /** The executable that answers the requests, unless the installed one does. */
  readonly upload?: Uint8Array;
  /** The version of the upload, if it is also to be installed. */
  readonly version?: string;
  readonly package?: Uint8Array;
}

/** The directory that `npm run release` writes. */
interface Release {
  readonly directory: string;
  readonly version: string;
  /** The SHA-256 of each file, by its name. */
  readonly checksums: ReadonlyMap<string, string>;
}

export class Executables {
  readonly #context: CommandContext;
  readonly #release: Release | undefined;
  readonly #files = new Map<string, Promise<Uint8Array>>();

  private constructor(context: CommandContext, release: Release | undefined) {
    this.#context = context;
    this.#release = release;
  }

  /**
   * @param directory the value of `-release`, or ""
   * @throws {Failure} if it has no release
   */
  static async open(context: CommandContext, directory: string): Promise<Executables> {
    const release = directory ? await readRelease(context.platform.disk, directory) : undefined;
    return new Executables(context, release);
  }

  /**
   * Returns what a machine needs to run its agent.
   *
   * @param servers the facts of the reachable servers, which tell the cluster's version
   * @throws {Failure} if there is no suitable file
   */
  async deliveryFor(facts: MachineFacts, servers: readonly MachineFacts[]): Promise<Delivery> {
    if (this.#release !== undefined) return await this.#fromRelease(this.#release, facts);
    if (facts.installed !== undefined) return await this.helperFor(facts);

    const other = servers.find(
      ({ installed }) => installed && (installed.version !== VERSION || !installed.canServe),
    );
    if (servers.length === 0 || other !== undefined) {
      const reason = other ? "the servers run another version" : "no server is reachable";
      throw new Failure(
        `Rollcall isn't installed, and ${reason}. Pass the cluster's version with -release.`,
      );
    }
    return { upload: await this.#readOwn(facts), version: VERSION };
  }

  /** Returns what a machine needs to answer requests, without a change to its agent. */
  async helperFor(facts: MachineFacts): Promise<Delivery> {
    if (facts.installed?.canServe === true) return {};
    const release = this.#release;
    if (release === undefined) return { upload: await this.#readOwn(facts) };
    return { upload: await this.#read(release, `rollcall-${release.version}-${facts.target}`) };
  }

  async #fromRelease(release: Release, facts: MachineFacts): Promise<Delivery> {
    const { version, checksums } = release;
    const { target, installed, packageFormat } = facts;
    const name = `rollcall-${version}-${target}`;
    if (installed?.canServe === true && installed.sha256 === checksums.get(name)) return {};

    const problem = validateUpgrade(installed?.version ?? "", version);
    if (problem !== undefined) throw new Failure(`${problem} See docs/deploy/upgrading.md.`);
    const upload = await this.#read(release, name);
    if (packageFormat === undefined) return { upload, version };

    const architecture = PACKAGE_ARCHITECTURES[target]?.[packageFormat] ?? target;
    const packageName =
      packageFormat === "deb"
        ? `rollcall_${version}_${architecture}.deb`
        : `rollcall-${version}-1.${architecture}.rpm`;
    return { upload, version, package: await this.#read(release, packageName) };
  }

  #read({ directory, checksums }: Release, name: string): Promise<Uint8Array> {
    const path = `${directory}/${name}`;
    return this.#readOnce(path, async () => {
      const { disk, host } = this.#context.platform;
      const bytes = checksums.has(name)
        ? await readOptionalBytes(disk, path, archiveMaxBytes(host))
        : undefined;
      if (bytes === undefined) throw new Failure(`The release in ${directory} lacks ${name}.`);
      if (sha256Of(bytes) === checksums.get(name)) return bytes;
      throw new Failure(`${path} doesn't match its checksum in SHA256SUMS.`);
    });
  }

  async #readOwn({ target }: MachineFacts): Promise<Uint8Array> {
    const { program, launcher = [program], platform } = this.#context;
    const { os, arch } = platform.host;
    // With a launcher of two words, the program is Node and a script.
    if (launcher.length > 1 || target !== `${os}-${arch === "amd64" ? "x64" : arch}`) {
      throw new Failure(`The machine needs the executable for ${target}. Pass it with -release.`);
    }
    const maxBytes = archiveMaxBytes(platform.host);
    return await this.#readOnce(program, () => readUserBytes(platform.disk, program, maxBytes));
  }

  #readOnce(path: string, read: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const reading = this.#files.get(path) ?? read();
    this.#files.set(path, reading);
    return reading;
  }
}

/** Returns why agents of one version can't be replaced one at a time by those of another. */
export function validateUpgrade(from: string, to: string): string | undefined {
  if (from === "") return undefined;
  if (!isAtLeast(to, from)) return `The release has ${to}, which is older than ${from}.`;
  if (to !== VERSION || isAtLeast(from, PREVIOUS_VERSION)) return undefined;
  return `Rollcall ${to} can't run beside ${from}. Upgrade to ${PREVIOUS_VERSION} first.`;
}

async function readRelease(disk: Disk, directory: string): Promise<Release> {
  const text = (await readOptionalText(disk, `${directory}/SHA256SUMS`)) ?? "";
  const checksums = new Map<string, string>();
  for (const [, sha256 = "", name = ""] of text.matchAll(/^([\da-f]{64}) [ *]([\w.+-]+)$/gm)) {
    checksums.set(name, sha256);
  }

  const names = [...checksums.keys()];
  const [version, ...others] = new Set(
    names.flatMap((one) => EXECUTABLE_NAME.exec(one)?.[1] ?? []),
  );
  if (version !== undefined && others.length === 0) return { directory, version, checksums };
  throw new Failure(
    `${directory}/SHA256SUMS must list the Linux executables of one version. Set -release to the directory that npm run release writes.`,
  );
}
