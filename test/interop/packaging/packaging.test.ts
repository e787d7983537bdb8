/**
 * The packages and the image of a release: the same contents give the same bytes.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { AGENT_NODE, createDirectory, run } from "../harness/index.ts";

test(
  "the Linux packages and the container image depend only on their contents",
  { tags: ["apt-get", "dpkg-deb"] },
  async () => {
    const script = `
    import { execFileSync } from "node:child_process";
    import { buildLinuxPackages } from "${new URL("../../../scripts/release/linux-packages.ts", import.meta.url).href}";
    import { buildOciImage } from "${new URL("../../../scripts/release/oci-image.ts", import.meta.url).href}";
    const [release] = process.argv.slice(-1);
    const common = { executable: "/bin/true", version: "1.0.0" };
    const run = (command, args) => execFileSync(command, args);
    buildLinuxPackages({ ...common, target: "linux-x64", release, run, report: () => {} });
    buildOciImage({ ...common, output: release + "/image.tar", level: 0 });`;
    const checksums: string[] = [];
    for (const release of [createDirectory(), createDirectory()]) {
      const node = [AGENT_NODE, "--input-type=module", "-e", script, release];
      const built = await run(["env", "SOURCE_DATE_EPOCH=1700000000", ...node]);
      expect(built.code, built.stderr).toBe(0);
      checksums.push((await run(["sh", "-c", `cd ${release} && sha256sum *`])).stdout);
    }
    expect(checksums[0]).toContain("rollcall_1.0.0_amd64.deb");
    expect(checksums[1]).toBe(checksums[0]);
  },
);
