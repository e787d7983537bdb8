/**
 * Follows docs/deploy/automatic-machines.md from `secure init` to the DNS answers of new machines
 * in two datacenters. namespace-machines.sh gives each machine its own network namespace.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { ADD_DATACENTER, CREATE_MACHINES, EDITING } from "./namespace-machines.ts";
import { blocksOf, type Block } from "./page-blocks.ts";
import { PageShell, SHELL_TAGS } from "./page-shell.ts";
import { readGuide } from "./read-guide.ts";
import { prepare } from "./secure-guide.ts";

const PAGE = "deploy/automatic-machines";
const follow = (heading: string): readonly Block[] => blocksOf(readGuide(PAGE, heading));

test("nobody edits a file or pastes a secret", () => {
  const blocks = blocksOf(readGuide(PAGE));
  expect(blocks.filter((one) => one.kind !== "command" || EDITING.test(one.command))).toEqual([]);
});

test(
  "machines join a new primary datacenter and a running secondary one, and find services",
  { tags: [...SHELL_TAGS, "root-namespaces", "ip", "nightly"] },
  async () => {
    using shell = new PageShell();
    await shell.runBlocks([
      ...CREATE_MACHINES,
      ...follow("Start the servers"),
      ...follow("Add a machine"),
      ...follow("Remove a machine"),
      ...ADD_DATACENTER,
      ...follow("Set up a running or secondary datacenter"),
      ...[
        "ssh 10.2.0.21 curl localhost:8500/v1/catalog/services | grep consul",
        // No machine has a signing key.
        '! grep -rqF "$(sed -sn 3p secure/*auto-config/signing-key.pem)" ~/machines/*/{etc/rollcall.d,lib}',
      ].map(prepare),
    ]);
  },
);
