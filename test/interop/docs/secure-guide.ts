/**
 * Converts a guide to the secure configuration: agents serve only HTTPS and gRPC with TLS, require
 * certificates, and deny by default.
 *
 * Each command gets a token with only the permissions that the manual lists for it. Only the hidden
 * `first` commands, which prepare an example, have all permissions.
 */
import { parsePage, type Block } from "./page-blocks.ts";
import { AGENT_RULES, ALL_RULES, rulesFor } from "./permissions.ts";

const MANAGEMENT = "10000000-0000-4000-8000-000000000000";

/** The secret of the token for each set of rules. */
type Secrets = ReadonlyMap<string, string>;

const SETUP = `
cd secure
rollcall tls ca create
rollcall tls cert create -server
rollcall tls cert create -cli
export CONSUL_HTTP_ADDR=localhost:8501 CONSUL_HTTP_SSL=true CONSUL_GRPC_ADDR=https://localhost:8503 CONSUL_CACERT=$PWD/consul-agent-ca.pem
export CONSUL_CLIENT_CERT=$PWD/dc1-cli-consul-0.pem CONSUL_CLIENT_KEY=$PWD/dc1-cli-consul-0-key.pem
printf '%s = %s\\n' cacert $CONSUL_CACERT cert $CONSUL_CLIENT_CERT key $CONSUL_CLIENT_KEY >>~/.curlrc
cd ..`;

/** Returns the blocks of a guide, with those that prepare the secure configuration. */
export function parseSecureGuide(markdown: string): readonly Block[] {
  const page = parsePage(markdown);
  const secrets = secretsOf(page);
  const blocks = page.flatMap((block): Block[] => {
    if (block.kind !== "command") return [block];
    const command = toSecureCommand(block.command);
    const rules = block.until === "exit code 0" ? ALL_RULES : rulesFor(block.command, page);
    const token = rules === ALL_RULES ? MANAGEMENT : secrets.get(rules);
    const needsCluster = token !== undefined && !block.command.includes("rollcall agent");
    return [
      ...(needsCluster ? [prepare("bash secure/create-tokens.sh")] : []),
      prepare(`export CONSUL_HTTP_TOKEN=${token ?? ""}`),
      { ...block, command },
    ];
  });
  return [
    { kind: "file", name: "secure/agent.hcl", text: agentConfig(secrets) },
    { kind: "file", name: "secure/create-tokens.sh", text: tokenScript(secrets) },
    prepare(SETUP),
    ...blocks,
  ];
}

/** Returns a command that is repeated until it succeeds. */
export function prepare(command: string): Block {
  return { kind: "command", command, output: "", until: "exit code 0", order: "same" };
}

function toSecureCommand(command: string): string {
  const secured = command.replaceAll(
    /rollcall agent(?: -dev)?/g,
    "$& -config-file=secure/agent.hcl",
  );
  if (!secured.includes("localhost:8500")) return secured.replaceAll(":8500", ":8501");
  return secured
    .replaceAll("localhost:8500", "https://localhost:8501")
    .replaceAll("curl ", "$&-H X-Consul-Token:$CONSUL_HTTP_TOKEN ");
}

function secretsOf(page: readonly Block[]): Secrets {
  const all = [
    ...page.map((block) => (block.kind === "command" ? rulesFor(block.command, page) : "")),
    ...AGENT_RULES.map(({ rules }) => rules),
  ].filter((rules) => rules !== "" && rules !== ALL_RULES);
  return new Map(
    all.map((rules, at) => [rules, `20000000-0000-4000-8000-${String(at).padStart(12, "0")}`]),
  );
}

function agentConfig(secrets: Secrets): string {
  const slots = AGENT_RULES.map(({ slot, rules }) => `${slot} = "${secrets.get(rules)}"`);
  return `ports { http = -1, https = 8501, grpc = -1, grpc_tls = 8503 }
encrypt = "pUqJrVyVRj5jsiYEkM/tFQ=="
tls {
  defaults {
    ca_file = "secure/consul-agent-ca.pem"
    cert_file = "secure/dc1-server-consul-0.pem"
    key_file = "secure/dc1-server-consul-0-key.pem"
    verify_incoming = true
    verify_outgoing = true
  }
  internal_rpc { verify_server_hostname = true }
}
acl {
  enabled = true
  default_policy = "deny"
  tokens { initial_management = "${MANAGEMENT}", ${slots.join(", ")} }
}
`;
}

/** Creates the tokens that the current cluster lacks. A guide can start several clusters. */
function tokenScript(secrets: Secrets): string {
  const lines = [...secrets].map(([Rules, secret], at) => {
    const Name = `rules-${at}`;
    const token = { AccessorID: secret.replace(/^2/, "3"), SecretID: secret, Policies: [{ Name }] };
    return `create policy/name/${Name} '${JSON.stringify({ Name, Rules })}'
create token/${token.AccessorID} '${JSON.stringify(token)}'`;
  });
  return `set -e
acl() { curl --fail-with-body -H X-Consul-Token:${MANAGEMENT} "https://$CONSUL_HTTP_ADDR/v1/acl/$@"; }
create() { acl $1 >/dev/null 2>&1 || acl \${1%%/*} -X PUT -d "$2"; }
if acl token/${[...secrets.values()].at(-1)?.replace(/^2/, "3")}; then exit; fi
${lines.join("\n")}
`;
}
