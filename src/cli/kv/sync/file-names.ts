/** Checks that keys can be written as files without leaving their directory, on each system. */
import { TOOL_LIMITS } from "../../../limits/index.ts";
import { hasReplacedBytes } from "./key-folder.ts";

const NAME_MAX_BYTES = TOOL_LIMITS.export_name_size.value;

/** A key with its path below the directory. */
type NamedKey = Readonly<{ Key: string; name: string }>;

/** Returns a problem for each key that has no safe path of its own. */
export const validateFileNames = (files: readonly NamedKey[], os: string): readonly string[] => [
  ...files.filter(({ name }) => !isPath(name, os)).map(({ Key }) => `${Key} is not a valid path`),
  ...findCollisions(files, os),
];

/** Returns whether a part of a path is `.` or `..`, with which it could leave the directory. */
export const hasDotSegment = (path: string): boolean => /(?:^|\/)\.\.?(?:\/|$)/.test(path);

/** Matches the names that Windows refuses, changes, or takes for a path or a device. */
const NO_WINDOWS_NAME = /[\\:*?"<>|\p{Cc}]|[. ]$|^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/iu;
/** Matches a short name such as `GIT~1`, which Windows takes for a second name of `.git`. */
const WINDOWS_SHORT_NAME = /^[^.]{1,6}~\d+(?:\.[^.]{1,3})?$/;

/** Returns whether a file can have exactly this path below the directory. */
function isPath(path: string, os: string): boolean {
  const isName = (name: string): boolean =>
    name !== "" &&
    Buffer.byteLength(name) <= NAME_MAX_BYTES &&
    !(os === "windows" && (NO_WINDOWS_NAME.test(name) || WINDOWS_SHORT_NAME.test(name)));
  const hasValidBytes = !path.includes("\0") && !hasReplacedBytes(path);
  return hasValidBytes && !hasDotSegment(path) && path.split("/").every(isName);
}

/**
 * Returns a problem for each key that needs a path of an earlier key. Keys may share only a
 * directory, and only if they spell it equally, because macOS and Windows ignore the case of names.
 */
function findCollisions(files: readonly NamedKey[], os: string): readonly string[] {
  const users = new Map<string, Readonly<{ key: string; spelling: string }>>();
  const problems: string[] = [];

  for (const { Key: key, name } of files) {
    const parts = name.split("/");
    for (let count = 1; count <= parts.length; count += 1) {
      const path = parts.slice(0, count).join("/");
      const spelling = count < parts.length ? `${path}/` : path;
      const id = os === "darwin" || os === "windows" ? path.normalize().toLowerCase() : path;

      const user = users.get(id) ?? { key, spelling };
      users.set(id, user);
      if (user.spelling === spelling) continue;
      problems.push(`${user.key} and ${key} map to the same path`);
      break;
    }
  }
  return problems;
}
