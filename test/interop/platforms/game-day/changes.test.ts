/**
 * The first half of the game day: the changes that a team makes to examples/shop, good and bad.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-shop
 * @module-tag chromium
 * @module-tag jq
 * @module-tag openssl
 * @module-tag python3
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { eventually } from "../../harness/index.ts";
import { playGameDay, type Stage } from "./game-day.ts";
import { APP_HOSTS, APP_UNITS, DATA_HOST, type ShopCluster } from "./shop-cluster.ts";

/** Longer than the 30 seconds for which an agent caches a token. */
const TOKEN_EXPIRY_MS = 35_000;
const DATABASE_DOWN_MS = 40_000;
const JOB_MS = 15_000;
const PASSWORD_LIFE_MS = 60_000;

type Settings = Readonly<Record<string, string>>;

/** Publishes settings in one transaction. */
function publish(cluster: ShopCluster, settings: Settings, flags = ""): Promise<string> {
  const files = Object.entries(settings).map(([key, value]) => `echo ${value} >settings/${key}`);
  return cluster.operate(`rm -rf settings; mkdir settings; ${files.join("; ")}
    rollcall kv sync -yes ${flags} settings config/shop/`);
}

const rollOut = (cluster: ShopCluster, settings: Settings) => publish(cluster, settings, "-wait");

/** Publishes bad settings, and restores the earlier ones after the failure. */
async function tryBadSettings(
  { cluster, fail }: Stage,
  settings: Settings,
  until = async () => {},
) {
  await cluster.operate("rm -rf earlier; rollcall kv export -dir=earlier config/shop/");
  await publish(cluster, settings);
  await until();
  await fail();
  await cluster.operate("rollcall kv sync -yes -wait earlier config/shop/");
}

/** Installs a copy of the first release that a command of sed has edited. */
const installRelease = (cluster: ShopCluster, name: string, edit: string) =>
  cluster.on(APP_HOSTS, `cd /opt/shop; mkdir ${name}; sed '${edit}' v1/shop.py >${name}/shop.py`);

/** Expects that all instances now charge this price. */
async function expectPrice(cluster: ShopCluster, price: number): Promise<void> {
  const earlierCount = cluster.readOrders().length;
  const read = async () => cluster.readOrders().slice(earlierCount);
  const orders = await eventually("more orders", read, ({ length }) => length >= 20);
  expect(new Set(orders.map((order) => order.price))).toEqual(new Set([price]));
}

