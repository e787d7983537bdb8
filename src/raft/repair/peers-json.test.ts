import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import { SAVED_FORMS } from "../../limits/user-files.testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { checkConfiguration, type Configuration } from "../core/configuration.ts";
import { recoverByPeersJson } from "../index.ts";
import { parsePeersJson } from "./peers-json.ts";
import { StoppingDisk } from "../wal/testkit.ts";

const OBJECTS = '[{"id": "a-1", "address": "10.0.0.1:8300"}]';

describe("peers.json", () => {
  test("identifies servers by ID in Raft protocol 3", () => {
    const text = `[
      {"id": "a-1", "address": "10.0.0.1:8300", "non_voter": false},
      {"ID": "b-2", "Address": "10.0.0.2:8300", "Non_Voter": true, "comment": "ignored"},
      {"id": "c-3", "address": "10.0.0.3:8300"}
    ]`;
    expect(parsePeersJson(text, 3)).toEqual({
      servers: [
        { id: "a-1", address: "10.0.0.1:8300", suffrage: "voter" },
        { id: "b-2", address: "10.0.0.2:8300", suffrage: "nonvoter" },
        { id: "c-3", address: "10.0.0.3:8300", suffrage: "voter" },
      ],
    });
  });

  test("identifies servers by address in Raft protocol 2", () => {
    expect(parsePeersJson('["10.0.0.1:8300", "10.0.0.2:8300"]', 2)).toEqual({
      servers: [
        { id: "10.0.0.1:8300", address: "10.0.0.1:8300", suffrage: "voter" },
        { id: "10.0.0.2:8300", address: "10.0.0.2:8300", suffrage: "voter" },
      ],
    });
  });

  test.each([
    [3, "", /JSON/],
    [3, "{}", /expected a list of servers/],
    [3, "null", /expected a list of servers/],
    [3, "[]", /at least one voter/],
    [3, '["10.0.0.1:8300"]', /server 1: expected an object/],
    [3, '[{"id": "a", "address": "b"}, null]', /server 2: expected an object/],
    [3, '[{"address": "10.0.0.1:8300"}]', /empty ID/],
    [3, '[{"id": "a"}]', /empty address/],
    [3, '[{"id": 7, "address": "b"}]', /server 1: "id" must be a string/],
    [3, '[{"id": "a", "address": "b", "non_voter": "no"}]', /must be true or false/],
    [3, '[{"id": "a", "address": "b", "non_voter": true}]', /at least one voter/],
    [3, '[{"id": "a", "address": "b"}, {"id": "a", "address": "c"}]', /duplicate ID/],
    [3, '[{"id": "a", "address": "b"}, {"id": "c", "address": "b"}]', /duplicate address/],
    [2, OBJECTS, /server 1: expected an address/],
    [2, '["a", "a"]', /duplicate/],
  ])("rejects for protocol %d: %s", (protocol, text, why) => {
    expect(() => parsePeersJson(text, protocol)).toThrow(why);
  });

  test("any JSON is a valid configuration or an error", () => {
    fc.assert(
      fc.property(fc.json(), fc.constantFrom(2, 3), (text, protocol) => {
        let configuration: Configuration | undefined;
        try {
          configuration = parsePeersJson(text, protocol);
        } catch (error) {
          expect(error).toBeInstanceOf(Error);
          return;
        }
        expect(checkConfiguration(configuration)).toBeUndefined();
      }),
    );
  });
});

describe("the start of a server", () => {
  let platform: SimPlatform;
  beforeEach(() => {
    platform = simPlatform({ seed: 1 });
  });
  const directory = "/raft";
  const put = (name: string, text: string) =>
    platform.disk.replace(`${directory}/${name}`, Buffer.from(text));
  const files = async () => ((await platform.disk.list(directory)) ?? []).map(({ name }) => name);
  const start = (disk = platform.disk as SimPlatform["disk"] | StoppingDisk) => {
    const recovered: Configuration[] = [];
    const options = { disk, directory, raftProtocol: 3, logger: noLogger };
    const outcome = recoverByPeersJson(options, async (configuration) => {
      recovered.push(configuration);
    });
    return { outcome, recovered };
  };
  const createFiles = async (...names: readonly string[]) => {
    await platform.disk.makeDirectory(directory);
    for (const name of names) await put(name, name === "peers.json" ? OBJECTS : "");
  };

  test("creates peers.info in an empty directory", async () => {
    expect(await start().outcome).toBe("nothing to do");
    expect(await files()).toEqual(["peers.info"]);
    expect(await start().outcome).toBe("nothing to do");
  });

  test("deletes peers.json without applying it if peers.info does not exist", async () => {
    await createFiles("peers.json");
    const { outcome, recovered } = start();
    expect(await outcome).toBe("nothing to do");
    expect(recovered).toEqual([]);
    expect(await files()).toEqual(["peers.info"]);
  });

  test("applies peers.json once if peers.info exists", async () => {
    await createFiles("peers.info", "peers.json");
    const { outcome, recovered } = start();
    expect(await outcome).toBe("recovered");
    expect(recovered).toEqual([parsePeersJson(OBJECTS, 3)]);
    expect(await files()).toEqual(["peers.info"]);
    expect(await start().outcome).toBe("nothing to do");
  });

  test.each(SAVED_FORMS)("applies peers.json that is saved as %s", async (_, save) => {
    await createFiles("peers.info");
    await platform.disk.replace(`${directory}/peers.json`, save(`${OBJECTS}\n`));
    const { outcome, recovered } = start();
    expect(await outcome).toBe("recovered");
    expect(recovered).toEqual([parsePeersJson(OBJECTS, 3)]);
  });

  test("fails with an invalid peers.json, and keeps it", async () => {
    await createFiles("peers.info");
    await put("peers.json", "[]");
    await expect(start().outcome).rejects.toThrow(
      "recovery failed to parse peers.json: need at least one voter in configuration",
    );
    expect(await files()).toEqual(["peers.info", "peers.json"]);
  });

  test("fails if the recovery fails, and keeps peers.json", async () => {
    await createFiles("peers.info", "peers.json");
    const options = { disk: platform.disk, directory, raftProtocol: 3, logger: noLogger };
    const refusal = recoverByPeersJson(options, () => Promise.reject(new Error("no log")));
    await expect(refusal).rejects.toThrow("recovery failed: no log");
    expect(await files()).toEqual(["peers.info", "peers.json"]);
  });

  test("never applies peers.json without peers.info, even after a power failure at any disk call", async () => {
    for (let callsLeft = 0; callsLeft < 6; callsLeft += 1) {
      platform = simPlatform({ seed: callsLeft });
      await createFiles("peers.json");
      const disk = new StoppingDisk(platform.disk, callsLeft);
      await Promise.race([start(disk).outcome, disk.stopped]);
      platform.disk.crash();
      const { outcome, recovered } = start();
      expect(await outcome).toBe("nothing to do");
      expect(recovered).toEqual([]);
      expect(await files()).toContain("peers.info");
      expect(await platform.disk.read(`${directory}/peers.json`)).toBeUndefined();
    }
  });
});
