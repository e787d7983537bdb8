/**
 * The second half of the game day: failures of examples/shop, of its machines, and of Rollcall.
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
import { playGameDay } from "./game-day.ts";
import {
  APP_HOSTS,
  APP_UNITS,
  CLIENTS,
  DATA_HOST,
  SERVERS,
  type ShopCluster,
} from "./shop-cluster.ts";

const CRASH_COUNT = 6;
const CRASH_INTERVAL_MS = 10_000;

/** Returns a script that kills the app of a unit, but not its wrapper. */
const killApp = (unit: string, program: string): string =>
  `kill -KILL $(pgrep --parent $(systemctl show -P MainPID ${unit}) --exact ${program})`;

/** Waits until the last 20 orders, all placed from now on, were accepted. */
async function waitForOrders(cluster: ShopCluster): Promise<void> {
  const fromMs = Date.now();
  const read = async () =>
    cluster
      .readOrders()
      .filter(({ atMs }) => atMs > fromMs)
      .slice(-20);
  await eventually(
    "the shop accepts orders",
    read,
    (last) => last.filter(({ id }) => id).length === 20,
  );
}

/** Restarts each instance and worker once the previous one is back, as a deployment would. */
async function restartApps(cluster: ShopCluster): Promise<void> {
  for (const [host, unit] of APP_UNITS) {
    const isReady =
      unit === "shop-worker"
        ? `journalctl _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID ${unit}) -g 'celery@'`
        : `curl -fs localhost:800${unit.at(-1)}/health`;
    await cluster.on([host], `systemctl restart ${unit}`);
    await cluster.on([host], `until ${isReady}; do [ $SECONDS -lt 60 ]; sleep 0.5; done`);
  }
}

const NO_LEADER = /no leader|cannot reach any server/i;
/** Matches the unreachable servers, and the facts that are unknown without them. */
const WITHOUT_SERVERS =
  /(server-\d|dc1) is (unreachable|unhealthy)|state is unknown|problems may be hidden|No known Consul servers|No response within|No server (has responded|appears to be sending)|no server could resolve the token|:8300: connect|^Members \([3-5] alive, [1-3] failed\)$/;

