/**
 * The `environment.sh` of `rollcall secure init` finds its certificates in real shells.
 *
 * @module-tag ci
 */
import { copyFileSync, mkdirSync, realpathSync, renameSync } from "node:fs";
import { expect, test } from "vitest";
import { createDirectory, ROLLCALL, run } from "../harness/index.ts";

const PRINT = 'printf "%s\\n" "$CONSUL_CACERT" "$CONSUL_CLIENT_CERT" "$CONSUL_CLIENT_KEY"';
const pathsIn = (directory: string): string =>
  ["ca", "certificate", "key"].map((name) => `${directory}/operator/${name}.pem\n`).join("");

for (const shell of ["sh", "bash --norc", "zsh", "busybox ash"]) {
  const [program = "", ...args] = shell.split(" ");
  const tags = program === "zsh" || program === "busybox" ? [program] : [];
  test(`works from any location in ${shell}`, { tags }, async () => {
    const root = realpathSync(createDirectory());
    const source = async (script: string): Promise<string> => {
      const { stdout, stderr } = await run([program, ...args, "-euc", `cd "$0"; ${script}`, root]);
      return stdout + stderr;
    };
    await run([ROLLCALL, "secure", "init", `-output=${root}/secure`, "10.0.0.1"]);

    // A copy without the certificates uses the original directory.
    copyFileSync(`${root}/secure/operator/environment.sh`, `${root}/environment.sh`);
    expect(await source(`. ./environment.sh; ${PRINT}`)).toBe(pathsIn(`${root}/secure`));

    // Another cluster takes the original place.
    mkdirSync(`${root}/Jo's files`);
    renameSync(`${root}/secure`, `${root}/Jo's files/prod`);
    await run([ROLLCALL, "secure", "init", `-output=${root}/secure`, "10.0.0.2"]);
    for (const script of [
      `. "./Jo's files/prod/operator/environment.sh"; ${PRINT}`,
      `(cd Jo*/prod/operator; . ./environment.sh; cd /; ${PRINT}); true`,
    ]) {
      expect(await source(script)).toBe(pathsIn(`${root}/Jo's files/prod`));
    }
  });
}
