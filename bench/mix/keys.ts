/**
 * The keys and locks of the mix. Each belongs to an application, whose token has access only to the
 * prefix of its team.
 */
import { required } from "../../scripts/required.ts";
import { forEachConcurrently, inTurn, times, type Load } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";
import type { SecureCluster } from "./secure-cluster.ts";
import type { Application, Rates } from "./prepare-mix.ts";
import { WatchedState, type Watcher } from "./watched-state.ts";

const VALUE_BYTES = 256;
const WATCHERS_PER_KEY = 10;
const RENEW_INTERVAL_S = 10;
/** The sessions outlast an election and the restart of their agent. */
const SESSION = { TTL: "120s", LockDelay: "0s", NodeChecks: [] };

const valueOf = (version: number) => String(version).padEnd(VALUE_BYTES, " ");
function entryOf(text: string) {
  const [entry]: [{ Value: string; Session?: string; ModifyIndex: number }] = JSON.parse(text);
  return entry;
}
const versionOf = (text: string) => atob(entryOf(text).Value).trim();

interface WatchedKey extends Pick<Application, "team" | "token"> {
  readonly Key: string;
  readonly path: string;
  readonly watched: WatchedState;
  /** The version of the last write that has started. */
  startedVersion: number;
  /** The version of the last write that was acknowledged. */
  writtenVersion: number;
  /** The Raft index of that write. */
  modifyIndex: number;
}

export class Keys {
  #load;
  #agents;
  #applications;
  #keys: WatchedKey[];
  #watchedKeys: WatchedKey[] = [];

  constructor(
    load: Load,
    agents: readonly SecureAgent[],
    applications: readonly Application[],
    count: number,
  ) {
    this.#load = load;
    this.#agents = agents;
    this.#applications = applications;
    this.#keys = times(count, (i) => {
      const { team, token } = inTurn(applications, i);
      const Key = `${team}/config/${i}`;
      const path = `/v1/kv/${Key}`;
      const watched = new WatchedState(load, "key", path, versionOf);
      return {
        Key,
        path,
        team,
        token,
        watched,
        startedVersion: 0,
        writtenVersion: 0,
        modifyIndex: 0,
      };
    });
  }

  async create(cluster: SecureCluster) {
    const Value = btoa(valueOf(0));
    await cluster.transact(this.#keys.map(({ Key }) => ({ KV: { Verb: "set", Key, Value } })));

    await forEachConcurrently(this.#keys, async (key) => {
      const [entry] = await cluster.manage<[{ ModifyIndex: number }]>("GET", key.path);
      key.modifyIndex = entry.ModifyIndex;
    });
  }

  watch(watcherCount: number) {
    this.#watchedKeys = this.#keys.slice(0, Math.ceil(watcherCount / WATCHERS_PER_KEY));
    return forEachConcurrently(this.#watchedKeys, ({ team, watched }) => {
      const readers = this.#applications.filter((application) => application.team === team);
      const watchers = times(WATCHERS_PER_KEY, (i) => ({
        agent: inTurn(this.#agents, i),
        token: inTurn(readers, i).token,
      }));
      return watched.start("0", watchers);
    });
  }

  run({ keyReads, keyWrites, watchedKeyWrites }: Rates) {
    const load = this.#load;
    const unwatchedKeys = this.#keys.slice(this.#watchedKeys.length);
    // Each write is followed by a read of its own.
    const otherReads = keyReads - keyWrites - watchedKeyWrites;
    load.repeat("KV read", otherReads, () => this.#read(load.pick(this.#keys)));
    load.repeat("KV write", keyWrites, () => this.#change(load.pick(unwatchedKeys)));
    load.repeat("KV change", watchedKeyWrites, () => this.#change(load.pick(this.#watchedKeys)));
  }

  async #read(key: WatchedKey) {
    const { path, token, writtenVersion } = key;
    const { text } = await this.#load.pick(this.#agents).http.send({ path, token });
    const version = Number(versionOf(text));
    if (version >= writtenVersion && version <= key.startedVersion) return;
    this.#load.onWrong(`${path}: read version ${version} after version ${writtenVersion}`);
  }

  #change(key: WatchedKey) {
    const { watched } = key;
    return watched.enqueue(() =>
      watched.change(String(++key.startedVersion), () => this.#write(key)),
    );
  }

  /**
   * Writes with `cas`. A write that has failed during an election can still be applied later, and
   * without `cas` it would then replace a newer version.
   */
  async #write(key: WatchedKey): Promise<void> {
    const { path, token, startedVersion, writtenVersion, modifyIndex } = key;
    const agent = this.#load.pick(this.#agents);
    const request = { path: `${path}?cas=${modifyIndex}`, token, body: valueOf(startedVersion) };
    const written = await this.#load.write(agent, request);
    if (written === undefined) return;

    // The response has no index, and it is `false` if an earlier attempt has been applied.
    const read = await this.#load.write(agent, { method: "GET", path, token });
    if (read === undefined) return;
    const version = Number(versionOf(read.text));
    key.modifyIndex = entryOf(read.text).ModifyIndex;
    key.writtenVersion = version;
    if (version === startedVersion) return;

    // A change that the load gave up has been applied after all, so this one had an old index.
    const isOvertaken = written.text.trim() === "false" && version > writtenVersion;
    if (isOvertaken && version < startedVersion) return this.#write(key);
    this.#load.onWrong(`${path}: read version ${version} after version ${startedVersion}`);
  }
}

