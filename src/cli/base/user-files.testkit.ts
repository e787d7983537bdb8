/** The commands that read a file that the user supplies, each with a document that it accepts. */
import { pem } from "../../tls/testkit.ts";

export interface FileReader {
  /** The command line, whose words are separated by spaces. */
  readonly line: string;
  /** The file, or `-` for standard input. */
  readonly path: string;
  /** The clean document. "Zürich" marks a place that can have text in any script. */
  readonly text: string;
  /** Other files that the command needs. */
  readonly files?: Readonly<Record<string, string>>;
}

const ID = "11111111-2222-3333-4444-555555555555";
const SECRET = `${ID}\n`;
const json = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;

const AGENT = { data_dir: "/data", bind_addr: "127.0.0.1", node_meta: { city: "Zürich" } };
const AGENT_HCL = 'data_dir = "/data"\nbind_addr = "127.0.0.1"\nnode_meta { city = "Zürich" }\n';
const SERVICE = json({ service: { name: "web", id: "Zürich" } });
const SERVICE_HCL = 'service {\n  name = "web"\n  tags = ["Zürich"]\n}\n';
const ENTRY = json({ Kind: "service-defaults", Name: "Zürich" });
const ENTRY_HCL = 'Kind = "service-defaults"\nName = "Zürich"\n';
const EXPORT = json([{ key: "Zürich", flags: 0, value: "MQ==" }]);
const RULES = '# Team\nkey_prefix "Zürich" {\n  policy = "read"\n}\n';
const INTENTION = json({ SourceName: "Zürich", DestinationName: "db", Action: "allow" });
const QUERY = json({ Service: { Service: "web", Tags: ["Zürich"] } });
const TEMPLATED = '# Zürich\nTemplatedPolicy "builtin/service" {\n  Name = "web"\n}\n';
const CA = json({ Provider: "consul", Config: { CommonName: "Zürich" } });
const METHOD = "acl auth-method create -name=m";
const KUBERNETES = `${METHOD} -type=kubernetes -kubernetes-host=h -kubernetes-service-account-jwt=j`;
const CLIENT = "kv put -client-cert=c.pem -client-key=c.key a";
const TLS_AGENT = `${AGENT_HCL}tls { defaults { ca_file = "ca.pem" cert_file = "c.pem" key_file = "c.key" } }`;
const PEM_FILES = {
  "ca.pem": pem("ca.pem"),
  "c.pem": pem("client.pem"),
  "c.key": pem("client.key"),
};

const reader = (line: string, path: string, text: string): FileReader => ({ line, path, text });

export const TEXT_READERS: readonly FileReader[] = [
  reader("validate a.json", "a.json", json(AGENT)),
  reader("validate a.hcl", "a.hcl", AGENT_HCL),
  reader("services register a.json", "a.json", SERVICE),
  reader("services register a.hcl", "a.hcl", SERVICE_HCL),
  reader("services deregister a.json", "a.json", SERVICE),
  reader("config write a.json", "a.json", ENTRY),
  reader("config write a.hcl", "a.hcl", ENTRY_HCL),
  reader("config write -", "-", ENTRY_HCL),
  reader("config delete -filename=a.hcl", "a.hcl", ENTRY_HCL),
  reader("kv import @a", "a", EXPORT),
  reader("kv import -", "-", EXPORT),
  reader("kv put -base64 key @a", "a", "MQ==\n"),
  reader("kv put -token-file=a key", "a", SECRET),
  reader("acl policy create -name=p -rules=@a", "a", RULES),
  reader("acl policy create -name=p -rules=-", "-", RULES),
  reader("acl token create -templated-policy-file=a", "a", TEMPLATED),
  reader("acl set-agent-token default @a", "a", SECRET),
  reader("acl set-agent-token default -", "-", SECRET),
  reader("acl bootstrap a", "a", SECRET),
  reader("acl bootstrap -", "-", SECRET),
  reader(`${METHOD} -type=jwt -config=@a`, "a", json({ BoundIssuer: "Zürich" })),
  reader(`${KUBERNETES} -kubernetes-ca-cert=@a`, "a", pem("ca.pem")),
  reader("login -method=m -bearer-token-file=a -token-sink-file=b", "a", SECRET),
  reader("intention create -file a", "a", INTENTION),
  reader("intention create -file -", "-", INTENTION),
  reader("connect ca set-config -config-file=a", "a", CA),
  reader("query create -file=a q", "a", QUERY),
  reader("query create -file=- q", "-", QUERY),
];

export const PEM_READERS: readonly FileReader[] = Object.entries(PEM_FILES).flatMap(
  ([path, text]) =>
    ["validate a.hcl", path === "ca.pem" ? "kv put -ca-file=ca.pem a" : CLIENT].map((line) => ({
      ...reader(line, path, text),
      files: { ...PEM_FILES, "a.hcl": TLS_AGENT.replace("Zürich", "Bern") },
    })),
);
