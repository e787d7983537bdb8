import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { PREVIOUS_RELEASE } from "../cluster/previous-release.ts";
import { blocksOf, type Block } from "./page-blocks.ts";

/**
 * Returns the text of a page of docs/, such as `runbooks/restore`, or only the section below a
 * heading of the second level.
 */
export function readGuide(page: string, heading?: string): string {
  const markdown = readFileSync(new URL(`../../../docs/${page}.md`, import.meta.url), "utf8");
  return sectionOf(markdown, page, heading);
}

/**
 * Returns the blocks of a guide of the previous release. The commands of `rollcall secure` may
 * print anything, because a release doesn't promise their text. A test needs the tag
 * `previous-release`.
 */
export function readPreviousBlocks(page: string, heading?: string): readonly Block[] {
  const show = ["show", `${PREVIOUS_RELEASE.commit}:docs/${page}.md`];
  const markdown = execFileSync("git", show, { cwd: import.meta.dirname, encoding: "utf8" });
  // `head` would hide the exit code.
  return blocksOf(sectionOf(markdown, page, heading).replace(" | head -n 1", "")).map((block) =>
    block.kind === "command" && /\b(rollcall|ls) secure\b/.test(block.command)
      ? { ...block, output: "…" }
      : block,
  );
}

function sectionOf(markdown: string, page: string, heading: string | undefined): string {
  if (heading === undefined) return markdown;
  const section = markdown.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page}.md has no section "${heading}"`);
  return section;
}
