/**
 * `rollcall tls` beside `consul tls`: the same output, files and certificates.
 *
 * @module-tag openssl
 * @module-tag ci
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  createDirectory,
  PROGRAMS,
  ROLLCALL,
  run,
  tagsOf,
  type CommandResult,
} from "../harness/index.ts";

const runIn = (directory: string, argv: readonly string[]): Promise<CommandResult> =>
  run(["sh", "-c", 'cd "$0" && exec "$@"', directory, ...argv]);

/** Runs commands in an empty directory, and returns their results and the created files. */
async function runAll(program: string, commands: readonly string[]) {
  const directory = createDirectory();
  const results: CommandResult[] = [];
  for (const command of commands) {
    results.push(await runIn(directory, [program, "tls", ...command.split(" ")]));
  }
  const certificates: Record<string, string> = {};
  const files = readdirSync(directory);
  for (const file of files) {
    const isKey = file.endsWith("-key.pem");
    const print = isKey ? ["pkey", "-text"] : ["x509", "-text", "-nameopt", "RFC2253,show_type"];
    const { stdout } = await runIn(directory, ["openssl", ...print, "-noout", "-in", file]);
    certificates[file] = withoutRandomParts(stdout);
  }
  return { directory, results, certificates };
}

/** Returns the distance from now, which does not depend on the time of day. */
const inDays = (time: string): string =>
  `${Math.round((Date.parse(time) - Date.now()) / 86_400_000)} days`;

/** Removes keys, signatures and serial numbers, and rounds times. */
const withoutRandomParts = (text: string): string =>
  text
    .replace(/(?<=Consul Agent CA )\d+/g, "N")
    .replace(/(?:\s*\b[0-9a-f]{2}:){3,}(?:\s*[0-9a-f]{2}\b)?/gi, " HEX")
    .replace(/\w{3} +\d+ \d\d:\d\d:\d\d \d{4} GMT/g, inDays);

const COMMANDS = [
  "ca create",
  "ca create",
  "ca create -domain=corp -days=30 -name-constraint -additional-name-constraint=ui.example",
  "cert create -server",
  "cert create -server -node srv1 -dc=A_b -additional-dnsname consul.example -additional-ipaddress 10.0.0.1 -additional-ipaddress=::1",
  "cert create -client -domain=corp -days=3",
  "cert create -client -domain=corp -additional-dnsname=other.example",
  "cert create -client",
  "cert create -client",
  "cert create -cli",
  "cert create -cli -days=0",
  "cert create",
];

test(
  "certificates, files and output are the same as those of consul tls",
  { tags: tagsOf("consul-1.16") },
  async () => {
    const consul = await runAll(PROGRAMS["consul-1.16"], COMMANDS);
    const rollcall = await runAll(ROLLCALL, COMMANDS);
    const withoutTimes = ({ results }: typeof consul) =>
      results.map((result) => ({
        ...result,
        stderr: result.stderr.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, inDays),
      }));
    const [ours, theirs] = [withoutTimes(rollcall), withoutTimes(consul)];
    for (const [i, command] of COMMANDS.entries()) {
      expect(ours[i], `${command}: ${JSON.stringify([ours[i], theirs[i]])}`).toEqual(theirs[i]);
    }
    expect(Object.keys(consul.certificates)).toHaveLength(16);
    expect(rollcall.certificates).toEqual(consul.certificates);

    // Private keys are readable by their owner only.
    const modes = Object.keys(rollcall.certificates).map((file) => [
      file.endsWith("-key.pem"),
      (statSync(join(rollcall.directory, file)).mode & 0o777).toString(8),
    ]);
    expect(new Set(modes.map(String))).toEqual(new Set(["true,600", "false,644"]));
  },
);

for (const [authority, program] of [
  ["rollcall", "rollcall"],
  ["consul-1.16", "rollcall"],
  ["rollcall", "consul-1.16"],
] as const) {
  test(
    `${program} signs with the authority of ${authority}, and OpenSSL verifies the result`,
    { tags: tagsOf(authority, program) },
    async () => {
      const { directory } = await runAll(PROGRAMS[authority], ["ca create"]);
      const create = [PROGRAMS[program], "tls", "cert", "create", "-server"];
      const { stderr, stdout } = await runIn(directory, create);
      expect(stderr).toBe("");
      const certificate = /Saved (\S*-\d+\.pem)/.exec(stdout)?.[1] ?? "";
      const verify = ["openssl", "verify", "-x509_strict", "-purpose", "sslserver"];
      const names = ["-verify_hostname", "server.dc1.consul", "-CAfile", "consul-agent-ca.pem"];
      expect(await runIn(directory, [...verify, ...names, certificate])).toMatchObject({
        code: 0,
        stdout: `${certificate}: OK\n`,
      });
    },
  );
}
