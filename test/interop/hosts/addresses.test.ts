/**
 * Compares address templates and advertised addresses with Consul 1.16.4, on each host. With
 * `RECORD=1` the test writes the results of Consul to its recordings.
 *
 * For Rollcall, a process on the host reports its interfaces, and the test loads the configuration
 * with them.
 *
 * @module-tag root-namespaces
 * @module-tag executable-node
 * @module-tag curl
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { expandAddressTemplate } from "../../../src/config/address-template/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { messageOf } from "../../../src/errors/index.ts";
import type { Network, NetworkInterface } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { AGENT_NODE, createDirectory, eventually, PROGRAMS, ROLLCALL } from "../harness/index.ts";
import { generateTemplates, TEMPLATES_OF_NAMES, WRITTEN_TEMPLATES } from "./generate-templates.ts";
import { createLink, Host, HOST_NAMES, LATE_ADDRESS, type HostName } from "./host.ts";

const CONSUL = PROGRAMS["consul-1.16"];
const TEMPLATES = [...WRITTEN_TEMPLATES, ...generateTemplates("hosts", 200)];

/** A host after commands of `ip`. */
type State = Readonly<{ name: string; host: HostName; commands: readonly string[] }>;
const STATES: readonly State[] = [
  ...HOST_NAMES.map((host) => ({ name: host, host, commands: [] })),
  { name: "docker with a container", host: "docker", commands: ["link set p-docker0 up"] },
  { name: "late address after DHCP", host: "late address", commands: LATE_ADDRESS },
];

/** One address in each special network, and each kind of interface. */
const UNUSUAL: State = {
  name: "unusual addresses",
  host: "dual stack",
  commands: [
    ...createLink(
      "br0",
      ...`0.1.2.3/24 100.64.0.1/16 169.254.1.1/32 172.31.0.0/31 192.0.0.1/30 192.0.0.65/26 192.0.2.2/24 192.88.99.1/24
      192.168.0.1/15 198.18.0.1/16 198.51.100.1/24 203.0.113.5/24 240.0.0.1/8 224.0.0.5/32 ::2/128 64:ff9b::1/120 100::1/64
      2001::1/48 2001:10::1/64 2001:200::1/64 2001:db8::1/64 2001:4860::1/64 2002:c058:6301::1/124 fec0::1/64`.split(
        /\s+/,
      ),
    ),
    "tuntap add tun0 mode tun",
    "addr add 10.8.0.2 peer 10.8.0.1/32 dev tun0",
    "link set tun0 up",
    "addr add 10.0.1.11/20 dev ens5 label ens5:vip",
    "addr add 10.0.1.12/20 dev ens5",
  ],
};

/** Flags of agents. Each is added to `-data-dir`. */
const AGENTS = [
  [],
  ["-bind=::"],
  ["-bind=[::]", "-advertise={{ GetPublicIP }}"],
  ["-bind={{ GetPrivateIP }}"],
  ["-advertise={{ GetPrivateIP }}", "-advertise-wan={{ GetPublicIP }}"],
  ["-advertise={{ GetPrivateIPs }}"],
  ['-bind={{ GetPrivateInterfaces | sort "default" | attr "address" }}'],
  ['-bind={{ GetInterfaceIP "^(ens5|eth0)" }}', '-client=127.0.0.1 {{ GetInterfaceIP "docker0" }}'],
  [
    "-bind=127.0.0.1",
    '-advertise={{ GetInterfaceIP "eth1" }}',
    "-serf-lan-bind={{ GetPrivateIP }}",
  ],
  ["-advertise=2A01:4F8:0::10", '-hcl=advertise_addr_ipv4 = "{{ GetPrivateIP }}"'],
  ["-bind=127.0.0.1", '-hcl=addresses { dns = "{{ GetInterfaceIP `ens5` }}" }'],
].map((flags) => JSON.stringify(flags));

async function createHost({ host: name, commands }: State): Promise<Host> {
  const host = await Host.create(name);
  await host.ip(...commands);
  return host;
}

/** Results by template, or by the flags of an agent. */
type Results = Record<string, string>;

const recordingOf = ({ name }: State): URL =>
  new URL(`testdata/addresses-${name.replaceAll(" ", "-")}.json`, import.meta.url);
const readRecording = (state: State): Results =>
  JSON.parse(readFileSync(recordingOf(state), "utf8")) as Results;

const templatesOf = (state: State): string[] =>
  state === UNUSUAL ? TEMPLATES_OF_NAMES : TEMPLATES;
const agentsOf = (state: State): string[] => (state === UNUSUAL ? [] : AGENTS);

/** The two programs describe the faults of a template in their own words. */
const classifyError = (text: string): string =>
  text.includes("unable to parse template") ? "error: syntax" : "error: execution";

