/** A cluster from `rollcall secure init`, with TLS, gossip encryption and ACLs that deny. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import {
  createDirectory,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
  type Cluster,
} from "../../harness/index.ts";
import { loginTokens, type UiAgentOptions } from "./setting.ts";

async function runSecure(words: readonly string[]): Promise<void> {
  const { code, stderr } = await run([ROLLCALL, "secure", ...words]);
  if (code !== 0) throw new Error(`secure ${words[0]}: ${stderr}`);
}

const edit = (path: string, change: (text: string) => string): void =>
  writeFileSync(path, change(readFileSync(path, "utf8")));

export async function startSecureCluster(options: UiAgentOptions): Promise<Cluster> {
  const { name, flags = [], token = "root", clients = [] } = options;
  const [root, address] = [createDirectory(), nextAddress()];
  const [files, dataDirectory] = [`${root}/secure`, `${root}/data`];
  const configDir = `-config-dir=${files}/server-1`;
  await runSecure(["init", `-output=${files}`, `-data-dir=${dataDirectory}`, configDir, address]);

  // Tests know the server's name and the management token.
  edit(`${files}/server-1/agent.hcl`, (text) =>
    text
      .replace(/node_name = .*/, `node_name = "${name}"`)
      .replace(/\bmaster = .*/, `master = "${token}"`),
  );
  const server = { name, address, dataDirectory, flags: [configDir] };
  const cluster = await startCluster({ servers: [server], flags, token });

  const connection = [`-directory=${files}`, `-http-addr=${address}:8500`, `-token=${token}`];
  await runSecure(["create-tokens", ...connection]);
  for (const client of clients) {
    await runSecure(["add-client", ...connection, client]);
    const [directory, own] = [`${root}/${client}`, createDirectory()];
    for (const source of ["client", `nodes/${client}`]) {
      cpSync(`${files}/${source}`, directory, { recursive: true });
    }
    // The files expect a machine of their own, on which the paths are the same as on the server.
    edit(`${directory}/agent.hcl`, (text) =>
      text.replaceAll(`${files}/server-1`, directory).replaceAll(dataDirectory, own),
    );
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