playGameDay("changes", [
  {
    name: "A good setting",
    async play({ cluster }) {
      await rollOut(cluster, { discount: "25" });
      await expectPrice(cluster, 75);
    },
  },
  {
    name: "A good release",
    async play({ cluster }) {
      await installRelease(cluster, "v2", "s/100 - DISCOUNT/200/");
      await rollOut(cluster, { release: "v2" });
      await expectPrice(cluster, 200);
    },
  },
  {
    name: "A rotation of the database password",
    async play({ cluster }) {
      await cluster.sql("ALTER ROLE shop_b PASSWORD 'second'");
      await rollOut(cluster, { pguser: "shop_b", pgpassword: "second" });
      await cluster.sql("ALTER ROLE shop_a PASSWORD NULL");
    },
  },
  {
    name: "A rotation of the tokens",
    async play({ cluster }) {
      const printed = await cluster.operate(`for name in shop worker; do
          rollcall secure add-service $name -rotate
          for host in ${APP_HOSTS.join(" ")}; do
            ssh $host install -m 600 -o shop /dev/stdin /etc/shop/$name.token <$name.token
          done
        done`);
      for (const [host, unit] of APP_UNITS) {
        const read = () => cluster.machines.output(host, `journalctl -u ${unit} -g Switched`);
        await eventually(`${unit} on ${host} has switched tokens`, read, Boolean);
      }

      const deletions = printed.match(/rollcall acl token delete .*/g) ?? [];
      expect(deletions).toHaveLength(2);
      await cluster.operate(deletions.join("\n"));
      await sleep(TOKEN_EXPIRY_MS);
    },
  },
  {
    name: "A worker is stopped during a job",
    async play({ cluster }) {
      // The lock blocks the workers' INSERT, but not the SELECT of the health check.
      const lock = cluster.sql(
        `BEGIN; LOCK orders IN SHARE MODE; SELECT pg_sleep(${JOB_MS / 1000}); COMMIT`,
      );
      const [host] = APP_HOSTS;
      const waiting = `SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND client_addr = '${host}'`;
      await eventually("the worker is in a job", () => cluster.sql(waiting), Boolean);

      await cluster.on([host], "systemctl stop shop-worker");
      expect(await cluster.sql(waiting), "the stop waits for the job").toBe("");
      const result = await cluster.machines.output(host, "systemctl show -P Result shop-worker");
      expect(result).toBe("success");
      await lock;
      await cluster.on([host], "systemctl start shop-worker");
    },
  },
  {
    name: "A reboot of an app machine",
    async play({ cluster }) {
      await cluster.machines.turnOff(APP_HOSTS[0], "shutdown");
      // The machine stays off for longer than a problem needs to cause a notification.
      await sleep(25_000);
      await cluster.machines.boot(APP_HOSTS[0]);
    },
  },
  {
    name: "A bad setting",
    play: (stage) => tryBadSettings(stage, { discount: "lots" }),
    problem: /\bshop\b.*exited with status 1/,
    effects: /\bworker\b.*exited with status \d/,
    message: /shop.*rollout/,
  },
  {
    name: "A broken release",
    async play(stage) {
      await installRelease(stage.cluster, "v3", "s/import uuid/import missing_module/");
      await tryBadSettings(stage, { release: "v3" });
    },
    problem: /\bshop\b.*exited with status 1/,
    effects: /\bworker\b.*exited with status \d/,
  },
  {
    name: "A mistyped database password",
    play(stage) {
      const refusal = `journalctl -u shop-postgres --since=@${Math.floor(Date.now() / 1000)} -g 'password authentication failed'`;
      const waitForRefusal = () =>
        stage.cluster.on([DATA_HOST], `until ${refusal}; do [ $SECONDS -lt 60 ]; sleep 0.2; done`);
      return tryBadSettings(stage, { pgpassword: "mistyped" }, waitForRefusal);
    },
    problem: /\bshop\b.*503/,
    effects: /\bworker\b.*check command exited with status 2/,
  },
  {
    name: "A setting that fails after a minute",
    async play(stage) {
      const endMs = Date.now() + PASSWORD_LIFE_MS;
      await stage.cluster.sql(
        `CREATE ROLE shop_c LOGIN IN ROLE shop PASSWORD 'brief' VALID UNTIL '${new Date(endMs).toISOString()}'`,
      );
      const settings = { pguser: "shop_c", pgpassword: "brief" };
      await tryBadSettings(stage, settings, () => sleep(endMs - Date.now()));
    },
    problem: /\bshop\b.*503/,
    effects: /\bworker\b.*check command exited with status 2|Restarting with other|app is starting/,
    whyOrdersFail:
      "The new password expired after its rollout, so it stayed until the operator reverted it.",
  },
  {
    name: "A database restart just after a release",
    async play({ cluster, fail }) {
      await installRelease(cluster, "v4", "s/100 - DISCOUNT/400/");
      await rollOut(cluster, { release: "v4" });
      const releasedMs = Date.now();

      await cluster.on([DATA_HOST], "systemctl stop shop-postgres");
      await fail(() => sleep(DATABASE_DOWN_MS));
      await cluster.on([DATA_HOST], "systemctl start shop-postgres");
      await cluster.waitUntilHealthy();
      await expectPrice(cluster, 400);
      const later = cluster.readOrders().filter(({ atMs, id }) => atMs > releasedMs && id);
      expect(new Set(later.map(({ price }) => price))).toEqual(new Set([400]));
    },
    problem: /\bshop\b.*503/,
    effects: /\bworker\b.*check command exited|\bpostgres\b/,
    whyOrdersFail: "The shop's health check needs the database, which was down.",
  },
  {
    name: "A full disk during a rollout",
    async play({ cluster, fail }) {
      await installRelease(cluster, "v5", "s/100 - DISCOUNT/500/");
      await cluster.on(
        APP_HOSTS,
        `for folder in /var/lib/shop-*; do
          cp -a $folder /tmp/state; mount -t tmpfs -o size=1m full $folder
          cp -a /tmp/state/. $folder; rm -r /tmp/state
          ! cat /dev/zero >$folder/log
        done
        # The log takes each block that is freed.
        systemd-run --unit=filler sh -c 'while sleep 0.05; do for log in /var/lib/shop-*/log; do cat /dev/zero >>$log; done; done 2>/dev/null'`,
      );
      await fail(() => rollOut(cluster, { release: "v5" }));
      await cluster.on(APP_HOSTS, "systemctl stop filler; rm /var/lib/shop-*/log");
      await expectPrice(cluster, 500);
    },
    problem: /\b(shop|worker)\b.*no space left/,
  },
]);
