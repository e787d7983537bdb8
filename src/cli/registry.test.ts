import { assert, describe, expect, test } from "vitest";
import { clientFlags, serverFlags } from "./client-flags.ts";
import { parseCommandFlags } from "./flags.ts";
import { COMMANDS, GROUPS, UNSUPPORTED_COMMANDS } from "./registry.ts";
import { runScripted } from "./testkit.ts";

const client = clientFlags.map(({ name }) => name).join(" ");
const server = serverFlags.map(({ name }) => name).join(" ");

const aclRequest = `${client} ${server} namespace partition`;
const aclRecord = `${aclRequest} format meta`;
const aclTemplates =
  "append-templated-policy append-templated-policy-file replace-templated-policy replace-templated-policy-file";
const aclLinks =
  "node-identity policy-id policy-name service-identity templated-policy templated-policy-file var";

/** The flags that Consul 1.8.7 lists in the help of each command, and those of later versions. */
const FLAGS: Readonly<Record<string, string>> = {
  "acl auth-method create": `${aclRecord} config description display-name kubernetes-ca-cert kubernetes-host kubernetes-service-account-jwt max-token-ttl name token-locality type`,
  "acl auth-method delete": `${aclRequest} name yes`,
  "acl auth-method list": aclRecord,
  "acl auth-method read": `${aclRecord} name`,
  "acl auth-method update": `${aclRecord} config description display-name kubernetes-ca-cert kubernetes-host kubernetes-service-account-jwt max-token-ttl name no-merge token-locality`,
  "acl binding-rule create": `${aclRecord} bind-name bind-type bind-vars description method selector`,
  "acl binding-rule delete": `${aclRequest} id yes`,
  "acl binding-rule list": `${aclRecord} method`,
  "acl binding-rule read": `${aclRecord} id`,
  "acl binding-rule update": `${aclRecord} bind-name bind-type bind-vars description id no-merge selector`,
  "acl bootstrap": `${client} ${server} format`,
  "acl explain": `${client} ${server} accessor who`,
  "acl policy create": `${aclRecord} description name rules valid-datacenter`,
  "acl policy delete": `${aclRequest} id name yes`,
  "acl policy list": aclRecord,
  "acl policy read": `${aclRecord} id name`,
  "acl policy update": `${aclRecord} description id name no-merge rules valid-datacenter`,
  "acl record": `${client} ${server} accessor duration prefix-depth`,
  "acl role create": `${aclRecord} ${aclLinks} description name`,
  "acl role delete": `${aclRequest} id name yes`,
  "acl role list": aclRecord,
  "acl role read": `${aclRecord} id name`,
  "acl role update": `${aclRecord} ${aclLinks} ${aclTemplates} description id name no-merge`,
  "acl set-agent-token": `${client} ${server}`,
  "acl templated-policy list": `${aclRequest} format`,
  "acl templated-policy preview": `${aclRequest} file format name var`,
  "acl templated-policy read": `${aclRequest} format meta name`,
  "acl token clone": `${aclRecord} accessor-id description id`,
  "acl token create": `${aclRecord} ${aclLinks} accessor description expires-ttl local role-id role-name secret`,
  "acl token delete": `${aclRequest} accessor-id id yes`,
  "acl token list": `${aclRecord} last-use`,
  "acl token read": `${aclRecord} accessor-id expanded id self`,
  "acl token update": `${aclRecord} ${aclLinks} ${aclTemplates} accessor-id append-node-identity append-policy-id append-policy-name append-role-id append-role-name append-service-identity description id merge-node-identities merge-policies merge-roles merge-service-identities remove-node-identities remove-service-identities role-id role-name`,
  "catalog datacenters": `${client} ${server}`,
  "catalog nodes": `${client} ${server} detailed filter near node-meta service partition`,
  "catalog services": `${client} ${server} namespace partition node node-meta tags`,
  "config delete": `${client} ${server} filename kind name namespace partition cas modify-index`,
  "config list": `${client} ${server} filter kind namespace partition`,
  "config read": `${client} ${server} kind name namespace partition`,
  "config write": `${client} ${server} cas modify-index namespace partition`,
  "connect ca get-config": `${client} ${server}`,
  "connect ca set-config": `${client} ${server} config-file force-without-cross-signing`,
  "connect envoy": `${client} ${server} address admin-access-log-path enable-config-gen-logging node-name grpc-ca-path mesh-gateway namespace partition admin-bind bind-address bootstrap deregister-after-critical envoy-binary envoy-ready-bind-address envoy-ready-bind-port envoy-version expose-servers follow-token-file gateway grpc-addr grpc-ca-file ignore-envoy-compatibility no-central-config omit-deprecated-tags prometheus-backend-port prometheus-ca-file prometheus-ca-path prometheus-cert-file prometheus-key-file prometheus-scrape-path proxy-id register service sidecar-for wan-address`,
  "connect expose": `${client} ${server} host ingress-gateway port protocol service`,
  "connect proxy": `${client} ${server} listen log-json log-level metrics-addr pprof-addr proxy-id register register-id service service-addr sidecar-for upstream`,
  "connect redirect-traffic": `${client} consul-dns-ip namespace partition consul-dns-port exclude-inbound-port exclude-outbound-cidr exclude-outbound-port exclude-uid netns node-name proxy-id proxy-inbound-port proxy-outbound-port proxy-uid`,
  debug: `${client} archive capture duration interval output since`,
  demo: "client dns-port http-port shop-port tour",
  event: `${client} name node service tag`,
  exec: `${client} ${server} node prefix service shell tag verbose wait wait-repl`,
  "force-leave": `${client} prune wan partition`,
  forward: `${client} ${server} log-level metrics-addr state-dir`,
  health: `${client} ${server} format watch`,
  history: `${client} ${server} author diff format kind limit request service since until`,
  "history purge": `${client} datacenter yes`,
  info: client,
  "intention check": `${client} ${server} explain namespace partition`,
  "intention create": `${client} ${server} allow deny file meta namespace partition replace`,
  "intention delete": `${client} ${server} namespace partition`,
  "intention get": `${client} ${server} namespace partition`,
  "intention list": `${client} ${server} namespace partition`,
  "intention match": `${client} ${server} destination namespace partition source`,
  join: `${client} wan partition`,
  keygen: "",
  keyring: `${client} install list list-primary local-only relay-factor remove use`,
  "kv cp": `${client} ${server} force recurse`,
  "kv delete": `${client} ${server} cas modify-index namespace partition recurse`,
  "kv diff": `${client} ${server}`,
  "kv export": `${client} ${server} dir namespace partition`,
  "kv get": `${client} ${server} base64 detailed keys namespace partition recurse separator`,
  "kv import": `${client} ${server} namespace partition prefix`,
  "kv mv": `${client} ${server} force recurse`,
  "kv put": `${client} ${server} acquire base64 cas flags modify-index namespace partition release session`,
  "kv restore": `${client} ${server} ignore-gaps index list recurse skip-changed yes`,
  "kv sync": `${client} datacenter batches dry-run force no-check prune retry skip-check timeout values wait yaml yes`,
  "kv tree": `${client} ${server} depth`,
  leave: client,
  licenses: "",
  login: `${client} ${server} bearer-token-file meta method namespace partition oidc-callback-listen-addr token-sink-file type`,
  logout: `${client} ${server}`,
  lock: `${client} ${server} child-exit-code monitor-retry n name pass-stdin shell timeout try verbose`,
  maint: `${client} disable enable reason service`,
  man: "",
  members: `${client} detailed filter segment status wan partition`,
  monitor: `${client} log-json log-level`,
  "operator autopilot get-config": `${client} ${server}`,
  "operator autopilot set-config": `${client} ${server} cleanup-dead-servers disable-upgrade-migration last-contact-threshold max-trailing-logs min-quorum redundancy-zone-tag server-stabilization-time upgrade-version-tag`,
  "operator autopilot state": `${client} ${server} format`,
  "operator raft list-peers": `${client} ${server}`,
  "operator raft remove-peer": `${client} ${server} address id`,
  "operator raft transfer-leader": `${client} ${server} id`,
  "operator usage instances": `${client} ${server} all-datacenters billable connect`,
  "migrate check": `${client} accept format snapshot`,
  "migrate compare": `${client} details dns-addr format rate`,
  "notify test": `${client} datacenter`,
  "operator verify": `${client} datacenter`,
  "peering delete": `${client} name partition`,
  "peering establish": `${client} meta name partition peering-token`,
  "peering exported-services": `${client} format name partition`,
  "peering generate-token": `${client} format meta name partition server-external-addresses`,
  "peering list": `${client} format partition`,
  "peering read": `${client} format name partition`,
  reload: client,
  run: `${client} address check check-command config config-dir drain env id name port service settle state-dir stop-signal stop-timeout tag timeout upstream weight`,
  rtt: `${client} wan`,
  "secure add-client": `${client} datacenter directory timeout`,
  "secure add-datacenter": `${client} authority backups days directory timeout`,
  "secure add-server": `${client} authority datacenter days directory node timeout`,
  "secure add-service": `${client} calls config lock directory output rotate timeout`,
  "secure create-tokens": `${client} directory recreate timeout`,
  "secure enable-auto-config": "datacenter directory new-key",
  "secure export": "bootstrap directory",
  "secure init": `${client} backups config-dir data-dir datacenter days domain existing output`,
  "secure install": "config-dir force owner root",
  "secure issue-jwt": "datacenter directory ttl",
  "secure renew": "authority days directory",
  "secure replace-management-token": `${client} directory new-token-file timeout`,
  "services deregister": `${client} ${server} id namespace partition`,
  "services export": `${client} consumer-partitions consumer-peers name namespace partition`,
  "services exported-services": `${client} format partition`,
  "query create": `${client} ${server} failover file near nearest only-passing service tag ttl`,
  "query delete": `${client} ${server} yes`,
  "query list": `${client} ${server} format`,
  "query read": `${client} ${server} format`,
  "query run": `${client} ${server} format`,
  "query update": `${client} ${server} failover file near nearest only-passing service tag ttl`,
  "services fail-open": `${client} ${server} disable`,
  "services register": `${client} ${server} address id kind meta name namespace partition port tag tagged-address socket check weight`,
  "snapshot decode": "",
  "snapshot inspect": "format kvdepth kvdetails kvfilter",
  "snapshot restore": `${client} ${server}`,
  "backup list": `${client} ${server} from`,
  "backup restore": `${client} ${server} from key yes`,
  "backup verify": `${client} ${server} from`,
  "snapshot save": `${client} ${server} append-filename`,
  status: `${client} all datacenter expect format ignore timeout`,
  "tls ca create": "additional-name-constraint cluster-id common-name days domain name-constraint",
  "tls cert create":
    "additional-dnsname additional-ipaddress ca cli client days dc domain key node server",
  top: `${client} agent by datacenter duration source`,
  troubleshoot: `${client} ${server} peer`,
  "troubleshoot ports": "host ports",
  "troubleshoot proxy": `${client} ${server} envoy-admin-endpoint upstream-envoy-id upstream-ip`,
  "troubleshoot upstreams": `${client} ${server} envoy-admin-endpoint`,
  undo: `${client} datacenter ignore-gaps skip-changed yes`,
  "usage graph": `${client} datacenter format since`,
  "usage key": `${client} datacenter format since`,
  "usage service": `${client} datacenter format since`,
  "usage token": `${client} datacenter format since`,
  "usage unused": `${client} datacenter format since kind prefix`,
  validate: "config-format quiet",
  version: "format",
  watch: `${client} ${server} filter key name passingonly prefix service shell state tag type`,
};
const namesIn = (flags: string): string[] => flags.split(" ").filter((flag) => flag !== "");

