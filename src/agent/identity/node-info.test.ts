import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { readNodeId } from "./node-info.ts";

const SERVER = {
  nodeId: "",
  dataDir: "/data",
  server: true,
  devMode: false,
  disableHostNodeId: true,
};

/** Returns the disk of a server that has lost both copies of its node ID. */
async function diskWithLogFiles(...names: readonly string[]) {
  const { disk } = simPlatform({ seed: 1 });
  await disk.makeDirectory("/data/raft/wal/lost+found");
  for (const name of names) await disk.replace(`/data/raft/wal/${name}`, new Uint8Array([1]));
  return disk;
}

test.each(["hard-state", "manifest", "0000000001-0000000000000001.wal"])(
  "refuses to create a new ID for a server whose log has only the file %s",
  async (name) => {
    await expect(readNodeId(await diskWithLogFiles(name), SERVER)).rejects.toThrow(
      "/data/node-id is empty or missing. This server has Raft data",
    );
  },
);

test("allows a new ID if the log's directory has only a placeholder", async () => {
  expect(await readNodeId(await diskWithLogFiles(".keep"), SERVER)).toBeUndefined();
});

test("allows a new ID if the log's directory has no files", async () => {
  expect(await readNodeId(await diskWithLogFiles(), SERVER)).toBeUndefined();
});
