/** `rollcall kv tree`: prints keys as a tree. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { readNames } from "./key-pages.ts";
import { withoutLeadingSlash } from "../api/kv-api.ts";
import { formatLines } from "../output/lines.ts";

export const kvTree: Command = {
  name: "kv tree",
  usage: `
Usage: rollcall kv tree [options] [PREFIX]

  Prints the keys under a prefix as a tree.

      $ rollcall kv tree app/

  Print only the top levels, with the number of keys under each folder:

      $ rollcall kv tree -depth=1`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("uint", "depth", "Number of levels to print. Default: all."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkArgumentCount(args, 1);
    const prefix = withoutLeadingSlash(args[0] ?? "");
    const depthMax = Number(flags.uint("depth")) || Infinity;
    using api = await createApiClient(context);
    const print = (line: string): void => stdout(formatLines([line]));
    let count = 0;
    for await (const line of treeLines(readNames(api, prefix), prefix, depthMax)) {
      count += 1;
      print(line);
    }
    if (count === 0 && prefix !== "") throw new Failure(`Error! No key exists at: ${prefix}`);
    return 0;
  },
};

/**
 * Yields the lines of the tree, without keeping the keys in memory.
 *
 * @param prefix the levels are those after its last slash
 */
export async function* treeLines(
  keys: AsyncIterable<string> | Iterable<string>,
  prefix: string,
  depthMax: number,
): AsyncGenerator<string> {
  const start = prefix.lastIndexOf("/") + 1;
  if (start > 0) yield prefix.slice(0, start);
  const indent = start > 0 ? 1 : 0;
  let known: readonly string[] = [];
  /** The folder at the last level that is printed once its keys are counted. */
  let folder: { readonly line: string; count: number } | undefined;
  const lineOfFolder = (): string[] =>
    folder === undefined ? [] : [`${folder.line} (${folder.count})`];
  for await (const key of keys) {
    const levels = key.slice(start).match(/[^/]*\/|[^/]+$/g) ?? [""];
    const sameCount = countSame(known, levels);
    if (folder !== undefined && sameCount >= depthMax) {
      folder.count += 1;
      continue;
    }
    yield* lineOfFolder();
    folder = undefined;
    for (const [at, level] of levels.entries()) {
      if (at < sameCount || at >= depthMax) continue;
      const line = "  ".repeat(at + indent) + level;
      if (at === depthMax - 1 && level.endsWith("/")) folder = { line, count: 1 };
      else yield line;
    }
    known = levels;
  }
  yield* lineOfFolder();
}

/** Returns the number of folders that two paths have in common. */
function countSame(a: readonly string[], b: readonly string[]): number {
  let count = 0;
  while (count < a.length && a[count] === b[count] && a[count]?.endsWith("/") === true) count += 1;
  return count;
}