/** Returns the first error of a configuration, without the cause that Rollcall adds. */
const summarizeError = (text: string): string =>
  `error: ${/\* (.*)/.exec(text)?.[1] ?? /(?:==> )?(.*)/.exec(text)?.[1]}`.replace(
    /(cannot be empty): .*/,
    "$1",
  );

interface ConsulConfig {
  readonly AutoConfig: { readonly ServerAddresses: readonly string[] };
  readonly BindAddr: string;
  readonly SerfBindAddrLAN: string;
  readonly TaggedAddresses: Readonly<Record<string, string>>;
  readonly DNSAddrs: readonly string[];
}

/** Starts an agent, and returns its configuration, or its output if it exits. */
async function startConsul(host: Host, flags: readonly string[]): Promise<ConsulConfig | string> {
  const own = [`-data-dir=${createDirectory()}`, "-node=n", "-hcl=disable_update_check = true"];
  await using agent = host.start([CONSUL, "agent", ...own, ...flags]);
  const { stdout } = await eventually(
    "Consul responds or exits",
    () => host.run(["curl", "--silent", "--fail", "127.0.0.1:8500/v1/agent/self"]),
    ({ code }) => code === 0 || (!agent.isRunning && agent.output.includes("==> ")),
  );
  if (stdout === "") return agent.output;
  return (JSON.parse(stdout) as { DebugConfig: ConsulConfig }).DebugConfig;
}

/**
 * Needs two runs of Consul: one reports all invalid templates, and an agent shows the results of
 * the others in an unused list.
 */
async function expandWithConsul(host: Host, templates: readonly string[]): Promise<Results> {
  const file = join(createDirectory(), "templates.json");
  const write = (list: readonly string[]): void =>
    writeFileSync(file, JSON.stringify({ auto_config: { server_addresses: list } }));
  const flags = ["-bind=127.0.0.1", `-config-file=${file}`];
  write([...templates, "{{ always invalid }}"]);
  const errors = new Map<string, string>();
  const { stdout, stderr } = await host.run([CONSUL, "agent", "-dev", ...flags]);
  for (const [line, quoted = ""] of (stdout + stderr).matchAll(
    /error parsing (".*?"): unable.*/g,
  )) {
    errors.set(JSON.parse(quoted) as string, classifyError(line));
  }

  const valid = templates.filter((template) => !errors.has(template));
  write(valid.flatMap((template) => [template, "#"]));
  const config = await startConsul(host, flags);
  if (typeof config === "string") throw new Error(config);
  const outputs = config.AutoConfig.ServerAddresses.join(" ").split("#");
  const results = new Map([...errors, ...valid.map((one, i) => [one, outputs[i]] as const)]);
  return Object.fromEntries(templates.map((one) => [one, results.get(one)?.trim() ?? "missing"]));
}

function describeAddresses(
  bind: string,
  gossip: string,
  dns: readonly string[],
  tagged: Readonly<Record<string, string>>,
): string {
  const advertised = Object.entries(tagged).map(([name, address]) => `${name}=${address}`);
  return `bind=${bind} gossip=${gossip} dns=${dns.join(",")} ${advertised.toSorted().join(" ")}`;
}

async function loadWithConsul(host: Host, flags: string): Promise<string> {
  const config = await startConsul(host, JSON.parse(flags) as string[]);
  if (typeof config === "string") return summarizeError(config);
  const hostOf = (url: string): string => url.replaceAll(/^\w+:\/\/\[?|\]?:\d+$/g, "");
  const dns = config.DNSAddrs.filter((url) => url.startsWith("tcp:")).map(hostOf);
  const { BindAddr, SerfBindAddrLAN, TaggedAddresses } = config;
  return describeAddresses(BindAddr, hostOf(SerfBindAddrLAN), dns, TaggedAddresses);
}

type HostNetwork = Pick<Network, "interfaces" | "defaultInterface">;

async function readNetwork(host: Host): Promise<HostNetwork> {
  const script = `
    import * as host from "${new URL("../../../src/platform/node/interfaces.ts", import.meta.url).href}";
    console.log(JSON.stringify([host.listInterfaces(), host.findDefaultInterface()]));`;
  const { code, stdout, stderr } = await host.run([AGENT_NODE, "--input-type=module"], script);
  if (code !== 0) throw new Error(stderr);
  const [interfaces, name] = JSON.parse(stdout) as [NetworkInterface[], string | null];
  return { interfaces: () => interfaces, defaultInterface: () => name ?? undefined };
}

function expandWithRollcall(network: HostNetwork, templates: readonly string[]): Results {
  const expand = (template: string): string => {
    try {
      return expandAddressTemplate(template, network).text.trim().replaceAll(/\s+/g, " ");
    } catch (error) {
      expect(error).toMatchObject({ code: "config/invalid" });
      return classifyError(messageOf(error));
    }
  };
  return Object.fromEntries(templates.map((template) => [template, expand(template)]));
}

