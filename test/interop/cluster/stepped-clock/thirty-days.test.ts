/**
 * Real agents on a clock that jumps through 30 days. The long simulation in test/sim/federation/
 * covers more days and more features, but not Node's timers, OpenSSL's checks and real files.
 *
 * @module-tag nightly
 * @module-tag libfaketime
 */
import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { createDirectory, ROLLCALL } from "../../harness/index.ts";
import { runDays } from "./run-days.ts";

const DAYS = 30;
const CHECKOUT = fileURLToPath(new URL("../../../../", import.meta.url));

test(`renews certificates, and removes what has expired, for ${DAYS} days`, async () => {
  const { certificateCounts, expired } = await runDays(DAYS, ROLLCALL);

  // A certificate is valid for three days.
  expect(Object.keys(certificateCounts)).toHaveLength(5);
  expect(Math.min(...Object.values(certificateCounts))).toBeGreaterThan(DAYS / 3);
  // Servers renew earliest, after half of that time. The start and the rotation each add one.
  expect(Math.max(...Object.values(certificateCounts))).toBeLessThanOrEqual(DAYS / 1.5 + 2);
  expect(expired).toEqual(
    expect.arrayContaining([
      "the member that left",
      "the failed member",
      "the failed node",
      "the old root",
      `token job-${DAYS}`,
      `key job-${DAYS}`,
      `history job-${DAYS - 7}`,
    ]),
  );
});

test("fails if the client agent never renews its certificate", async () => {
  const program = patchedProgram("?.mustRenew", "?.neverTrue_");

  await expect(runDays(DAYS, program)).rejects.toThrow(
    /^day 3: .* the client agent has a current certificate; .* the rest of its lifetime/,
  );
});

/** Returns the path of a copy of bin/rollcall, in whose built code one text is replaced. */
function patchedProgram(text: string, replacement: string): string {
  const root = createDirectory();
  for (const folder of ["bin", "dist/bin"]) {
    cpSync(join(CHECKOUT, folder), join(root, folder), { recursive: true });
  }
  symlinkSync(join(CHECKOUT, "node_modules"), join(root, "node_modules"));

  const built = join(root, "dist/bin");
  const paths = readdirSync(built).map((name) => join(built, name));
  // V8 would run the cached code, because it compares only the length of the source.
  for (const path of paths.filter((one) => one.includes("code-cache"))) {
    rmSync(path, { recursive: true });
  }
  const matching = paths.filter(
    (path) => path.endsWith(".cjs") && readFileSync(path, "latin1").includes(text),
  );
  expect(matching, `the files with ${text}`).toHaveLength(1);
  for (const path of matching) {
    writeFileSync(path, readFileSync(path, "latin1").replace(text, replacement), "latin1");
  }
  return join(root, "bin/rollcall");
}
