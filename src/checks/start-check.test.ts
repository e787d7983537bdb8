import { expect, test } from "vitest";
import { SECOND } from "../encoding/go/index.ts";
import type { CheckDefinition } from "../model/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { start } from "./testkit.ts";

const refused = "dial tcp 127.0.0.1:1: connect: connection refused";

// The error for an unreachable target identifies the check type.
test.each<[string, Partial<CheckDefinition>, string]>([
  ["http", { HTTP: "http://127.0.0.1:1/" }, `Get "http://127.0.0.1:1/": ${refused}`],
  ["tcp", { TCP: "127.0.0.1:1" }, refused],
  ["udp", { UDP: "127.0.0.1:1" }, "read udp 127.0.0.1:1: read: connection refused"],
  [
    "h2ping",
    { H2PING: "127.0.0.1:1", H2PingUseTLS: false },
    `Failed to dial to 127.0.0.1:1: ${refused}`,
  ],
  ["os_service", { OSService: "sshd" }, 'exec: "systemctl": executable file not found in $PATH'],
  ["tcp before script", { TCP: "127.0.0.1:1", ScriptArgs: ["/no/such"] }, refused],
  [
    "grpc",
    { GRPC: "127.0.0.1:1" },
    `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: ${refused}"`,
  ],
  ["script", { ScriptArgs: ["/no/such"] }, "fork/exec /no/such: no such file or directory"],
  // Runs in the container, not on the host.
  [
    "docker",
    { DockerContainerID: "web", ScriptArgs: ["/no/such"] },
    "create exec failed for container web: dial unix /var/run/docker.sock: connect: no such file or directory",
  ],
  ["ttl", { TTL: SECOND }, "TTL expired"],
])("starts a check of type %s", async (_type, fields, output) => {
  const platform = simPlatform({ seed: 1 });
  using run = start(platform, fields);
  await platform.clock.run(1_000);
  expect(run.reports).toStrictEqual([`critical: ${output}`]);
});

test("throws for a definition without a type", () => {
  expect(() => start(simPlatform({ seed: 1 }), {})).toThrow("check c has no type");
});
