/** Gives each command of a guide only the permissions that docs/reference/permissions.md lists. */
import { lexer, type Tokens } from "marked";
import type { Block } from "./page-blocks.ts";
import { readGuide } from "./read-guide.ts";

/** Stands for the rules of a command that needs the management token. */
export const ALL_RULES = "all";
const WITHOUT_NAMES = new Set(["acl", "keyring", "mesh", "operator", "peering"]);
const SLOT = "acl.tokens.";

/** The code spans in both cells of each row. */
const ROWS = lexer(readGuide("reference/permissions"))
  .flatMap((token) => (token.type === "table" ? (token as Tokens.Table).rows : []))
  .map((cells) => {
    const [uses = [], needs = []] = cells.map(({ text }) =>
      [...text.matchAll(/`(.*?)`/g)].map(([, code = ""]) => code),
    );
    return { uses, needs };
  });

/** Returns rules that grant permissions such as `key:read` for all names. */
function toRules(needs: readonly string[]): string {
  // The later `write` replaces `read`.
  const levels = new Map(
    needs.toSorted().flatMap((need) => {
      const [resource = "", level] = need.split(":");
      return level === undefined ? [] : [[resource, level] as const];
    }),
  );
  const intentions = levels.delete("intentions") ? ', intentions = "write"' : "";
  if (intentions !== "" && !levels.has("service")) levels.set("service", "read");
  return [...levels]
    .map(([resource, level]) =>
      WITHOUT_NAMES.has(resource)
        ? `${resource} = "${level}"`
        : `${resource}_prefix "" { policy = "${level}"${resource === "service" ? intentions : ""} }`,
    )
    .join("\n");
}

/** The rules of each key of `acl.tokens`. */
export const AGENT_RULES = ROWS.flatMap(({ uses: [use], needs }) =>
  use?.startsWith(SLOT) ? [{ slot: use.slice(SLOT.length), rules: toRules(needs) }] : [],
);

/**
 * Returns the rules for a command, or "" if it needs no token.
 *
 * @param page the blocks of its page, since it may run one of the page's files
 */
export function rulesFor(command: string, page: readonly Block[]): string {
  const scripts = page.flatMap((block) =>
    block.kind === "file" && command.includes(block.name) ? [block.text] : [],
  );
  // The runbooks call `api PATH`.
  const text = [command.replaceAll(/\bapi '?(?=\w+\/)/g, "/v1/"), ...scripts].join("\n");
  const needs = ROWS.filter(({ uses }) =>
    uses.some((use) => text.includes(use.startsWith("/") ? use : `rollcall ${use}`)),
  ).flatMap((row) => row.needs);
  return needs.includes("environment.sh") ? ALL_RULES : toRules(needs);
}
