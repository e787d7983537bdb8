/**
 * Each alert of packaging/monitoring links to its runbook, and each runbook names only alerts that
 * link to it.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const alertsIn = (text: string): string[] => text.match(/(?<=`)Rollcall\w+(?=`)/g) ?? [];

/** The link of each alert, by its name. */
const links = Object.fromEntries(
  read("packaging/monitoring/prometheus-alerts.yml")
    .split("- alert: ")
    .slice(1)
    .map((rule) => [rule.split("\n")[0] ?? "", /^ +runbook: (.*)$/m.exec(rule)?.[1]] as const),
);

/** Returns the alerts that the sections of a runbook name, each with a link to its section. */
function findAlerts(path: string): readonly (readonly [alert: string, link: string])[] {
  return read(path)
    .split(/^## /m)
    .flatMap((section, at) => {
      const anchor = section.split("\n")[0]?.toLowerCase().replaceAll(" ", "-");
      const link = at === 0 ? path : `${path}#${anchor}`;
      return alertsIn(section).map((alert) => [alert, link] as const);
    });
}

test("each alert links to the only section that names it", () => {
  const named = readdirSync(new URL("../../docs/runbooks", import.meta.url))
    .filter((name) => name !== "README.md")
    .flatMap((name) => findAlerts(`docs/runbooks/${name}`));
  expect(named.length).toBeGreaterThan(10);
  expect(named.map(String).toSorted()).toEqual(Object.entries(links).map(String).toSorted());
});

test("the index of the runbooks leads from each alert to its page", () => {
  const listed = read("docs/runbooks/README.md")
    .split("\n")
    .flatMap((row) => {
      const page = /\]\(([\w.-]+)/.exec(row)?.[1];
      return alertsIn(row).map((alert) => [alert, `docs/runbooks/${page}`]);
    });
  const pages = Object.entries(links).map(([alert, link]) => [alert, link?.split("#")[0]]);
  expect(listed.map(String).toSorted()).toEqual(pages.map(String).toSorted());
});