interface Contender extends Watcher {
  /** The ID of its session; "" until that is created. */
  session: string;
}

interface Lock {
  readonly path: string;
  readonly watched: WatchedState;
  /** The first contender holds the lock. */
  readonly contenders: [Contender, Contender];
  /** Whether a handover has not ended, so that the holder is unknown. The next one repeats it. */
  isInHandover: boolean;
}

/** Each lock has two contenders. Both watch it, as the locks of Consul's Go client do. */
export class Locks {
  #load;
  #locks: Lock[];

  constructor(
    load: Load,
    agents: readonly SecureAgent[],
    applications: readonly Application[],
    count: number,
  ) {
    this.#load = load;
    this.#locks = times(count, (i) => {
      const { team, token } = inTurn(applications, i);
      const path = `/v1/kv/${team}/locks/${i}`;
      const watched = new WatchedState(load, "lock", path, (text) => entryOf(text).Session ?? "");
      const contender = (place: number) => ({ agent: inTurn(agents, place), token, session: "" });
      return { path, watched, contenders: [contender(i), contender(i + 1)], isInHandover: false };
    });
  }

  create() {
    return forEachConcurrently(this.#locks, async (lock) => {
      for (const contender of lock.contenders) {
        const request = { path: "/v1/session/create", token: contender.token, body: SESSION };
        const { text } = required(await this.#load.write(contender.agent, request), "a session");
        const { ID }: { ID: string } = JSON.parse(text);
        contender.session = ID;
      }
      const [holder] = lock.contenders;
      await this.#send(lock, "acquire", holder);
      await lock.watched.start(holder.session, lock.contenders);
    });
  }

  run({ lockHandovers }: Rates) {
    const load = this.#load;
    const contenders = this.#locks.flatMap((lock) => lock.contenders);
    load.repeat("renewal", contenders.length / RENEW_INTERVAL_S, (count) => {
      const { agent, token, session } = inTurn(contenders, count);
      return agent.http.send({ method: "PUT", path: `/v1/session/renew/${session}`, token });
    });
    load.repeat("handover", lockHandovers, () => {
      const lock = load.pick(this.#locks);
      return lock.watched.enqueue(() => this.#handOver(lock));
    });
  }

  async #handOver(lock: Lock) {
    const { watched, contenders } = lock;
    const [holder, next] = contenders;
    if (!lock.isInHandover) await this.#checkExclusion(lock);
    lock.isInHandover = true;
    await watched.change("", () => this.#send(lock, "release", holder));
    await watched.change(next.session, () => this.#send(lock, "acquire", next));
    // After the stop of the load, a request fails without an error.
    if (this.#load.isStopped) return;
    contenders.reverse();
    lock.isInHandover = false;
  }

  /** Checks that the second contender cannot get the lock while the holder's session lives. */
  async #checkExclusion(lock: Lock) {
    const [{ agent, token, session }, next] = lock.contenders;
    const early = await this.#send(lock, "acquire", next);
    if (early?.text.trim() !== "true") return;

    const path = `/v1/session/info/${session}?consistent`;
    const info = await this.#load.write(agent, { method: "GET", path, token });
    if (info === undefined) return;
    if (info.text.includes(session)) this.#load.onWrong(`${lock.path}: two sessions hold the lock`);
    else this.#load.onError(`${lock.path}: the session of the holder has expired`);
  }

  #send({ path }: Lock, verb: "acquire" | "release", { agent, token, session }: Contender) {
    return this.#load.write(agent, { path: `${path}?${verb}=${session}`, token });
  }
}
