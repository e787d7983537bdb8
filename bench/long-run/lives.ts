/**
 * The load of a long run: short lives of services, under names that never repeat. A life creates
 * its records, uses them, and deletes them again, so the live data stays the same.
 *
 * Each acknowledged write and deletion is read back through the other client agent half a minute
 * later. So the writes just before a leader's death are verified by its successor.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../harness/message-of.ts";
import { HttpConnection } from "../mix/http-connection.ts";
import { inTurn, retry } from "../mix/load.ts";
import { encodeQuery, TYPES } from "../mix/lookups.ts";
import type { SecureAgent } from "../mix/secure-agent.ts";
import type { SecureCluster } from "../mix/secure-cluster.ts";
import * as records from "./records.ts";
import type { Created, RecordPlan, Write } from "./records.ts";
import type { Counts } from "./samples.ts";

/** How long a request is repeated. An agent whose sync has failed can wait two minutes. */
export const LIMIT_MS = 300_000;
const REREAD_MS = 1000;
const DNS = { port: 8600, timeoutMs: 5000 };
/** One life in so many also gets a certificate, and fires an event. */
const RARE_USES = 10;
/** The errors with which agents answer a read of a record that does not exist. */
const NOT_FOUND = /: 404 |: 403 .*token does not exist/;

/** What the lives in one cluster share. */
export interface Stage {
  readonly cluster: SecureCluster;
  readonly counts: Counts;
  /** Receives the time until each key's write was acknowledged, including repetitions. */
  readonly delaysMs: number[];
  /** The time between a write and its verification. */
  readonly holdMs: number;
  readonly log: (text: string) => void;
}

interface StoredRecord {
  readonly plan: RecordPlan;
  readonly created: Created;
}

export class Life {
  readonly #stage: Stage;
  readonly #number: number;
  readonly #name: string;
  readonly #writer: SecureAgent;
  readonly #reader: SecureAgent;
  readonly #records: StoredRecord[] = [];

  constructor(stage: Stage, number: number) {
    this.#stage = stage;
    this.#number = number;
    this.#name = `life-${number}`;
    this.#writer = inTurn(stage.cluster.clients, number);
    this.#reader = inTurn(stage.cluster.clients, number + 1);
  }

  /** @throws if a request fails for `LIMIT_MS` */
  async run() {
    const { counts, holdMs } = this.#stage;
    const token = await this.#createRecords();
    const watch = new HttpConnection(this.#writer.address);
    try {
      const path = `/v1/kv/lives/${this.#name}/absent?index=${2 ** 40}&wait=10m`;
      // The watch is abandoned, so it always ends with an error.
      watch.send({ path, token }).catch(() => {});
      await sleep(holdMs);
      for (const record of this.#records) await this.#verify(record, true);
      await this.#use(token).catch((error: unknown) => this.#countFailure(error));
    } finally {
      watch.close();
    }

    for (const record of this.#records.toReversed()) await this.#remove(record);
    await sleep(holdMs);
    for (const record of this.#records) await this.#verify(record, false);
    counts.lives += 1;
  }

  /** Returns the secret of the life's token. */
  async #createRecords() {
    const name = this.#name;
    const { SecretID: token } = await this.#create(records.tokenOf(name));
    await this.#create(records.serviceOf(name, token));

    const startedAt = performance.now();
    await this.#create(records.keyOf(name, token));
    this.#stage.delaysMs.push(performance.now() - startedAt);

    const session = await this.#create(records.sessionOf(name, token));
    await this.#create(records.lockOf(name, token, session.ID));
    await this.#create(inTurn(records.FURTHER_RECORDS, this.#number)(name));
    return token;
  }

  /** Fills the caches of the agents with entries that nobody will need again. */
  async #use(token: string) {
    const name = this.#name;
    await this.#send({ method: "GET", path: `/v1/health/service/${name}?cached`, token });
    await this.#send({ method: "GET", path: `/v1/catalog/service/${name}?cached`, token });
    await this.#send({ path: `/v1/agent/check/pass/service:${name}?note=${name}`, token });
    await this.#lookUp(name, TYPES.A);
    await this.#lookUp(name, TYPES.SRV);
    await this.#lookUp(`${name}-absent`, TYPES.A);

    // Two lives in a row, so that both client agents have their turn.
    if (this.#number % (2 * RARE_USES) > 1) return;
    await this.#send({ method: "GET", path: `/v1/agent/connect/ca/leaf/${name}`, token });
    await this.#send({ path: `/v1/event/fire/${name}` });
  }

  async #lookUp(service: string, type: number) {
    await using socket = createSocket("udp4");
    socket.send(encodeQuery(1, service, type), DNS.port, this.#writer.address);
    await once(socket, "message", { signal: AbortSignal.timeout(DNS.timeoutMs) });
  }

  async #create(plan: RecordPlan) {
    let attempt = 0;
    const created = await this.#repeat(async (): Promise<Created> => {
      const { text } = await this.#send(plan.create(attempt++));
      if (text.trim() === "false") throw new Error(`${this.#name}: a write was refused`);
      return JSON.parse(text === "" ? "{}" : text);
    });
    this.#stage.counts.acknowledged += 1;
    this.#records.push({ plan, created });
    return created;
  }

  async #remove(record: StoredRecord) {
    const { plan, created } = record;
    const request = plan.remove?.(created) ?? { method: "DELETE", path: plan.read(created) };
    await this.#repeat(() =>
      this.#send(request).catch(async (error: unknown) => {
        // An earlier attempt may have been applied although it failed.
        if (await this.#exists(record)) throw error;
      }),
    );
    this.#stage.counts.acknowledged += 1;
  }

  async #verify(record: StoredRecord, shouldExist: boolean) {
    const { counts, log } = this.#stage;
    const path = record.plan.read(record.created);
    const problem = `${path} ${shouldExist ? "is missing" : "still exists"}`;
    const endAt = performance.now() + LIMIT_MS;

    let isStale = false;
    while ((await this.#repeat(() => this.#exists(record))) !== shouldExist) {
      if (performance.now() > endAt) {
        counts.lost += 1;
        return log(`LOST: ${problem}`);
      }
      isStale = record.plan.isEventual !== true;
      await sleep(REREAD_MS);
    }

    counts.verified += 1;
    if (!isStale) return;
    counts.staleReads += 1;
    log(`STALE: at first, ${problem}`);
  }

  async #exists({ plan, created }: StoredRecord) {
    const path = `${plan.read(created)}?consistent`;
    try {
      const { text } = await this.#send({ method: "GET", path }, this.#reader);
      return text.includes(plan.mark ?? this.#name);
    } catch (error) {
      if (NOT_FOUND.test(messageOf(error))) return false;
      throw error;
    }
  }

  #send(request: Write, agent = this.#writer) {
    const token = this.#stage.cluster.managementToken;
    return agent.http.send({ method: "PUT", token, ...request });
  }

  #repeat<T>(attempt: () => Promise<T>) {
    return retry(LIMIT_MS, () =>
      attempt().catch(async (error: unknown) => {
        this.#countFailure(error);
        // Hundreds of lives can wait for a leader, and must not keep it from being elected.
        await sleep(REREAD_MS);
        throw error;
      }),
    );
  }

  #countFailure(error: unknown) {
    this.#stage.counts.failedRequests += 1;
    this.#stage.log(`failed: ${messageOf(error).trim().slice(0, 200)}`);
  }
}
