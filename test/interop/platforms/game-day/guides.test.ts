/**
 * The guides to everyday work on examples/shop, while a caller places orders and never retries.
 * The tests share one cluster, and the last one moves its database.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-shop
 * @module-tag jq
 * @module-tag openssl
 * @module-tag python3
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually } from "../../harness/index.ts";
import { GuideReader } from "./guide-reader.ts";
import { APP_HOSTS, DATA_HOST, SERVERS, ShopCluster, type Order } from "./shop-cluster.ts";

const SETUP_TIMEOUT_MS = 600_000;
const [FIRST_HOST, SECOND_HOST] = APP_HOSTS;
const DATABASE_FILES = "/var/lib/postgresql/15/main";
const ACCESS_RULES = "/etc/postgresql/15/main/pg_hba.conf";

let cluster: ShopCluster;

beforeAll(async () => {
  cluster = await ShopCluster.boot();
  await cluster.install();
}, SETUP_TIMEOUT_MS);
afterAll(() => cluster[Symbol.asyncDispose]());

const open = (page: string, heading?: string) => new GuideReader(cluster, page, heading);
const on = (host: string, script: string) => cluster.machines.output(host, script);
const sqlOn = (host: string, statement: string) =>
  cluster.machines.box.output(`ssh ${host} sudo -iu postgres psql -qAt shop`, statement);

/** Returns the orders whose results arrive during `work`, and some after it. */
async function ordersDuring(work: () => Promise<unknown>): Promise<readonly Order[]> {
  const firstAt = cluster.readOrders().length;
  await work();
  const lastAt = cluster.readOrders().length + 20;
  await eventually("more orders", async () => cluster.readOrders().length > lastAt, Boolean);
  return cluster.readOrders().slice(firstAt);
}

/** Expects that the shop accepts every order during `work`, and that a worker stores each. */
async function expectNoFailedOrder(work: () => Promise<unknown>, database: string = DATA_HOST) {
  const orders = await ordersDuring(work);
  expect(orders.filter(({ id }) => id === undefined)).toEqual([]);

  const findMissing = async () => {
    const stored = await sqlOn(database, "SELECT id FROM orders");
    return orders.filter(({ id = "" }) => !stored.includes(id));
  };
  await eventually("each order has a row", findMissing, ({ length }) => length === 0);
}

async function expectPrice(price: number): Promise<void> {
  const orders = await ordersDuring(async () => {});
  expect(new Set(orders.map((order) => order.price))).toEqual(new Set([price]));
}

/** Returns the app machines on which Celery's scheduler runs. */
async function findSchedulers(): Promise<string[]> {
  const hosts: string[] = [];
  for (const host of APP_HOSTS) {
    const { code } = await cluster.machines.run(host, "pgrep -f '^[^ ]*python3 .*celery .* beat'");
    if (code === 0) hosts.push(host);
  }
  return hosts;
}

/** Waits for the one scheduler to run on another machine than `earlier`, and returns that. */
async function waitForScheduler(earlier?: string): Promise<string> {
  const [host = ""] = await eventually("a scheduler runs", findSchedulers, (hosts) => {
    expect(hosts.length, "schedulers").toBeLessThan(2);
    return hosts.some((one) => one !== earlier);
  });
  return host;
}

test("a restart of a worker loses no job", async () => {
  const guide = open("docs/services/deploy.md", "Run a worker");
  await expectNoFailedOrder(() => guide.finish());
  await cluster.waitUntilHealthy();
});

test("a scheduler runs on one machine, and moves when its unit stops", async () => {
  const guide = open("docs/services/single-instance.md");
  await guide.finish();
  const first = await waitForScheduler();

  await on(first, "systemctl restart shop-beat");
  await waitForScheduler(first);
  await cluster.operate("until rollcall status -expect=beat=1; do sleep 2; done");
});

