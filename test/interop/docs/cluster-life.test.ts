/**
 * Follows the guides in sequence without `secure push`, with eight machines in separate network
 * namespaces: creates a cluster, adds a client and a datacenter, replaces the management token,
 * loses all servers of `dc1`, and restores them. namespace-machines.sh provides the machines. The
 * guides are docs/reference/push.md, docs/datacenters/federation.md and docs/runbooks.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "../cluster/previous-release.ts";
import { ADD_DATACENTER, CREATE_MACHINES, EDITING, installAndStart } from "./namespace-machines.ts";
import { blocksOf, type Block } from "./page-blocks.ts";
import { PageShell, SHELL_TAGS } from "./page-shell.ts";
import { readGuide, readPreviousBlocks } from "./read-guide.ts";
import { prepare } from "./secure-guide.ts";

const follow = (page: string, heading: string): readonly Block[] =>
  blocksOf(readGuide(page, heading));

const GUIDES = {
  create: follow("reference/push", "Install without SSH"),
  addDatacenter: [
    ...ADD_DATACENTER,
    prepare("rollcall secure add-client -datacenter=dc2 app-2"),
    prepare(installAndStart("dc2-nodes/app-2", "10.2.0.11")),
  ],
  replaceToken: follow("runbooks/tokens", "Replace the management token"),
  restore: [
    ...follow("runbooks/restore", "Restore new servers without push"),
    ...follow("runbooks/restore", "Verify"),
  ],
  removeDatacenter: follow("datacenters/federation", "Remove a datacenter without push"),
};

/** Returns the same jobs from the guides of the previous release, whose program runs `init`. */
function readPreviousGuides(program: string): typeof GUIDES {
  const read = (page: string, heading?: string): Block[] =>
    readPreviousBlocks(page, heading).map((block) => {
      if (block.kind !== "command") return block;
      // The changelog has the step that removes `-bootstrap`.
      const command = block.command
        .replace(/^rollcall(?= secure init)/, program)
        .replace("export -bootstrap", "export");
      return { ...block, command };
    });
  return {
    create: [
      ...read("get-started/secure-cluster", "Create a secure cluster"),
      ...read("get-started/secure-cluster", "Add a client"),
    ],
    addDatacenter: read("datacenters/federation", "Add a datacenter to a secure cluster"),
    replaceToken: [
      ...read("runbooks/tokens", "Replace the management token"),
      ...read("runbooks/renew-certificates"),
    ],
    restore: [
      ...read("runbooks/restore", "After losing all servers"),
      ...read("runbooks/restore", "Verify"),
    ],
    removeDatacenter: read("datacenters/federation", "Remove a datacenter"),
  };
}

const isRefusedIn = (datacenter: string): string =>
  `rollcall acl token read -self -datacenter=${datacenter} -token=$first 2>&1 | grep -E 'not found|does not exist'`;
const FIRST_TOKEN_IS_REFUSED = ["dc1", "dc2"].map(isRefusedIn).map(prepare);

/** The token of the replication also gets `dc2` its certificate for the service mesh. */
const SAME_MESH_ROOT = `api connect/ca/roots?dc=dc2 | jq -e --arg id "$(api connect/ca/roots | jq -r .ActiveRootID)" '.ActiveRootID == $id and $id != ""'`;

test("nobody edits a file or pastes a secret", () => {
  const isManual = (block: Block): boolean =>
    block.kind !== "command" || (block.until !== "exit code 0" && EDITING.test(block.command));
  expect(Object.values(GUIDES).flat().filter(isManual)).toEqual([]);
});

async function followGuides(guides: typeof GUIDES): Promise<void> {
  using shell = new PageShell();
  await shell.runBlocks([
    ...CREATE_MACHINES,
    ...guides.create,
    ...follow("runbooks/README", "Connect"),
    ...guides.addDatacenter,
    prepare(SAME_MESH_ROOT),
    // The backup has the first management token, which the restore must not leave valid.
    ...follow("runbooks/restore", "Find a backup"),
    prepare("first=$CONSUL_HTTP_TOKEN"),
    ...guides.replaceToken,
    ...FIRST_TOKEN_IS_REFUSED,
    ...guides.restore,
    ...FIRST_TOKEN_IS_REFUSED,
    ...[
      // A new token reaches the client of dc2, which reads a restored key with it.
      'rollcall acl policy create -name=app -rules=\'key_prefix "app/" { policy = "read" }\'',
      "app=$(rollcall acl token create -policy-name=app -format=json | jq -er .SecretID)",
      "ssh 10.2.0.11 rollcall acl token read -self -token=$app",
      "ssh 10.2.0.11 rollcall kv get -token=$app -datacenter=dc1 app/color | grep -x green",
      SAME_MESH_ROOT,
      "rollcall status -datacenter=dc2 | grep '^Replication *ok'",
      "ssh 10.0.0.11 dig @127.0.0.1 -p 8600 +short consul.service.dc2.consul | grep -x 10.2.0.1",
      // No machine has the key of the authority.
      '! grep -rqF "$(sed -n 2p secure/authority/*-key.pem)" ~/machines/*/etc/rollcall.d',
    ].map(prepare),
    ...guides.removeDatacenter,
    ...[
      "! rollcall acl token list | grep -w dc2",
      "! grep -rlw dc2 secure ~/machines/10.0.0.*/etc/rollcall.d --include='*.hcl'",
      "rollcall secure create-tokens",
    ].map(prepare),
  ]);
}

const TAGS = [...SHELL_TAGS, "root-namespaces", "ip", "nightly"];

test("two datacenters outlast a new management token and the loss of dc1", { tags: TAGS }, () =>
  followGuides(GUIDES),
);

test(
  `the guides of ${PREVIOUS_RELEASE.version} still work with a directory from its secure init`,
  { tags: [...TAGS, "previous-release"] },
  async () => followGuides(readPreviousGuides(await buildPreviousRelease())),
);
