/**
 * `rollcall troubleshoot proxy`: examines whether an Envoy has everything that it needs to reach an
 * upstream.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  adminFlags,
  EnvoyAdmin,
  type Certificate,
  type Chain,
  type EnvoyConfig,
} from "./envoy-admin.ts";

interface Finding {
  readonly text: string;
  /** What to do about a problem; undefined if there is no problem. */
  readonly advice?: string;
}

const SEE_LOG = "Check the log on the agent that configures this proxy.";
const NOT_CONFIGURED =
  'Compare with "rollcall troubleshoot upstreams". A transparent proxy needs an intention that allows the upstream.';
const NOT_HEALTHY =
  "Check that the upstream and its proxy are registered and passing their checks.";

export const troubleshootProxy: Command = {
  name: "troubleshoot proxy",
  usage: `
Usage: rollcall troubleshoot proxy [options]

  Inspects the local Envoy proxy: its certificates, any rejected configuration,
  and the listener, routes, clusters and endpoints for one upstream. Use
  "rollcall troubleshoot upstreams" to list the upstreams. The exit code is 0
  even if problems are found.

      $ rollcall troubleshoot proxy -upstream-envoy-id=db
      $ rollcall troubleshoot proxy -upstream-ip=240.0.0.1`,
  flags: [
    ...adminFlags,
    flag(
      "text",
      "upstream-envoy-id",
      "ID of an explicit upstream. Environment: UPSTREAM_ENVOY_ID.",
    ),
    flag(
      "text",
      "upstream-ip",
      "Address of a transparent proxy's upstream. Environment: UPSTREAM_IP.",
    ),
  ],
  async run(context) {
    const { flags, platform, stdout } = context;
    const id = flags.text("upstream-envoy-id") || (platform.host.env("UPSTREAM_ENVOY_ID") ?? "");
    const ip = flags.text("upstream-ip") || (platform.host.env("UPSTREAM_IP") ?? "");
    if (id === "" && ip === "") {
      throw new Failure(
        '-upstream-envoy-id OR -upstream-ip is required.\n"rollcall troubleshoot upstreams" lists the upstreams.',
      );
    }

    using admin = new EnvoyAdmin(context);
    const read = <T>(name: string, reading: Promise<T>): Promise<T> =>
      prefixErrors(
        `Error running the tests: unable to get Envoy ${name}: cannot connect to Envoy`,
        reading,
      );
    const config = await read("config dump", admin.readConfig());
    const healthy = await read("clusters", admin.readHealthyClusters());
    const certificates = await read("certificates", admin.readCertificates());
    const rejectedCount = await read("stats", admin.sumCounters("update_rejected"));
    const failureCount = await read("stats", admin.sumCounters("upstream_cx_connect_fail"));

    const chain = config.chains.find(({ listener, addresses }) =>
      listener === "outbound_listener" ? addresses.includes(ip) : listener === id,
    );
    const findings = [
      ...withSummary(
        examineCertificates(certificates, platform.clock.wallMs()),
        "Certificates are valid",
      ),
      {
        text: `Envoy has ${rejectedCount} rejected configurations`,
        ...(rejectedCount > 0 && { advice: SEE_LOG }),
      },
      { text: `Envoy has detected ${failureCount} connection failure(s)` },
      ...withSummary(
        examineUpstream(id || ip, chain, config, healthy),
        "Upstream resources are valid",
      ),
    ];

    stdout("==> Validation\n");
    for (const { text, advice } of findings) {
      stdout(advice === undefined ? ` ✓ ${text}\n` : ` ! ${text}\n  -> ${advice}\n`);
    }
    if (findings.every(isFine)) {
      stdout("  If you are still experiencing issues, you can:\n");
      stdout('  -> Run "rollcall intention check" for this service and the upstream.\n');
    }
    return 0;
  },
};

const isFine = ({ advice }: Finding): boolean => advice === undefined;

const withSummary = (findings: readonly Finding[], text: string): readonly Finding[] =>
  findings.every(isFine) ? [...findings, { text }] : findings;

function examineCertificates(certificates: readonly Certificate[], nowMs: number): Finding[] {
  if (certificates.length === 0) return [{ text: "No certificates found", advice: SEE_LOG }];
  const expired = (name: string, all: Certificate["ca_cert"]): Finding[] =>
    (all ?? [])
      .filter(({ expiration_time }) => expiration_time.unixSeconds * 1000 < nowMs)
      .map(() => ({ text: `${name} is expired`, advice: SEE_LOG }));
  return certificates.flatMap(({ ca_cert, cert_chain }) => [
    ...expired("CA certificate", ca_cert),
    ...expired("Certificate chain", cert_chain),
  ]);
}

function examineUpstream(
  name: string,
  chain: Chain | undefined,
  { clusters }: EnvoyConfig,
  healthy: ReadonlySet<string>,
): Finding[] {
  const routeName = chain?.routeName ?? "";
  const report = (subject: string, isFound: boolean, advice = NOT_CONFIGURED): Finding => {
    const rest = `${subject.slice(1)} for upstream ${goQuote(routeName || name)}`;
    const first = subject.slice(0, 1);
    return isFound
      ? { text: `${first.toUpperCase()}${rest} found` }
      : { text: `No ${first}${rest}`, advice };
  };

  const examineCluster = (cluster: string): Finding[] => {
    const title = `cluster ${goQuote(cluster)}`;
    const targets = clusters.get(cluster);
    if (targets === undefined) return [report(title, false)];
    if (cluster.includes("passthrough~")) {
      const text = `Cluster ${goQuote(cluster)} is a passthrough cluster, skipping endpoint healthiness check`;
      return [report(title, true), { text }];
    }
    const isHealthy = [cluster, ...targets].some((one) => healthy.has(one));
    const endpoints = `healthy endpoints for ${targets.length > 0 ? "aggregate " : ""}${title}`;
    return [
      report(title, true),
      report(endpoints, isHealthy, NOT_HEALTHY),
      ...targets.map((target) => report(`cluster ${goQuote(target)}`, clusters.has(target))),
    ];
  };

  const used = chain?.clusters ?? [];
  return [
    report("listener", chain !== undefined),
    ...(routeName === "" ? [] : [report("route", chain?.clusters !== undefined)]),
    ...used.flatMap(examineCluster),
    ...(used.length > 0
      ? []
      : [{ text: "No clusters found on route or listener", advice: SEE_LOG }]),
  ];
}
