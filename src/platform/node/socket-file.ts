/** Owner and mode of socket files, for the option `unix_sockets`. Error texts are Consul's. */
import { promises as fs } from "node:fs";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { errnoText } from "../go-errors.ts";
import type { SocketPath } from "../platform.ts";

const USERS = "/etc/passwd";
/** Leaves the owner or the group unchanged. */
const UNCHANGED = -1;

/**
 * Sets the owner, the group and the mode of a socket file.
 *
 * @throws {RollcallError} `net/bind`: `Failed setting up socket: …`
 */
export async function setSocketAccess({ path, access }: SocketPath): Promise<void> {
  if (access === undefined) return;
  const { user, group, mode } = access;
  try {
    const uid = user === "" ? UNCHANGED : (numberIn(user, 10) ?? (await uidOf(user)));
    const gid = group === "" ? UNCHANGED : numberIn(group, 10);
    if (gid === undefined) throw new Error(`invalid group specified: ${group}`);
    const bits = mode === "" ? undefined : numberIn(mode, 8);
    if (mode !== "" && bits === undefined) throw new Error(`invalid mode specified: ${mode}`);
    await withErrorText("chown", path, fs.chown(path, uid, gid));
    if (bits !== undefined) await withErrorText("chmod", path, fs.chmod(path, bits & 0o7777));
  } catch (error) {
    const detail = `Failed setting up socket: ${messageOf(error)}`;
    throw new RollcallError("net/bind", detail, { cause: error });
  }
}

function numberIn(text: string, base: 8 | 10): number | undefined {
  const digits = base === 8 ? /^[0-7]{1,10}$/ : /^\d{1,10}$/;
  return digits.test(text) ? Number.parseInt(text, base) : undefined;
}

async function uidOf(name: string): Promise<number> {
  const users = await fs.readFile(USERS, "utf8").catch(() => "");
  const entry = users.split("\n").find((line) => line.startsWith(`${name}:`));
  const uid = numberIn(entry?.split(":")[2] ?? "", 10);
  if (uid !== undefined) return uid;
  throw new Error(`failed to look up user ${name}: user: unknown user ${name}`);
}

async function withErrorText(operation: string, path: string, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    throw new Error(`${operation} ${path}: ${errnoText(error)}`, { cause: error });
  }
}
