/** Replaces a machine's executable, by package or as a single file, and puts the old one back. */
import { createHash } from "node:crypto";
import { dirname } from "node:path/posix";
import { RollcallError } from "../../../errors/index.ts";
import type { Disk, Platform } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import {
  PACKAGED_EXECUTABLE,
  STANDALONE_EXECUTABLE,
  UPLOAD_DIRECTORY,
  UPLOADED_EXECUTABLE,
} from "./remote-command.ts";
import type { MachineFacts, RequestOf } from "./requests.ts";
import { runProgram } from "./run-program.ts";

const PREVIOUS_EXECUTABLE = "/usr/local/lib/rollcall/previous";
const PACKAGE = `${UPLOAD_DIRECTORY}/package`;
const SLICE_BYTES = 4 * 1024 * 1024;
/** Both also install an equal or older version, and keep edited configuration files. */
const INSTALL_PACKAGE = {
  deb: ["dpkg", "--force-confold", "--install", PACKAGE],
  rpm: ["rpm", "--upgrade", "--force", PACKAGE],
} as const;

/** Returns the SHA-256 of a file, or "" if it can't be opened. */
export async function hashFile(disk: Disk, path: string): Promise<string> {
  await using file = await disk.open(path, { isReadOnly: true }).catch((error: unknown) => {
    if (error instanceof RollcallError) return undefined;
    throw error;
  });
  if (file === undefined) return "";
  const hash = createHash("sha256");
  for (let offset = 0; offset < file.sizeBytes; offset += SLICE_BYTES) {
    hash.update(await file.read(offset, SLICE_BYTES));
  }
  return hash.digest("hex");
}

export class Executable {
  readonly path: string;
  readonly #platform: Platform;
  readonly #format: MachineFacts["packageFormat"];

  constructor(platform: Platform, format: MachineFacts["packageFormat"]) {
    this.#platform = platform;
    this.#format = format;
    this.path = format === undefined ? STANDALONE_EXECUTABLE : PACKAGED_EXECUTABLE;
  }

  async receivePackage({ offset, base64 }: RequestOf<"receivePackage">): Promise<void> {
    const { disk } = this.#platform;
    await disk.makeDirectory(UPLOAD_DIRECTORY, { mode: 0o700 });
    if (offset === 0) await disk.remove(PACKAGE);
    await disk.append(PACKAGE, Buffer.from(base64, "base64"));
  }

  /** @throws {Failure} if the machine needs a package, and this one hasn't arrived whole */
  async requirePackage(sha256: string | undefined): Promise<void> {
    if (this.#format === undefined) return;
    if (sha256 !== "" && sha256 === (await hashFile(this.#platform.disk, PACKAGE))) return;
    throw new Failure(`The .${this.#format} package is missing, or has the wrong checksum.`);
  }

  async keepAsPrevious(): Promise<void> {
    const { disk } = this.#platform;
    await this.discardPrevious();
    await disk.makeDirectory(dirname(PREVIOUS_EXECUTABLE));
    await disk.link(this.path, PREVIOUS_EXECUTABLE);
  }

  discardPrevious(): Promise<void> {
    return this.#platform.disk.remove(PREVIOUS_EXECUTABLE);
  }

  async installUploaded(): Promise<void> {
    if (this.#format === undefined) return await this.#replaceWith(UPLOADED_EXECUTABLE);
    const { disk } = this.#platform;
    await runProgram(this.#platform, INSTALL_PACKAGE[this.#format]);
    if ((await hashFile(disk, this.path)) === (await hashFile(disk, UPLOADED_EXECUTABLE))) return;
    throw new Failure("The package contains another executable than the release's standalone one.");
  }

  /** @returns a sentence for the operator */
  async restorePrevious(): Promise<string> {
    await this.#replaceWith(PREVIOUS_EXECUTABLE);
    const remark =
      this.#format === undefined ? "" : " The new package is still listed as installed.";
    return `The previous executable is back.${remark}`;
  }

  /** A running program can't be overwritten, and a power loss must leave a whole one. */
  async #replaceWith(source: string): Promise<void> {
    const hidden = `${dirname(this.path)}/.rollcall.tmp`;
    await runProgram(this.#platform, ["install", "-D", "-m0755", "--", source, hidden]);
    await runProgram(this.#platform, ["sync", "--", hidden]);
    await this.#platform.disk.rename(hidden, this.path, { isDurable: true });
  }
}