test("the table contains every command except agent and recover", () => {
  const rows = new Set(Object.keys(FLAGS));
  const others = Object.keys(COMMANDS).filter((name) => !rows.has(name));
  expect(others).toEqual(["agent", "recover"]);
});

test("has Consul's shared flags", () => {
  expect(client).toBe(
    "ca-file ca-path client-cert client-key http-addr tls-server-name token token-file",
  );
  expect(server).toBe("datacenter stale");
});

describe.each(Object.entries(FLAGS))("%s", (name, flags) => {
  test("has Consul's flags, each with a help text", async () => {
    const command = await COMMANDS[name]?.load();
    expect(command?.name).toBe(name);
    expect(command?.flags.map((flag) => flag.name).toSorted()).toEqual(namesIn(flags).toSorted());
    for (const { help } of command?.flags ?? []) expect(help).toMatch(/^[A-Z-].*\.$/);
  });

  test("prints help with all flags within 80 columns", async () => {
    const { exitCode, stdout } = await runScripted({ args: [...name.split(" "), "-h"] });
    expect(exitCode).toBe(0);
    expect(stdout.startsWith(`Usage: rollcall ${name}`)).toBe(true);
    for (const flag of namesIn(flags)) expect(stdout).toMatch(new RegExp(`^  -${flag}(=<|$)`, "m"));
    for (const line of stdout.split("\n")) expect(line.length).toBeLessThanOrEqual(81);
  });

  test("lists its flags after an invalid flag, if it is called as consul", async () => {
    const { exitCode, stdout, stderr } = await runScripted({
      args: [...name.split(" "), "-no-such"],
      isCalledAsConsul: true,
    });
    expect([exitCode, stdout]).toEqual([1, ""]);
    expect(stderr.split("\n").slice(0, 2)).toEqual([
      "flag provided but not defined: -no-such",
      "Usage:",
    ]);
    for (const flag of namesIn(flags)) expect(stderr).toMatch(new RegExp(`^  -${flag}( |$)`, "m"));
  });
});

