/** The failures that the demo can cause and repair. Each step reports only what it has observed. */
import { revisionOf, rolloutOf } from "../status/index.ts";
import { SERVERS, type DemoCluster, type NodeName } from "./demo-cluster.ts";
import { waitUntil, type DemoContext } from "./demo-context.ts";
import { CURRENCY, DISCOUNT_KEY, keyOf, type Order } from "./shop-services.ts";
import type { Shop } from "./shop.ts";

export interface Incident {
  /** Returns the step that causes the failure, or the step that repairs it while it lasts. */
  nextStep(): Step;
}

interface Step {
  /** A few words for the menu. */
  readonly label: string;
  /**
   * Yields a sentence that says what the step does, and then a sentence for each result.
   *
   * @throws {Error} if a result does not occur
   */
  run(): AsyncGenerator<string, void>;
}

/** The demo writes this key after each election, to prove that writes work. */
const ELECTED_KEY = "demo/last-elected";

type Parts = DemoContext & Readonly<{ cluster: DemoCluster; shop: Shop }>;

export const createIncidents = (parts: Parts): readonly Incident[] =>
  [instanceCrash, leaderCrash, serviceOutage, wrongSetting, rejectedRollout].map((create) =>
    create(parts),
  );

/** Places orders until one matches. */
function waitForOrder(
  parts: Parts,
  goal: string,
  matches: (order: Order) => boolean,
): Promise<Order> {
  return waitUntil(parts, `an order ${goal}`, async () => {
    const order = await parts.shop.order();
    return order !== undefined && matches(order) && order;
  });
}

function instanceCrash(parts: Parts): Incident {
  const { shop } = parts;
  const cause: Step = {
    label: "Crash an instance",
    async *run() {
      yield "Crashing products-2, one of the two instances of the products service";
      await shop.crashInstance("products-2");
      await shop.waitForCheck("products-2", "critical");
      await waitForOrder(parts, "uses products-1", ({ products }) => products === "products-1");
      yield "Its health check failed, so lookups return only products-1.";
    },
  };
  const repair: Step = {
    label: "Restart products-2",
    async *run() {
      yield "Restarting products-2 on another port";
      await shop.restartInstance("products-2");
      await waitForOrder(parts, "uses products-2", ({ products }) => products === "products-2");
      yield "Its check is passing, and checkout has found its new port.";
    },
  };
  return { nextStep: () => (shop.isRunning("products-2") ? cause : repair) };
}

function leaderCrash(parts: Parts): Incident {
  const { cluster } = parts;
  const { kv, operator } = cluster.connect("client-1");
  const waitForLeader = () =>
    waitUntil(
      parts,
      "dc1 has a leader",
      async () => (await cluster.readRoles()).find(({ role }) => role === "leader")?.name,
    );
  let crashed: NodeName | undefined;

  const cause: Step = {
    label: "Crash the leader",
    async *run() {
      crashed = await waitForLeader();
      yield `Crashing ${crashed}, the leader of the three servers in dc1`;
      await cluster.agent(crashed).close();
      await waitForOrder(parts, "is served", () => true);
      yield "The shop is still serving orders.";

      const leader = await waitForLeader();
      await waitUntil(parts, "a write succeeds", () =>
        kv.put(ELECTED_KEY, leader).then(() => true),
      );
      yield `The other two elected ${leader}, and writes work again.`;
    },
  };
  const repair = (server: NodeName): Step => ({
    label: `Restart ${server}`,
    async *run() {
      yield `Restarting ${server} from its data directory`;
      await cluster.startAgent(server);
      crashed = undefined;

      const own = cluster.connect(server).kv;
      await waitUntil(parts, `${server} has caught up`, async () => {
        const expected = await kv.get(ELECTED_KEY);
        const stored = await own.get(ELECTED_KEY, { consistency: "stale" });
        const { Servers } = await operator.health();
        const voters = (Servers ?? []).filter(({ Healthy, Voter }) => Healthy && Voter);
        return stored?.text() === expected?.text() && voters.length === SERVERS.length;
      });
      yield "It caught up on the write it missed, and all servers are healthy.";
    },
  });
  return { nextStep: () => (crashed === undefined ? cause : repair(crashed)) };
}

