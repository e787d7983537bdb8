/**
 * Which module may import which: dependencies only point down (ARCHITECTURE.md, "Modules").
 * A folder with an `index.ts` is a module. Tests and `testkit.ts` files may import anything.
 */
const BASE = ["errors", "platform"];
const MODULES = {
  errors: [],
  platform: ["errors"],
  msgpack: ["errors"],
  limits: ["msgpack", ...BASE],
  go: ["msgpack", "errors"],
  grpc: BASE,
  "gossip/wire": ["msgpack", "errors"],
  gossip: ["gossip/wire", "go", "msgpack", ...BASE],
  "gossip/serf/wire": ["gossip/wire", "msgpack", "errors"],
  "gossip/serf": ["gossip", "gossip/wire", "gossip/serf/wire", "go", "msgpack", ...BASE],
  "raft/wal": BASE,
  "raft/wire": ["msgpack", "errors"],
  raft: ["raft/wal", "raft/wire", "msgpack", ...BASE],
  model: ["go", "msgpack", "errors"],
  "model/filter": ["model", "go", "errors"],
  hcl: ["model", "go", "errors"],
  acl: ["hcl", "model", "go", "errors"],
  config: ["hcl", "model", "go", ...BASE],
  "rpc/wire": ["gossip/serf/wire", "msgpack", "errors"],
  rpc: ["grpc", "rpc/wire", "gossip/serf/wire", "acl", "config", "model", "go", "msgpack", ...BASE],
  tls: ["rpc", "config", "model", "go", ...BASE],
  "connect/csr": ["model", "go", "errors"],
  "connect/ca": ["connect/csr", "model", "go", ...BASE],
  "connect/discovery-chain": ["model", "go", "errors"],
  "connect/config-entries": ["connect/discovery-chain", "connect/intentions", "model", "go", "model/filter", "errors"],
  "connect/proxy-config": ["connect/discovery-chain", "model", "go", "errors"],
  "connect/intentions": ["model", "go", "errors"],
  "connect/proxy": ["connect/csr", "tls", "model", "go", ...BASE],
  "connect/xds": ["grpc", "connect/config-entries", "connect/csr", "connect/discovery-chain", "connect/intentions", "model", "go", ...BASE],
  "http-client": ["model", "go", ...BASE],
  discover: ["http-client", "dns", "model", "go", ...BASE],
  checks: ["grpc", "http-client", "model", "go", ...BASE],
  "server/snapshot": ["raft/wire", "msgpack", "errors"],
  "server/state": ["connect/config-entries", "connect/discovery-chain", "connect/intentions", "model", "go", "model/filter", "msgpack", "errors"],
  "server/access": ["server/state", "connect/config-entries", "connect/discovery-chain", "acl", "rpc", "config", "model", "go", ...BASE],
  "server/login": ["acl", "http-client", "model", "go", "model/filter", ...BASE],
  "server/ca": ["server/state", "connect/ca", "connect/csr", "model", "go", ...BASE],
  "server/endpoints": ["server/access", "server/ca", "server/login", "connect/config-entries", "connect/csr", "connect/discovery-chain", "connect/intentions", "connect/proxy-config", "server/state", "acl", "rpc", "model", "go", "model/filter", "msgpack", ...BASE],
  "server/backup": ["server/snapshot", "server/state", "discover", "config", "raft", "model", "go", ...BASE],
  "server/verify": ["server/snapshot", "server/state", "raft", "rpc", "model", "go", ...BASE],
  "server/external": ["checks", "rpc", "model", "go", ...BASE],
  "server/grpc": ["grpc", "server/access", "server/state", "acl", "rpc", "config", "model", "go", ...BASE],
  server: ["connect/config-entries", "connect/intentions", "grpc", "server/grpc", "server/verify", "server/access", "server/backup", "server/ca", "server/endpoints", "server/login", "acl", "server/snapshot", "server/state", "rpc", "rpc/wire", "config", "raft", "raft/wal", "raft/wire", "model", "go", "msgpack", ...BASE],
  http: ["connect/config-entries", "connect/csr", "connect/intentions", "rpc", "acl", "config", "model", "go", "model/filter", ...BASE],
  dns: ["rpc", "config", "model", "go", ...BASE],
  "agent/telemetry": ["config", ...BASE],
  "agent/watches": ["http-client", "config", "model", "go", ...BASE],
  agent: [
    "connect/config-entries", "connect/csr", "connect/proxy-config", "connect/xds", "grpc", "agent/telemetry", "agent/watches", "http", "http-client", "dns", "discover", "server", "server/external", "checks", "tls", "acl", "config", "rpc", "rpc/wire",
    "gossip", "gossip/wire", "gossip/serf", "gossip/serf/wire", "model", "go", "model/filter", "msgpack", ...BASE,
  ],
  embed: ["agent", "config", ...BASE],
  "embed/testing": ["embed", "agent", "config", "model", "go", ...BASE],
  cli: ["agent", "agent/watches", "server", "server/backup", "server/snapshot", "server/state", "connect/ca", "connect/config-entries", "connect/intentions", "connect/proxy", "config", "model", "go", "msgpack", "acl", "hcl", ...BASE],
};

