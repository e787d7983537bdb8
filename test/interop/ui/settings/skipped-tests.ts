/** The browser tests that make no sense in a setting, and why. */
import { basename } from "node:path";
import { beforeEach } from "vitest";
import { INAPPLICABLE } from "../../../../scripts/test/suite-tags.ts";
import { SETTING, type Setting } from "./setting.ts";

interface Skipped {
  readonly reason: string;
  /** The name of a test file, a colon, and the start of a title. */
  readonly tests: readonly string[];
}

const SKIPPED: Readonly<Record<Setting, readonly Skipped[]>> = {
  plain: [],
  secure: [{ reason: "it needs a cluster without ACLs", tests: ["web-ui: no access control"] }],
  consul: [],
  week: [],
};

/** Skips these tests in the test file that is being loaded. */
export function skipInapplicableTests(): void {
  beforeEach(({ task, skip }) => {
    const title = `${basename(task.file.name, ".test.ts")}: ${task.name}`;
    const found = SKIPPED[SETTING].find(({ tests }) => tests.some((one) => title.startsWith(one)));
    if (found !== undefined) skip(INAPPLICABLE + found.reason);
  });
}
