/** Watchers in `dc2` follow data of `dc1`. The tests count the bytes on the link between them. */
import { expect, test } from "vitest";
import {
  ALL_NODES,
  CLIENT,
  OWNER,
  SERVER,
  startSites,
  WEB,
  type Sites,
  type Watcher,
} from "./testkit.ts";

const SLOW = { tags: "extended" } as const;

type Ids = Readonly<Record<"SecretID" | "AccessorID", string>>;
interface Instance {
  readonly Checks: readonly { readonly Output: string }[];
}

const times = <T>(length: number, create: () => T): T[] => Array.from({ length }, create);

/** Returns the distinct check outputs of the first instance, in the watchers' latest results. */
function latestOutputs(watchers: readonly Watcher[]): (string | undefined)[] {
  const bodies = new Set(watchers.map((watcher) => watcher.bodies.at(-1) ?? "[]"));
  const outputOf = (body: string) => (JSON.parse(body) as Instance[])[0]?.Checks[0]?.Output;
  return [...new Set([...bodies].map(outputOf))];
}

test("equal blocking queries share one call, but those of other tokens do not", SLOW, async () => {
  await using sites = await startSites(50);
  const { clock, change, newToken, watch, countBytes } = sites;
  const path = `${WEB}&consistent`;
  const watchers = times(40, () => watch(SERVER, path));
  const stranger = watch(SERVER, path, (await newToken(ALL_NODES)).secret);
  await clock.run(5000);

  // The reply, and one check of the index for all watchers that repeat their query.
  expect(await countBytes(() => change("second"))).toBeLessThan(4000);
  expect(latestOutputs(watchers)).toEqual(["second"]);
  expect(new Set(stranger.bodies.map((body) => body.trim()))).toEqual(new Set(["[]"]));
});

test("a change of one of 500 instances costs 6 kB at most, or 1 kB per token", SLOW, async () => {
  await using sites = await startSites(500);
  const { clock, change, newToken, watch, countBytes } = sites;
  const { secret } = await newToken();
  const watchers = [SERVER, CLIENT].flatMap((host) => times(20, () => watch(host, WEB, secret)));
  // The first query of each watcher does not block, so it reads the whole list.
  const waitForFirstLists = async (): Promise<void> => {
    const end = clock.now() + 120_000;
    const isReading = () => watchers.some(({ bodies }) => bodies.length === 0);
    while (isReading() && clock.now() < end) await clock.run(1000);
    await clock.run(5000);
  };
  await waitForFirstLists();
  expect(await countBytes(() => change("second"))).toBeLessThanOrEqual(6000);
  expect(latestOutputs(watchers)).toEqual(["second"]);

  for (let count = 1; count < 40; count += 1) {
    watchers.push(watch(count % 2 === 0 ? SERVER : CLIENT, WEB, (await newToken()).secret));
  }
  await waitForFirstLists();
  expect(await countBytes(() => change("third"))).toBeLessThanOrEqual(40 * 1000);
  expect(latestOutputs(watchers)).toEqual(["third"]);
  expect(watchers.flatMap(({ errors }) => errors)).toEqual([]);
});

test("the watchers of one token share a feed, whatever their parameters", SLOW, async () => {
  await using sites = await startSites(20);
  const { clock, change, watch, countBytes } = sites;
  const paths = [
    WEB,
    `${WEB}&stale&passing&tag=v1&filter=Service.Port==8080`,
    `${WEB}&cached`,
    `${WEB}&wait=2s`,
    "/v1/health/connect/web?dc=dc1",
  ];
  const watchers = [SERVER, CLIENT].flatMap((host) =>
    paths.flatMap((path) => times(3, () => watch(host, path))),
  );
  await clock.run(5000);
  // One event for the service, and one for its instances in the mesh. A list has 10 kB.
  expect(await countBytes(() => change("second"))).toBeLessThan(2000);
  expect(latestOutputs(watchers)).toEqual(["second"]);
  expect(await countBytes(() => clock.run(10_000))).toBeLessThan(2000);
});

