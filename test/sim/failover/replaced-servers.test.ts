/**
 * A client agent with `auto_config` whose stored response lists only servers that are gone.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { readText } from "../../../src/agent/testkit.ts";
import { FAULTS, FaultyNetwork } from "./faulty-network.ts";
import { SERVER_TLS, startAutoConfigServer, timeJoin } from "./places.ts";

const OLD_SERVERS = ["10.0.1.1", "10.0.1.2", "10.0.1.3"] as const;
const [NEW_SERVER, CLIENT] = ["10.0.1.4", "10.0.1.9"];

test.each(FAULTS)("joins through retry_join within 3.5 s if each old address %s", async (fault) => {
  await using network = await FaultyNetwork.create(fault);
  const [first, ...others] = OLD_SERVERS;
  const { server, settingsFor } = await startAutoConfigServer(network, first);
  const old = [server];
  for (const host of others) {
    old.push(await network.start(host, SERVER_TLS, "-server", `-retry-join=${first}`));
  }
  await network.clock.run(5000);
  const client = await network.start(CLIENT, settingsFor([first]));
  await network.clock.run(5000);
  const stored = await readText(client.platform, "/data/auto-config.json");
  for (const host of OLD_SERVERS) expect(stored).toContain(`${host}:8301`);
  for (const agent of [client, ...old]) await network.stop(agent);

  network.breakHosts(OLD_SERVERS);
  await startAutoConfigServer(network, NEW_SERVER);
  const delayMs = await network.time(async () => {
    const restarted = await network.start(
      CLIENT,
      settingsFor([first]),
      `-retry-join=${NEW_SERVER}`,
    );
    await timeJoin(network, restarted);
  });
  expect(delayMs).toBeLessThanOrEqual(3500);
});
