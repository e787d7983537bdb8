import { expect, test } from "vitest";
import { messageOf } from "../../errors/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { dialServer, type DialServer } from "./rpc-tls.ts";

test("gives up on a server that does not respond to a connection attempt", async () => {
  const { clock, network } = simPlatform({ seed: 1 });
  using _silence = network.silence("10.0.0.2");
  const dial: DialServer = (_address, _datacenter, signal) =>
    network.connect({ host: "10.0.0.2", port: 8300 }, { signal });
  const errors: string[] = [];
  dialServer({ clock, dial }, "10.0.0.2:8300", "dc1").catch((error: unknown) => {
    errors.push(messageOf(error));
  });

  await clock.run(10_000);
  expect(errors).toEqual(["dial tcp 10.0.0.2:8300: i/o timeout"]);
});
