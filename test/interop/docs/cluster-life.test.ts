/**
 * Follows the guides in sequence, with eight machines in separate network namespaces: creates a
 * cluster, adds a client and a datacenter, replaces the management token, renews the certificates,
 * loses all servers of `dc1`, and restores them. namespace-machines.sh provides the machines.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "../cluster/previous-release.ts";
import { CREATE_MACHINES, EDITING } from "./namespace-machines.ts";
import { blocksOf, type Block } from "./page-blocks.ts";
import { PageShell, SHELL_TAGS } from "./page-shell.ts";
import { readGuide } from "./read-guide.ts";
import { prepare } from "./secure-guide.ts";

const follow = (path: string, heading?: string): readonly Block[] =>
  blocksOf(readGuide(path.slice("docs/".length, -".md".length), heading));

const GUIDES = {
  create: follow("docs/get-started/secure-cluster.md", "Create a secure cluster"),
  connect: follow("docs/runbooks/README.md", "Connect"),
  addClient: follow("docs/get-started/secure-cluster.md", "Add a client"),
  addDatacenter: follow("docs/datacenters/federation.md", "Add a datacenter to a secure cluster"),
  removeDatacenter: follow("docs/datacenters/federation.md", "Remove a datacenter"),
  replaceToken: follow("docs/runbooks/tokens.md", "Replace the management token"),
  renew: follow("docs/runbooks/renew-certificates.md"),
  findBackup: follow("docs/runbooks/restore.md", "Find a backup"),
  restore: follow("docs/runbooks/restore.md", "After losing all servers"),
  verify: follow("docs/runbooks/restore.md", "Verify"),
};

/** Returns the commands that a reader sees. */
const commandsOf = (blocks: readonly Block[]): readonly string[] =>
  blocks.flatMap((block) =>
    block.kind === "command" && block.until !== "exit code 0" ? [block.command] : [],
  );

const isRefusedIn = (datacenter: string): string =>
  `rollcall acl token read -self -datacenter=${datacenter} -token=$first 2>&1 | grep -E 'not found|does not exist'`;
const FIRST_TOKEN_IS_REFUSED = ["dc1", "dc2"].map(isRefusedIn).map(prepare);

/** The token of the replication also gets `dc2` its certificate for the service mesh. */
const SAME_MESH_ROOT = `api connect/ca/roots?dc=dc2 | jq -e --arg id "$(api connect/ca/roots | jq -r .ActiveRootID)" '.ActiveRootID == $id and $id != ""'`;

test("nobody edits a file or pastes a secret", () => {
  const blocks = Object.values(GUIDES).flat();
  expect(blocks.filter(({ kind }) => kind !== "command")).toEqual([]);
  expect(commandsOf(blocks).filter((command) => EDITING.test(command))).toEqual([]);
});

test("a datacenter takes two commands, and three for each server", () => {
  const [add = "", forEachServer = "", verify = ""] = commandsOf(GUIDES.addDatacenter);
  expect([add, verify]).toEqual([
    expect.stringMatching(/^rollcall secure add-datacenter [\w. ]+$/),
    "rollcall status -datacenter=dc2",
  ]);
  const body = /do\n(.*)\n *done$/s.exec(forEachServer)?.[1] ?? "";
  expect(body.split(/[\n|;&]+/)).toHaveLength(3);
});

/** @param adapt changes the commands and output of the first guide, which creates the cluster */
async function followGuides(adapt = (text: string) => text): Promise<void> {
  const create = GUIDES.create.map((block) =>
    block.kind === "command"
      ? { ...block, command: adapt(block.command), output: adapt(block.output) }
      : block,
  );
  using shell = new PageShell();
  await shell.runBlocks([
    ...CREATE_MACHINES,
    ...create,
    ...GUIDES.connect,
    ...GUIDES.addClient,
    ...GUIDES.addDatacenter,
    prepare(SAME_MESH_ROOT),
    // The backup has the first management token, which the restore must not leave valid.
    ...GUIDES.findBackup,
    prepare("first=$CONSUL_HTTP_TOKEN"),
    ...GUIDES.replaceToken,
    ...FIRST_TOKEN_IS_REFUSED,
    ...GUIDES.renew,
    ...GUIDES.restore,
    ...GUIDES.verify,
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
    ...GUIDES.removeDatacenter,
    ...[
      "! rollcall acl token list | grep -w dc2",
      "! grep -rlw dc2 secure ~/machines/10.0.0.*/etc/rollcall.d --include='*.hcl'",
      "rollcall secure create-tokens",
    ].map(prepare),
  ]);
}

const TAGS = [...SHELL_TAGS, "root-namespaces", "ip", "nightly"];

test(
  "two datacenters outlast a new management token, new certificates, and the loss of dc1",
  { tags: TAGS },
  () => followGuides(),
);

test(
  `the guides also work with a directory that secure init of ${PREVIOUS_RELEASE.version} wrote`,
  { tags: [...TAGS, "previous-release"] },
  async () => {
    const program = await buildPreviousRelease();
    await followGuides((text) => text.replace(/^rollcall(?= secure init)/, program));
  },
);