playGameDay("failures", [
  {
    name: "A deleted token",
    async play({ cluster, fail }) {
      await cluster.operate(`rollcall acl token delete \\
        -accessor-id=$(CONSUL_HTTP_TOKEN=$(cat shop.token) rollcall acl token read -self -format=json | jq -r .AccessorID)`);
      await fail(() => sleep(60_000));
      await cluster.operate(`rollcall secure add-service shop -rotate
        for host in ${APP_HOSTS.join(" ")}; do
          ssh $host install -m 600 -o shop /dev/stdin /etc/shop/shop.token <shop.token
        done`);
    },
    problem: /\bshop\b.*token/,
  },
  {
    name: "A killed app",
    async play({ cluster, fail }) {
      // The app would be back in seconds, too soon to see whether the views keep reporting it.
      const [host] = APP_HOSTS;
      const dropIn = "/run/systemd/system/shop@1.service.d";
      await cluster.on(
        [host],
        `mkdir ${dropIn}; printf '[Service]\\nRestartSec=1h' >${dropIn}/slow.conf; systemctl daemon-reload`,
      );
      await fail(() => cluster.on([host], killApp("shop@1", "gunicorn")));
      await cluster.on(
        [host],
        `rm -r ${dropIn}; systemctl daemon-reload; systemctl restart shop@1`,
      );
    },
    problem: /\bshop\b.*(SIGKILL|signal 9)/,
    // The agent's probe can notice the closed port before the wrapper has reported the exit.
    effects: /\bshop\b.*connection refused/,
    message: /shop: 2 of 3 healthy/,
    whyOrdersFail: "The killed instance was handling them.",
    failedMax: 5,
  },
  {
    name: "A crash loop of the database",
    async play({ cluster, fail }) {
      const kill = killApp("shop-postgres", "postgres");
      const crash = () =>
        cluster.on([DATA_HOST], `until ${kill}; do [ $SECONDS -lt 60 ]; sleep 0.5; done`);

      // A single crash is no loop, and is over once the database has recovered.
      await crash();
      await sleep(CRASH_INTERVAL_MS);
      await fail(async () => {
        for (let count = 1; count < CRASH_COUNT; count++) {
          await crash();
          await sleep(CRASH_INTERVAL_MS);
        }
      });
    },
    problem: /\bpostgres\b.*(SIGKILL|signal 9)/,
    effects: /\bshop\b.*503|\bworker\b.*check command exited|\bpostgres\b.*connection refused/,
    message: /postgres/,
    whyOrdersFail: "The shop's health check needs the database, which was down.",
  },
  {
    name: "The loss of the leader",
    async play({ cluster, fail }) {
      // The leader's name is only known now, so leadership moves to the server that is expected.
      await cluster.operate(`id=$(rollcall operator raft list-peers | awk '$1 == "server-2" { print $2 }')
        until rollcall operator raft list-peers | grep '^server-2 .* leader '; do
        rollcall operator raft transfer-leader -id=$id; sleep 2; done`);
      await fail(() => cluster.machines.turnOff(SERVERS[1], "power cut"));
      await cluster.machines.boot(SERVERS[1]);
    },
    problem: /server-2 is (unreachable|unhealthy)/,
    effects:
      /no leader|is unknown|No response within|server-2 did not report|^Members \(5 alive, 1 failed\)$/i,
  },
  {
    name: "All servers are down while the apps restart",
    async play({ cluster, fail }) {
      await Promise.all(SERVERS.map((one) => cluster.machines.turnOff(one, "power cut")));
      await fail(() => restartApps(cluster));
      await Promise.all(SERVERS.map((one) => cluster.machines.boot(one)));
    },
    problem: NO_LEADER,
    effects: WITHOUT_SERVERS,
    isMapUnknown: true,
  },
  {
    name: "A power cut, after which the servers return last",
    async play({ cluster, fail }) {
      const { machines } = cluster;
      await Promise.all([...SERVERS, ...CLIENTS].map((one) => machines.turnOff(one, "power cut")));
      await Promise.all(CLIENTS.map((one) => machines.boot(one)));

      let openMs = 0;
      await fail(async () => {
        await waitForOrders(cluster);
        openMs = Date.now();
      });
      const last = cluster.readOrders().findLast(({ id }) => id)?.id;
      const readRow = () => cluster.sql(`SELECT 1 FROM orders WHERE id = '${last}'`);
      await eventually("the workers store orders without the servers", readRow, Boolean);

      await Promise.all(SERVERS.map((one) => machines.boot(one)));
      await cluster.waitUntilHealthy();
      const failed = cluster.readOrders().filter(({ atMs, id }) => atMs > openMs && !id);
      expect(failed, "failed orders after the shop had restarted").toEqual([]);
    },
    problem: NO_LEADER,
    effects: WITHOUT_SERVERS,
    isMapUnknown: true,
    whyOrdersFail:
      "The shop's own machines were off or booting. It took orders again before any server was back.",
  },
  {
    name: "The servers return to a database that restarted without them",
    async play({ cluster, fail }) {
      const { machines } = cluster;
      await Promise.all(SERVERS.map((one) => machines.turnOff(one, "power cut")));
      // The agent forgets an instance that stops, and can't register one without the servers.
      await cluster.on([DATA_HOST], "systemctl stop shop-postgres");
      await machines.turnOff(DATA_HOST, "power cut");
      await machines.boot(DATA_HOST);

      let openMs = 0;
      await fail(async () => {
        await waitForOrders(cluster);
        openMs = Date.now();
      });
      await Promise.all(SERVERS.map((one) => machines.boot(one)));
      await cluster.waitUntilHealthy();
      await waitForOrders(cluster);
      const failed = cluster.readOrders().filter(({ atMs, id }) => atMs > openMs && !id);
      expect(failed, "failed orders after the database had restarted").toEqual([]);
    },
    problem: NO_LEADER,
    effects: WITHOUT_SERVERS,
    isMapUnknown: true,
    whyOrdersFail: "The machine with nginx and the database was off or booting.",
  },
]);