type Token = Awaited<ReturnType<Sites["newToken"]>>;
const REVOCATIONS = {
  "deleted the token": ({ call }: Sites, { accessor }: Token) =>
    call("DELETE", `/v1/acl/token/${accessor}`),
  "changed its policy": ({ call }: Sites, { policy }: Token) =>
    call("PUT", `/v1/acl/policy/${policy.ID}`, { ...policy, Rules: ALL_NODES }),
};

for (const [title, revoke] of Object.entries(REVOCATIONS)) {
  test.for([0, 5000, 12_000, 90_000])(
    `a token gets no instance after the owner has ${title}, with a cut of %i ms`,
    SLOW,
    async (cutMs) => {
      await using sites = await startSites(3);
      const { clock, links, change, newToken, watch, send } = sites;
      const token = await newToken();
      const others = [SERVER, CLIENT].map((host) => watch(host));
      await clock.run(1000);
      const revoked = [SERVER, CLIENT].map((host) => watch(host, WEB, token.secret));
      await clock.run(5000);
      expect(latestOutputs(revoked)).toEqual(["first"]);
      {
        using _ = cutMs > 0 ? links.partition([OWNER], [SERVER]) : undefined;
        await revoke(sites, token);
        await change("second");
        await clock.run(cutMs);
      }
      await clock.run(cutMs > 0 ? 90_000 : 2000);
      expect(latestOutputs(others)).toEqual(["second"]);
      expect(others.some(({ errors }) => errors.length > 0)).toBe(cutMs > 12_000);
      expect(revoked.flatMap(({ bodies }) => bodies).join()).not.toContain("second");
      // The server of dc2 has the list for another token.
      const { body } = await clock.until(send(SERVER, "GET", `${WEB}&index=1`, "", token.secret));
      expect(body).not.toContain("node-0");
    },
  );
}

test("a local token gets what the anonymous token gets, until it is deleted", SLOW, async () => {
  await using sites = await startSites(3);
  const { clock, call, send, newToken, watch } = sites;
  const Policies = [(await newToken()).policy];
  await call("PUT", "/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies });
  const local = JSON.parse(await call("PUT", "/v1/acl/token", { Local: true }, SERVER)) as Ids;
  const watcher = watch(SERVER, WEB, local.SecretID);
  await clock.run(5000);
  expect(latestOutputs([watcher])).toEqual(["first"]);
  await call("DELETE", `/v1/acl/token/${local.AccessorID}`, "", SERVER);
  const response = await clock.until(send(SERVER, "GET", `${WEB}&index=1`, "", local.SecretID));
  expect(response.status).toBe(403);
});

test("watchers follow a restore in the other datacenter, and later changes", SLOW, async () => {
  await using sites = await startSites(20);
  const { clock, change, watch, countBytes, callSnapshot } = sites;
  const watchers = [SERVER, CLIENT].flatMap((host) => times(2, () => watch(host)));
  const archive = await clock.until(callSnapshot("GET"));
  await change("second");
  await change("second", 20);
  await clock.run(5000);
  expect(latestOutputs(watchers)).toEqual(["second"]);

  await clock.until(callSnapshot("PUT", archive));
  await clock.run(10_000);
  expect(latestOutputs(watchers)).toEqual(["first"]);
  expect(watchers.map(({ bodies }) => bodies.at(-1)).join()).not.toContain("node-20");
  expect(await countBytes(() => change("third"))).toBeLessThan(1000);
  expect(latestOutputs(watchers)).toEqual(["third"]);
});

test("a token that may read only some nodes gets them by blocking queries", SLOW, async () => {
  await using sites = await startSites(3);
  const { clock, change, newToken, watch } = sites;
  const rules = 'service "web" { policy = "read" } node "node-0" { policy = "read" }';
  const { secret } = await newToken(rules);
  const limited = [SERVER, CLIENT].map((host) => watch(host, WEB, secret));
  watch(SERVER);
  await clock.run(5000);
  await change("second");
  await clock.run(2000);
  expect(latestOutputs(limited)).toEqual(["second"]);
  expect(limited.flatMap(({ bodies }) => bodies).join()).not.toContain("node-1");
});
