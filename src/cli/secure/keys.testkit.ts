/** Uses the folder of a person or the operator against simulated servers. */
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { variableOf } from "./directory/index.ts";
import type { SimFleet } from "./push/testkit.ts";
import type { CommandResult } from "./testkit.ts";

/** Copies the certificate and the key of a directory, as its holder or a thief would have them. */
export async function copyKey({ operator }: SimFleet, from: string, to: string): Promise<void> {
  await operator.platform.disk.makeDirectory(to);
  for (const name of ["certificate.pem", "key.pem", "environment.sh"]) {
    await operator.write(`${to}/${name}`, await operator.read(`${from}/${name}`));
  }
}

/** Runs a command with the certificate in a folder, and with its token if it has one. */
export async function runWith(
  { operator }: SimFleet,
  { folder, server }: Readonly<Record<"folder" | "server", string>>,
  command: string,
  ...args: readonly string[]
): Promise<CommandResult> {
  const token = variableOf(await operator.read(`${folder}/environment.sh`), "CONSUL_HTTP_TOKEN");
  const flags = [
    `-http-addr=https://${server}:8501`,
    "-ca-file=secure/operator/ca.pem",
    `-client-cert=${folder}/certificate.pem`,
    `-client-key=${folder}/key.pem`,
    `-token=${token}`,
  ];
  const { host, output } = createTestHost(operator.platform);
  const running = runCli([...command.split(" "), ...flags, ...args], host);
  return { exitCode: await operator.platform.clock.until(running), ...output };
}

/** Returns the servers that accept the certificate in a folder. The request needs no token. */
export async function findAccepting(
  fleet: SimFleet,
  folder: string,
  servers: readonly string[],
): Promise<readonly string[]> {
  const accepting = [];
  for (const server of servers) {
    const { exitCode } = await runWith(fleet, { folder, server }, "catalog datacenters", "-token=");
    if (exitCode === 0) accepting.push(server);
  }
  return accepting;
}
