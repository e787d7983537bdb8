/** Runs every command of README.md and `docs/`, and compares its output with the page. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { isExamplePage, parsePage, type Block } from "./page-blocks.ts";
import { PageShell, findMissingRequirement } from "./page-shell.ts";
import { parseSecureGuide } from "./secure-guide.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const docs = readdirSync(`${root}docs`).map((name) => `docs/${name}`);
const pages = ["README.md", "client/README.md", "examples/README.md", ...docs].filter(
  isExamplePage,
);
const missing = await findMissingRequirement();
const skipReason = missing === undefined ? "" : ` (skipped: this machine has ${missing})`;
/** Pages that need further programs. */
const MISSING_FOR: Readonly<Record<string, string | undefined>> = {
  "docs/envoy.md": await findMissingRequirement("envoy"),
  "docs/api-gateway.md": await findMissingRequirement("envoy"),
};

/** Guides that also run in the secure configuration. */
const GUIDES = [
  "getting-started",
  "watching",
  "locks",
  "backups",
  "service-mesh",
  "envoy",
  "api-gateway",
].map((name) => `docs/${name}.md`);

const read = (page: string): string => readFileSync(`${root}${page}`, "utf8");

/** The guide shows Consul 1.16.4. With Consul 1.8.7, which all machines have, it runs as its section for that version says. */
const MOVING = "docs/moving-from-consul.md";
const forConsul18 = (text: string): string =>
  text
    .replaceAll(/Rollcall (?= +follower)/g, "Rollcall") // The column is narrower.
    .replaceAll("Consul 1.16.4", "Consul 1.8.7")
    .replaceAll("$ rollcall agent", `$ rollcall agent -hcl='api_compatibility = "1.8"'`);

async function runBlocks(blocks: readonly Block[]): Promise<void> {
  using shell = new PageShell();
  for (const block of blocks) {
    if (block.runBy !== undefined) continue;
    if (block.kind === "file") shell.write(block.name, block.text);
    if (block.kind !== "command") continue;
    const mismatch = await shell.runCommand(block);
    const { command, output } = block;
    // The summary of a run shows only the message, in which the compared texts are shortened.
    expect(`$ ${command}\n${mismatch ?? output}`, mismatch).toBe(`$ ${command}\n${output}`);
  }
}

const options = { timeout: 300_000 };
test.concurrent.for(pages)(`%s${skipReason}`, options, async (page, { skip }) => {
  const blocks = parsePage(page === MOVING ? forConsul18(read(page)) : read(page));
  const notRun = blocks.filter((block) => block.kind === "not run");
  if (notRun.length > 0) {
    const lines = notRun.map(({ firstLine, reason }) => `  ${firstLine}: ${reason}`);
    console.log(`Blocks of ${page} that are not run:\n${lines.join("\n")}`);
  }
  const lacking = missing ?? MISSING_FOR[page];
  if (lacking !== undefined) return skip(`this machine has ${lacking}`);
  await runBlocks(blocks);
});

test.skipIf(CONSUL_1_16 === undefined || missing !== undefined)(
  `${MOVING} with Consul 1.16.4`,
  options,
  async () => {
    const command = `mkdir ~/bin && ln -s ${CONSUL_1_16} ~/bin/consul && PATH=~/bin:$PATH`;
    const first: Block = {
      kind: "command",
      command,
      output: "",
      until: "exit code 0",
      order: "same",
    };
    await runBlocks([first, ...parsePage(read(MOVING))]);
  },
);

test.concurrent.for(GUIDES)(
  `%s with only HTTPS, client certificates and its own tokens${skipReason}`,
  options,
  async (page, { skip }) => {
    const blocks = parseSecureGuide(read(page));
    const lacking = missing ?? MISSING_FOR[page];
    if (lacking !== undefined) return skip(`this machine has ${lacking}`);
    await runBlocks(blocks);
  },
);
