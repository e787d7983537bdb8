/**
 * The keys and locks of R13. Each belongs to an application, whose token has access only to the
 * prefix of its team.
 */
import { forEachConcurrently, times } from "./load.mjs";
import { WatchedState } from "./watched-state.mjs";

const VALUE_BYTES = 256;
const WATCHERS_PER_KEY = 10;
const RENEW_INTERVAL_S = 10;
/** The sessions outlast an election and the restart of their agent. */
const SESSION = { TTL: "120s", LockDelay: "0s", NodeChecks: [] };

const valueOf = (version) => String(version).padEnd(VALUE_BYTES, " ");
const versionOf = (text) => atob(JSON.parse(text)[0].Value).trim();

export class Keys {
  #load;
  #agents;
  #applications;
  #keys;
  #watchedKeys = [];

  /** @param applications each with `team` and `token` */
  constructor(load, agents, applications, count) {
    this.#load = load;
    this.#agents = agents;
    this.#applications = applications;
    this.#keys = times(count, (i) => {
      const { team, token } = applications[i % applications.length];
      const Key = `${team}/config/${i}`;
      const path = `/v1/kv/${Key}`;
      const watched = new WatchedState(load, path, versionOf);
      return { Key, path, team, token, watched, startedVersion: 0, writtenVersion: 0 };
    });
  }

  create(cluster) {
    const Value = btoa(valueOf(0));
    return cluster.transact(this.#keys.map(({ Key }) => ({ KV: { Verb: "set", Key, Value } })));
  }

  watch(watcherCount) {
    this.#watchedKeys = this.#keys.slice(0, Math.ceil(watcherCount / WATCHERS_PER_KEY));
    return forEachConcurrently(this.#watchedKeys, ({ team, watched }) => {
      const readers = this.#applications.filter((application) => application.team === team);
      const watchers = times(WATCHERS_PER_KEY, (i) => ({
        agent: this.#agents[i % this.#agents.length],
        token: readers[i % readers.length].token,
      }));
      return watched.start("0", watchers);
    });
  }

  run({ keyReads, keyWrites, watchedKeyWrites }) {
    const load = this.#load;
    const unwatchedKeys = this.#keys.slice(this.#watchedKeys.length);
    load.repeat("KV read", keyReads, () => this.#read(load.pick(this.#keys)));
    load.repeat("KV write", keyWrites, () => this.#change(load.pick(unwatchedKeys)));
    load.repeat("KV change", watchedKeyWrites, () => this.#change(load.pick(this.#watchedKeys)));
  }

  async #read(key) {
    const { path, token, writtenVersion } = key;
    const { text } = await this.#load.pick(this.#agents).http.send({ path, token });
    const version = Number(versionOf(text));
    if (version >= writtenVersion && version <= key.startedVersion) return;
    this.#load.onWrong(`${path}: read version ${version} after version ${writtenVersion}`);
  }

  #change(key) {
    const { watched } = key;
    return watched.enqueue(() =>
      watched.change(String(++key.startedVersion), () => this.#write(key)),
    );
  }

  async #write(key) {
    const { path, token, startedVersion } = key;
    const agent = this.#load.pick(this.#agents);
    await this.#load.write(agent, { path, token, body: valueOf(startedVersion) });
    key.writtenVersion = startedVersion;
  }
}

/** Each lock has two contenders. Both watch it, as the locks of Consul's Go client do. */
export class Locks {
  #load;
  #locks;

  constructor(load, agents, applications, count) {
    this.#load = load;
    this.#locks = times(count, (i) => {
      const { team, token } = applications[i % applications.length];
      const path = `/v1/kv/${team}/locks/${i}`;
      const watched = new WatchedState(load, path, (text) => JSON.parse(text)[0].Session ?? "");
      const contenders = times(2, (j) => ({ agent: agents[(i + j) % agents.length], token }));
      return { path, watched, contenders };
    });
  }

  create() {
    return forEachConcurrently(this.#locks, async (lock) => {
      for (const contender of lock.contenders) {
        const request = { path: "/v1/session/create", token: contender.token, body: SESSION };
        contender.session = JSON.parse((await this.#load.write(contender.agent, request)).text).ID;
      }
      const [holder] = lock.contenders;
      await this.#send(lock, "acquire", holder);
      await lock.watched.start(holder.session, lock.contenders);
    });
  }

  run({ lockHandovers }) {
    const load = this.#load;
    const contenders = this.#locks.flatMap((lock) => lock.contenders);
    load.repeat("renewal", contenders.length / RENEW_INTERVAL_S, (count) => {
      const { agent, token, session } = contenders[count % contenders.length];
      return agent.http.send({ method: "PUT", path: `/v1/session/renew/${session}`, token });
    });
    load.repeat("handover", lockHandovers, () => {
      const lock = load.pick(this.#locks);
      return lock.watched.enqueue(() => this.#handOver(lock));
    });
  }

  async #handOver(lock) {
    const { path, watched, contenders } = lock;
    const [holder, next] = contenders;
    const early = await this.#send(lock, "acquire", next);
    if (early?.text.trim() === "true") this.#load.onWrong(`${path}: two sessions hold the lock`);
    await watched.change("", () => this.#send(lock, "release", holder));
    await watched.change(next.session, () => this.#send(lock, "acquire", next));
    contenders.reverse();
  }

  #send({ path }, verb, { agent, token, session }) {
    return this.#load.write(agent, { path: `${path}?${verb}=${session}`, token });
  }
}
