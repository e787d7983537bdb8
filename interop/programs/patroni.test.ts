/**
 * Tests Rollcall as the store of Patroni (Debian's package), which manages two PostgreSQL servers. The primary holds a lock
 * in the key/value store, and has a DNS name. When all processes of its machine are killed, the other one becomes primary.
 * Patroni's token has the policy of docs/integrations.md.
 */
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { waitForLeader, ServerFleet } from "../harness/server-fleet.ts";
import { eventually, Program, run } from "../harness/testkit.ts";
import { ACL_FLAG, ROOT, ToolToken, type Rule } from "./tool-policies.ts";

const SERVER = "127.0.0.191";
const MACHINES = { pg1: "127.0.0.192", pg2: "127.0.0.193" } as const;
type Name = keyof typeof MACHINES;
/** Time limit of each step. A step takes seconds, but much longer on a busy machine. */
const STEP_LIMIT_MS = 150_000;

/** PostgreSQL does not run as root, but the programs may be in directories that only root can read. */
const NOBODY = 65534;
const AS_NOBODY = [
  "setpriv",
  `--reuid=${NOBODY}`,
  `--regid=${NOBODY}`,
  "--clear-groups",
  "--inh-caps=+dac_read_search",
  "--ambient-caps=+dac_read_search",
];
const probe = await run([...AS_NOBODY, "patroni", "--version"]).catch(String);
const problem = typeof probe === "string" ? probe : probe.code === 0 ? undefined : probe.stderr;
if (problem !== undefined) console.log(`SKIPPED: Patroni cannot run here: ${problem.trim()}`);

describe.skipIf(problem !== undefined)("PostgreSQL under Patroni", () => {
  const directory = mkdtempSync(join(tmpdir(), "rollcall-patroni-"));
  const fleet = new ServerFleet([
    "-bootstrap-expect=1",
    ACL_FLAG,
    `-hcl=acl { tokens { dns = "${ROOT}" } }`,
  ]);
  let token: ToolToken;
  const patronis = new Map<Name, Program>();
  afterAll(async () => {
    await Promise.all([...patronis.keys()].map(killDatabase));
    await fleet[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  });

  async function startDatabase(name: Name): Promise<void> {
    const home = join(directory, name);
    const host = MACHINES[name];
    const { stdout } = await run(["sh", "-c", "command -v patroni"]);
    const programs = join(stdout.trim(), "../../patroni/usr/lib/postgresql/15/bin");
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
        dcs: { ttl: 20, loop_wait: 1, retry_timeout: 3 },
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
    if (code !== 0) throw new Error(`${stderr}\n${patronis.get(name)?.output.slice(-2000)}`);
    return stdout.trim();
  };
  const waitForPrimary = async (name: Name): Promise<unknown> =>
    eventually(
      `${name} is the primary`,
      fetchPrimary,
      (address) => address === MACHINES[name],
      STEP_LIMIT_MS,
    ).catch((error: unknown) => {
      throw new Error(patronis.get(name)?.output.slice(-3000), { cause: error });
    });
  const waitForPrimaryRole = (name: Name, isPrimary: boolean): Promise<unknown> =>
    eventually(
      `${name} is ${isPrimary ? "" : "not "}writable`,
      () => query(name, "select pg_is_in_recovery()"),
      (isInRecovery) => isInRecovery === (isPrimary ? "f" : "t"),
      STEP_LIMIT_MS,
    );
  const fetchPrimary = async (): Promise<string> =>
    (
      await run(["dig", "+short", `@${SERVER}`, "-p", "8600", "master.demo.service.consul"])
    ).stdout.trim();

  test(
    "the other database becomes primary when the machine of the primary fails",
    async () => {
      fleet.start({ name: "s1", address: SERVER, implementation: "rollcall" });
      for (const name of ["pg1", "pg2"] as const) {
        fleet.startClient({ name, address: MACHINES[name], implementation: "rollcall" }, [
          `-retry-join=${SERVER}`,
          ACL_FLAG,
        ]);
      }
      await waitForLeader([SERVER, ...Object.values(MACHINES)], 60_000);
      token = await eventually(
        "the management token exists",
        () => ToolToken.create(SERVER, "patroni"),
        () => true,
      );
      const [keys, service, session] = token.rules as [Rule, Rule, Rule];
      await token.without(session, async () => {
        await startDatabase("pg1");
        await eventually(
          "Patroni waits for a session",
          async () => patronis.get("pg1")?.output,
          (output) => output?.includes("waiting on consul") === true,
          STEP_LIMIT_MS,
        );
      });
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
        STEP_LIMIT_MS,
      );

      const startedAt = performance.now();
      await Promise.all([killDatabase("pg1"), fleet.kill("pg1", "SIGKILL")]);
      await waitForPrimary("pg2");
      expect(await query("pg2", "insert into numbers values (43) returning number")).toContain(
        "43",
      );
      const tookS = ((performance.now() - startedAt) / 1000).toFixed(1);
      console.log(
        `PostgreSQL accepts writes ${tookS} s after the failure of the primary's machine`,
      );
      // Without its keys, Patroni no longer holds the lock of the primary.
      await token.without(keys, async () => void (await waitForPrimaryRole("pg2", false)));
    },
    4 * STEP_LIMIT_MS,
  );
});
