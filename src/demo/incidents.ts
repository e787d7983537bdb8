/** The failures that the demo can cause and repair. Each step reports only what it has observed. */
import { revisionOf, rolloutOf, type Rollout } from "../status/index.ts";
import type { Order } from "./app/shop-app.ts";
import { SERVERS, type DemoCluster, type NodeName } from "./demo-cluster.ts";
import { waitUntil, type DemoContext } from "./demo-context.ts";
import { CURRENCY_KEY, DISCOUNT_KEY, SERVICES } from "./shop-units.ts";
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
      await shop.instance("products-2").crash();
      yield `${await shop.waitForHealth("products-2", "critical")}.`;

      await waitForOrder(parts, "uses products-1", ({ products }) => products === "products-1");
      yield "Lookups return only products-1, so it serves all orders.";
    },
  };
  const repair: Step = {
    label: "Restart products-2",
    async *run() {
      yield "Restarting products-2";
      shop.instance("products-2").start();
      await waitForOrder(parts, "uses products-2", ({ products }) => products === "products-2");
      yield "Its checks are passing, and checkout calls it again.";
    },
  };
  return { nextStep: () => (shop.instance("products-2").isCrashed ? repair : cause) };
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
      await Promise.all(instances.map((id) => shop.instance(id).crash()));
      await waitForOrder(parts, "is paid in dc2", ({ payments }) => payments === "payments-dc2");
      yield "payments.query.consul has failed over: orders are paid in dc2.";
    },
  };
  const repair: Step = {
    label: "Restart payments in dc1",
    async *run() {
      yield "Restarting payments in dc1";
      for (const id of instances) shop.instance(id).start();
      for (const id of instances) await shop.waitForHealth(id, "passing");
      await waitForOrder(parts, "is paid in dc1", ({ payments }) => payments !== "payments-dc2");
      yield "Orders are paid in dc1 again.";
    },
  };
  return { nextStep: () => (shop.instance("payments-1").isCrashed ? repair : cause) };
}

async function readCheckoutRollout({ cluster }: Parts): Promise<Rollout> {
  const { kv, health } = cluster.connect("client-1");
  const { prefixes } = SERVICES.checkout;
  const folders = prefixes.map(async (prefix) => ({ prefix, entries: await kv.list(prefix) }));
  const revision = revisionOf(await Promise.all(folders));
  return rolloutOf(prefixes, await health.service("checkout"), revision);
}

/**
 * Reports how checkout applies its current keys.
 *
 * @throws {Error} if an instance rolls back, because another key has a bad value
 */
async function* followRollout(parts: Parts): AsyncGenerator<string, void> {
  const { id, failure } = await waitUntil(parts, "an instance tries the setting", async () => {
    const { instances } = await readCheckoutRollout(parts);
    return instances.find((instance) => instance.isCurrent || instance.failure !== "");
  });
  if (failure !== "") throw new Error(`${id} rolled back. Fix checkout's other setting first.`);
  yield `${id} runs with the new setting, and has stayed healthy.`;

  const { text } = await waitUntil(parts, "all instances apply it", async () => {
    const rollout = await readCheckoutRollout(parts);
    return rollout.state === "applied" && rollout;
  });
  const { total } = await waitForOrder(parts, "is served", () => true);
  yield `The setting is ${text}, and a teapot costs ${total}.`;
}

function wrongSetting(parts: Parts): Incident {
  const { kv, history } = parts.cluster.connect("client-1");
  const isFree = (order: Order | undefined): boolean => order?.discount === "100%";
  const cause: Step = {
    label: "Mistype a setting",
    async *run() {
      yield `Setting ${DISCOUNT_KEY} to 100 instead of 10`;
      await kv.put(DISCOUNT_KEY, "100");
      yield* followRollout(parts);
      await waitForOrder(parts, "is free", isFree);
    },
  };
  const repair: Step = {
    label: "Undo the mistake",
    async *run() {
      // Orders stay free until the rollout of an undo has ended. A second undo would revert it.
      if ((await kv.get(DISCOUNT_KEY))?.text() === "100") {
        const { Index } = await waitUntil(parts, "the history has the change", async () => {
          const { Changes } = await history.list({ kind: "key", prefix: DISCOUNT_KEY });
          return Changes?.find(({ Name }) => Name === DISCOUNT_KEY);
        });
        yield `Undoing the last change to ${DISCOUNT_KEY}, as "rollcall undo ${Index}" does`;
        await history.undo(await history.planUndo(Index));
      } else {
        yield `Waiting for checkout to apply ${DISCOUNT_KEY}, which has changed again`;
      }
      yield* followRollout(parts);
      await waitForOrder(parts, "has a price", (order) => !isFree(order));
    },
  };
  // The last order decides, because users can also undo the mistake themselves.
  return { nextStep: () => (isFree(parts.shop.orders.last) ? repair : cause) };
}

function rejectedRollout(parts: Parts): Incident {
  const { kv } = parts.cluster.connect("client-1");
  /** The currency that was meant, from the typo until its fix. */
  let intended: string | undefined;

  const cause: Step = {
    label: "Roll out a bad setting",
    async *run() {
      const isInEuros = (await kv.get(CURRENCY_KEY))?.text() === "EUR";
      const typo = isInEuros ? "UDS" : "EURO";
      intended = isInEuros ? "USD" : "EUR";
      yield `Setting ${CURRENCY_KEY} to ${typo} instead of ${intended}`;
      await kv.put(CURRENCY_KEY, typo);

      const { id, failure } = await waitUntil(parts, "its trial fails", async () =>
        (await readCheckoutRollout(parts)).instances.find((instance) => instance.failure !== ""),
      );
      yield `${id} tried it and rolled back: ${failure}.`;

      const { total } = await waitForOrder(parts, `uses ${id}`, ({ checkout }) => checkout === id);
      yield `The rollout has stopped, and a teapot still costs ${total}.`;
    },
  };
  const repair = (currency: string): Step => ({
    label: "Roll out the fix",
    async *run() {
      yield `Setting ${CURRENCY_KEY} to ${currency}`;
      await kv.put(CURRENCY_KEY, currency);
      intended = undefined;
      yield* followRollout(parts);
    },
  });
  return { nextStep: () => (intended === undefined ? cause : repair(intended)) };
}
