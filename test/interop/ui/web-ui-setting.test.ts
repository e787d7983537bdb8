/**
 * Checks that the setting of the browser tests is what its name says, as seen from the UI.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import type { AgentProcess } from "../harness/index.ts";
import { openBrowser, openPage, screenshot } from "./browser.ts";
import { SETTING, type Setting } from "./settings/setting.ts";
import { startUiAgents } from "./settings/start-agents.ts";

type Check = (page: Page, ui: string, agent: AgentProcess) => Promise<void>;

/** The Cluster page names only the first certificate to expire, which can be one of the mesh. */
const hasOwnCertificate = async (agent: AgentProcess): Promise<boolean> =>
  /"Kind": ?"agent"/.test((await agent.request("/v1/operator/reports")).body);

const CHECKS: Readonly<Record<Setting, Check>> = {
  async plain(page, ui, agent) {
    expect(await hasOwnCertificate(agent)).toBe(false);
    await page.goto(`${ui}/cluster`);
    await page.getByText(/^The mesh .* expires in \d+ days$/).waitFor();
    await page.goto(`${ui}/acls/tokens`);
    await page.getByText("Anyone can read and change everything").waitFor();
  },
  async secure(page, ui, agent) {
    expect(await hasOwnCertificate(agent)).toBe(true);
    await page.goto(`${ui}/cluster`);
    await page.getByText(/^The .* expires in \d+ days$/).waitFor();
    await page.goto(`${ui}/acls/tokens`);
    await page.getByText("your token").waitFor();
  },
  async consul(page, ui) {
    await page.goto(`${ui}/cluster`);
    await page.getByText("Still on Consul: consul-server").waitFor();
    await page.getByText("Rollcall runs on 1 of 1 client.").waitFor();
  },
  async week(page, ui, agent) {
    const { WEEK_FOLDER, WEEK_WALL_MS } = await import("./settings/recorded-week.ts");
    const history = await agent.request("/v1/history?limit=1000");
    const { Changes } = history.json() as { Changes: { Time: string }[] };
    const times = Changes.map(({ Time }) => Date.parse(Time));
    expect(times).toEqual(expect.arrayContaining([...WEEK_WALL_MS]));

    await page.goto(`${ui}/changes?filter=${WEEK_FOLDER}&since=30d`);
    await page
      .getByText(/^\w+ \d+ 23:59$/)
      .first()
      .waitFor();
    await page.getByText("00:00:00").first().waitFor();
  },
};

test(`the ${SETTING} setting is in effect`, async () => {
  const [{ agent }, browser] = await Promise.all([startUiAgents({ name: "s1" }), openBrowser()]);
  onTestFinished(() => browser.close());
  const origin = `http://${agent.address}:8500`;
  await using opened = await openPage(browser, origin);
  await CHECKS[SETTING](opened.page, `${origin}/ui/dc1`, agent);
  await screenshot(opened.page, `setting-${SETTING}`);
  expect(opened.faults).toEqual([]);
});
