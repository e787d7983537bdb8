/** Reads the token and certificate files that Consul's environment variables name. */

/** The part of `node:fs` that the client uses. */
export interface FileSystem {
  readFileSync(path: string, encoding: "utf8"): string;
  readdirSync(path: string): string[];
  statSync(path: string): { readonly size: number; isFile(): boolean };
}

/** The same limit as that of the `rollcall` command. */
const MAX_MIB = 32;

/** @throws if the file is unreadable or too large */
export function readFile(fs: FileSystem, path: string): string {
  if (fs.statSync(path).size > MAX_MIB * 2 ** 20) {
    throw new Error(`${path} is larger than the limit of ${MAX_MIB} MiB`);
  }
  return fs.readFileSync(path, "utf8");
}
