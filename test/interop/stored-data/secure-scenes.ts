/** The directory of `rollcall secure init`, and the files of client agents that use TLS. */
import {
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../harness/index.ts";
import { ALL, HOSTS, type Recording } from "./recording.ts";

const [SERVER, SECOND, THIRD, FOURTH] = HOSTS;
const FAST = "-hcl=performance { raft_multiplier = 1 }";

/** Runs `secure init` for one server, whose files stay in the cluster's directory. */
async function initCluster(recording: Recording) {
  const directory = recording.path("secure");
  const configDir = `-config-dir=${directory}/server-1`;
  const secure = (name: string, args: readonly string[] = [], keep = /^/) =>
    recording.command(["secure", name, `-directory=${directory}`, ...args], { keep });
  const readToken = (): void => {
    const script = readFileSync(`${directory}/operator/environment.sh`, "utf8");
    recording.token = /CONSUL_HTTP_TOKEN='(.+)'/.exec(script)?.[1] ?? "";
  };
  const startServer = (...flags: readonly string[]) =>
    recording.startAgent("server-1", SERVER, configDir, FAST, ...flags);

  const places = [`-output=${directory}`, configDir, `-data-dir=${recording.path("server-1")}`];
  await recording.command(["secure", "init", ...places, SERVER]);
  await secure("enable-auto-config");
  readToken();
  return { directory, secure, readToken, startServer };
}

/** Every command that reads the directory uses it, after every command that writes to it. */
export async function recordSecureDirectory(recording: Recording): Promise<void> {
  const { directory, secure, readToken, startServer } = await initCluster(recording);
  const server = startServer();
  await secure("create-tokens");
  await secure("add-client", ["app-1"]);
  await secure("add-server", [SECOND]);
  await secure("add-datacenter", ["dc2", THIRD]);
  await secure("add-client", ["-datacenter=dc2", "app-2"]);
  await secure("replace-management-token");
  readToken();
  const connection = [`-http-addr=${SERVER}:8500`, `-token=${recording.token}`];
  const tokenFile = recording.path("orders.token");
  const addService = ["secure", "add-service", ...connection, `-output=${tokenFile}`];
  await recording.command([...addService, "-config=config/orders/", "orders"]);
  // A directory in the place of a file interrupts the next rotation.
  const replaced = `${directory}/operator/replaced-tokens`;
  renameSync(replaced, `${replaced}.aside`);
  mkdirSync(replaced);
  const rotate = ["secure", "replace-management-token", `-directory=${directory}`];
  await recording.command(rotate, { code: 1 });
  rmdirSync(replaced);
  renameSync(`${replaced}.aside`, replaced);
  await server.kill("SIGTERM");

  await recording.freeze();
  for (const name of ["server-1", "server-2", "nodes/app-1", "dc2-server-1", "dc2-nodes/app-2"]) {
    await secure("export", [name], ALL);
  }
  await secure("issue-jwt", ["web-1"]);
  startServer();
  await recording.request(SERVER, "GET acl/tokens");
  await secure("create-tokens");
  // The directory remembers that this token has existed, so it isn't created again.
  type Token = Record<"AccessorID" | "Description", string>;
  const tokens = await recording.request<Token[]>(SERVER, "GET acl/tokens");
  const revoked = tokens.find(({ Description }) => Description.includes("app-1"));
  await recording.request(SERVER, `DELETE acl/token/${revoked?.AccessorID}`);
  const createTokens = ["secure", "create-tokens", `-directory=${directory}`];
  await recording.command(createTokens, { code: 1 });
  await secure("create-tokens", ["-recreate", "app-1"]);
  await recording.command([...addService, "-config=config/orders/", "orders"]);
  await secure("add-client", ["app-3"]);
  await secure("add-server", [FOURTH]);
  await secure("enable-auto-config");
  await secure("renew");
  const nextToken = readFileSync(`${directory}/operator/next-token`, "utf8").trim();
  await secure("replace-management-token");
  await recording.request(SERVER, "GET acl/policy/name/global-management", { token: nextToken });
}

/** The record, the intermediate CA, a person, a removed client and the operator's own files. */
export async function recordSecureRecord(recording: Recording): Promise<void> {
  const { directory, secure, startServer } = await initCluster(recording);
  const server = startServer();
  await secure("create-tokens");
  await secure("add-client", ["-ssh=deploy@app-1.example", "app-1"]);
  await secure("add-client", ["app-2"]);
  await secure("add-user", ["alice"]);
  await secure("renew");
  await secure("remove", ["-offline", "app-2"]);
  await secure("add-client", ["-offline", "app-3"]);
  writeFileSync(`${directory}/server/own.hcl`, "ui = false\n");
  await server.kill("SIGTERM");

  await recording.freeze();
  await secure("export", ["server-1"], /"own\.hcl":"[^"]*"/);
  await secure("export", ["app-1"], /revoked_keys = \[.*?\]/);
  await secure("export", ["app-1/tls"], /"tls\/key\.pem":"[^"]*"/);
  await secure("upgrade", ["-offline", "-ssh=admin@"], /The SSH destination of nodes.*/);
  startServer();
  await secure("create-tokens", [], /Deleted the token.*\nCreated the token.*/);
  await secure("add-client", ["app-4"], /Created the token.*/);
  await secure("add-server", ["-offline", SECOND]);
  await secure("issue-jwt", ["web-1"]);
  await secure("remove", ["-offline", "alice"], /Removed.*/);
}

/** The directory of `secure init -existing`, and the authority of `rollcall tls`. */
export async function recordAuthorities(recording: Recording): Promise<void> {
  const directory = recording.path("existing");
  recording.startAgent("s1", SERVER, "-server", "-bootstrap", FAST);
  await recording.waitFor(SERVER, "GET catalog/node/s1", (node) => node !== null);
  const init = ["secure", "init", "-existing", `-http-addr=${SERVER}:8500`];
  await recording.command([...init, `-output=${directory}`]);
  await recording.command(["tls", "ca", "create"]);

  await recording.freeze();
  await recording.command(["secure", "renew", directory]);
  const [ca, key] = ["consul-agent-ca.pem", "consul-agent-ca-key.pem"].map((name) =>
    recording.path(name),
  );
  await recording.command(["tls", "cert", "create", "-client", `-ca=${ca}`, `-key=${key}`]);
}

/** Client agents with `auto_encrypt` and `auto_config` start while the server is down. */
export async function recordClients(recording: Recording): Promise<void> {
  const { directory, secure, startServer } = await initCluster(recording);
  const serverFlag = "-hcl=auto_encrypt { allow_tls = true } connect { enabled = true }";
  const server = startServer(serverFlag);
  await secure("create-tokens");

  const gossipKey = /encrypt = ".+"/.exec(readFileSync(`${directory}/client/agent.hcl`, "utf8"));
  const startEncrypted = () =>
    recording.startAgent(
      "c1",
      SECOND,
      // oxlint-disable-next-line clusters/use-the-starter -- a transcript needs the whole command line
      `-retry-join=${SERVER}`,
      `-hcl=${gossipKey?.[0]} auto_encrypt { tls = true } cache { persist = "24h" }
        ca_file = "${directory}/client/tls/ca.pem" verify_outgoing = true
        verify_server_hostname = true leave_on_terminate = false
        acl { enabled = true default_policy = "deny" enable_token_persistence = true
          tokens { agent = "${recording.token}" agent_recovery = "recovery" } }`,
    );
  const configDir = recording.path("web-1.d");
  await installJwt(recording, directory, configDir, await secure("issue-jwt", ["web-1"]));
  const startConfigured = () =>
    recording.startAgent(
      "web-1",
      THIRD,
      `-config-dir=${configDir}`,
      '-hcl=leave_on_terminate = false acl { tokens { agent_recovery = "recovery" } }',
    );

  const clients = [startEncrypted(), startConfigured()];
  const service = { Name: "web", Port: 80, Tags: ["a"], Check: { TTL: "1h", Status: "passing" } };
  await recording.waitFor(SECOND, "GET catalog/nodes");
  await recording.send(SECOND, "PUT agent/token/default", { Token: recording.token });
  await recording.send(SECOND, "PUT agent/service/register", service);
  await recording.send(SECOND, "POST query", { Name: "find-web", Service: { Service: "web" } });
  await recording.waitFor<unknown[]>(SECOND, "GET health/service/web", ({ length }) => length > 0);
  await recording.waitFor(THIRD, "GET catalog/node/web-1", (node) => node !== null);
  const cached = `health/service/web?cached health/service/web?cached&passing&tag=a
    catalog/service/web?cached catalog/services?cached catalog/datacenters?cached
    query/find-web/execute?cached`.split(/\s+/);
  for (const path of cached) await recording.send(SECOND, `GET ${path}`);
  await sleep(2000);
  await Promise.all(clients.map((client) => client.kill("SIGTERM")));
  await server.kill("SIGTERM");

  await recording.freeze();
  startEncrypted();
  startConfigured();
  for (const path of cached) await recording.request(SECOND, `GET ${path}`);
  // Without a token, the request has the stored default token, whose results were saved.
  await recording.request(SECOND, `GET ${cached[0]}`, { token: "" });
  await recording.request(THIRD, "GET agent/members", { token: "recovery", omit: ["Tags"] });
  startServer(serverFlag);
  await recording.request(SECOND, "GET agent/services");
  await recording.request(SECOND, "GET agent/checks");
  // These calls need the stored certificates.
  for (const host of [SECOND, THIRD]) await recording.request(host, "GET query?consistent");
}

/** Installs the output of `secure issue-jwt` into another directory than the server's. */
async function installJwt(recording: Recording, root: string, configDir: string, output: string) {
  const serverDir = `${root}/server-1`;
  const image = recording.path("image");
  const install = ["secure", "install", `-config-dir=${serverDir}`, `-root=${image}`];
  const owner = `-owner=${process.getuid?.()}:${process.getgid?.()}`;
  const { code, stderr } = await run([recording.program, ...install, owner], output);
  if (code !== 0) throw new Error(stderr);
  cpSync(image + serverDir, configDir, { recursive: true });
  rmSync(image, { recursive: true });
  await run([
    "sh",
    "-c",
    'sed -i "s|$1|$2|g; s|/server-1/|/web-1/|" "$2"/*.hcl',
    "-",
    serverDir,
    configDir,
  ]);
}
