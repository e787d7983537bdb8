/**
 * Converts a guide to the secure configuration: agents serve only HTTPS and gRPC with TLS, require
 * certificates, and deny by default.
 *
 * The table "Token for | Needs" of the guide defines all tokens. Its first column has parts of
 * commands, or keys of `acl.tokens`. The second one has rules and service identities. A command
 * gets the token of the first row that matches, or none. Only the hidden `first` commands, which
 * prepare an example, have all permissions.
 */
import { lexer, type Tokens } from "marked";
import { parsePage, type Block } from "./page-blocks.ts";

interface GuideToken {
  readonly uses: readonly string[];
  readonly needs: readonly string[];
  readonly secret: string;
}

const SLOT = "acl.tokens.";
const IDENTITY = "-service-identity=";
const MANAGEMENT = "10000000-0000-4000-8000-000000000000";
/** As in docs/security/access-control.md, "Agent tokens". */
const AGENT_ROW = [
  [`${SLOT}agent`],
  ['node_prefix "" { policy = "write" }', 'service_prefix "" { policy = "read" }'],
] as const;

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
  const tokens = parseTokens(markdown);
  const blocks = parsePage(markdown).flatMap((block): Block[] => {
    if (block.kind !== "command") return [block];
    const command = toSecureCommand(block.command);
    const token =
      block.until === "exit code 0"
        ? MANAGEMENT
        : tokens.find(({ uses }) => uses.some((use) => block.command.includes(use)))?.secret;
    const needsCluster = token !== undefined && !block.command.includes("rollcall agent");
    return [
      ...(needsCluster ? [prepare("bash secure/create-tokens.sh")] : []),
      prepare(`export CONSUL_HTTP_TOKEN=${token ?? ""}`),
      { ...block, command },
    ];
  });
  return [
    { kind: "file", name: "secure/agent.hcl", text: agentConfig(tokens) },
    { kind: "file", name: "secure/create-tokens.sh", text: tokenScript(tokens) },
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

/** Returns the code spans in both cells of each row of the table "Token for | Needs". */
export function parseTokenTable(markdown: string): readonly (readonly string[])[][] {
  const table = lexer(markdown).find(
    (token): token is Tokens.Table =>
      token.type === "table" && (token as Tokens.Table).header[0]?.text === "Token for",
  );
  if (table === undefined) throw new Error('the guide has no table "Token for | Needs"');
  return table.rows.map((cells) =>
    cells.map(({ text }) => [...text.matchAll(/`(.*?)`/g)].map(([, code = ""]) => code)),
  );
}

function parseTokens(markdown: string): readonly GuideToken[] {
  return [...parseTokenTable(markdown), AGENT_ROW].map(([uses = [], needs = []], at) => ({
    uses,
    needs,
    secret: `20000000-0000-4000-8000-${String(at).padStart(12, "0")}`,
  }));
}

const withPrefix = (texts: readonly string[], prefix: string): readonly string[] =>
  texts.filter((text) => text.startsWith(prefix)).map((text) => text.slice(prefix.length));

function agentConfig(tokens: readonly GuideToken[]): string {
  const slots = tokens.flatMap(({ uses, secret }) =>
    withPrefix(uses, SLOT).map((slot) => `${slot} = "${secret}"`),
  );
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
function tokenScript(tokens: readonly GuideToken[]): string {
  const lines = tokens.map(({ needs, secret }, at) => {
    const Name = `row-${at}`;
    const Rules = needs.filter((need) => !need.startsWith(IDENTITY)).join("\n");
    const token = {
      AccessorID: secret.replace(/^2/, "3"),
      SecretID: secret,
      Policies: [{ Name }],
      ServiceIdentities: withPrefix(needs, IDENTITY).map((ServiceName) => ({ ServiceName })),
    };
    return `create policy/name/${Name} '${JSON.stringify({ Name, Rules })}'
create token/${token.AccessorID} '${JSON.stringify(token)}'`;
  });
  return `set -e
acl() { curl --fail-with-body -H X-Consul-Token:${MANAGEMENT} "https://$CONSUL_HTTP_ADDR/v1/acl/$@"; }
create() { acl $1 >/dev/null 2>&1 || acl \${1%%/*} -X PUT -d "$2"; }
if acl token/${tokens.at(-1)?.secret.replace(/^2/, "3")}; then exit; fi
${lines.join("\n")}
`;
}
