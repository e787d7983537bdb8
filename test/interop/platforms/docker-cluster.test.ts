/**
 * The life of a secure cluster on Docker, by the commands of docs/deploy/image.md, and of the
 * sections for Docker in docs/deploy/upgrading.md and docs/runbooks.
 *
 * @module-tag nightly
 */
import { test } from "vitest";
import { PREVIOUS_RELEASE } from "../cluster/previous-release.ts";
import { blocksOf, type Block } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { readGuide, readPreviousBlocks } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { buildPreviousFiles } from "../packaging/release-files.ts";
import { dockerTags, IMAGE, startDocker } from "./docker.ts";

const GUIDE = "deploy/image";

/** Returns the commands below a heading. The next heading of any level ends the section. */
function follow(page: string, heading = "In Docker"): readonly Block[] {
  const sections = readGuide(page).split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return blocksOf(section);
}

const replaceIn = (blocks: readonly Block[], text: string, by: string): readonly Block[] =>
  blocks.map((block) =>
    block.kind === "command" ? { ...block, command: block.command.replaceAll(text, by) } : block,
  );

const prints = (command: string, output: string): Block => {
  return { kind: "command", command, output, until: "output matches", order: "same" };
};

/**
 * Writes new keys to one server after the other, and appends the acknowledged ones to the file
 * `acknowledged`.
 */
const WRITER = `
  for ((key = 0; ; key++)); do
    [ ! -e stop-writer ] || exec touch writer-stopped
    result=$(curl -s -m 10 --cacert "$CONSUL_CACERT" --cert "$CONSUL_CLIENT_CERT" --key "$CONSUL_CLIENT_KEY" \\
      -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" -X PUT -d x https://10.0.0.$((key % 4 + 1)):8501/v1/kv/written/$key --connect-timeout 1)
    [ "$result" != true ] || echo written/$key >>acknowledged
    sleep 0.2
  done`;

/** Waits for a further acknowledged write, so that the writer cannot fail unnoticed. */
const WRITES_CONTINUE = [
  prepare("wc -l <acknowledged >count"),
  prepare("test $(wc -l <acknowledged) -gt $(<count)"),
];
const NO_WRITE_IS_LOST = prints(
  `sort acknowledged >expected; api 'kv/written/?keys&consistent' | jq -r '.[]' | sort | comm -23 expected - | wc -l`,
  "0",
);
const SERVERS_HAVE_NEW_CERTIFICATES = [1, 2, 4].map((n) =>
  prepare(`openssl s_client -connect 10.0.0.${n}:8501 -cert "$CONSUL_CLIENT_CERT" -key "$CONSUL_CLIENT_KEY" |
    openssl x509 | cmp - secure/server-${n}/tls/certificate.pem`),
);

const tags = [...dockerTags("docker-26"), "openssl"];

/** Defines the functions of the runbooks, and starts the writer. */
const CONNECT_AND_WRITE = [
  ...follow("runbooks/README", "Connect"),
  ...follow(GUIDE, "Runbooks for Docker"),
  prepare("bash writer.sh >/dev/null 2>&1 &"),
  ...WRITES_CONTINUE,
];

test.concurrent(
  "a new cluster requires credentials, is repaired, restored and removed, and loses no write",
  { tags },
  async () => {
    await using box = await startDocker("docker-26");
    using shell = new PageShell(box.command([]));
    shell.write("writer.sh", WRITER);
    const install = follow(GUIDE, "Start a secure cluster");
    const [copyBackups, ...restore] = follow("runbooks/restore");
    await shell.runBlocks([
      ...install,
      prints("rollcall members | grep -c alive", "4"),
      prepare("! curl -k https://10.0.0.1:8501/v1/status/leader && ! curl 10.0.0.1:8500"),
      prints("docker exec app-1 consul kv put a b 2>&1 | grep -o 403", "403"),
      ...CONNECT_AND_WRITE,
      prepare("api acl/tokens | grep -w server-3"),
      ...follow("runbooks/servers"),
      prints(
        "rollcall operator raft list-peers | awk '$5 == \"true\" { print $1 }' | sort | xargs",
        "server-1 server-2 server-4",
      ),
      prepare("api acl/tokens >tokens && grep -w server-4 tokens && ! grep -w server-3 tokens"),
      prepare("docker logs server-1 2>&1 | grep -i reload"),
      ...follow("runbooks/renew-certificates"),
      ...SERVERS_HAVE_NEW_CERTIFICATES,
      ...WRITES_CONTINUE,
      // A recovery can lose the writes that the remaining server lacks.
      prepare("touch stop-writer; test -e writer-stopped && rollcall operator verify"),
      NO_WRITE_IS_LOST,
      ...follow("runbooks/loss-of-quorum"),
      NO_WRITE_IS_LOST,
      // The first backup of server-1 is from before the writes.
      prepare("docker exec server-4 ls /consul/data/backups | grep 'snap.age$'"),
      copyBackups!,
      prepare("rollcall snapshot save latest.snap"),
      ...restore,
      prints("rollcall snapshot restore latest.snap", "Restored snapshot"),
      NO_WRITE_IS_LOST,
      ...install.slice(-1),
      // The client agent can answer DNS from its cache, so this asks the servers.
      prints("api 'health/service/web?passing' | jq -r '.[].Node.Node'", "app-1"),
      prepare("docker rm -f -v web"),
      ...replaceIn(follow(GUIDE, "Uninstall"), "server-3", "server-4"),
      prints("docker ps --all --quiet; docker volume ls --quiet", ""),
    ]);
  },
);

test.concurrent(
  "a cluster of the previous release is upgraded, and loses no write",
  { tags: [...tags, "previous-release"] },
  async () => {
    const previous = await buildPreviousFiles();
    await using box = await startDocker("docker-26");
    await box.output(`docker load --input ${previous.imageArchive}`);
    using shell = new PageShell(box.command([]));
    shell.write("writer.sh", WRITER);
    const install = replaceIn(
      readPreviousBlocks(GUIDE, "Start a secure cluster"),
      `rollcall:${PREVIOUS_RELEASE.version}`,
      "rollcall:previous",
    );
    await shell.runBlocks([
      prints(`mkdir ~/old && ln -s ${previous.executable} ~/old/rollcall && PATH=~/old:$PATH`, ""),
      ...install,
      ...CONNECT_AND_WRITE,
      ...follow("deploy/upgrading"),
      prints("rm ~/old/rollcall && hash -r", ""),
      prints(`docker ps --filter name=- --format {{.Image}} | uniq -c | xargs`, `4 ${IMAGE}`),
      prepare("rollcall operator verify"),
      ...install.slice(-1),
      ...WRITES_CONTINUE,
      NO_WRITE_IS_LOST,
    ]);
  },
);
