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
  consul: [
    {
      reason: "Consul's servers keep no versions of keys",
      tests: [
        "web-ui: shows the history of a key",
        "web-ui-folders: labels each version",
        "web-ui-keys: lists values with their times and authors",
        "web-ui-keys: masks a secret in the table, its versions",
      ],
    },
    {
      reason: "keys don't expire on Consul's servers",
      tests: ["web-ui: restores the last lasting value", "web-ui-keys: keeps the expiry time"],
    },
    {
      reason: "Consul's servers record no history",
      tests: [
        "web-ui: allows and denies connections with intentions, with undo",
        "web-ui: changes fits",
        "web-ui-folders: restores a deleted folder from its page",
        "web-ui-folders: undoes all transactions of a large prune",
        "web-ui-keys: shows a rejected rollout in its folder",
        "web-ui-keys: wraps a long name in Changes",
        "web-ui-large: searches the whole selected time",
        "web-ui-large: shows a recursive delete",
        "web-ui-large: shows whole names on the page changes",
        'web-ui-permissions: "" offers',
        'web-ui-permissions: "changes" offers',
        "web-ui-rollouts: never offers to undo an earlier change",
        "web-ui-rollouts: shows a rejection and its edit on Overview",
      ],
    },
    {
      reason: "Consul's servers don't report the readers that a token can't see",
      tests: ["web-ui-keys: shows a team its rollout"],
    },
    {
      reason: "every token can see that a Consul leader has no backups and no quota",
      tests: ["web-ui-frame: Nodes and Cluster call nothing healthy"],
    },
    {
      reason: "Consul's servers record no usage",
      tests: [
        "web-ui-keys: names who watches a folder",
        "web-ui-keys: tells a weak token what it cannot see, and does not count",
      ],
    },
  ],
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
