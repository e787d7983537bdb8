/**
 * compare-node-hashes.sh with releases in a directory, which a key of the test signs.
 *
 * @module-tag gpg
 * @module-tag curl
 * @module-tag nightly
 */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { createDirectory, run } from "../harness/index.ts";

const SCRIPT = fileURLToPath(
  new URL("../../../scripts/release/compare-node-hashes.sh", import.meta.url),
);
const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");
/** Each program contains the name that the Node project has for its system. */
const ROWS = `# A comment

linux-x64   1.0.0 ${hashOf("linux-x64")} not-compared
macos-arm64 1.0.0 ${hashOf("darwin-arm64")} compared
windows-x64 1.0.0 ${hashOf("win-x64")} not-compared
`;

let signed: string;

beforeAll(async () => {
  signed = createDirectory();
  const script = `cd "$0"; export GNUPGHOME=$0; trap 'gpgconf --kill gpg-agent' EXIT
    gpg --batch --passphrase '' --quick-generate-key releaser ed25519
    mkdir -p v1.0.0/win-x64; cd v1.0.0; printf win-x64 >win-x64/node.exe
    for system in linux-x64 darwin-arm64; do
      mkdir -p node-v1.0.0-$system/bin; printf $system >node-v1.0.0-$system/bin/node
      tar czf node-v1.0.0-$system.tar.gz node-v1.0.0-$system
    done
    sha256sum *.tar.gz win-x64/node.exe >SHASUMS256.txt; gpg --detach-sign SHASUMS256.txt`;
  const { code, stderr } = await run(["sh", "-ec", script, signed]);
  expect(code, stderr).toBe(0);
});

/** Runs the script on a copy of the release, which a shell command has changed. */
function compare(change: string, rows: string) {
  const script = `cp -r "$1/v1.0.0" "$2"; cd "$2/v1.0.0"; ${change}
    NODE_RELEASES=file://$2 exec "$0" "$1/pubring.kbx"`;
  return run(["sh", "-ec", script, SCRIPT, signed, createDirectory()], rows);
}

test("accepts the signed programs of Linux, macOS and Windows", async () => {
  const { code, stdout, stderr } = await compare("", ROWS);
  expect(code, stderr).toBe(0);
  expect(stdout.match(/ compared$/gm)).toHaveLength(3);
});

test.each([
  ["another pin for Linux", "", ROWS.replace(hashOf("linux-x64"), hashOf("")), "is pinned"],
  ["another pin for Windows", "", ROWS.replace(hashOf("win-x64"), hashOf("")), "is pinned"],
  ["a changed archive", "echo >>node-v1.0.0-darwin-arm64.tar.gz", ROWS, "differs from the signed"],
  ["a changed list", "echo >>SHASUMS256.txt", ROWS, "has no valid signature"],
  ["a missing signature", "rm SHASUMS256.txt.sig", ROWS, "SHASUMS256.txt.sig"],
  ["an input without pins", "", "# A comment\n", "has no hashes"],
])("refuses %s", async (_, change, rows, error) => {
  const { code, stderr } = await compare(change, rows);
  expect(stderr).toContain(error);
  expect(code).not.toBe(0);
});
