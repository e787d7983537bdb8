/**
 * `rollcall secure init`: writes the configuration, certificates and keys of a new or an existing
 * cluster.
 */
import { isAbsolute, join } from "node:path";
import { clientFlags } from "../base/client-flags.ts";
import { Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { daysFlag, readDays } from "./certificates/index.ts";
import { DEFAULT_CONFIG_DIR, quote, readServerAddresses } from "./cluster-files.ts";
import { changeDirectory, createDirectory, readDirectory, recordNew } from "./directory/index.ts";
import {
  createEncryptionFiles,
  readExistingCluster,
  createReplacementFiles,
} from "./existing-cluster.ts";
import { createClusterFiles } from "./new-cluster.ts";
import { readSshDestinations, sshFlag } from "./ssh-flag.ts";
import {
  describeEncryption,
  describeNewCluster,
  describeReplacement,
  type Paths,
} from "./steps.ts";

export const secureInit: Command = {
  name: "secure init",
  usage: `
Usage: rollcall secure init [options] SERVER-ADDRESS...
       rollcall secure init -existing [options]

  Generates everything a new cluster needs to encrypt and verify all connections
  and enforce ACLs: a certificate authority (CA), certificates and configuration
  files for each server and for the clients, a gossip encryption key, backup
  keys and ACL tokens. The configuration also enables the web UI, backups, the
  audit log and metrics. Pass the IP addresses or hostnames of your servers,
  typically three or five. Existing files are never overwritten.

      $ rollcall secure init -ssh=deploy@ 10.0.0.1 10.0.0.2 10.0.0.3
      $ rollcall secure push

  With -existing, the command generates files that enable encryption on a
  running cluster in three steps, with no downtime. It reads the server list,
  datacenter and domain from an agent. If the cluster already uses TLS, the
  generated files rotate the CA instead.

      $ rollcall secure init -existing -http-addr=10.0.0.1:8500`,
  flags: [
    ...clientFlags,
    flag("bool", "existing", "Enable encryption on a running cluster, step by step."),
    flag(
      "text",
      "backups",
      "Where to store backups: a directory on the servers or an s3:// URL. Default: backups in the data directory.",
      { value: "location" },
    ),
    flag(
      "text",
      "config-dir",
      `Configuration directory on each machine. Default: ${DEFAULT_CONFIG_DIR}.`,
      { value: "directory" },
    ),
    flag("text", "data-dir", "Data directory on each machine. Default: /var/lib/rollcall.", {
      value: "directory",
    }),
    flag("text", "datacenter", "Name of the datacenter. Default: dc1.", { value: "name" }),
    daysFlag("as long as the CA, ten years"),
    flag("text", "domain", "The cluster's DNS domain. Default: consul.", { value: "domain" }),
    flag("text", "output", "Output directory, which must be new or empty. Default: secure.", {
      value: "directory",
    }),
    sshFlag,
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    const output = flags.text("output") || "secure";
    const paths: Paths = {
      output,
      configDir: flags.text("config-dir") || DEFAULT_CONFIG_DIR,
      outputDir: isAbsolute(output) ? output : join(platform.host.workingDirectory(), output),
    };
    const days = readDays(flags);
    if (!flags.bool("existing")) {
      const servers = readServerAddresses(args);
      const dataDir = flags.text("data-dir") || "/var/lib/rollcall";
      const options = {
        ...paths,
        servers,
        ssh: readSshDestinations(flags, servers),
        dataDir,
        days,
        backups: flags.text("backups") || `${dataDir}/backups`,
        datacenter: checkDatacenterName(flags.text("datacenter") || "dc1"),
        domain: flags.text("domain") || "consul",
      };
      await createDirectory(platform, output, await createClusterFiles(platform, options));
      await changeDirectory(platform, output, () =>
        recordNew(platform, output, options.datacenter),
      );
      stdout(describeNewCluster(await readDirectory(platform.disk, output), options.backups));
      return 0;
    }
    if (flags.has("ssh")) throw new Failure("-ssh only applies to a new cluster");
    if (args.length > 0) {
      throw new Failure("-existing reads the servers from an agent: omit their addresses");
    }
    const cluster = await readExistingCluster(context);
    const [createFiles, describe] = cluster.usesTls
      ? [createReplacementFiles, describeReplacement]
      : [createEncryptionFiles, describeEncryption];
    const files = createFiles(platform, cluster, { ...paths, days });
    await createDirectory(platform, output, files);
    stdout(describe(paths, cluster));
    return 0;
  },
};

/** The name is part of paths and of certificates. */
function checkDatacenterName(name: string): string {
  if (/^\w[\w-]*$/.test(name)) return name;
  throw new Failure(`Invalid datacenter name ${quote(name)}: use letters, digits and hyphens`);
}
