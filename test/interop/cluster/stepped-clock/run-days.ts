/**
 * Moves a cluster of real agents through many days. After each step, it checks that:
 *
 * 1. The agents have renewed their certificates, also after a rotation of the root.
 * 2. Everything with a lifetime is present at the last step before its end, and gone after it.
 * 3. There is a recent backup.
 *
 * Every few days, it also checks that the state, the backups and the history's files do not grow.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { groupBy } from "../../../../src/collections/index.ts";
import { eventually } from "../../harness/index.ts";
import { CertificateChecks, type Roots } from "./certificate-checks.ts";
import { DAY_MS, HOUR_MS } from "./stepped-clock.ts";
import { BACKUPS, SteppedCluster } from "./stepped-cluster.ts";

/** Less than a tenth of the 72 hours for which a certificate is valid. */
const STEP_MS = 6 * HOUR_MS;
const ROTATION_DAY = 10;
const SIZE_CHECK_DAYS = 5;
/** The lifetime of a job's token and key. Their deletion leaves time to reap the tombstone. */
const JOB_HOURS = 10;
/** The history is kept for a week, and deleted in files that each cover a sixteenth of that. */
const HISTORY_HOURS = [168, 186] as const;
const MEMBER_STATUS = { alive: 1, left: 3, failed: 4 } as const;

type Member = Readonly<{ Name: string; Status: number }>;

/** Something that must disappear by itself. */
interface Expiring {
  readonly name: string;
  /** The ages between which it may disappear. */
  readonly hours: readonly [earliest: number, latest: number];
  readonly isPresent: () => Promise<boolean>;
}

export interface DaysResult {
  /** The number of certificates that each holder has used. */
  readonly certificateCounts: Readonly<Record<string, number>>;
  /** The names of the things that were seen first present, and then gone. */
  readonly expired: readonly string[];
}

/**
 * Runs a new cluster for a number of days.
 *
 * @throws {Error} at the first failed check, with the day in its message
 */
export async function runDays(days: number, clientProgram: string): Promise<DaysResult> {
  await using cluster = new SteppedCluster();
  await cluster.start(clientProgram);
  using certificates = new CertificateChecks(cluster);
  const run = new DailyRun(cluster, certificates);

  for (let day = 1; day <= days; day += 1) {
    await run.runDay(day).catch((cause: Error) => {
      throw new Error(`day ${day}: ${cause.message}`, { cause });
    });
  }

  const counts = [...certificates.seen].map(([holder, { size }]) => [holder, size] as const);
  return { certificateCounts: Object.fromEntries(counts), expired: run.expired };
}

class DailyRun {
  readonly expired: string[] = [];
  readonly #cluster: SteppedCluster;
  readonly #certificates: CertificateChecks;
  /** The things that are not gone yet, each with the clock's offset at its creation. */
  readonly #pending = new Map<Expiring, number>();

  constructor(cluster: SteppedCluster, certificates: CertificateChecks) {
    this.#cluster = cluster;
    this.#certificates = certificates;
  }

  async runDay(day: number): Promise<void> {
    if (day === 1) await this.#loseClients();
    if (day === ROTATION_DAY) await this.#rotateRoot();
    await this.#startJob(`job-${day}`);
    if (day === 1) {
      await eventually(
        "the deleted key has a tombstone",
        () => this.#cluster.countRecords(),
        ({ Tombstone }) => Tombstone === 1,
      );
    }
    await this.#checkStep();

    for (let ms = 0; ms < DAY_MS; ms += STEP_MS) {
      this.#cluster.clock.step(STEP_MS);
      await this.#checkStep();
    }
    if (day % SIZE_CHECK_DAYS === 0) await this.#checkSizes();
  }

