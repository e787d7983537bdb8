/**
 * The web UI without a mouse, in Chromium.
 *
 * @module-tag chromium
 * @module-tag ci
 */
import { expect, onTestFinished, test } from "vitest";
import { openBrowser, openPage } from "./browser.ts";
import { startUiCluster } from "./ui-cluster.ts";

test("finds a service, its instances and the reason with the keyboard only", async () => {
  const [cluster, browser] = await Promise.all([startUiCluster(), openBrowser()]);
  onTestFinished(() => browser.close());
  await using opened = await openPage(browser, cluster.origin);
  const { page, faults } = opened;
  await page.goto(`${cluster.origin}/ui/dc1/services`);
  // A page that loads slowly shows its heading before it reacts to keys.
  await page.waitForSelector("main h1:not([aria-busy] h1)");

  await page.keyboard.press("/");
  await page.keyboard.type("checkout");
  await page.keyboard.press("Enter");
  await page.getByText("2 of 6 instances are failing.").waitFor();
  await page.keyboard.press("w");
  await page.getByRole("heading", { name: "Clients get 4 of 6 instances of checkout" }).waitFor();
  await page.keyboard.press("j");
  await page.keyboard.press("Enter");
  await page.waitForURL("**/services/checkout/instances/web-1/checkout-1");
  await page.keyboard.press("g");
  await page.keyboard.press("s");
  await page.getByRole("heading", { name: "5 services need attention" }).waitFor();
  expect(faults).toEqual([]);
});
