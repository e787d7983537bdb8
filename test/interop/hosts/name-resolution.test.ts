/**
 * Compares with Consul which address a check reaches for a name, or with which error it fails. The
 * files of the resolver change while the agent runs. name-servers.mjs has the names, and the fault
 * of each server.
 *
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { describe, test } from "vitest";
import { http, tagsOf } from "../harness/index.ts";
import { Host, LATE_ADDRESS, type HostName } from "./host.ts";
import { COMPARED, expectRecorded, startRecordedAgent } from "./recorded-agent.ts";

interface Step {
  readonly title: string;
  /**
   * Hosts of HTTP checks. With `udp:`, of UDP checks to a closed port, whose error names the
   * address.
   */
  readonly names: string;
  /**
   * Lines of resolv.conf, separated by commas. A number stands for the server 127.0.0.N. Default:
   * 53.
   */
  readonly resolver?: string;
  readonly nsswitch?: string;
  readonly ip?: readonly string[];
}

/**
 * Both programs use a file for 5 s after reading it. Many steps would also pass with the previous
 * file, so no result shows the change.
 */
const FILE_CACHE_MS = 5100;

const HOSTS_FILE = `127.0.0.1 localhost\n::1 localhost\n127.0.2.1\tListed.Test short # web.test\n#127.0.2.2 web.test\n`;
const FAMILIES: Step = {
  title: "address families",
  names:
    "localhost udp:localhost v6.test global.test udp:global.test unique-local.test no-route.test loopback.test",
};

/** The files are independent of the network, so their steps are spread over the hosts. */
const HOSTS: readonly (readonly [HostName, address: string, ...Step[]])[] = [
  [
    "docker",
    "192.168.1.10",
    FAMILIES,
    {
      title: "names and responses",
      names: `web.test WEB.test web.test. alias.test _under.test truncated.test forged.test empty.test unknown.test mapped.test
        listed.test LISTED.test. short hidden.onion 10.1 a..test -a.test 0.0.0.0`,
    },
    { title: "use-vc", names: "web.test", resolver: "61, options use-vc single-request" },
    { title: "no name server", names: "web.test short", resolver: "nameserver nothing" },
  ],
  [
    "two interfaces",
    "10.0.0.5",
    FAMILIES,
    { title: "after SERVFAIL and REFUSED", names: "web.test unknown.test", resolver: "54, 55, 53" },
    {
      title: "after silence and a closed port",
      names: "web.a.test",
      resolver: "56, 60, 53, options timeout:1 attempts:1",
    },
    { title: "after a referral, NXDOMAIN is final", names: "web.test", resolver: "57, 58, 53" },
  ],
  [
    "dual stack",
    "10.0.1.10",
    { ...FAMILIES, names: `${FAMILIES.names} second.test` },
    {
      title: "a link-local server",
      names: "web.test unknown.test",
      resolver: "nameserver fe80::10%ens5",
    },
    { title: "only three servers count", names: "web.test", resolver: "60, 57, 54, 53" },
    { title: "timeout", names: "web.test", resolver: "56, options timeout:1 attempts:1" },
  ],
  [
    "only IPv6",
    "10.9.9.9",
    FAMILIES,
    {
      title: "search",
      names: "web web. only broken web.test unknown",
      resolver: "53, domain c.test, search a.test. b.test",
    },
    {
      title: "ndots",
      names: "web.test web.a.test",
      resolver: "53, search a.test, options ndots:2",
    },
    { title: "domain", names: "web", resolver: "53, search a.test, domain b.test" },
  ],
  [
    "no IPv6",
    "192.168.1.10",
    FAMILIES,
    { title: "DNS before files", names: "listed.test short", nsswitch: "dns files" },
    { title: "only files", names: "listed.test web.test", nsswitch: "files" },
    {
      title: "other sources",
      names: "listed.test web.test",
      nsswitch: "files mdns4_minimal [NOTFOUND=return] resolve",
    },
  ],
  [
    "late address",
    "192.168.1.10",
    // If no address of a name has a route, Consul's error is about the one that it received first.
    { title: "without an address", names: "localhost v6.test no-route.test loopback.test" },
    { ...FAMILIES, title: "with the address", ip: LATE_ADDRESS },
    { title: "attempts", names: "web.test", resolver: "59, options attempts:3" },
    { title: "rotate", names: "mapped.test", resolver: "58, 53, options rotate" },
  ],
];

/** The ID has the position of the name, because an agent refuses IDs that differ only in case. */
const checkOf = (name: string, step: number, position: number) => ({
  CheckID: `${step}.${position} ${name}`,
  Name: name,
  ...(name.startsWith("udp:") ? { UDP: `${name.slice(4)}:9` } : { HTTP: `http://${name}/` }),
  Interval: "1s",
  // A server that answers only some lookups must not pass.
  SuccessBeforePassing: 2,
});

/** Returns the address that was reached, or the error without the URL and the local port. */
const resultOf = (output: string): string =>
  output
    .replace(/^HTTP GET .* Output: |^Get "[^"]*": /, "")
    .replace(/(:53: )read udp \S+ (?:read: )?/, "$1")
    .replace(/udp \S+->/, "udp ");

describe.for(COMPARED)("%s resolves names as recorded", (implementation) => {
  const tags = tagsOf(implementation);
  test.concurrent.for(HOSTS)("%s", { tags }, async ([name, address, ...steps], context) => {
    await using host = await Host.create(name);
    host.writeEtcFile("hosts", HOSTS_FILE);
    const servers = fileURLToPath(new URL("name-servers.mjs", import.meta.url));
    const linkLocal = name === "dual stack" ? ["fe80::10%ens5"] : [];
    await using _servers = host.start([process.execPath, servers, address, ...linkLocal]);
    await using agent = await startRecordedAgent(host, implementation, {
      flags: ["-bind=127.0.0.1"],
    });
    for (const [at, step] of steps.entries()) {
      const { resolver = "53", nsswitch = "files dns" } = step;
      const lines = resolver
        .split(", ")
        .map((line) => line.replace(/^\d+$/, "nameserver 127.0.0.$&"));
      // Without `search`, the domain of the test machine applies.
      host.writeEtcFile("resolv.conf", ["search invalid", ...lines, ""].join("\n"));
      host.writeEtcFile("nsswitch.conf", `hosts: ${nsswitch}\n`);
      if (step.resolver !== undefined || step.nsswitch !== undefined) await sleep(FILE_CACHE_MS);
      if (step.ip !== undefined) await host.ip(...step.ip);
      const Checks = step.names.split(/\s+/).map((one, position) => checkOf(one, at, position));
      const request = { method: "PUT", body: JSON.stringify({ Name: "names", Checks }) };
      const path = "/v1/agent/service/register?replace-existing-checks";
      context.expect(await http(agent.socket, path, request)).toMatchObject({ status: 200 });
      await expectRecorded(
        context,
        implementation,
        ["name-resolution.json", `${name}: ${step.title}`],
        async () => {
          const response = await http(agent.socket, "/v1/agent/checks");
          const checks = Object.values(
            response.json() as Record<string, { Name: string; Output: string }>,
          );
          return Object.fromEntries(checks.map(({ Name, Output }) => [Name, resultOf(Output)]));
        },
      );
    }
  });
});
