/** `rollcall tls ca create`: creates the authority that signs the certificates of agents. */
import { createAgentAuthority } from "../../mesh/ca/index.ts";
import type { Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { authorityFiles, checkAbsence, DEFAULT_DOMAIN, saveKeyPair } from "./certificate-files.ts";

const DEFAULT_DAYS = 5 * 365;

export const tlsCaCreate: Command = {
  name: "tls ca create",
  usage: `
Usage: rollcall tls ca create [options]

  Creates a certificate authority (CA), consisting of a certificate that all
  agents need and a private key. The key can sign server certificates, so don't
  copy it to machines that run agents. Existing files are never overwritten.

      $ rollcall tls ca create
      ==> Saved consul-agent-ca.pem
      ==> Saved consul-agent-ca-key.pem`,
  flags: [
    flag(
      "list",
      "additional-name-constraint",
      "Additional domain that the CA can sign for. Used with -name-constraint. Can be repeated.",
      { value: "domain" },
    ),
    flag(
      "text",
      "cluster-id",
      "ID of the cluster's service mesh. Adds spiffe://ID.DOMAIN to the certificate as a URI.",
      { value: "id" },
    ),
    flag(
      "text",
      "common-name",
      "Common name. Default: Consul Agent CA, followed by the serial number.",
    ),
    flag("int", "days", "CA lifetime in days. Default: 1825."),
    flag("text", "domain", "The cluster's DNS domain. Default: consul.", { value: "domain" }),
    flag(
      "bool",
      "name-constraint",
      "Limit the CA to names in -domain, localhost, and any domains passed to -additional-name-constraint.",
    ),
  ],
  async run(context) {
    const { flags, platform } = context;
    const domain = flags.text("domain") || DEFAULT_DOMAIN;
    const files = authorityFiles(domain);
    await checkAbsence(platform.disk, files);
    const permittedDomains = flags.bool("name-constraint")
      ? [...flags.list("additional-name-constraint"), domain, "localhost"]
      : [];
    const days = flags.has("days") ? flags.int("days") : DEFAULT_DAYS;
    const clusterId = flags.text("cluster-id");
    const uris = clusterId === "" ? [] : [`spiffe://${clusterId}.${domain}`.toLowerCase()];
    const commonName = flags.text("common-name") || undefined;
    const content = { days, permittedDomains, uris, ...(commonName && { commonName }) };
    await saveKeyPair(context, files, createAgentAuthority(platform, content));
    return 0;
  },
};