async function loadWithRollcall(network: HostNetwork, flags: string): Promise<string> {
  const platform = simPlatform({ seed: "hosts", hostname: "n" });
  Object.assign(platform.network, network);
  const argv = ["-data-dir=/d", ...(JSON.parse(flags) as string[])];
  try {
    const { config } = await loadConfig({ argv, platform });
    const { bindAddr, gossip, dnsAddrs, taggedAddresses } = config;
    return describeAddresses(bindAddr, gossip.lan.bindAddr, dnsAddrs, taggedAddresses);
  } catch (error) {
    return summarizeError(messageOf(error));
  }
}

describe.each([...STATES, UNUSUAL])("$name", { tags: "nightly" }, (state) => {
  test("Consul selects the recorded addresses", { tags: "consul-1_16" }, async () => {
    await using host = await createHost(state);
    const results = await expandWithConsul(host, templatesOf(state));
    for (const flags of agentsOf(state)) results[flags] = await loadWithConsul(host, flags);
    if (process.env["RECORD"] === "1") {
      writeFileSync(recordingOf(state), `${JSON.stringify(results, undefined, 1)}\n`);
    }
    expect(results).toEqual(readRecording(state));
  });

  test("Rollcall selects the recorded addresses", async () => {
    await using host = await createHost(state);
    const network = await readNetwork(host);
    const results = expandWithRollcall(network, templatesOf(state));
    for (const flags of agentsOf(state)) results[flags] = await loadWithRollcall(network, flags);
    expect(results).toEqual(readRecording(state));
  });

  if (state === UNUSUAL) return;
  test("both expand 2,000 more templates alike", { tags: "consul-1_16" }, async () => {
    await using host = await createHost(state);
    const network = await readNetwork(host);
    // Consul runs `ip` for each comparison by the default route, so many templates delay its start
    // by minutes.
    for (let batch = 0; batch < 10; batch++) {
      const seed = `${process.env["SEED"] ?? 1} ${state.name} ${batch}`;
      const templates = generateTemplates(seed, 200);
      const expected = await expandWithConsul(host, templates);
      expect(expandWithRollcall(network, templates)).toEqual(expected);
    }
  });
});

describe("without the program ip", () => {
  const HIDE_IP = ["sh", "-c", 'mount --bind /dev/null "$(command -v ip)"'];

  test("finds the default route, and a bridge without a carrier", async () => {
    await using host = await Host.create("docker");
    await host.ip("addr add fe80::1/64 dev docker0", "addr add fd00:d::1/80 dev docker0");
    const exact = await readNetwork(host);
    expect((await host.run(HIDE_IP)).code).toBe(0);
    const deduced = await readNetwork(host);
    expect(deduced.interfaces().filter(({ name }) => name === "docker0")).toHaveLength(3);
    expect(deduced.interfaces()).toEqual(exact.interfaces());
    expect(deduced.defaultInterface()).toBe("eth0");
  });

  test("replaces labels, and omits the IPv4 address of an interface that is down", async () => {
    await using host = await Host.create("two interfaces");
    const exact = await readNetwork(host);
    expect((await host.run(HIDE_IP)).code).toBe(0);
    const deduced = await readNetwork(host);
    expect(deduced.interfaces()).toEqual(exact.interfaces().filter(({ name }) => name !== "eth2"));
  });
});

test("ignores a /sys that shows another namespace", async () => {
  await using host = await Host.create("docker");
  const template = "{{ range . }}{{ .Index }} {{ .Name }} {{ .SockAddr }} {{ .Flags }} {{ end }}";
  const exact = expandAddressTemplate(template, await readNetwork(host));
  expect((await host.run(["umount", "/sys"])).code).toBe(0);
  expect(expandAddressTemplate(template, await readNetwork(host))).toEqual(exact);
});

test("an agent advertises the address of the default route, and listens on a bridge without a carrier", async () => {
  await using host = await Host.create("docker");
  await using agent = host.start([
    ROLLCALL,
    "agent",
    "-dev",
    '-bind={{ GetInterfaceIP "^(ens5|eth0)" }}',
    "-advertise={{ GetPrivateIP }}",
    '-client=127.0.0.1 {{ GetInterfaceIP "docker0" }} {{ GetInterfaceIP "wg0" }}',
  ]);
  const leader = await eventually(
    "the agent is the leader",
    () => host.run(["curl", "--silent", "172.17.0.1:8500/v1/status/leader"]),
    ({ stdout }) => stdout.includes(":8300"),
  );
  expect(JSON.parse(leader.stdout)).toBe("192.168.1.10:8300");
  await expect
    .poll(() => agent.output)
    .toMatch(/\[WARN\].* client_addr: \{\{ GetInterfaceIP "wg0" \}\} found no address/);
});