function serviceOutage(parts: Parts): Incident {
  const { shop } = parts;
  const instances = ["payments-1", "payments-2"] as const;
  const cause: Step = {
    label: "Fail payments over to dc2",
    async *run() {
      yield "Crashing all instances of the payments service in dc1";
      for (const id of instances) await shop.crashInstance(id);
      await waitForOrder(parts, "is paid in dc2", ({ payments }) => payments === "payments-dc2");
      yield "payments.query.consul has failed over: orders are paid in dc2.";
    },
  };
  const repair: Step = {
    label: "Restart payments in dc1",
    async *run() {
      yield "Restarting payments in dc1";
      for (const id of instances) await shop.restartInstance(id);
      for (const id of instances) await shop.waitForCheck(id, "passing");
      await waitForOrder(parts, "is paid in dc1", ({ payments }) => payments !== "payments-dc2");
      yield "Orders are paid in dc1 again.";
    },
  };
  return { nextStep: () => (shop.isRunning("payments-1") ? cause : repair) };
}

function wrongSetting(parts: Parts): Incident {
  const { kv, history } = parts.cluster.connect("client-1");
  const isFree = (order: Order | undefined): boolean => order?.discount === "100%";
  const cause: Step = {
    label: "Mistype a setting",
    async *run() {
      yield `Setting ${DISCOUNT_KEY} to 100 instead of 10`;
      await kv.put(DISCOUNT_KEY, "100");
      const { total } = await waitForOrder(parts, "is free", isFree);
      yield `checkout reloaded the key, and a teapot now costs ${total}.`;
    },
  };
  const repair: Step = {
    label: "Undo the mistake",
    async *run() {
      const { Index } = await waitUntil(parts, "the history has the change", async () => {
        const { Changes } = await history.list({ kind: "key", prefix: DISCOUNT_KEY });
        return Changes?.find(({ Name }) => Name === DISCOUNT_KEY);
      });
      yield `Undoing the last change to ${DISCOUNT_KEY}, as "rollcall undo ${Index}" does`;
      await history.undo(await history.planUndo(Index));
      const { total } = await waitForOrder(parts, "has a price", (order) => !isFree(order));
      yield `The old value is back, so a teapot costs ${total} again.`;
    },
  };
  // The last order decides, because users can also undo the mistake themselves.
  return { nextStep: () => (isFree(parts.shop.orders.last) ? repair : cause) };
}

function rejectedRollout(parts: Parts): Incident {
  const { kv, health } = parts.cluster.connect("client-1");
  const [key, { prefix }, service] = [keyOf(CURRENCY), CURRENCY, "checkout"];
  const readRollout = async () => {
    const revision = revisionOf([{ prefix, entries: await kv.list(prefix) }]);
    return rolloutOf([prefix], await health.service(service), revision);
  };
  /** The currency that was meant, from the typo until its fix. */
  let intended: string | undefined;

  const cause: Step = {
    label: "Roll out a bad setting",
    async *run() {
      const isInEuros = (await kv.get(key))?.text() === "EUR";
      const typo = isInEuros ? "UDS" : "EURO";
      intended = isInEuros ? "USD" : "EUR";
      yield `Setting ${key} to ${typo} instead of ${intended}`;
      await kv.put(key, typo);

      const { id, failure } = await waitUntil(parts, "its trial fails", async () =>
        (await readRollout()).instances.find((instance) => instance.failure !== ""),
      );
      // The reason ends with the app's own message, and the whole of it would not fit on a line.
      yield `${id} tried it and rolled back: ${failure.split(": ").at(-1)}.`;

      const { total } = await waitForOrder(parts, `uses ${id}`, ({ checkout }) => checkout === id);
      yield `The rollout has stopped, and a teapot still costs ${total}.`;
    },
  };
  const repair = (currency: string): Step => ({
    label: "Roll out the fix",
    async *run() {
      yield `Setting ${key} to ${currency}`;
      await kv.put(key, currency);
      intended = undefined;

      const { id } = await waitUntil(parts, "an instance applies it", async () =>
        (await readRollout()).instances.find(({ isCurrent }) => isCurrent),
      );
      yield `${id} restarted with the new setting and stayed healthy.`;

      const { text } = await waitUntil(parts, "all instances apply it", async () => {
        const rollout = await readRollout();
        return rollout.state === "applied" && rollout;
      });
      const { total } = await waitForOrder(parts, "is served", () => true);
      yield `The setting is ${text}, and a teapot costs ${total}.`;
    },
  });
  return { nextStep: () => (intended === undefined ? cause : repair(intended)) };
}