test("a release rolls out, and a broken one rolls back, without a failed order", async () => {
  const guide = open("docs/services/releases.md", "Roll out a release");
  const unit = readFileSync(`${cluster.machines.box.home}/shop@.service`, "utf8");
  expect(unit).toContain(/```ini\n(.*)/.exec(guide.text)?.[1]);
  await cluster.operate("sed -i 's/100 - DISCOUNT/200/' shop.py");

  await expectNoFailedOrder(async () => {
    await guide.followTo("kv sync");
    await expectPrice(200);
    await guide.followTo("kv sync", 1);
    await expectPrice(200);
    await guide.finish();
    await cluster.waitUntilHealthy();
  });
});

test("a password rotates without a failed order, and ends up where the guide says", async () => {
  const guide = open("docs/services/releases.md", "Rotate a password");
  /** Returns the places of the guide's table that have the password in this file. */
  const findCopies = async (file: string): Promise<string> => {
    const password = await cluster.operate(`cat ${file}`);
    // The state file has values in Base64. Whole groups of three bytes don't depend on the rest.
    const patterns = `-e ${password} -e ${btoa(password.slice(0, 30))}`;
    const copy = (name: string, host: string, path: string) =>
      `if ssh ${host} grep -rqa ${patterns} ${path}; then echo ${name}; fi`;
    return cluster.operate(`
      ${copy("log", SERVERS[0], "/var/lib/rollcall/raft")}
      rollcall snapshot save copy.snap >/dev/null
      if zgrep -qa ${patterns} copy.snap; then echo backup; fi
      ${copy("state", FIRST_HOST, "/var/lib/shop-1")}`);
  };

  await expectNoFailedOrder(async () => {
    await guide.followTo("PASSWORD NULL");
    expect(await findCopies("login/pgpassword")).toBe("log\nbackup\nstate");
    const earlier = await cluster.operate("base64 <login/pgpassword");

    await guide.followTo("kv sync");
    await cluster.sql("ALTER ROLE shop_b PASSWORD NULL");
    expect(await findCopies("password")).toBe("");
    const versions = `ssh ${FIRST_HOST} curl -s -H X-Consul-Token:$CONSUL_HTTP_TOKEN localhost:8500/v1/kv/config/shop/pgpassword?versions`;
    expect(await cluster.operate(versions), "the history").toContain(earlier);
    await guide.finish();
  });
});

test("a mistyped password stops at the first instance, without a failed order", async () => {
  await expectNoFailedOrder(async () => {
    await cluster.operate(`rollcall kv put config/shop/pgpassword mistyped
      until rollcall health shop | grep 'failed at.*503'; do sleep 2; done
      rollcall kv restore config/shop/pgpassword`);
    await cluster.waitUntilHealthy();
  });
});

test("an app machine reboots without a failed order, also in maintenance mode", async () => {
  const guide = open("docs/services/deploy.md", "Reboot a machine");
  const bootAgain = async (): Promise<void> => {
    await cluster.machines.waitUntilOff(FIRST_HOST);
    await cluster.machines.boot(FIRST_HOST);
  };

  await expectNoFailedOrder(async () => {
    await guide.followTo("systemctl reboot");
    await Promise.all([guide.followTo("until "), bootAgain()]);
    expect(await on(FIRST_HOST, "curl -fsS localhost:8001/health")).toBe("ok");

    await guide.followTo("maint -enable");
    await on(FIRST_HOST, "systemctl reboot");
    await bootAgain();
    await cluster.operate("until rollcall status | grep '1 in maintenance'; do sleep 2; done");
    await guide.finish();
    await cluster.waitUntilHealthy();
  });
});

test("the shop writes only to the primary, and follows it to the promoted standby", async () => {
  const guide = open("examples/shop/README.md", "Run a database with a standby");
  await on(DATA_HOST, `echo 'host replication postgres ${SECOND_HOST}/32 trust' >>${ACCESS_RULES}`);
  await cluster.sql("SELECT pg_reload_conf()");
  await cluster.operate(`scp ${DATA_HOST}:${ACCESS_RULES} ${SECOND_HOST}:${ACCESS_RULES}`);
  await on(
    SECOND_HOST,
    `rm -r ${DATABASE_FILES}
    sudo -iu postgres pg_basebackup -h ${DATA_HOST} -D ${DATABASE_FILES} -R -c fast --no-sync`,
  );
  const readAppIds = () => on(FIRST_HOST, "pgrep -x gunicorn");
  const appIds = await readAppIds();

  await expectNoFailedOrder(() => guide.followTo("health postgres-standby"), SECOND_HOST);
  expect(await sqlOn(SECOND_HOST, "SELECT pg_is_in_recovery()")).toBe("t");

  const orders = await ordersDuring(async () => {
    await guide.finish();
    await cluster.waitUntilHealthy();
  });
  await expectNoFailedOrder(async () => {}, SECOND_HOST);
  const stored = await sqlOn(SECOND_HOST, "SELECT id FROM orders");
  expect(orders.filter(({ id }) => id !== undefined && !stored.includes(id))).toEqual([]);
  const log = await on(
    FIRST_HOST,
    "journalctl --unit=shop@1 --output=cat | grep -i rollcall | tail",
  );
  expect(await readAppIds(), `the app has not restarted\n${log}`).toBe(appIds);
});
