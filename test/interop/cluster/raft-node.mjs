/**
 * A Raft server as a separate process, for raft-processes.test.ts to kill. It accepts Raft
 * connections on one port, and requests of clients on another: one JSON object a line. Its state
 * machine records which numbers were written, the newest values, and a hash of all applied entries
 * in order.
 */
import { createHash } from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";
import { noLogger } from "rollcall/platform";
import { nodePlatform } from "rollcall/platform/node";
import { bootstrap, openSnapshotStore, startRaft, StreamTransport } from "rollcall/raft";
import { openWal } from "rollcall/wal";

const RAFT_BYTE = 1;
const NUMBERS_MAX = 8_000_000;
const KEYS = 500;
const CHUNK_BYTES = 64 * 1024;

const { id, servers, clientPort, directory } = JSON.parse(process.argv[2]);
const self = servers.find((server) => server.id === id);
const { clock, scheduler, disk, network, random } = nodePlatform();
const print = (line) => process.stdout.write(`${line}\n`);

class NumberRecorder {
  written = Buffer.alloc(NUMBERS_MAX / 8);
  highest = 0;
  /** Writes that were applied more than once. */
  duplicates = 0;
  fingerprint = "";
  values = {};
  isStarted = false;

  apply({ index, term, data }) {
    const { number, value } = JSON.parse(Buffer.from(data).toString());
    const bit = 1 << (number % 8);
    if ((this.written[number >> 3] & bit) !== 0) this.duplicates += 1;
    this.written[number >> 3] |= bit;
    this.highest = Math.max(this.highest, number);
    this.values[number % KEYS] = value;
    const hash = createHash("sha1").update(`${this.fingerprint} ${index} ${term} `).update(data);
    this.fingerprint = hash.digest("base64");
    return index;
  }

  get #writtenBytes() {
    return this.written.subarray(0, (this.highest >> 3) + 1);
  }

  summary() {
    const { duplicates, fingerprint, highest } = this;
    return { duplicates, fingerprint, highest, written: this.#writtenBytes.toString("base64") };
  }

  snapshot() {
    print("snapshot taken");
    const bytes = Buffer.from(JSON.stringify({ ...this.summary(), values: this.values }));
    const count = Math.ceil(bytes.length / CHUNK_BYTES);
    return Array.from({ length: count }, (_, at) =>
      bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES),
    );
  }

  async restore(chunks) {
    const received = [];
    for await (const chunk of chunks) received.push(chunk);
    const { written, ...rest } = JSON.parse(Buffer.concat(received).toString());
    Object.assign(this, rest, { written: Buffer.alloc(NUMBERS_MAX / 8) });
    this.written.set(Buffer.from(written, "base64"));
    if (this.isStarted) print("snapshot installed");
  }
}

const wal = await openWal({
  disk,
  clock,
  directory: `${directory}/wal`,
  logger: noLogger,
  segmentMaxBytes: 256 * 1024,
});
if (wal.lastIndex === 0 && wal.hardState.term === 0) await bootstrap(wal, { servers });
const snapshots = await openSnapshotStore({ disk, clock, logger: noLogger, directory });
const addressOf = (address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
};
const transport = new StreamTransport({
  clock,
  scheduler,
  logger: noLogger,
  self,
  shortTimeoutMs: 250,
  dial: (to, signal) => network.connect(addressOf(to.address), { signal }),
});
await network.listen(addressOf(self.address), (stream) => {
  stream.once("readable", () => {
    if (stream.read(1)?.[0] === RAFT_BYTE) transport.accept(stream);
    else stream.destroy();
  });
});
const recorder = new NumberRecorder();
const raft = await startRaft({
  id,
  clock,
  scheduler,
  disk,
  directory,
  wal,
  snapshots,
  transport,
  random: random.fork("raft"),
  logger: noLogger,
  stateMachine: recorder,
  heartbeatTimeoutMs: 250,
  electionTimeoutMs: 250,
  leaseTimeoutMs: 200,
  commitTimeoutMs: 20,
  batchEntriesMax: 64,
  batchBytesMax: 512 * 1024,
  inflightMax: 16,
  recentBytesMax: 64 * 1024,
  uncommittedEntriesMax: 4096,
  trailingLogs: 100,
  snapshotIntervalMs: 200,
  snapshotThreshold: 400,
});
recorder.isStarted = true;
raft.subscribe((event) => {
  if (event.kind !== "failed") return;
  process.stderr.write(`${event.error.stack}\n`);
  process.exit(1);
});

/**
 * Returns a hash of the index, term and bytes of every log entry from index `from` to index `to`.
 */
async function hashLog(from, to) {
  const hash = createHash("sha1");
  for (let next = from; next <= to;) {
    const entries = await wal.read(next, to, 1024 * 1024);
    for (const { index, term, bytes } of entries) hash.update(`${index} ${term} `).update(bytes);
    next += entries.length;
  }
  return hash.digest("base64");
}

const REQUESTS = {
  write: ({ number, value }) => raft.apply(Buffer.from(JSON.stringify({ number, value }))),
  status: () => {
    const { status, applied, lastIndex } = raft;
    return { ...status, applied: applied.index, lastIndex, firstIndex: wal.firstIndex };
  },
  state: () => recorder.summary(),
  log: ({ from, to }) => hashLog(from, to),
};
await network.listen({ host: addressOf(self.address).host, port: clientPort }, (stream) => {
  const lines = createInterface({ input: stream });
  lines.on("error", () => {});
  lines.on("line", (line) => void respond(stream, line));
});

async function respond(stream, line) {
  const request = JSON.parse(line);
  let response;
  try {
    response = { result: await REQUESTS[request.kind](request) };
  } catch (error) {
    response = { error: error.reason ?? error.message, leader: raft.status.leader };
  }
  if (!stream.destroyed) stream.write(`${JSON.stringify({ id: request.id, ...response })}\n`);
}
