/** `rollcall secure export`: prints the files that one machine needs, and no others. */
import { isUtf8 } from "node:buffer";
import type { Disk } from "../../platform/index.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  readNamedFile,
  type Command,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  clientsDirectoryOf,
  readAgentDirectories,
  readAgentDirectory,
} from "./agent-directories.ts";
import { SIGNING_KEY_FILE } from "./auto-config-files.ts";
import { directoryFlag, findClusterDirectory, readConfigDir } from "./cluster-directory.ts";
import { encodeMachineFiles } from "./machine-files.ts";

/** Matches `server-1`, `dc2-nodes/app-1` and `client/tls`, but no path that leads outside. */
const NAME = /^(?:((?:[\w-]+-)?nodes)\/)?(\w[\w.-]*?)(\/tls)?\/?$/;

export const secureExport: Command = {
  name: "secure export",
  usage: `
Usage: rollcall secure export [options] NAME

  Prints one machine's files for "rollcall secure install" to read. NAME is a
  path within the directory created by "rollcall secure init", such as server-1
  or nodes/app-1. A client's export includes the files shared by all clients in
  its datacenter. To export only the certificates, use server-1/tls or
  client/tls. The output contains secrets, but never the CA key.

      $ rollcall secure export server-1 | ssh 10.0.0.1 rollcall secure install`,
  flags: [
    flag(
      "bool",
      "bootstrap",
      "Add a file that sets bootstrap_expect to the number of servers in the datacenter. Use this only if you've lost all of them.",
    ),
    directoryFlag,
  ],
  async run(context) {
    const { args, flags, platform, stdout, stderr } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    const [given] = args;
    if (given === undefined) throw new Failure("Missing NAME argument");
    const root = await findClusterDirectory(context);
    const [, nodes, last = "", tls] = NAME.exec(given) ?? [];
    const name = nodes === undefined ? last : `${nodes}/${last}`;

    const own = last === "" ? [] : await readTree(platform.disk, `${root}/${name}`);
    const shared =
      nodes === undefined
        ? []
        : await readTree(platform.disk, `${root}/${clientsDirectoryOf(nodes)}`);
    const files = new Map(
      [...shared, ...own].filter(([path]) => tls === undefined || path.startsWith("tls/")),
    );
    if (own.length === 0 || !files.has("tls/ca.pem")) {
      throw new Failure(
        `${root}/${given} is not an agent directory. Pass a name such as server-1 or nodes/app-1.`,
      );
    }
    const authorityKey = [...files.keys()].find((path) => path.endsWith("-ca-key.pem"));
    if (authorityKey !== undefined) {
      throw new Failure(
        `The files for ${name} include ${authorityKey}. The CA key must not be on any agent's machine, so move it elsewhere.`,
      );
    }
    if (files.has(SIGNING_KEY_FILE)) {
      throw new Failure(
        `The files for ${name} include ${SIGNING_KEY_FILE}, which must not be on any agent's machine. To export the files for an automatically provisioned machine, run rollcall secure issue-jwt NAME.`,
      );
    }

    if (flags.bool("bootstrap")) {
      files.set("bootstrap.hcl", await bootstrapConfig(platform.disk, root, name));
    }
    if (context.terminalSize?.("stdout") !== undefined) {
      throw new Failure(
        `The output contains secrets. Pipe it to the machine: rollcall secure export ${given} | ssh HOST rollcall secure install`,
      );
    }
    if ((await readAgentDirectory(platform.disk, root, name)).awaitsTokens) {
      stderr(
        `Warning: the token for ${name} may not exist yet. Run rollcall secure create-tokens.\n`,
      );
    }
    stdout(encodeMachineFiles({ configDir: await readConfigDir(platform.disk, root), files }));
    return 0;
  },
};

/** Reads all files below a directory, except hidden and temporary ones. */
async function readTree(
  disk: Disk,
  directory: string,
  prefix = "",
): Promise<readonly (readonly [path: string, text: string])[]> {
  const files: (readonly [string, string])[] = [];
  for (const { name, kind } of (await disk.list(directory)) ?? []) {
    if (name.startsWith(".") || name.endsWith(".tmp")) continue;
    const path = `${directory}/${name}`;
    if (kind === "directory") {
      files.push(...(await readTree(disk, path, `${prefix}${name}/`)));
      continue;
    }
    const bytes = await readNamedFile(path, disk);
    if (!isUtf8(bytes)) throw new Failure(`${path} is not a text file, so it cannot be exported.`);
    files.push([prefix + name, Buffer.from(bytes).toString("utf8")]);
  }
  return files;
}

/** Returns the setting with which the servers of a datacenter form a new cluster. */
async function bootstrapConfig(disk: Disk, root: string, name: string): Promise<string> {
  const servers = (await readAgentDirectories(disk, root)).filter(({ isServer }) => isServer);
  const own = servers.find((server) => server.name === name);
  if (own === undefined) {
    throw new Failure(`-bootstrap only applies to servers, and ${name} isn't one.`);
  }
  const voters = servers.filter(
    ({ datacenter, setting }) =>
      datacenter === own.datacenter && setting("read_replica") !== "true",
  );
  return `bootstrap_expect = ${voters.length}\n`;
}
