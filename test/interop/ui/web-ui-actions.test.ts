/**
 * Runs every action that writes in four ways, and compares its message with the API.
 *
 * @module-tag chromium
 * @module-tag extended
 */
import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import { isDeepStrictEqual } from "node:util";
import type { Page, Request } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, nextAddress } from "../harness/index.ts";
import { readRows } from "./read-rows.ts";
import { ROOT_TOKEN, RowCluster, type Visit } from "./row-cluster.ts";
import type { ActionRow } from "./row-types.ts";

const API = /\/v1\//;

let cluster: RowCluster;
beforeAll(async () => void (cluster = await RowCluster.start()));
afterAll(() => cluster?.close());

function isWrite(request: Request): boolean {
  if (request.method() === "GET" || request.url().includes("/acl/authorize")) return false;
  return !request.url().includes("/v1/txn") || /"Verb":"(?!get|check)/.test(request.postData()!);
}

/** Collects the writes that the page sends from now on. */
function recordWrites(page: Page): readonly string[] {
  const writes: string[] = [];
  page.on("request", (one) => {
    if (isWrite(one)) writes.push(`${one.method()} ${one.url()} ${one.postData()}`);
  });
  return writes;
}

/** Delays the page's new requests until `act` has ended. */
async function whileDelayed(page: Page, act: () => Promise<void>): Promise<void> {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route(API, (route) => released.then(() => route.continue()));
  await act().finally(release);
}

const messageOf = (page: Page, action: string) => page.locator(`[data-action="${action}"]`);

async function expectOutcome(page: Page, action: string, outcome: string): Promise<void> {
  const message = messageOf(page, action);
  expect(await message.getAttribute("data-outcome"), await message.innerText()).toBe(outcome);
}

const waitForState = (row: ActionRow, c: Visit, isDone: boolean) =>
  eventually(
    `the API shows that ${row.action} is ${isDone ? "done" : "undone"}`,
    () => row.read(c),
    (state) => row.isDone(state, c) === isDone,
  );

const waitForChange = (row: ActionRow, c: Visit, before: unknown) =>
  eventually(
    `the API shows a write of ${row.action}`,
    () => row.read(c),
    (state) => !isDeepStrictEqual(state, before),
  );

const { actions } = await readRows();

describe.each(actions.map((row) => [row.action, row] as const))("%s", (action, row) => {
  test("runs once after a double click", async () => {
    await using c = await cluster.visit(row);
    const button = await row.prepare(c);
    expect(row.isDone(await row.read(c), c)).toBe(false);
    const writes = recordWrites(c.page);
    await button.dblclick();

    await expectOutcome(c.page, action, "done");
    await waitForState(row, c, true);
    expect(writes).toEqual([...new Set(writes)]);
    expect(await c.page.locator(".own-changes > div").count()).toBe(1);
    expect(c.faults).toEqual([]);
  });

  test(`ends as ${row.afterConflict} after a conflicting write`, async () => {
    await using c = await cluster.visit(row);
    const button = await row.prepare(c);
    await button.click({ trial: true });
    let theirs: unknown;
    await whileDelayed(c.page, async () => {
      await button.click();
      await row.conflict(c);
      theirs = await row.read(c);
    });

    await expectOutcome(c.page, action, row.afterConflict);
    if (row.afterConflict === "refused") expect(await row.read(c)).toEqual(theirs);
    else {
      await waitForChange(row, c, theirs);
      await waitForState(row, c, row.afterConflict === "done");
    }
    expect(c.faults).toEqual([]);
  });

  test("reports an unknown result if its reply is cut off", async () => {
    await using c = await cluster.visit(row);
    const button = await row.prepare(c);
    const before = await row.read(c);
    const writes = recordWrites(c.page);
    await c.page.route(API, async (route) => {
      if (!isWrite(route.request())) return route.continue();
      // A secondary datacenter first refuses some writes, and names the primary one.
      const response = await route.fetch();
      return response.ok() ? route.abort("connectionreset") : route.fulfill({ response });
    });
    await button.click();

    await expectOutcome(c.page, action, "unknown");
    expect(writes).toEqual([...new Set(writes)]);
    await waitForChange(row, c, before);
    expect(c.faults).toEqual([]);
  });

  test("stays in its datacenter after a switch, and so does its Undo", async () => {
    await using c = await cluster.visit(row);
    const { page } = c;
    const other = c.dc === "dc1" ? "dc2" : "dc1";
    const button = await row.prepare(c);
    await button.click({ trial: true });
    const writes = recordWrites(page);
    await whileDelayed(page, async () => {
      await button.click();
      // As with the Back button, which also works while a dialog is open.
      await page.evaluate(`history.pushState(null, "", "/ui/${other}/nodes");
        dispatchEvent(new PopStateEvent("popstate"))`);
    });

    await expectOutcome(page, action, "done");
    expect(await messageOf(page, action).innerText()).toMatch(new RegExp(`^${c.dc}: `));
    await waitForState(row, c, true);
    const undo = messageOf(page, action).getByRole("button", { name: "Undo" });
    if (await undo.isVisible()) {
      await undo.click();
      await expectOutcome(page, "undo", "done");
      await waitForState(row, c, false);
    }
    // From dc2, some writes belong in the primary datacenter.
    if (other === "dc2") expect(writes.filter((one) => one.includes("dc=dc2"))).toEqual([]);
    expect(page.url()).toContain(`/ui/${other}/nodes`);
    expect(c.faults).toEqual([]);
  });
});

// Playwright's `abort` doesn't show this: the browser's network stack repeats the request.
test("writes once if the connection closes in place of the reply", async () => {
  await using c = await cluster.visit();
  const { page, name } = c;
  let writeCount = 0;
  const host = nextAddress();
  const proxy = createServer((incoming, outgoing) => {
    const { url: path, method, headers } = incoming;
    const isCut = method === "PUT" && (writeCount += 1) === 1;
    const target = { host: c.agents.agent("s1").address, port: 8500, path, method, headers };
    const forwarded = forward(target, (response) => {
      if (isCut) outgoing.destroy();
      else response.pipe(outgoing.writeHead(response.statusCode ?? 500, response.headers));
    });
    forwarded.on("error", () => outgoing.destroy());
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded);
  }).listen(8080, host);
  using _ = { [Symbol.dispose]: () => proxy.close().closeAllConnections() };
  await once(proxy, "listening");

  const { AccessorID } = await c.api.acl.token.create({ Description: name });
  await page.addInitScript(`sessionStorage.setItem("rollcall-token", "${ROOT_TOKEN}")`);
  await page.goto(`http://${host}:8080/ui/dc1/acls/tokens/${AccessorID}`);
  await c.click("Duplicate");

  const outcome = await messageOf(page, "duplicate-token").getAttribute("data-outcome");
  const copies = (await c.api.acl.token.list()).filter(
    (token) => token.Description.includes(name) && token.AccessorID !== AccessorID,
  );
  expect([outcome, copies.length]).toEqual(["unknown", 1]);
});
