/**
 * peers.sh with programs that imitate `apt-get` and `dpkg`, so that it needs no network.
 *
 * @module-tag apt-get
 * @module-tag ci
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";

const SCRIPT = fileURLToPath(new URL("peers.sh", import.meta.url));
const IMITATIONS = {
  // Serves only the sources that match `AVAILABLE`. The last argument is the name of the package.
  "apt-get": `for word; do case $word in Dir::Etc::SourceList=*) list=\${word#*=} ;; esac; done
    grep -qE "$AVAILABLE" "$list" || exit 100
    [ "$word" = update ] || : >"$word.deb"`,
  dpkg: `mkdir -p "$3/usr/bin" && install /dev/null "$3/usr/bin/$(basename "$2" .deb)" && install /dev/null "$3/usr/bin/promtool"`,
};

/** Requests Serf, which comes from Debian 12, and then Prometheus, which comes from Debian 11. */
function download(available: string): { programs: string[]; messages: string } {
  const directory = mkdtempSync(join(tmpdir(), "rollcall-peers-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "path"));
  for (const [name, text] of Object.entries(IMITATIONS)) {
    writeFileSync(join(directory, "path", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  const env = {
    PATH: `${join(directory, "path")}:${process.env["PATH"]}`,
    PEERS_CACHE: directory,
    DEBIAN_KEYRING: "/bin/sh",
    DEBIAN_MIRROR: "file:/mirror",
    DEBIAN_ARCHIVE: "file:/archive",
    AVAILABLE: available,
  };
  const { status, stderr } = spawnSync(SCRIPT, ["promtool", "serf"], { env, encoding: "utf8" });
  expect(status, stderr).toBe(0);
  return { programs: readdirSync(join(directory, "bin")), messages: stderr };
}

test("takes a package from the archive if the mirror no longer has its release", () => {
  const { programs } = download("archive bullseye|mirror bookworm");
  expect(programs).toEqual(["prometheus", "promtool", "serf"]);
});

test("continues after a failed download, and names the missing program", () => {
  const { programs, messages } = download("mirror bullseye");
  expect(programs).toEqual(["prometheus", "promtool"]);
  expect(messages).toContain("could not download serf");
});
