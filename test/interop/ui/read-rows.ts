import { readdirSync } from "node:fs";
import type { RowFile } from "./row-types.ts";

/** Collects the rows of all files in `rows/`. */
export async function readRows(): Promise<Required<RowFile>> {
  const folder = new URL("rows/", import.meta.url);
  const files = await Promise.all(
    readdirSync(folder).map((name) => import(new URL(name, folder).href) as Promise<RowFile>),
  );
  return {
    actions: files.flatMap(({ actions = [] }) => actions),
    privacy: files.flatMap(({ privacy = [] }) => privacy),
  };
}
