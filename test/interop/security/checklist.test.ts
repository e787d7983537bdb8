/**
 * Checks the files of `rollcall secure init` and the rendered Helm chart against each sentence of
 * the checklist in SECURITY.md. src/cli/secure/running-cluster.test.ts and
 * test/interop/platforms/kubernetes.test.ts run these files.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { readDirectory } from "../../../src/cli/secure/directory/index.ts";
import { tokensOf } from "../../../src/cli/secure/agent-tokens.ts";
import { initCluster } from "../../../src/cli/secure/testkit.ts";
import { loadConfigFiles, type RuntimeConfig } from "../../../src/config/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { runOrThrow } from "../cluster/previous-release.ts";

const pathOf = (path: string): string =>
  fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const read = (path: string): string => readFileSync(pathOf(path), "utf8");

interface Installation {
  readonly servers: readonly RuntimeConfig[];
  readonly clients: readonly RuntimeConfig[];
  /** The commands that create tokens, policies and auth methods. */
  readonly script: string;
  /** The objects of the chart; none for `secure init`. */
  readonly objects: readonly KubernetesObject[];
}
interface KubernetesObject {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly stringData?: Readonly<Record<string, string>>;
  readonly spec: {
    readonly type?: string;
    readonly podSelector?: object;
    readonly ingress?: readonly object[];
    readonly egress?: readonly object[];
    readonly template?: {
      readonly spec: {
        readonly containers: readonly [{ args: string[]; env: { name: string; value?: string }[] }];
      };
    };
  };
}

type Check = (installation: Installation) => void;
/**
 * A text is the reason why the files cannot meet the sentence. The guides list these points for the
 * operator.
 */
type Verdict = Check | string;

const eachAgent =
  (check: (config: RuntimeConfig) => void): Check =>
  ({ servers, clients }) =>
    [...servers, ...clients].forEach((config) => check(config));
const hasSettings = (settings: object): Check =>
  eachAgent((config) => expect(config).toMatchObject(settings));
const ofKind = ({ objects }: Installation, ...kinds: readonly string[]) =>
  objects.filter(({ kind }) => kinds.includes(kind));

const DNS_RULES = ["node", "service", "query"].map(
  (kind) => `${kind}_prefix "" { policy = "read" }`,
);
/** The only policy is that of DNS. All other tokens have only a node identity. */
const grantsOnlyReadsAndNodes: Check = ({ script }) => {
  expect(script.match(/-rules=.*/g)).toEqual([`-rules='${DNS_RULES.join(" ")}'`]);
  expect(script.match(/-(policy|role|service|templated)-\w+=/g)).toEqual(["-policy-name="]);
  expect(script).not.toMatch(/token update|"write"/);
};
const hasNoRemoteScripts = hasSettings({
  enableRemoteScriptChecks: false,
  disableRemoteExec: true,
});
const UNIT = read("packaging/rollcall.service");
const RELEASE = { "app.kubernetes.io/name": "rollcall", "app.kubernetes.io/instance": "r" };

