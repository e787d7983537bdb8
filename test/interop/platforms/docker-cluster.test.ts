/**
 * The life of a secure cluster on Docker, by the commands of docs/deploy/image.md and
 * docs/runbooks/containers.md.
 *
 * @module-tag nightly
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { blocksOf, type Block } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { prepare } from "../docs/secure-guide.ts";
import { buildPreviousFiles } from "../packaging/release-files.ts";
import { dockerTags, IMAGE, startDocker } from "./docker.ts";

const DOCS = new URL("../../../docs/", import.meta.url);
const RUNBOOK = "runbooks/containers.md";

const read = (page: string): string => readFileSync(new URL(page, DOCS), "utf8");

/**
 * Returns the commands below a heading.
 *
 * @param edit changes the text of the section first
 */
function sectionOf(page: string, heading: string, edit = (text: string) => text): readonly Block[] {
  const section = read(page)
    .split(/^## /m)
    .find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return blocksOf(edit(section));
}

/** Adapts the installation guide to the image of the previous release, and to what it prints. */
const forPreviousRelease = (guide: string): string => guide.replaceAll(IMAGE, "rollcall:previous");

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

test("the page for containers names each other runbook", () => {
  const platformPages = new Set(["containers.md", "kubernetes.md"]);
  const others = readdirSync(new URL("runbooks", DOCS)).filter((name) => !platformPages.has(name));
  expect(others.filter((name) => !read(RUNBOOK).includes(`](${name}`))).toEqual([]);
});

test.concurrent("a new cluster refuses requests without credentials", { tags }, async () => {
  await using box = await startDocker("docker-26");
  using shell = new PageShell(box.command([]));
  await shell.runBlocks([
    ...sectionOf("deploy/image.md", "Start a secure cluster"),
    prepare("! curl -k https://10.0.0.1:8501/v1/status/leader && ! curl 10.0.0.1:8500"),
    prints("docker exec app-1 consul kv put a b 2>&1 | grep -o 403", "403"),
  ]);
});

test.concurrent(
  "a cluster of the previous release is upgraded, repaired, restored and removed, and loses no write",
  { tags: [...tags, "previous-release"] },
  async () => {
    const previous = await buildPreviousFiles();
    await using box = await startDocker("docker-26");
    await box.output(`docker load --input ${previous.imageArchive}`);
    using shell = new PageShell(box.command([]));
    shell.write("writer.sh", WRITER);
    const runbook = (heading: string): readonly Block[] => sectionOf(RUNBOOK, heading);
    const install = sectionOf("deploy/image.md", "Start a secure cluster", forPreviousRelease);
    await shell.runBlocks([
      prints(`mkdir ~/old && ln -s ${previous.executable} ~/old/rollcall && PATH=~/old:$PATH`, ""),
      ...install,
      ...sectionOf("runbooks/README.md", "Connect"),
      ...runbook("Commands and paths"),
      prepare("bash writer.sh >/dev/null 2>&1 &"),
      ...WRITES_CONTINUE,
      ...runbook("Upgrade"),
      prints("rm ~/old/rollcall && hash -r", ""),
      prints(`docker ps --filter name=- --format {{.Image}} | uniq -c | xargs`, `4 ${IMAGE}`),
      ...install.slice(-1),
      ...WRITES_CONTINUE,
      NO_WRITE_IS_LOST,
      ...runbook("Replace a server"),
      ...runbook("Renew the certificates"),
      ...SERVERS_HAVE_NEW_CERTIFICATES,
      ...WRITES_CONTINUE,
      prepare("docker exec server-1 kill -HUP 1"),
      prepare("docker logs server-1 2>&1 | grep -i reload"),
      // A recovery can lose the writes that the remaining server lacks.
      prepare("touch stop-writer; test -e writer-stopped && rollcall operator verify"),
      NO_WRITE_IS_LOST,
      ...runbook("Recover from the remaining server"),
      NO_WRITE_IS_LOST,
      ...runbook("Copy the backups"),
      ...runbook("Restore into a new installation"),
      NO_WRITE_IS_LOST,
      // The client agent can answer DNS from its cache, so this asks the servers.
      prints("api 'health/service/web?passing' | jq -r '.[].Node.Node'", "app-1"),
      ...runbook("Uninstall"),
      prints("docker ps --all --quiet; docker volume ls --quiet", ""),
    ]);
  },
);
