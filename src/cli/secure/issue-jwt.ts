/**
 * `rollcall secure issue-jwt`: prints the files of a machine that joins through `auto_config`,
 * including a new JSON Web Token for its node name.
 */
import { readUserText } from "../../limits/index.ts";
import { IDENTITY_NAME } from "../../model/index.ts";
import { checkArgumentCount, checkFlagOrder, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  AUTO_CONFIG_DIRECTORY,
  parseSigningKey,
  signJwt,
  SIGNING_KEY_FILE,
} from "./auto-config-files.ts";
import {
  datacenterFlag,
  directoryFlag,
  findClusterDirectory,
  readDirectory,
  type AgentDirectory,
} from "./directory/index.ts";
import { DEFAULT_CONFIG_DIR, quote } from "./cluster-files.ts";
import { encodeMachineFiles } from "./machine-files.ts";

const DEFAULT_TTL_MS = 3_600_000;

export const secureIssueJwt: Command = {
  name: "secure issue-jwt",
  usage: `
Usage: rollcall secure issue-jwt [options] NAME

  Signs a JSON Web Token (JWT) that lets one client agent join under the given
  node name until the JWT expires. The command prints the JWT and the machine's
  other files for "rollcall secure install" to read. The output never contains
  the signing key, the gossip key or a certificate's private key.

  You only need the subdirectory created by "rollcall secure
  enable-auto-config". The command doesn't modify any files or contact an agent.

      $ rollcall secure issue-jwt web-1 | ssh 10.0.0.21 rollcall secure install`,
  flags: [
    datacenterFlag,
    directoryFlag,
    flag("duration", "ttl", "How long the JWT is valid. Default: 1h.", { value: "duration" }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    const { disk, clock } = platform;
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    const node = readNodeName(args[0]);
    const ttlMs = flags.has("ttl") ? flags.durationMs("ttl") : DEFAULT_TTL_MS;
    if (ttlMs <= 0) throw new Failure("-ttl must be positive because every JWT must expire");

    const root = await findClusterDirectory(context);
    const { directories } = await readDirectory(disk, root);
    const shared = findSharedDirectory(directories, root, flags.text("datacenter"));
    const namesake = directories.find(
      ({ datacenter, setting }) =>
        datacenter === shared.datacenter && setting("node_name").toLowerCase() === node,
    );
    if (namesake !== undefined) {
      throw new Failure(`${namesake.path} already uses the name ${node}.`);
    }
    if (context.terminalSize?.("stdout") !== undefined) {
      throw new Failure(
        "The output contains secrets. Redirect it to a file, or pipe it to the machine: rollcall secure issue-jwt NAME | ssh HOST rollcall secure install",
      );
    }

    const keyPath = `${shared.path}/${SIGNING_KEY_FILE}`;
    const key = parseSigningKey(keyPath, await readUserText(disk, keyPath));
    const jwt = signJwt(key, { node, nowMs: clock.wallMs(), ttlMs });
    const files = new Map(shared.files)
      .set("tls/ca.pem", await readUserText(disk, `${shared.path}/tls/ca.pem`))
      .set("node.hcl", `node_name = ${quote(node)}\nauto_config { intro_token = ${quote(jwt)} }\n`);
    const [, configDir = DEFAULT_CONFIG_DIR] =
      /^(.+)\/tls\/ca\.pem$/.exec(shared.setting("ca_file")) ?? [];
    stdout(encodeMachineFiles({ configDir, files }));
    return 0;
  },
};

/**
 * Returns the name of the node in lower case, in which the servers compare it with the JWT.
 *
 * @throws {Failure} if the servers could not create a token with a node identity for it
 */
function readNodeName(given: string | undefined): string {
  if (given === undefined) throw new Failure("Missing NAME argument");
  const node = given.toLowerCase();
  if (IDENTITY_NAME.test(node)) return node;
  throw new Failure(`Invalid name ${quote(given)}: use letters, digits and hyphens, but no dots`);
}

/**
 * Returns the directory with the signing key and the shared files of a datacenter.
 *
 * @param datacenter "" selects the primary one
 * @throws {Failure} if there is none
 */
function findSharedDirectory(
  directories: readonly AgentDirectory[],
  root: string,
  datacenter: string,
): AgentDirectory {
  const found = directories.find((one) =>
    one.name === AUTO_CONFIG_DIRECTORY
      ? datacenter === "" || datacenter === one.datacenter
      : one.name === `${datacenter}-${AUTO_CONFIG_DIRECTORY}`,
  );
  if (found !== undefined) return found;
  throw new Failure(
    `${root} has no signing key for ${datacenter || "the primary datacenter"}. Check -directory and -datacenter, or run rollcall secure enable-auto-config first.`,
  );
}