  #expectExpiry(name: string, hours: Expiring["hours"], isPresent: Expiring["isPresent"]): void {
    this.#pending.set({ name, hours, isPresent }, this.#cluster.clock.offsetMs);
  }

  /** Returns a function that reports whether a response contains a string. */
  #finds(path: string, text: string): Expiring["isPresent"] {
    return async () => JSON.stringify(await this.#cluster.read(path)).includes(`"${text}"`);
  }

  /** Starts two client agents, of which one crashes and one leaves. */
  async #loseClients(): Promise<void> {
    const cluster = this.#cluster;
    const [crashed, left] = await Promise.all([
      cluster.addClient("crashed"),
      cluster.addClient("left"),
    ]);
    // An agent ignores the departure of a member that it has never seen alive.
    await this.#waitForStatuses({ crashed: "alive", left: "alive" });
    await crashed.kill("SIGKILL");
    await left.kill("SIGINT");
    // The lifetimes start when an agent notices the change, which a step must not overtake.
    await this.#waitForStatuses({ crashed: "failed", left: "left" });

    this.#expectExpiry("the member that left", [24, 30], this.#finds("/v1/agent/members", "left"));
    this.#expectExpiry("the failed member", [72, 78], this.#finds("/v1/agent/members", "crashed"));
    // The step causes an election, and a new leader waits a minute before it removes such a node.
    this.#expectExpiry("the failed node", [72, 78], this.#finds("/v1/catalog/nodes", "crashed"));
  }

  /** Waits until each agent that keeps running has these statuses for these members. */
  async #waitForStatuses(statuses: Record<string, keyof typeof MEMBER_STATUS>): Promise<void> {
    for (const agent of [this.#cluster.client, ...this.#cluster.servers]) {
      for (const [name, status] of Object.entries(statuses)) {
        await eventually(
          `${agent.name} lists ${name} as ${status}`,
          async () => JSON.parse((await agent.request("/v1/agent/members")).body) as Member[],
          (members) => members.find(({ Name }) => Name === name)?.Status === MEMBER_STATUS[status],
        );
      }
    }
  }

  async #rotateRoot(): Promise<void> {
    const cluster = this.#cluster;
    const [roots, configuration] = ["/v1/connect/ca/roots", "/v1/connect/ca/configuration"];
    const { Roots } = await eventually("the roots", () => cluster.read<Roots>(roots), Boolean);
    const Config = { PrivateKeyType: "ec", PrivateKeyBits: 384 };
    await cluster.write("PUT", configuration, { Provider: "consul", Config });

    // The servers keep a root for two lifetimes of a certificate.
    this.#expectExpiry("the old root", [144, 150], this.#finds(roots, Roots[0]?.ID ?? ""));
  }

  /** Creates records with a name that never repeats, and deletes only one key. */
  async #startJob(name: string): Promise<void> {
    const cluster = this.#cluster;
    const [ttl, hours] = [`${JOB_HOURS}h`, [JOB_HOURS, JOB_HOURS]] as const;
    const token = { ServiceIdentities: [{ ServiceName: name }], ExpirationTTL: ttl };
    await cluster.write("PUT", "/v1/acl/token", token);
    this.#expectExpiry(`token ${name}`, hours, this.#finds("/v1/acl/tokens", name));

    const key = `jobs/${name}/expiring`;
    await cluster.write("PUT", `/v1/kv/${key}?ttl=${ttl}`);
    this.#expectExpiry(`key ${name}`, hours, this.#finds(`/v1/kv/${key}`, key));

    const deleted = `jobs/${name}/deleted`;
    await cluster.write("PUT", `/v1/kv/${deleted}`);
    await cluster.write("DELETE", `/v1/kv/${deleted}`);
    const changes = `/v1/history?prefix=${deleted}`;
    this.#expectExpiry(`history ${name}`, HISTORY_HOURS, this.#finds(changes, deleted));
  }

  async #checkStep(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.write("PUT", "/v1/kv/step", cluster.clock.offsetMs);
    await this.#certificates.check();

    for (const [expiring, createdMs] of this.#pending) {
      const { name, hours, isPresent } = expiring;
      const age = (cluster.clock.offsetMs - createdMs) / HOUR_MS;
      if (age < hours[0] && age + STEP_MS / HOUR_MS >= hours[0]) {
        await eventually(`${name} is present after ${age} h`, isPresent, (is) => is);
      } else if (age >= hours[1]) {
        await eventually(`${name} is gone after ${age} h`, isPresent, (is) => !is);
        this.#pending.delete(expiring);
        this.expired.push(name);
      }
    }

    await eventually(
      "the newest backup is recent",
      () => cluster.read<{ Healthy: boolean; Age: string }>("/v1/operator/backup"),
      ({ Healthy, Age }) =>
        Healthy && Number(/^(\d+)h/.exec(Age)?.[1] ?? 0) < BACKUPS.intervalHours,
    );
  }

  /** Checks that the state and the files have nothing that should be gone. */
  async #checkSizes(): Promise<void> {
    const cluster = this.#cluster;
    await eventually(
      "only the anonymous token, the management token and one key are left",
      () => cluster.countRecords(),
      ({ ACLToken, KVS, Tombstone }) => ACLToken === 2 && KVS === 1 && Tombstone === undefined,
    );

    await eventually(
      "each server keeps only its newest backups",
      async () => readdirSync(cluster.backupDirectory),
      (names) => {
        const byServer = groupBy(names, (name) => name.split("-").at(-1));
        return [...byServer.values()].every(({ length }) => length <= BACKUPS.retain);
      },
    );

    const oldestMs = cluster.clock.wallMs - HISTORY_HOURS[1] * HOUR_MS;
    for (const { name, dataDirectory } of cluster.servers) {
      await eventually(
        `${name} has deleted the old files of its history`,
        async () => readdirSync(join(dataDirectory, "history")),
        (files) => files.every((file) => Number(/(\d+)\.journal$/.exec(file)?.[1]) >= oldestMs),
      );
    }
  }
}
