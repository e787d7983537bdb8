/**
 * Tests Rollcall as the store of Patroni (Debian's package), which manages two PostgreSQL servers.
 * The primary holds a lock in the key/value store, and has a DNS name. When all processes of its
 * machine are killed, the other one becomes primary, although another token has filled the store.
 * Patroni's token has the policy of docs/develop/integrations.md.
 *
 * @module-tag patroni
 * @module-tag dig
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  findProgram,
  http,
  nextAddress,
  Program,
  run,
  startCluster,
} from "../harness/index.ts";
import { fillKeys, SMALL_QUOTA } from "./fill-keys.ts";
import {
  ACL_FLAG,
  putAsRoot,
  ROOT,
  ToolToken,
  waitForManagementToken,
  type Rule,
} from "./tool-policies.ts";

const SERVER = nextAddress();
const MACHINES = { pg1: nextAddress(), pg2: nextAddress() } as const;
type Name = keyof typeof MACHINES;

/**
 * PostgreSQL does not run as root, but the programs may be in directories that only root can read.
 */
const NOBODY = 65534;
const AS_NOBODY = [
  "setpriv",
  `--reuid=${NOBODY}`,
  `--regid=${NOBODY}`,
  "--clear-groups",
  "--inh-caps=+dac_read_search",
  "--ambient-caps=+dac_read_search",
];

describe("PostgreSQL under Patroni", () => {
  let directory: string;
  let token: ToolToken;
  const patronis = new Map<Name, Program>();
  beforeAll(() => void (directory = createDirectory()));
  afterAll(() => Promise.all([...patronis.keys()].map(killDatabase)));

  async function startDatabase(name: Name): Promise<void> {
    const home = join(directory, name);
    const host = MACHINES[name];
    const programs = join(findProgram("patroni") ?? "", "../../patroni/usr/lib/postgresql/15/bin");
    mkdirSync(home);
    chmodSync(directory, 0o755);
    chownSync(home, NOBODY, NOBODY);
    const accessRules = [
      "local all all trust",
      ...["all", "replication"].map((database) => {
        return `host ${database} all 127.0.0.0/8 trust`;
      }),
    ];
    // JSON is valid YAML.
    const config = {
      scope: "demo",
      name,
      restapi: { listen: `${host}:8008`, connect_address: `${host}:8008` },
      consul: { host: `${host}:8500`, token: token.secret, register_service: true },
      bootstrap: {
        dcs: { ttl: 20, loop_wait: 1, retry_timeout: 9 },
        initdb: [{ encoding: "UTF8" }, { locale: "C" }, "no-sync"],
      },
      postgresql: {
        listen: `${host}:5432`,
        connect_address: `${host}:5432`,
        data_dir: join(home, "data"),
        bin_dir: programs,
        pgpass: join(home, "pgpass"),
        pg_hba: accessRules,
        authentication: {
          superuser: { username: "postgres", password: "secret" },
          replication: { username: "replicator", password: "secret" },
        },
        parameters: {
          unix_socket_directories: home,
          shared_buffers: "16MB",
          fsync: "off",
          jit: "off",
        },
      },
    };
    writeFileSync(join(directory, `${name}.yml`), JSON.stringify(config));
    const argv = [...AS_NOBODY, "patroni", join(directory, `${name}.yml`)];
    patronis.set(name, new Program(argv, { HOME: home }));
  }
  /** Kills Patroni and then PostgreSQL, since Patroni would start PostgreSQL again. */
  async function killDatabase(name: Name): Promise<void> {
    // Resolves only after PostgreSQL's exit, which has the same output pipe.
    const exited = patronis.get(name)?.kill("SIGKILL");
    patronis.delete(name);
    await run([
      "sh",
      "-c",
      `kill -9 $(head -1 ${join(directory, name, "data", "postmaster.pid")})`,
    ]);
    await exited;
  }
  const query = async (name: Name, sql: string): Promise<string> => {
    const where = ["-h", MACHINES[name], "-U", "postgres", "-d", "postgres"];
    const { code, stdout, stderr } = await run(["psql", "-XtA", ...where, "-c", sql]);
    if (code !== 0) throw new Error(stderr);
    return stdout.trim();
  };
  const waitForPrimary = async (name: Name): Promise<unknown> =>
    eventually(`${name} is the primary`, fetchPrimary, (address) => address === MACHINES[name]);
  const waitForPrimaryRole = (name: Name, isPrimary: boolean): Promise<unknown> =>
    eventually(
      `${name} is ${isPrimary ? "" : "not "}writable`,
      () => query(name, "select pg_is_in_recovery()"),
      (isInRecovery) => isInRecovery === (isPrimary ? "f" : "t"),
    );
  const fetchPrimary = async (): Promise<string> =>
    (
      await run(["dig", "+short", `@${SERVER}`, "-p", "8600", "master.demo.service.consul"])
    ).stdout.trim();

  test("the other database becomes primary when the machine of the primary fails, while the KV store is full", async () => {
    await using cluster = await startCluster({
      servers: [{ address: SERVER, flags: [`-hcl=acl { tokens { dns = "${ROOT}" } }`] }],
      clients: Object.entries(MACHINES).map(([name, address]) => ({ name, address })),
      flags: [ACL_FLAG],
      serverFlags: [`-hcl=${SMALL_QUOTA}`],
    });
    await waitForManagementToken(SERVER);
    token = await ToolToken.create(SERVER, "patroni");
    // The third rule is that for sessions.
    const [keys, service] = token.rules as [Rule, Rule, Rule];
    await token.setRules([keys, service]);
    await startDatabase("pg1");
    await eventually(
      "Patroni waits for a session",
      async () => patronis.get("pg1")?.output,
      (output) => output?.includes("waiting on consul") === true,
    );
    await token.without(service, async () => {
      await waitForPrimaryRole("pg1", true);
      expect(await fetchPrimary()).toBe("");
    });
    await waitForPrimary("pg1");
    await query("pg1", "create table numbers as select 42 as number");
    await startDatabase("pg2");
    await eventually(
      "pg2 has replicated the table",
      () => query("pg2", "select number from numbers"),
      (result) => result === "42",
    );

    const expectFull = await fillKeys({
      putAsRoot: (path, body) => putAsRoot(SERVER, `/v1/${path}`, body),
      put: async (path, secret, body) => {
        const headers = { "X-Consul-Token": secret };
        const response = await http(SERVER, `/v1/${path}`, { method: "PUT", body, headers });
        return `${response.status} ${response.body}`;
      },
    });
    await Promise.all([killDatabase("pg1"), cluster.agent("pg1").kill("SIGKILL")]);
    await waitForPrimary("pg2");
    await waitForPrimaryRole("pg2", true);
    expect(await query("pg2", "insert into numbers values (43) returning number")).toContain("43");
    await eventually(
      "Patroni has added its key for the new timeline",
      () => http(SERVER, "/v1/kv/service/demo/history", { headers: { "X-Consul-Token": ROOT } }),
      ({ status }) => status === 200,
    );
    await expectFull();
    // Without its keys, Patroni no longer holds the lock of the primary.
    await token.without(keys, async () => void (await waitForPrimaryRole("pg2", false)));
  });
});
