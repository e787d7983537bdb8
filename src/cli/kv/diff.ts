/** `rollcall kv diff`: compares the keys under two prefixes. */
import { compareKeys } from "../../encoding/go/index.ts";
import { sameBytes, type DirEntry } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { readEntries } from "./key-pages.ts";
import { withoutLeadingSlash } from "../api/kv-api.ts";
import { formatLines } from "../output/lines.ts";

/** The exit code if there are differences. */
const DIFFERENT = 2;

export const kvDiff: Command = {
  name: "kv diff",
  usage: `
Usage: rollcall kv diff [options] PREFIX OTHER_PREFIX

  Compares the values and flags under two prefixes and prints one line for each
  difference:

      - key   exists only under the first prefix
      + key   exists only under the second prefix
      ~ key   differs between the two

  The exit code is 0 if nothing differs, 2 if there are differences and 1 on
  error.

      $ rollcall kv diff app/ backup/app/`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    const { args, stdout } = context;
    checkArgumentCount(args, 2);
    if (args.length < 2) throw new Failure("Error! Missing PREFIX or OTHER_PREFIX argument");
    const [first = "", second = ""] = args.map(withoutLeadingSlash);
    using api = await createApiClient(context);
    let exitCode = 0;
    const sides = [
      { prefix: first, entries: readEntries(api, first) },
      { prefix: second, entries: readEntries(api, second) },
    ] as const;
    for await (const { sign, name } of compareEntries(...sides)) {
      stdout(formatLines([`${sign} ${name === "" ? "(the prefix itself)" : name}`]));
      exitCode = DIFFERENT;
    }
    return exitCode;
  },
};

interface Side {
  readonly prefix: string;
  /** The entries under the prefix, sorted by key. */
  readonly entries: AsyncGenerator<DirEntry>;
}

async function* compareEntries(
  a: Side,
  b: Side,
): AsyncGenerator<{ readonly sign: "-" | "+" | "~"; readonly name: string }> {
  const next = async ({ prefix, entries }: Side) => {
    const { done, value } = await entries.next();
    return done === true ? undefined : { name: value.Key.slice(prefix.length), entry: value };
  };
  let [left, right] = [await next(a), await next(b)];
  while (left !== undefined || right !== undefined) {
    const order =
      left === undefined ? 1 : right === undefined ? -1 : compareKeys(left.name, right.name);
    if (order === 0 && left !== undefined && right !== undefined) {
      if (!isSameValue(left.entry, right.entry)) yield { sign: "~", name: left.name };
    } else if (order < 0) yield { sign: "-", name: left?.name ?? "" };
    else yield { sign: "+", name: right?.name ?? "" };
    if (order <= 0) left = await next(a);
    if (order >= 0) right = await next(b);
  }
}

const NO_BYTES = new Uint8Array();
const isSameValue = (a: DirEntry, b: DirEntry): boolean =>
  a.Flags === b.Flags && sameBytes(a.Value ?? NO_BYTES, b.Value ?? NO_BYTES);
