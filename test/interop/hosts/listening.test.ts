/**
 * Compares with Consul at which addresses each port answers, from which address DNS replies, and
 * who may write.
 *
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { constants } from "node:os";
import { fileURLToPath } from "node:url";
import { describe, test } from "vitest";
import { tagsOf } from "../harness/index.ts";
import { Host, LATE_ADDRESS, type HostName } from "./host.ts";
import { COMPARED, expectRecorded, startRecordedAgent } from "./recorded-agent.ts";

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const SETTINGS = `-hcl=ports { https = 8501, grpc_tls = 8503 }
  tls { defaults { cert_file = "${pathOf("../../../src/tls/testdata/server.pem")}", key_file = "${pathOf("../../../src/tls/testdata/server.key")}" } }
  http_config { allow_write_http_from = ["127.0.0.0/8", "10.0.0.0/8", "2a01:4f8::/64"] }`;

const [SOCKET, PRCTL] = process.arch === "x64" ? [41, 157] : [198, 167];
/**
 * Runs a program for which `socket(AF_INET6, …)` fails: with EAFNOSUPPORT after booting with
 * `ipv6.disable=1`, with EACCES under AppArmor. The filter of seccomp(2) loads the number of the
 * call, compares it, and does the same with the first argument.
 */
const withoutIpv6Sockets = (errno: number): readonly string[] => [
  "perl",
  "-e",
  `$filter = pack "(SCCL)*", 32,0,0,0, 21,0,3,${SOCKET}, 32,0,0,16, 21,0,1,10, 6,0,0,${0x50000 + errno}, 6,0,0,0x7fff0000;
   $program = pack "S x6 P", 6, $filter;
   syscall(${PRCTL}, 22, 2, $program) == 0 or die "seccomp: $!"; exec @ARGV`,
];

interface Scenario {
  readonly host: HostName;
  readonly advertise: string;
  /** Default for both: 0.0.0.0. */
  readonly bind?: string;
  readonly client?: string;
  readonly wrapper?: readonly string[];
  /** Commands of `ip` that run after the start. */
  readonly later?: readonly string[];
  /** Beside the advertised address and the loopback addresses. */
  readonly probed?: readonly string[];
}

const DUAL = ["10.0.1.10", "2a01:4f8::10", "fd00::10", "fe80::10%ens5"];
const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "Docker's bridge without a carrier": {
    host: "docker",
    advertise: "192.168.1.10",
    probed: ["172.17.0.1"],
  },
  "two interfaces": {
    host: "two interfaces",
    advertise: "10.0.0.5",
    probed: ["10.200.1.7", "10.200.1.8", "93.184.216.34"],
  },
  "dual stack": { host: "dual stack", advertise: "10.0.1.10", probed: DUAL },
  "dual stack, bound to ::, with bindv6only": {
    host: "dual stack",
    advertise: "2a01:4f8::10",
    bind: "::",
    client: "::",
    wrapper: ["sh", "-ec", 'echo 1 > /proc/sys/net/ipv6/bindv6only; exec "$@"', "sh"],
    probed: DUAL,
  },
  "dual stack, bound to single addresses": {
    host: "dual stack",
    advertise: "fd00::10",
    bind: "fd00::10",
    client: "10.0.1.10 ::1",
    probed: DUAL,
  },
  "only IPv6": { host: "only IPv6", advertise: "2a01:4f8::10" },
  "no IPv6": { host: "no IPv6", advertise: "192.168.1.10" },
  "a kernel without IPv6": {
    host: "no IPv6",
    advertise: "192.168.1.10",
    wrapper: withoutIpv6Sockets(constants.errno.EAFNOSUPPORT),
  },
  "a policy that denies IPv6": {
    host: "no IPv6",
    advertise: "192.168.1.10",
    wrapper: withoutIpv6Sockets(constants.errno.EACCES),
  },
  "addresses that appear later": {
    host: "late address",
    advertise: "192.168.1.10",
    later: [
      ...LATE_ADDRESS,
      "addr add 192.168.1.53/24 dev eth0",
      "addr add 169.254.1.1/32 dev lo",
      "addr add fd00::53/64 dev eth0 nodad",
    ],
    probed: ["192.168.1.53", "169.254.1.1", "fd00::53"],
  },
};

describe.for(COMPARED)("%s answers at the recorded addresses", (implementation) => {
  const tags = [...tagsOf(implementation), "perl"];
  test.concurrent.for(Object.entries(SCENARIOS))(
    "%s",
    { tags },
    async ([title, scenario], context) => {
      const {
        advertise,
        bind = "0.0.0.0",
        client = "0.0.0.0",
        wrapper = [],
        later,
        probed = [],
      } = scenario;
      await using host = await Host.create(scenario.host);
      const flags = [`-bind=${bind}`, `-advertise=${advertise}`, SETTINGS];
      await using _agent = await startRecordedAgent(host, implementation, {
        flags,
        client,
        wrapper,
      });
      if (later !== undefined) await host.ip(...later);
      const loopback = scenario.host === "no IPv6" ? ["127.0.0.1"] : ["127.0.0.1", "::1"];
      const addresses = new Set([...loopback, advertise, ...probed]);
      await expectRecorded(context, implementation, ["listening.json", title], async () => {
        const { stdout } = await host.run([
          process.execPath,
          pathOf("probe-ports.mjs"),
          ...addresses,
        ]);
        return JSON.parse(stdout) as unknown;
      });
    },
  );
});