// All modules above `limits` may read its table.
for (const [name, imports] of Object.entries(MODULES)) {
  if (![...BASE, "msgpack", "limits"].includes(name)) MODULES[name] = [...imports, "limits"];
}

const TESTS = "\\.(test|sim)\\.ts$|testkit\\.ts$|/testdata/";
/** The endpoints ask the gates, which depend only on the state. */
const GATES = "^src/server/(feature|entry)-gates\\.ts$";
const names = Object.keys(MODULES);
/** A path pattern for the files of a module, without those of the modules inside it. */
const filesOf = (name) => {
  const inner = names.filter((other) => other.startsWith(`${name}/`)).map((other) => other.slice(name.length + 1));
  return inner.length === 0 ? `^src/${name}/` : `^src/${name}/(?!(${inner.join("|")})/)`;
};

module.exports = {
  forbidden: [
    ...names.map((name) => ({
      name: `${name}-imports-only-modules-below`,
      severity: "error",
      comment: `${name} may import only: ${MODULES[name].join(", ") || "nothing"}`,
      from: { path: filesOf(name), pathNot: TESTS },
      to: { path: "^src/", pathNot: [...[name, ...MODULES[name]].map(filesOf), ...(name === "server/endpoints" ? [GATES] : [])] },
    })),
    ...names.map((name) => ({
      name: `${name}-is-imported-through-its-index`,
      severity: "error",
      from: { path: "^src/", pathNot: [`^src/${name}/`, TESTS] },
      to: { path: filesOf(name), pathNot: [`^src/${name}/index\\.ts$`, "^src/platform/(node|sim)/index\\.ts$"] },
    })),
    {
      name: "only-main-builds-the-node-platform",
      severity: "error",
      from: { path: "^src/", pathNot: ["^src/(main|index)\\.ts$", "^src/embed/testing/", "^src/platform/", TESTS] },
      to: { path: "^src/platform/(node|sim)/" },
    },
    {
      name: "clients-load-no-server",
      severity: "error",
      comment: "A client agent does not load the code of a server: import() it where a server starts",
      from: { path: "^src/(agent/|cli/agent-command)", pathNot: TESTS },
      to: { path: "^src/server/", dynamic: false, dependencyTypesNot: ["type-only"] },
    },
    {
      name: "pure-modules",
      severity: "error",
      comment: "These modules use no Node builtins, except for one SHA-256",
      from: { path: "^src/(errors|go|model|hcl|acl|server/state)/", pathNot: [TESTS, "^src/model/ca-provider-id\\.ts$"] },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "the-client-stands-alone",
      severity: "error",
      comment: "@rollcall/client has no dependencies, and runs in browsers too",
      from: { path: "^client/src/" },
      to: { pathNot: "^client/src/" },
    },
    {
      name: "the-web-ui-uses-only-the-client",
      severity: "error",
      comment: "The web UI uses only the public HTTP API",
      from: { path: "^ui/src/" },
      to: { path: "^(src|client/src)/" },
    },
    {
      name: "only-embedding-uses-the-client",
      severity: "error",
      comment: "Rollcall calls its own functions, not its HTTP API",
      from: { path: "^src/", pathNot: ["^src/embed/", "^src/index\\.ts$", "\\.(test|sim)\\.ts$"] },
      to: { path: "^client/|@rollcall/client" },
    },
    { name: "no-cycles", severity: "error", from: { path: "^(src|client/src|ui/src)/" }, to: { circular: true } },
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    exclude: { path: "^dist/" },
  },
};
