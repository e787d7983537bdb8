/**
 * A container of Consul is replaced by one of the release's image, on the same volume, and back.
 * Consul's program runs in place of /bin/consul, as the user of the official image.
 *
 * @module-tag nightly
 */
import { chmodSync, chownSync, mkdirSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createDirectory, PROGRAMS } from "../harness/index.ts";
import type { Box } from "./box.ts";
import { Container, dockerTags, quote, startDocker } from "./docker.ts";

const SETTINGS = {
  server: true,
  bootstrap_expect: 1,
  disable_update_check: true,
  performance: { raft_multiplier: 1, leave_drain_time: "100ms" },
};

/**
 * Each prepares an empty volume, and returns the flags and the command of a container at an
 * address.
 */
const DEPLOYMENTS = {
  /** Without `hostname`, each container has another name. */
  compose(volume: string, settings: object) {
    chownSync(volume, 100, 1000);
    const config = quote(JSON.stringify(settings));
    return (address: string) => ({
      flags: `--hostname ${address.replaceAll(".", "-")} -e CONSUL_BIND_INTERFACE=eth0 -e CONSUL_LOCAL_CONFIG=${config}`,
      command: "agent",
    });
  },
  /** Root owns the volume, and `fsGroup` can use it. */
  "the official Helm chart"(volume: string, settings: object) {
    chownSync(volume, 0, 1000);
    chmodSync(volume, 0o2775);
    mkdirSync(join(volume, "lost+found"), { mode: 0o700 });
    const config = createDirectory();
    chmodSync(config, 0o755);
    const all = { ...settings, data_dir: "/consul/data", leave_on_terminate: true };
    writeFileSync(join(config, "server.json"), JSON.stringify(all));
    const start = "/usr/local/bin/docker-entrypoint.sh consul agent -config-dir=/consul/config";
    const flags = [
      "--hostname consul-server-0 --entrypoint /bin/sh -e CONSUL_DISABLE_PERM_MGMT=true",
      "--user 100:1000 --cap-drop ALL --read-only --security-opt no-new-privileges",
      `-v ${config}:/consul/config:ro --tmpfs /tmp`,
    ].join(" ");
    return (address: string) => ({
      flags,
      command: `-ec 'exec ${start} -advertise=${address} "$@"' sh`,
    });
  },
};

const [FIRST_ADDRESS, SECOND_ADDRESS] = ["10.0.0.2", "10.0.0.3"];

describe("a server with a new address", { tags: dockerTags("docker-26") }, () => {
  let box: Box;
  beforeAll(async () => {
    box = await startDocker("docker-26");
    await box.output("docker network create --subnet 10.0.0.0/24 servers");
  });
  afterAll(() => box[Symbol.asyncDispose]());

  for (const deployment of ["the official Helm chart", "compose"] as const) {
    const title = `starts on the volume of Consul with ${deployment}, and goes back`;
    test(title, { tags: ["consul-1_16"] }, async () => {
      const volume = createDirectory();
      const optionsAt = DEPLOYMENTS[deployment](volume, SETTINGS);
      const program = realpathSync(PROGRAMS["consul-1.16"]);
      const flagsAt = (address: string): string =>
        `${optionsAt(address).flags} --network servers --ip ${address} -v ${volume}:/consul/data`;
      const startConsul = (): Promise<Container> => {
        const flags = `${flagsAt(FIRST_ADDRESS)} -v ${program}:/usr/bin/consul:ro`;
        return Container.start(box, flags, optionsAt(FIRST_ADDRESS).command);
      };
      const startRollcall = (): Promise<Container> => {
        return Container.start(box, flagsAt(SECOND_ADDRESS), optionsAt(SECOND_ADDRESS).command);
      };

      await using before = await startConsul();
      await before.waitFor("consul kv put a before; consul services register -name=web");
      expect(statSync(join(volume, "raft/raft.db"))).toMatchObject({ uid: 100, gid: 1000 });
      await using early = await startRollcall();
      expect(await early.docker("wait")).toBe("1");
      expect(await early.docker("logs")).toContain("a process has locked raft.db");
      await before.docker("stop --time 120");

      await using moved = await startRollcall();
      expect(await moved.waitFor("consul kv get a")).toBe("before");
      expect(await moved.waitFor("consul catalog services | grep web")).toBe("web");
      await moved.waitFor("consul kv put a later; consul snapshot save /consul/data/back.snap");
      await moved.docker("stop --time 120");

      await using refused = await startConsul();
      expect(await refused.docker("wait")).toBe("1");
      // As docs/migrate/back-to-consul.md says: the failed start can have emptied the metadata.
      const move = `cd /consul/data; rm -f server_metadata.json
        mv raft raft.rollcall; mv raft.rollcall/consul-backup raft`;
      const shell = `${flagsAt(FIRST_ADDRESS)} --entrypoint sh`;
      await using debug = await Container.start(box, shell, `-ec '${move}'`);
      expect(await debug.docker("wait"), await debug.docker("logs")).toBe("0");
      await using after = await startConsul();
      expect(await after.waitFor("consul kv get a")).toBe("before");
      await after.waitFor("consul snapshot restore /consul/data/back.snap");
      expect(await after.waitFor("consul kv get a")).toBe("later");
    });
  }
});
