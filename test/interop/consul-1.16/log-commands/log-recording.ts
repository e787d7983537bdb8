/** The whole log of a Consul server, with a snapshot of that server after each step of a test. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { nodePlatform } from "../../../../src/platform/node/index.ts";
import type { Entry } from "../../../../src/raft/index.ts";
import { openBoltLog } from "../../../../src/server/import/bolt-log.ts";
import { readArchive } from "../../../../src/server/snapshot/index.ts";
import { eventually, type AgentProcess } from "../../harness/index.ts";
import { TOKEN } from "../move-workload.ts";

export interface RecordedStep {
  readonly name: string;
  /** The index of the last entry that Consul had applied after the step. */
  readonly index: number;
  /** Consul's state at that index, as in a snapshot. */
  readonly state: Uint8Array;
  /** Consul's response, if the step has put a transaction into the log. */
  readonly response?: unknown;
}

export interface LogRecording {
  /** The commands of the log, from its start. */
  readonly entries: readonly Entry[];
  readonly steps: readonly RecordedStep[];
}

const pathOf = (name: string): URL =>
  new URL(`../../testdata/log-commands-1.16/${name}.json.br`, import.meta.url);

/** The fields with bytes. They are stored as Latin-1, which compresses better than Base64. */
const BINARY_FIELDS = new Set(["data", "extensions", "state"]);

export const readRecording = (name: string): LogRecording =>
  JSON.parse(brotliDecompressSync(readFileSync(pathOf(name))).toString(), (key, value: unknown) =>
    BINARY_FIELDS.has(key) ? Uint8Array.from(Buffer.from(value as string, "latin1")) : value,
  ) as LogRecording;

async function fetchSnapshot({ address }: AgentProcess) {
  const saved = await fetch(`http://${address}:8500/v1/snapshot?stale`, {
    headers: { "X-Consul-Token": TOKEN },
  });
  if (!saved.ok) throw new Error(await saved.text());
  const parts: Uint8Array[] = [];
  const write = async (part: Uint8Array): Promise<void> => void parts.push(Uint8Array.from(part));
  const { Index } = await readArchive([new Uint8Array(await saved.arrayBuffer())], { write });
  return { index: Index, state: Uint8Array.from(Buffer.concat(parts)) };
}

export class LogRecorder {
  readonly server: AgentProcess;
  readonly #follower: AgentProcess | undefined;
  readonly #steps: RecordedStep[] = [];

  /** @param follower provides the snapshots in place of the leader */
  constructor(leader: AgentProcess, follower?: AgentProcess) {
    this.server = leader;
    this.#follower = follower;
  }

  /** Saves the current state as the result of a step. */
  async addStep(name: string, response?: unknown): Promise<void> {
    const ofLeader = await fetchSnapshot(this.server);
    const follower = this.#follower;
    const ofFollower =
      follower &&
      (await eventually(
        `the follower has applied ${name}`,
        () => fetchSnapshot(follower),
        ({ index }) => index >= ofLeader.index,
      ));
    this.#steps.push({ name, ...(ofFollower ?? ofLeader), response });
  }

  /** Stops the server, and writes its log and the steps to a file. */
  async save(name: string): Promise<void> {
    await this.server.kill("SIGKILL");
    const path = join(this.server.dataDirectory, "raft", "raft.db");
    await using log = await openBoltLog(nodePlatform().disk, path);
    const lastIndex = this.#steps.at(-1)?.index ?? 0;
    const entries: Entry[] = [];
    for await (const entry of log.entries(1)) {
      if (entry.type !== "command" || entry.index > lastIndex) continue;
      const { data, extensions } = entry;
      entries.push({
        ...entry,
        data: Uint8Array.from(data),
        ...(extensions && { extensions: Uint8Array.from(extensions) }),
      });
    }

    const json = JSON.stringify({ entries, steps: this.#steps }, (_, value: unknown) =>
      value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value,
    );
    const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
    writeFileSync(pathOf(name), brotliCompressSync(json, { params }));
  }
}
