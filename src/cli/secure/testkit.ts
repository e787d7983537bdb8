/** A simulated machine with the directory `secure` of `rollcall secure init`. */
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

interface OperatorMachine {
  readonly platform: SimPlatform;
  /** Runs a subcommand of `rollcall secure`. */
  readonly secure: (
    ...args: readonly string[]
  ) => Promise<Readonly<{ exitCode: number; stdout: string; stderr: string }>>;
  readonly read: (path: string) => Promise<string>;
  readonly write: (path: string, text: string) => Promise<void>;
  /** Returns all files below `secure`, by path. */
  readonly readAll: () => Promise<Record<string, string>>;
}

/** @param args of `secure init` */
export async function initCluster(...args: readonly string[]): Promise<OperatorMachine> {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  const secure: OperatorMachine["secure"] = async (...words) => {
    const { host, output } = createTestHost(platform);
    const exitCode = await runCli(["secure", ...words], host);
    return { exitCode, ...output };
  };
  const read = async (path: string): Promise<string> =>
    Buffer.from((await disk.read(path)) ?? "").toString("utf8");
  const readAll = async (directory = "secure"): Promise<Record<string, string>> => {
    const files: Record<string, string> = {};
    for (const { name, kind } of (await disk.list(directory)) ?? []) {
      const path = `${directory}/${name}`;
      Object.assign(files, kind === "file" ? { [path]: await read(path) } : await readAll(path));
    }
    return files;
  };
  await secure("init", ...args);
  const write = (path: string, text: string) => disk.replace(path, Buffer.from(text));
  return { platform, secure, read, write, readAll };
}
