/**
 * `rollcall snapshot inspect`: verifies a snapshot file, and prints its metadata and the size of
 * its content.
 */
import { slicesOfFile } from "../../platform/index.ts";
import { Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { Progress } from "../output/progress.ts";
import { alignTabs } from "../output/table.ts";
import { createFileDecrypter, openSnapshotFile, readSnapshot } from "./snapshot-file.ts";
import { inline } from "../output/lines.ts";

const KV_DEPTH = 2;

export const snapshotInspect: Command = {
  name: "snapshot inspect",
  usage: `
Usage: rollcall snapshot inspect [options] FILE

  Verifies a snapshot file's checksums, then prints its metadata and how much
  space each record type uses. You don't need a running agent.

      $ rollcall snapshot inspect backup.snap
      $ rollcall snapshot inspect -kvdetails -kvdepth=1 backup.snap`,
  flags: [
    flag("text", "format", "Output format: pretty or json. Default: pretty."),
    flag("bool", "kvdetails", "Include a breakdown of space used by key prefix."),
    flag("int", "kvdepth", "Number of path segments for -kvdetails. Default: 2."),
    flag("text", "kvfilter", "Limit -kvdetails to keys with this prefix."),
  ],
  async run(context) {
    const { flags } = context;
    const format = flags.text("format") || "pretty";
    if (format !== "pretty" && format !== "json") {
      throw new Failure(`Error outputting enhanced snapshot data: Unknown format: ${format}`);
    }
    const depth = flags.has("kvdepth") ? flags.int("kvdepth") : KV_DEPTH;
    const byType = new SizeTable();
    const byKey = new SizeTable();
    const { clock } = context.platform;
    await using file = await openSnapshotFile(context);
    using progress = new Progress(context, "Reading the snapshot");
    const stored = progress.track("Reading the snapshot", slicesOfFile(file), file.sizeBytes);
    const slices = createFileDecrypter(context)(stored);
    const { ID, Size, Index, Term, Version } = await readSnapshot(clock, slices, (record) => {
      const { type, key, sizeBytes } = record;
      byType.add(type, sizeBytes);
      if (key === undefined || !flags.bool("kvdetails")) return;
      if (!key.startsWith(flags.text("kvfilter"))) return;
      byKey.add(key.split("/").slice(0, Math.max(depth, 0)).join("/"), sizeBytes);
    });
    const Meta = { ID, Size, Index, Term, Version };
    if (format === "json") {
      const StatsKV = byKey.rows.length === 0 ? null : byKey.rows;
      const sizes = { TotalSize: byType.totalBytes, TotalSizeKV: byKey.totalBytes };
      const json = JSON.stringify({ Meta, Stats: byType.rows, StatsKV, ...sizes }, null, 3);
      progress.print(`${json}\n`);
      return 0;
    }
    const lines = Object.entries(Meta).map(([name, value]) => ` ${name}\t${value}`);
    lines.push("", ...byType.lines("Type"));
    if (byKey.rows.length > 0) lines.push("", ...byKey.lines("Key Name"));
    progress.print(`${alignTabs(lines.join("\n"))}\n`);
    return 0;
  },
};

/** Counts and sizes by name. */
class SizeTable {
  readonly #rows = new Map<string, { Name: string; Sum: number; Count: number }>();
  totalBytes = 0;

  add(name: string, sizeBytes: number): void {
    const row = this.#rows.get(name) ?? { Name: name, Sum: 0, Count: 0 };
    row.Sum += sizeBytes;
    row.Count += 1;
    this.#rows.set(name, row);
    this.totalBytes += sizeBytes;
  }

  /** The rows of the table, the largest first. */
  get rows(): readonly { readonly Name: string; readonly Sum: number; readonly Count: number }[] {
    return [...this.#rows.values()].toSorted((a, b) => b.Sum - a.Sum || (a.Name < b.Name ? -1 : 1));
  }

  lines(title: string): string[] {
    const rule = " ----\t----\t----";
    const rows = this.rows.map(
      ({ Name, Count, Sum }) => ` ${inline(Name)}\t${Count}\t${formatSize(Sum)}`,
    );
    return [
      ` ${title}\tCount\tSize`,
      rule,
      ...rows,
      rule,
      ` Total\t\t${formatSize(this.totalBytes)}`,
    ];
  }
}

function formatSize(sizeBytes: number): string {
  if (sizeBytes === 0) return "0";
  const units = ["B", "KB", "MB", "GB", "TB"];
  const power = Math.min(Math.floor(Math.log2(sizeBytes) / 10), units.length - 1);
  return `${(sizeBytes / 1024 ** power).toFixed(1).replace(/\.0$/, "")}${units[power]}`;
}