test("the main help lists every command or its group once, within 80 columns", async () => {
  const { stdout } = await runScripted({ args: ["--help"] });
  const listed = [...stdout.matchAll(/^ {4}(\S+) +\S/gm)].map(([, name]) => name);
  const names = new Set(Object.keys(COMMANDS).map((name) => name.split(" ")[0]));
  expect(new Set(listed)).toEqual(names);
  expect(listed).toHaveLength(names.size);
  expect(stdout.split("\n").filter((line) => line.length > 80)).toEqual([]);
  expect(stdout).toMatch(/^ {4}catalog {5,}Lists the datacenters/m);
});

test("each task of the main help has a valid example of one of its commands", async () => {
  const tasks = (await runScripted({ args: ["--help"] })).stdout.split("\n\n").slice(1, -1);
  expect(tasks.length).toBeGreaterThan(1);
  for (const task of tasks) {
    const [, example = ""] = /Example: rollcall (.*)$/.exec(task) ?? [];
    const words = example.split(" ");
    expect(task).toContain(`\n    ${words[0]} `);
    const command = await (
      COMMANDS[words.slice(0, 2).join(" ")] ?? COMMANDS[words[0] ?? ""]
    )?.load();
    assert(command !== undefined, example);
    parseCommandFlags(command.flags, words.slice(command.name.split(" ").length));
  }
});

test.each(["resource", "operator utilization"])(
  "%s: says why the command is not supported",
  async (name) => {
    const message = `The "${name}" command is not supported: ${UNSUPPORTED_COMMANDS[name]}.\n`;
    for (const rest of [[], ["-h"], ["list", "-http-addr=x"]]) {
      const args = [...name.split(" "), ...rest];
      const { exitCode, stdout, stderr } = await runScripted({ args });
      expect({ exitCode, stdout, stderr }).toEqual({ exitCode: 1, stdout: "", stderr: message });
    }
  },
);

test("a group lists its subcommands", async () => {
  for (const group of Object.keys(GROUPS)) {
    const { stdout } = await runScripted({ args: [...group.split(" "), "-h"] });
    const listed = stdout.slice(stdout.indexOf("Subcommands:"));
    const names = [...listed.matchAll(/^ {4}(\S+) +\S/gm)].map(([, name]) => `${group} ${name}`);
    const below = Object.keys(COMMANDS).filter((name) => name.startsWith(`${group} `));
    const length = group.split(" ").length + 1;
    const expected = below.map((name) => name.split(" ").slice(0, length).join(" "));
    expect(names).toEqual([...new Set(expected)]);
  }
});
