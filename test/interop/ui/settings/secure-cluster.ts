/** A cluster from `rollcall secure init`, with TLS, gossip encryption and ACLs that deny. */
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import {
  createDirectory,
  eventually,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
  type Cluster,
} from "../../harness/index.ts";
import { loginTokens, type UiAgentOptions } from "./setting.ts";

async function runSecure(...words: readonly string[]): Promise<void> {
  const { code, stderr } = await run([ROLLCALL, "secure", ...words]);
  if (code !== 0) throw new Error(`secure ${words[0]}: ${stderr}`);
}

export async function startSecureCluster(options: UiAgentOptions): Promise<Cluster> {
  const { name, flags = [], token = "root", clients = [] } = options;
  const [root, address, agentToken] = [createDirectory(), nextAddress(), randomUUID()];
  const [files, dataDirectory] = [`${root}/secure`, `${root}/data`];
  const configDir = `-config-dir=${files}/server-1`;
  await runSecure("init", `-output=${files}`, `-data-dir=${dataDirectory}`, configDir, address);

  // Tests know the management token and the server's name, so these two differ from the files.
  const tokens = `-hcl=acl { tokens { master = "${token}", agent = "${agentToken}" } }`;
  const server = { name, address, dataDirectory, flags: [configDir, tokens] };
  const cluster = await startCluster({ servers: [server], flags, token });
  const NodeIdentities = [{ NodeName: name, Datacenter: "dc1" }];
  const body = JSON.stringify({ SecretID: agentToken, Description: name, NodeIdentities });
  await eventually(
    `${name} has a token`,
    () => cluster.agent(name).request("/v1/acl/token", { method: "PUT", body }),
    ({ status }) => status === 200,
  );

  const connection = [`-directory=${files}`, `-http-addr=${address}:8500`, `-token=${token}`];
  await runSecure("create-tokens", ...connection);
  for (const client of clients) {
    await runSecure("add-client", ...connection, client);
    const directory = `${files}/nodes/${client}`;
    // The files expect a machine of their own, on which the paths are the same as on the server.
    const own = createDirectory();
    const text = readFileSync(`${directory}/agent.hcl`, "utf8")
      .replaceAll(`${files}/server-1`, directory)
      .replaceAll(dataDirectory, own);
    writeFileSync(`${directory}/agent.hcl`, text);
    cluster.addClient({ name: client, dataDirectory: own, flags: [`-config-dir=${directory}`] });
  }
  if (options.token === undefined) logInAt(`http://${address}:8500`, token);
  return cluster;
}

/** Gives the token to the tabs and the requests of a test that was written without ACLs. */
function logInAt(origin: string, token: string): void {
  loginTokens.set(origin, token);
  const send = globalThis.fetch;
  globalThis.fetch = (input, init) => {
    const request = new Request(input, init);
    if (request.url.startsWith(`${origin}/`)) request.headers.set("X-Consul-Token", token);
    return send(request);
  };
}
