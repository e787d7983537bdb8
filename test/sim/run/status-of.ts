import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";
import { ProcessLifetime, processPlatform } from "../../../src/platform/sim/index.ts";
import type { OrdersCluster } from "./orders-cluster.ts";

// Before the simulated clock starts: loading takes real time.
import "../../../src/cli/status/status.ts";

/** Returns the output of `rollcall status`, on one line. */
export async function statusOf({ clock, servers, request }: OrdersCluster): Promise<string> {
  const { platform: machine, host } = servers[0]!;
  const { SecretID } = JSON.parse(await request("GET", "acl/token/self")) as { SecretID: string };
  const platform = processPlatform({ life: new ProcessLifetime(), machine, host });
  const cli = createTestHost(machine, { platform });
  await clock.until(runCli(["status", `-http-addr=${host}:8500`, `-token=${SecretID}`], cli.host));
  return cli.output.stdout.replaceAll(/\s+/g, " ");
}
