/**
 * The only command that `push` passes to `ssh`. It is constant: all data arrives on standard input.
 *
 * The script takes the machine's lock, prints its facts, and reads one line: `installed`, or
 * `upload SHA256 SIZE` followed by an executable. That executable then answers the requests. Each
 * line for `push` starts with `MARKER`, because a login script can print lines too.
 */
import { PROTOCOL_VERSION } from "./requests.ts";

export const MARKER = "rollcall-push:";
export const PACKAGED_EXECUTABLE = "/usr/bin/rollcall";
export const STANDALONE_EXECUTABLE = "/usr/local/bin/rollcall";
/**
 * A directory for root alone, which lasts as long as the connection. Hardened machines don't run
 * programs from /tmp, /run or /var.
 */
export const UPLOAD_DIRECTORY = "/usr/local/lib/rollcall-push";
export const UPLOADED_EXECUTABLE = `${UPLOAD_DIRECTORY}/rollcall`;
/** The same for files with secrets, which stay in memory there. */
export const SCRATCH_DIRECTORY = "/run/rollcall-push";

const LOCK_FILE = `${SCRATCH_DIRECTORY}.lock`;
const SERVE = `secure install -push-protocol=${PROTOCOL_VERSION}`;

/** It has no single quote, backslash, `!` or line break, so every login shell passes it on. */
const SCRIPT = [
  "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; LC_ALL=C; export PATH LC_ALL",
  "cd /",
  // The quotes split the marker, because `sudo` repeats a command that it refuses.
  `say() { echo ${MARKER.replace(":", '":')} $*"; }`,
  'refuse() { say refused "$1"; exit 1; }',
  'sum() { sha256sum <"$1" | cut -c1-64; }',
  '[ "$(uname -s)" = Linux ] && [ -d /run/systemd/system ] || refuse system',
  "command -v flock >/dev/null && command -v sha256sum >/dev/null || refuse tools",
  `umask 077; exec 9>${LOCK_FILE}; umask 022`,
  // The previous connection may still be deleting its files.
  "flock -w 3 9 || refuse locked",
  `clean() { rm -rf ${UPLOAD_DIRECTORY} ${SCRATCH_DIRECTORY}; }`,
  'clean; trap clean EXIT; trap "exit 1" HUP INT TERM PIPE',
  `format=none; exe=${PACKAGED_EXECUTABLE}; hash=none; version=none; serves=no`,
  'if dpkg-query -S "$exe" >/dev/null 2>&1; then format=deb',
  'elif rpm -qf "$exe" >/dev/null 2>&1; then format=rpm',
  `else exe=${STANDALONE_EXECUTABLE}; fi`,
  'if [ -f "$exe" ]; then hash=$(sum "$exe")',
  'version=$("$exe" version </dev/null 2>/dev/null | sed -n "s/^Rollcall v//p")',
  `"$exe" ${SERVE} </dev/null >/dev/null 2>&1 && serves=yes; fi`,
  'say facts "$(uname -m)" "$format" "$hash" "$serves" "$version"',
  "read -r source expected size || exit 0",
  `if [ "$source" = upload ]; then exe=${UPLOADED_EXECUTABLE}`,
  `mkdir -p -m 700 ${UPLOAD_DIRECTORY} && head -c "$size" >"$exe" || refuse space`,
  '[ "$(sum "$exe")" = "$expected" ] || refuse checksum',
  'chmod 700 "$exe"; fi',
  `ROLLCALL_PACKAGE_FORMAT=$format "$exe" ${SERVE}`,
].join("; ");

const AS_ROOT = '[ "$(id -u)" = 0 ] && exec sh -c "$0"; exec sudo -n sh -c "$0"';

/** The last argument of `ssh`. It uses `sudo -n` unless the login is root. */
export const REMOTE_COMMAND = `sh -c '${AS_ROOT}' '${SCRIPT}'`;

/** The message for each word with which the script refuses. */
export const REFUSALS: Readonly<Record<string, string>> = {
  system:
    "The machine doesn't run Linux with systemd. Use rollcall secure export to install its files.",
  tools: "The machine lacks flock or sha256sum. Install util-linux and coreutils.",
  locked: `Another push is connected to the machine. Wait for it to finish. If it has lost its network, end the processes that have ${LOCK_FILE} open.`,
  space: `The executable could not be written to ${UPLOAD_DIRECTORY}.`,
  checksum: "The executable arrived with the wrong checksum.",
};