/** By the start of each sentence. One verdict applies to both installations. */
const CHECKLIST: Readonly<Record<string, Verdict | Record<"init" | "chart", Verdict>>> = {
  "1. Set `encrypt`": eachAgent(({ gossip }) => {
    expect(gossip.encrypt).toHaveLength(44);
    expect(gossip).toMatchObject({ verifyIncoming: true });
  }),
  "2. Enable [TLS]": hasSettings({
    tls: {
      rpc: { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true },
    },
  }),
  "3. Enable [ACLs]": hasSettings({ acl: { enabled: true, defaultPolicy: "deny" } }),
  "3. Give the anonymous and default tokens minimal": grantsOnlyReadsAndNodes,
  "4. Allow only your agents": {
    init: "the firewall is not part of an agent's configuration",
    chart: (chart) => {
      const ports = [8503, 8501, 8600].map((port) => ({ port }));
      const ingress = [
        { from: [{ podSelector: { matchLabels: RELEASE } }] },
        { ports: expect.arrayContaining(ports) as unknown },
      ];
      const policies = ofKind(chart, "NetworkPolicy").map(({ spec }) => spec);
      expect(policies).toEqual(
        ["client", "server"].map((role) => ({
          podSelector: { matchLabels: { ...RELEASE, "app.kubernetes.io/component": role } },
          policyTypes: ["Ingress"],
          ingress,
        })),
      );
      expect(JSON.stringify(policies)).not.toMatch(/830[0-2]|endPort/);
    },
  },
  "4. Keep `client_addr`": {
    init: hasSettings({ httpAddrs: ["127.0.0.1"], dnsAddrs: ["127.0.0.1"] }),
    // Other pods must reach the agents. No Service is reachable from outside of the cluster.
    chart: (chart) => {
      hasSettings({ ports: { http: -1 } })(chart);
      expect(new Set(ofKind(chart, "Service").map(({ spec }) => spec.type))).toEqual(
        new Set([undefined]),
      );
    },
  },
  "5. Give `write` on `acl`": (installation) => {
    grantsOnlyReadsAndNodes(installation);
    for (const { acl } of installation.clients) expect(acl.tokens.initialManagement).toBe("");
  },
  "5. Grant `service:write` and `node:write` for exact names": grantsOnlyReadsAndNodes,
  "5. Give each agent a token for its own node": {
    init: ({ servers, clients, script }) => {
      expect(script.match(/-node-identity=.*/g)).toEqual(
        servers.map(
          ({ nodeName, acl }) => `-node-identity=${nodeName}:dc1 -secret=${acl.tokens.agent}`,
        ),
      );
      expect(new Set(servers.map(({ acl }) => acl.tokens.agent)).size).toBe(3);
      for (const { acl } of clients) expect(acl.tokens.agent).toBe("");
    },
    chart: ({ clients, script }) => {
      expect([...script.matchAll(/server_token (\S+)\)".*-node-identity=\1:dc1$/gm)]).toHaveLength(
        3,
      );
      expect(script).toContain("-bind-type=node -bind-name='${node.name}'");
      for (const { acl } of clients) expect(acl.tokens.agent).toBe("");
    },
  },
  "6. Keep `enable_script_checks` off": hasNoRemoteScripts,
  "6. Prefer `enable_local_script_checks`": hasNoRemoteScripts,
  "6. Scripts inherit": hasSettings({ enableLocalScriptChecks: false }),
  "7. Block agents":
    "the addresses depend on the cloud, and backups to S3 can need its metadata service",
  "7. On servers, list": ({ servers }) => {
    for (const { externalCheckTargets } of servers) expect(externalCheckTargets).toEqual([]);
  },
  "8. Run the agent as a dedicated user": {
    init: () => expect(UNIT).toContain("\nUser=rollcall\n"),
    chart: (chart) => {
      const pod = { spec: { template: { spec: { securityContext: { runAsNonRoot: true } } } } };
      expect(ofKind(chart, "StatefulSet", "DaemonSet", "Deployment")).toMatchObject([
        pod,
        pod,
        pod,
      ]);
    },
  },
  "8. Raise the open file limit": {
    init: () => expect(UNIT).toContain("\nLimitNOFILE=65536\n"),
    chart: "the container runtime sets it",
  },
  "9. Keep secrets out of names": hasSettings({ services: [], checks: [], nodeMeta: {} }),
  "9. Treat session and prepared query IDs": "it concerns the programs that use the cluster",
  "10. Set `MaxTokenTTL`": (installation) => {
    const methods = installation.script.match(/auth-method (create|\$action) .*/g) ?? [];
    expect(methods).toHaveLength(ofKind(installation, "DaemonSet").length);
    for (const method of methods) expect(method).toContain("-max-token-ttl=24h");
    eachAgent(({ autoConfig }) => expect(autoConfig.authorization).toBeUndefined())(installation);
  },
  // The files provide the metrics and the rules. The operator runs Prometheus.
  "11. [Alert]": (installation) => {
    hasSettings({ telemetry: { prometheusRetentionMs: 60_000, disableHostname: true } })(
      installation,
    );
    const alerts = read("packaging/monitoring/prometheus-alerts.yml");
    expect(alerts).toMatch(/RollcallLimitExceeded/);
    expect(alerts).toMatch(/RollcallStorageNearlyFull/);
  },
  "11. Keep [backups]": ({ servers }) => {
    for (const { backup, dataDir } of servers) expect(backup.path).toBe(`${dataDir}/backups`);
  },
  "12. Servers keep replaced and deleted values": ({ servers }) => {
    for (const { history } of servers) expect(history.retentionMs).toBe(7 * 24 * 3_600_000);
  },
  // Only the operator knows the prefixes of other secrets.
  "12. [Exclude secrets": ({ servers }) => {
    for (const { history } of servers) expect(history.excludePrefixes).toEqual(["vault/"]);
  },
};

const verdictsOf = (name: "init" | "chart") =>
  Object.entries(CHECKLIST).map(
    ([sentence, verdict]) =>
      [sentence, typeof verdict === "object" ? verdict[name] : verdict] as const,
  );

test("each sentence of the checklist has a check, or a reason", () => {
  const [, section = ""] =
    /^## Checklist for operators\n(.*?)^## /ms.exec(read("SECURITY.md")) ?? [];
  const sentences = section
    .trim()
    .split(/\n(?=\d)/)
    .flatMap((point) => {
      const [number, ...rest] = point.split(/(?<=\.)\s+/);
      return rest.map((sentence) => `${number} ${sentence}`);
    });
  const starts = Object.keys(CHECKLIST);
  expect(sentences.map((text) => starts.find((start) => text.startsWith(start)) ?? text)).toEqual(
    starts,
  );
});

/** Describes the tokens of `secure create-tokens` with the flags that the chart's script uses. */
async function describeTokens(disk: Parameters<typeof readDirectory>[0]): Promise<string> {
  const tokens = (await readDirectory(disk, "secure")).directories.flatMap(tokensOf);
  const lines = tokens.flatMap(({ token, policy }) => [
    ...(policy ? [`-policy-name=${policy.Name} -rules='${policy.Rules}'`] : []),
    ...(token.NodeIdentities ?? []).map(
      ({ NodeName, Datacenter }) =>
        `-node-identity=${NodeName}:${Datacenter} -secret=${token.SecretID}`,
    ),
  ]);
  return [...new Set(lines)].join("\n");
}

async function runSecureInit(): Promise<Installation> {
  const { platform } = await initCluster("10.0.0.1", "10.0.0.2", "10.0.0.3");
  platform.network.addInterface({ name: "eth0", address: "10.0.0.5", internal: false });
  const load = async (name: string) =>
    (await loadConfigFiles([`secure/${name}`], { platform })).config;
  return {
    servers: [await load("server-1"), await load("server-2"), await load("server-3")],
    clients: [await load("client")],
    script: await describeTokens(platform.disk),
    objects: [],
  };
}

async function renderChart(...flags: readonly string[]): Promise<Installation> {
  const command = ["helm", "template", "r", pathOf("packaging/helm"), "--kube-version=1.30.0"];
  const text = await runOrThrow([
    ...command,
    "--set=clients.enabled=true,clients.dataHostPath=none,existingSecret=s",
    ...flags,
  ]);
  const objects = parseAllDocuments(text).map((document) => document.toJS() as KubernetesObject);
  const containerOf = (wanted: string) =>
    objects.find(({ kind }) => kind === wanted)?.spec.template?.spec.containers[0];
  const variables: Readonly<Record<string, string>> = {
    POD_IP: "10.0.0.1",
    GOSSIP_KEY: Buffer.alloc(32).toString("base64"),
  };
  const load = async (kind: string, role: string): Promise<RuntimeConfig> => {
    const secret = objects.find(({ metadata }) => metadata.name === `r-${role}-config`);
    const { value = secret?.stringData?.["agent.json"] ?? "" } =
      containerOf(kind)?.env.find(({ name }) => name === "AGENT_CONFIG") ?? {};
    const config = value.replaceAll(/\$\((\w+)\)/g, (_, name: string) => variables[name] ?? name);
    const platform = simPlatform({ seed: 1 });
    await platform.disk.replace("a.json", Buffer.from(config));
    await platform.disk.replace("b.hcl", Buffer.from('data_dir = "/consul/data"'));
    return (await loadConfigFiles(["a.json", "b.hcl"], { platform })).config;
  };
  return {
    servers: [await load("StatefulSet", "server")],
    clients: [await load("DaemonSet", "client")],
    script: containerOf("Deployment")?.args.at(-1) ?? "",
    objects,
  };
}

for (const [name, create, guide, tags] of [
  ["init", runSecureInit, "docs/get-started/secure-cluster.md", []],
  ["chart", renderChart, "docs/deploy/kubernetes.md", ["helm"]],
] as const) {
  describe(name === "init" ? "secure init" : "the Helm chart", { tags: [...tags] }, () => {
    let installation: Installation;
    beforeAll(async () => {
      installation = await create();
    });

    for (const [sentence, verdict] of verdictsOf(name)) {
      if (typeof verdict !== "string") test(`meets ${sentence}`, () => verdict(installation));
    }

    test("its guide names each point that remains for the operator", () => {
      const [remaining = ""] = /remain for you:.*?\n\n/s.exec(read(guide)) ?? [];
      const open = verdictsOf(name).filter(([, verdict]) => typeof verdict === "string");
      expect(remaining.match(/\d+/g)).toEqual(
        expect.arrayContaining(open.map(([sentence]) => sentence.split(".")[0])),
      );
    });

    test("client agents answer DNS without servers", () => {
      const cached = { dns: { useCache: true }, cache: { persistMs: 24 * 3_600_000 } };
      expect(installation.clients).toMatchObject([cached]);
    });

    test("each agent has a recovery token and an audit log", () => {
      hasSettings({ audit: { enabled: true } })(installation);
      // `secure add-client` writes that of a client.
      const agents = [...installation.servers, ...(name === "chart" ? installation.clients : [])];
      for (const { acl } of agents) expect(acl.tokens.agentRecovery).not.toBe("");
    });
  });
}

test(
  "the values of the chart block addresses, and select a bucket",
  { tags: ["helm"] },
  async () => {
    const chart = await renderChart(
      "--set=networkPolicy.blockedRanges={169.254.169.254/32},servers.config.backup.s3=s3://b",
      "--set=servers.config.backup.public_keys={age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p}",
    );
    const ipBlock = { cidr: "0.0.0.0/0", except: ["169.254.169.254/32"] };
    const spec = {
      policyTypes: ["Ingress", "Egress"],
      egress: [{ to: [{ namespaceSelector: {} }, { ipBlock }] }],
    };
    expect(ofKind(chart, "NetworkPolicy")).toMatchObject([{ spec }, { spec }]);
    expect(chart.servers).toMatchObject([{ backup: { path: "", s3: "s3://b" } }]);
  },
);
