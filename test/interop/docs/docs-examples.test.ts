/**
 * Runs every command of README.md and `docs/`, and compares its output with the page.
 *
 * @module-tag ci
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { test } from "vitest";
import { CONSUL_1_16 } from "../harness/index.ts";
import { isExamplePage, isLanguageGuide, parsePage, type Block } from "./page-blocks.ts";
import { PageShell, SHELL_TAGS } from "./page-shell.ts";
import { parseSecureGuide, prepare } from "./secure-guide.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const docs = readdirSync(`${root}docs`, { recursive: true, encoding: "utf8" }).map(
  (name) => `docs/${name}`,
);
/** Has a test of its own, with Consul. */
const MOVING = "docs/migrate/moving-from-consul.md";
/** Continues the example of `MOVING`. */
const BACK = "docs/migrate/back-to-consul.md";
const pages = [
  "README.md",
  "README.zh-CN.md",
  "client/README.md",
  "examples/README.md",
  "src/raft/README.md",
  ...docs,
].filter((page) => isExamplePage(page) && !isLanguageGuide(page) && ![MOVING, BACK].includes(page));

/** The tags of the pages that need further programs. */
const PROGRAMS_OF: Readonly<Record<string, readonly string[]>> = {
  "examples/README.md": ["haproxy", "prometheus"],
  "docs/services/deploy.md": ["python3"],
  "docs/services/calling.md": ["python3"],
  "docs/services/nginx.md": ["nginx", "consul-template", "python3"],
  "docs/services/caddy.md": ["caddy", "python3"],
  "docs/services/releases.md": ["python3"],
  "docs/mesh/envoy.md": ["envoy"],
  "docs/mesh/api-gateway.md": ["envoy"],
  "docs/mesh/routing.md": ["envoy"],
};
const tagsOfPage = (page: string): string[] => [...SHELL_TAGS, ...(PROGRAMS_OF[page] ?? [])];

/** Guides that also run in the secure configuration. */
const GUIDES = [
  "get-started/getting-started",
  "services/register",
  "services/health-checks",
  "services/dns",
  "services/http",
  "kv/locks",
  "kv/settings-in-git",
  "operate/backups",
  "mesh/service-mesh",
  "mesh/envoy",
  "mesh/routing",
  "mesh/api-gateway",
].map((name) => `docs/${name}.md`);

const FIRST_PAGES = ["README.md", "docs/get-started/getting-started.md"];
/** The other tutorials for one machine. Like the first pages, they must also work on a Mac. */
const TUTORIALS = `
  get-started/demo services/register services/health-checks services/dns services/http
  services/prepared-queries services/external-nodes kv/keys kv/locks
  kv/settings-in-git datacenters/federation datacenters/peering security/access-control mesh/service-mesh
  operate/history operate/status operate/usage`
  .trim()
  .split(/\s+/)
  .map((name) => `docs/${name}.md`);
/** From this heading on, the guide to federation is for several machines. */
const SEVERAL_MACHINES = "## Add a datacenter to a secure cluster";

/** Returns the text of a page. Its commands do not use /tmp, which all test runs share. */
const read = (page: string): string =>
  readFileSync(`${root}${page}`, "utf8").replaceAll("/tmp/", "./");

async function runBlocks(blocks: readonly Block[]): Promise<void> {
  using shell = new PageShell();
  await shell.runBlocks(blocks);
}

for (const page of pages) {
  test.concurrent(page, { tags: [...tagsOfPage(page), "nightly"] }, async () => {
    const blocks = parsePage(read(page));
    const notRun = blocks.filter((block) => block.kind === "not run");
    if (notRun.length > 0) {
      const lines = notRun.map(({ firstLine, reason }) => `  ${firstLine}: ${reason}`);
      console.log(`Blocks of ${page} that are not run:\n${lines.join("\n")}`);
    }
    await runBlocks(blocks);
  });
}

for (const page of [...FIRST_PAGES, ...TUTORIALS]) {
  const tags = [
    ...tagsOfPage(page),
    "zsh",
    "ip",
    ...(FIRST_PAGES.includes(page) ? [] : ["nightly"]),
  ];
  test.concurrent(`${page} in zsh, with only 127.0.0.1`, { tags }, async () => {
    const [text = ""] = read(page).split(SEVERAL_MACHINES);
    using shell = PageShell.likeMacOs();
    await shell.runBlocks([prepare("! ip route get 127.0.0.2"), ...parsePage(text)]);
  });
}

test.concurrent(
  `${MOVING} with Consul 1.16.4`,
  { tags: [...SHELL_TAGS, "consul-1_16", "nightly"] },
  () =>
    runBlocks([
      prepare(`mkdir ~/bin && ln -s ${CONSUL_1_16} ~/bin/consul && PATH=~/bin:$PATH`),
      ...parsePage(read(MOVING) + read(BACK)),
    ]),
);

for (const page of GUIDES) {
  test.concurrent(
    `${page} with only HTTPS, client certificates and its own tokens`,
    { tags: [...tagsOfPage(page), "nightly"] },
    () => runBlocks(parseSecureGuide(read(page))),
  );
}
