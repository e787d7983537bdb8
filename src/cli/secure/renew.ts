/**
 * `rollcall secure renew`: replaces the certificates of `secure init` by new ones with the same
 * names.
 */
import { createAgentCertificate } from "../../mesh/ca/index.ts";
import { checkArgumentCount, type Command } from "../base/command.ts";
import {
  authorityFlag,
  daysFlag,
  directoryFlag,
  findClusterDirectory,
  readClusterDirectory,
} from "./cluster-directory.ts";
import { describeRenewal } from "./steps.ts";

export const secureRenew: Command = {
  name: "secure renew",
  usage: `
Usage: rollcall secure renew [options] [DIRECTORY]

  Rotates the certificates and keys for all datacenters in the directory created
  by "rollcall secure init". The new certificates have the same names, addresses
  and lifetime. The old ones remain valid until they expire, so you can install
  the files one machine at a time. Agents pick them up without a restart.

  Nothing is written unless every ca.pem contains the signing CA's certificate.

      $ rollcall secure renew
      $ rollcall secure renew -authority=/media/usb/authority`,
  flags: [authorityFlag, daysFlag("same as the previous certificate"), directoryFlag],
  async run(context) {
    const { args, platform, stdout } = context;
    checkArgumentCount(args, 1);
    const root = await findClusterDirectory(context, args[0]);
    const { authority, issued, configDir } = await readClusterDirectory(context, root);
    const renewed = issued.map((one) => ({
      ...one,
      ...createAgentCertificate(platform, authority, one.request),
    }));
    for (const { path, request, certificate, privateKey } of renewed) {
      await platform.disk.replace(`${path}/certificate.pem`, Buffer.from(certificate));
      await platform.disk.replace(`${path}/key.pem`, Buffer.from(privateKey));
      const { kind, datacenter, domain, dnsNames, ipAddresses } = request;
      const names = [`${kind}.${datacenter}.${domain}`, ...dnsNames, ...ipAddresses];
      stdout(`Renewed ${path}: ${names.join(", ")}\n`);
    }
    stdout(describeRenewal({ root, configDir }));
    return 0;
  },
};
