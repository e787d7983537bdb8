import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { concat } from "../../collections/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import type { SnapshotMetaJson } from "../../raft/wire/index.ts";
import { readArchive, writeArchive } from "./archive.ts";

const backup = readFileSync(new URL("testdata/backup.snap", import.meta.url));
const tar = gunzipSync(backup);

/** The positions of fields in a tar header. */
const FIELD_AT = { name: 0, size: 124, checksum: 148, type: 156, device: 329, prefix: 345 };

/** Returns a copy of a header with other fields, and with the matching checksum. */
function withFields(header: Buffer, fields: { [F in keyof typeof FIELD_AT]?: string }): Buffer {
  const block = Buffer.from(header.subarray(0, 512));
  for (const [name, text] of Object.entries({ ...fields, checksum: " ".repeat(8) })) {
    block.write(text, FIELD_AT[name as keyof typeof FIELD_AT], "latin1");
  }
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${sum.toString(8).padStart(6, "0")}\0`, FIELD_AT.checksum);
  return block;
}

const headerOf = (name: string, sizeBytes: number, type = "0"): Buffer =>
  withFields(tar, {
    name: name.padEnd(100, "\0"),
    size: sizeBytes.toString(8).padStart(11, "0"),
    type,
  });

async function read(archive: Uint8Array): Promise<{ meta: SnapshotMetaJson; state: Buffer }> {
  const parts: Uint8Array[] = [];
  const write = async (bytes: Uint8Array): Promise<void> => void parts.push(Uint8Array.from(bytes));
  const meta = await readArchive([archive], { write });
  return { meta, state: Buffer.concat(parts) };
}

function archiveOf(meta: SnapshotMetaJson, state: Uint8Array, nowMs = 0): Promise<Buffer> {
  return concat(writeArchive({ meta, state: [state], nowMs }));
}

const errorOf = async (archive: Uint8Array): Promise<string> =>
  read(archive).then(
    () => "none",
    (error: Error) => error.message,
  );

test("reads an archive from Consul", async () => {
  const { meta, state } = await read(backup);
  expect(meta).toMatchObject({ Version: 1, Index: 51, Term: 2, Size: 17_767 });
  expect(meta.Configuration.Servers).toEqual([
    { Suffrage: 0, ID: "00000011-1111-2222-3333-444444444411", Address: "127.0.77.121:8300" },
  ]);
  expect(state).toHaveLength(17_767);
});

test("writes the same tar as Consul, but leaves the unused device numbers empty", async () => {
  const { meta, state } = await read(backup);
  const modifiedMs = Number.parseInt(tar.toString("latin1", 136, 147), 8) * 1000;
  const expected = Buffer.from(tar);
  for (const at of [0, 1024, tar.length - 2048]) {
    expected.set(withFields(tar.subarray(at), { device: "\0".repeat(16) }), at);
  }
  expect(gunzipSync(await archiveOf(meta, state, modifiedMs)).equals(expected)).toBe(true);
});

test("reads a bounded part of the state ahead, and closes it if the reader stops", async () => {
  const { meta } = await read(backup);
  const slice = randomBytes(2 ** 20);
  let sliceCount = 0;
  let isClosed = false;
  function* state(): Generator<Uint8Array> {
    try {
      for (; sliceCount < 1000; sliceCount += 1) yield slice;
    } finally {
      isClosed = true;
    }
  }
  const Size = 1000 * slice.length;
  const archive = writeArchive({ meta: { ...meta, Size }, state: state(), nowMs: 0 });
  await archive.next();
  await archive.return();
  await expect.poll(() => isClosed, { interval: 1 }).toBe(true);
  expect(sliceCount).toBeLessThan(30);
});

test("reads any state that it wrote", { tags: "extended" }, async () => {
  const { meta } = await read(backup);
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 2000 }), async (state) => {
      const Size = state.length;
      const archive = await archiveOf({ ...meta, Size }, state);
      expect(await read(archive)).toEqual({ meta: { ...meta, Size }, state: Buffer.from(state) });
    }),
    { numRuns: 30 },
  );
});

test("rejects a state whose length differs from its metadata", async () => {
  const { meta } = await read(backup);
  await expect(archiveOf(meta, new Uint8Array(3))).rejects.toThrow("3 bytes, expected 17767");
});

test("rejects an index that leaves no room for the log after it", async () => {
  const { meta, state } = await read(backup);
  const archive = await archiveOf({ ...meta, Index: 2 ** 53 - 100 }, state);
  expect(await errorOf(archive)).toContain("implausible index 9007199254740892");
});

test("errors of the source and the sink pass through unchanged", async () => {
  const meta = (await read(backup)).meta;
  const broken = async function* (): AsyncGenerator<Uint8Array> {
    yield backup.subarray(0, 1000);
    throw new Error("connection closed");
  };
  const sink = { write: async () => {} };
  await expect(readArchive(broken(), sink)).rejects.toThrow("connection closed");
  const full = {
    write: () => Promise.reject(new Error("the disk is full")),
  };
  await expect(readArchive([backup], full)).rejects.toThrow("the disk is full");
  const archive = writeArchive({ meta, state: broken(), nowMs: 0 });
  await expect(
    (async () => {
      for await (const bytes of archive) expect(bytes).toBeDefined();
    })(),
  ).rejects.toThrow("connection closed");
});

describe("rejects an archive that", () => {
  const STATE_AT = 1024 + 512;
  const changed = (at: number, value: number): Buffer => {
    const copy = Buffer.from(tar);
    copy[at] = value;
    return gzipSync(copy);
  };
  const file = (name: string, text: string): Buffer => {
    const bytes = Buffer.alloc(Math.ceil(text.length / 512) * 512);
    bytes.write(text);
    return Buffer.concat([headerOf(name, text.length), bytes]);
  };
  const END = Buffer.alloc(1024);
  const INVALID_HEADER =
    "failed to read snapshot file: failed reading snapshot: archive/tar: invalid tar header";
  const before = (header: Buffer): Buffer => gzipSync(Buffer.concat([header, tar]));
  const sumsAt = tar.length - 2 * 512 - 1024;

  test.each<readonly [string, Uint8Array, string]>([
    ["is empty", new Uint8Array(), "failed to decompress snapshot: EOF"],
    [
      "is shorter than a header",
      Buffer.from("garbage"),
      "failed to decompress snapshot: unexpected EOF",
    ],
    [
      "is not gzipped",
      Buffer.from("hello, world"),
      "failed to decompress snapshot: gzip: invalid header",
    ],
    [
      "ends after the gzip header",
      backup.subarray(0, 12),
      "failed to read snapshot file: failed reading snapshot: unexpected EOF",
    ],
    [
      "has a damaged state",
      changed(STATE_AT + 5, 0xff),
      'failed to read snapshot file: failed checking integrity of snapshot: hash check failed for "state.bin"',
    ],
    [
      "has damaged metadata",
      changed(512 + 30, 0x39),
      'failed to read snapshot file: failed checking integrity of snapshot: hash check failed for "meta.json"',
    ],
    [
      "has a damaged header",
      changed(3, 0x39),
      "failed to read snapshot file: failed reading snapshot: archive/tar: invalid tar header",
    ],
    [
      "has an unexpected file",
      gzipSync(Buffer.concat([file("x", "y"), tar])),
      'failed to read snapshot file: unexpected file "x" in snapshot',
    ],
    [
      "has a file twice",
      gzipSync(Buffer.concat([tar.subarray(0, 1024), tar])),
      'failed to read snapshot file: unexpected file "meta.json" in snapshot',
    ],
    [
      "has no checksums",
      gzipSync(Buffer.concat([tar.subarray(0, sumsAt), END])),
      'failed to read snapshot file: failed checking integrity of snapshot: file missing for "SHA256SUMS"',
    ],
    [
      "lacks a checksum",
      gzipSync(Buffer.concat([tar.subarray(0, sumsAt), file("SHA256SUMS", ""), END])),
      'failed to read snapshot file: failed checking integrity of snapshot: file missing for "meta.json"',
    ],
    [
      "has a checksum of an unknown file",
      gzipSync(
        Buffer.concat([
          tar.subarray(0, sumsAt),
          file("SHA256SUMS", `${"0".repeat(64)}  other\n`),
          END,
        ]),
      ),
      'failed to read snapshot file: failed checking integrity of snapshot: list missing hash for "other"',
    ],
    [
      "has data after its end",
      gzipSync(Buffer.concat([tar, Buffer.from("more")])),
      "failed to read snapshot file: unread uncompressed bytes remain",
    ],
    [
      "is truncated in the state",
      gzipSync(tar.subarray(0, 5000)),
      "failed to read snapshot file: failed to read or write snapshot data: unexpected EOF",
    ],
    [
      "has a metadata file of 4 GiB",
      gzipSync(headerOf("meta.json", 2 ** 32)),
      'failed to read snapshot file: the file "meta.json" is too large',
    ],
    ["has an extended header of 8 MiB", before(headerOf("x", 2 ** 23, "x")), INVALID_HEADER],
    ["has an empty global header", before(headerOf("g", 0, "g")), INVALID_HEADER],
    ["has a long name of GNU tar", before(headerOf("l", 512, "L")), INVALID_HEADER],
    ["has a single block of zeros", before(Buffer.alloc(512)), INVALID_HEADER],
    [
      "has a state of 1 TiB, as a binary number",
      before(withFields(headerOf("state.bin", 0), { size: "\x80\0\0\0\0\0\x01\0\0\0\0\0" })),
      INVALID_HEADER,
    ],
    ["has a negative size", before(withFields(tar, { size: "\xff".repeat(12) })), INVALID_HEADER],
    [
      "has a link in place of the state",
      gzipSync(headerOf("state.bin", 0, "2")),
      'failed to read snapshot file: unexpected file "state.bin" in snapshot',
    ],
    [
      "has a file in a directory",
      before(withFields(tar, { prefix: "a" })),
      'failed to read snapshot file: unexpected file "a/meta.json" in snapshot',
    ],
    [
      "lacks the blocks at its end",
      gzipSync(tar.subarray(0, -1024)),
      "failed to read snapshot file: failed reading snapshot: unexpected EOF",
    ],
    [
      "has more zeros after its end",
      gzipSync(Buffer.concat([tar, END])),
      "failed to read snapshot file: unread uncompressed bytes remain",
    ],
  ])("%s", async (_, archive, text) => {
    expect(await errorOf(archive)).toBe(text);
  });
});

const FUZZ_RUNS = Number(process.env["FUZZ_RUNS"] ?? 300);

test("damaged archives cause no other error than a rejection", { tags: "extended" }, async () => {
  const changes = fc.array(fc.tuple(fc.nat(tar.length - 1), fc.nat(255)), { maxLength: 4 });
  const mutate = (bytes: Buffer, edits: readonly (readonly [number, number])[]): Buffer => {
    const copy = Buffer.from(bytes);
    for (const [at, value] of edits) copy[at % copy.length] = value;
    return copy;
  };
  const mutated = fc.oneof(
    changes.map((edits) => gzipSync(mutate(tar, edits), { level: 1 })),
    changes.map((edits) => mutate(backup, edits)),
    fc.nat(backup.length).map((length) => backup.subarray(0, length)),
  );
  await fc.assert(
    fc.asyncProperty(mutated, async (archive) => {
      try {
        await read(archive);
      } catch (error) {
        if (!(error instanceof RollcallError) || error.code !== "request/refused") throw error;
      }
    }),
    { numRuns: FUZZ_RUNS },
  );
});
