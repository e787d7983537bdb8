/**
 * Gives Consul 1.16.4 and Rollcall the same random meshes, and compares the resources of their
 * proxies and their bootstrap files. `FULL_SIZE=1` adds new groups of meshes, and `SEED=0 SEEDS=20`
 * a range of groups. With `RECORD=1` the test writes what Consul has sent to its recording, which
 * is needed after each change of the generators.
 *
 * @module-tag ci
 */
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { eventually, TEST_TIMEOUT_MS } from "../../harness/index.ts";
import { furtherSeeds, SEED_TIME_MS } from "../../harness/seeds.ts";
import { unlistedDifferences } from "./compare.ts";
import { DIFFERENCES, type Difference } from "./differences.ts";
import { MeshGroup, type AppliedMesh, type Observation } from "./mesh-group.ts";
import { MESHES_PER_GROUP, randomMesh, type RandomMesh } from "./random-mesh.ts";

const RECORDING = new URL("../../testdata/xds-1.16.json.br", import.meta.url);
/** In these meshes, a rule of an API gateway and a split of its service change the same header. */
const SAME_HEADER_SEEDS = [297, 46959241];
/**
 * The seeds of two groups: the first allows connections by default. Together they need each row of
 * differences.ts.
 */
const RECORDED = [
  [0, 1, 3, 4, 5, 7, 10, 16, 17, 20, 31],
  [50, 51, 54, 57, 61, 63, 69, 70],
];
/** Each bootstrap file needs a process. */
const BOOTSTRAPS_PER_GROUP = 5;
/**
 * Consul collects changes for 200 ms. Until it has been silent for longer, its resources can be
 * incomplete.
 */
const CONSUL_QUIET_MS = 500;

type Recording = Record<number, { readonly input: string; readonly observation: Observation }>;

const seedsOf = (group: number): readonly number[] =>
  Array.from({ length: MESHES_PER_GROUP }, (_, at) => group * MESHES_PER_GROUP + at);
const hasBootstrap = (seed: number): boolean => seed % MESHES_PER_GROUP < BOOTSTRAPS_PER_GROUP;

const digestOf = (mesh: RandomMesh): string =>
  createHash("sha256")
    .update(JSON.stringify(mesh).replace(/"-----BEGIN [^"]*"/g, ""))
    .digest("hex")
    .slice(0, 8);

function differencesOf(
  mesh: RandomMesh,
  theirs: Observation | undefined,
  rollcall: AppliedMesh,
  used: Set<Difference>,
): readonly string[] {
  const ours = theirs && rollcall.observe();
  return theirs && ours ? unlistedDifferences(mesh, theirs, ours, used) : ["no resources yet"];
}

/** Waits until only listed differences remain, and returns what Consul has sent by then. */
async function waitUntilEqual(
  mesh: RandomMesh,
  readConsul: () => Observation | undefined,
  rollcall: AppliedMesh,
  used: Set<Difference>,
): Promise<Observation> {
  let theirs: Observation | undefined;
  const compare = async (): Promise<readonly string[]> => {
    theirs = readConsul();
    return differencesOf(mesh, theirs, rollcall, used);
  };
  await eventually(`equal resources in mesh ${mesh.seed}`, compare, ({ length }) => length === 0);
  return theirs as Observation;
}

/** Yields each group's number, and its seeds. */
function* listGroups(): Generator<readonly [number, readonly number[]]> {
  yield* RECORDED.entries();
  for (const seed of SAME_HEADER_SEEDS) yield [Math.floor(seed / MESHES_PER_GROUP), [seed]];
  for (const group of furtherSeeds("groups of meshes", 1)) yield [group, seedsOf(group)];
}

test(
  "proxies get the resources of Consul 1.16",
  {
    tags: ["consul-1_16"],
    timeout: TEST_TIMEOUT_MS + RECORDED.flat().length * 7000 + SEED_TIME_MS,
  },
  async () => {
    const recording: Recording = {};
    for (const [group, seeds] of listGroups()) {
      await using consul = await MeshGroup.start("consul-1.16", group);
      await using rollcall = await MeshGroup.start("rollcall", group);
      for (const seed of seeds) {
        const mesh = randomMesh(seed);
        await using theirs = await consul.apply(mesh, hasBootstrap(seed));
        await using ours = await rollcall.apply(mesh, hasBootstrap(seed));
        const readConsul = () =>
          theirs.quietMs() > CONSUL_QUIET_MS ? theirs.observe() : undefined;
        const observation = await waitUntilEqual(mesh, readConsul, ours, new Set(DIFFERENCES));
        if (RECORDED.flat().includes(seed)) {
          recording[seed] = { input: digestOf(mesh), observation };
        }
      }
    }
    if (process.env["RECORD"] === "1") {
      writeFileSync(RECORDING, brotliCompressSync(JSON.stringify(recording)));
    }
  },
);

test(
  "proxies get the recorded resources of Consul 1.16",
  { timeout: TEST_TIMEOUT_MS + RECORDED.flat().length * 7000 },
  async () => {
    const recording = JSON.parse(
      brotliDecompressSync(readFileSync(RECORDING)).toString(),
    ) as Recording;
    const used = new Set<Difference>();
    for (const [group, seeds] of RECORDED.entries()) {
      await using rollcall = await MeshGroup.start("rollcall", group);
      for (const seed of seeds) {
        const mesh = randomMesh(seed);
        const { input, observation } = recording[seed] ?? {};
        expect(digestOf(mesh), "the generators have changed: run the test with RECORD=1").toBe(
          input,
        );
        await using ours = await rollcall.apply(mesh, hasBootstrap(seed));
        await waitUntilEqual(mesh, () => observation, ours, used);
      }
    }
    expect(DIFFERENCES.filter((row) => !used.has(row)).map(({ id }) => id)).toEqual([]);
  },
);

test("the list has at most 25 rows", () => {
  expect(DIFFERENCES.length).toBeLessThanOrEqual(25);
});
