/**
 * The generated parts of the reference pages in docs/. A page marks each part:
 *
 *     <!-- generated: configuration -->
 *     (replaced by `npm run generate`)
 *     <!-- end -->
 */
import { METRIC_DESCRIPTIONS } from "../../src/agent/telemetry/metric-descriptions.ts";
import { ERRORS } from "../../src/errors/index.ts";
import { DNS_FEED_LIMITS, LIMITS, TOOL_LIMITS, type Limit } from "../../src/limits/index.ts";
import { markdownTable } from "./markdown-table.ts";
import { apiGroupList, commonParameters } from "./reference-api.ts";
import { commandReference } from "./reference-commands.ts";
import { compatibilityReference } from "./reference-compatibility.ts";
import { configurationReference } from "./reference-configuration.ts";
import {
  differencesReference,
  envoyDifferences,
  findingsReference,
  limitDetectors,
} from "./reference-differences.ts";
import { refusalsReference } from "./refusals.ts";

const metricsReference = (): string =>
  markdownTable(
    ["Metric", "Kind", "Description"],
    METRIC_DESCRIPTIONS.map(({ name, kind, description }) => [`\`${name}\``, kind, description]),
  );

const UNITS = ["bytes", "KiB", "MiB", "GiB"];

function amountOf({ value, unit }: Pick<Limit, "value" | "unit">): string {
  if (typeof value === "string") return value;
  if (unit !== "bytes") return `${value.toLocaleString("en-US")} ${unit}`;
  const power = UNITS.findLastIndex((_, at) => value % 1024 ** at === 0);
  return `${(value / 1024 ** power).toLocaleString("en-US")} ${UNITS[power]}`;
}

const limitsReference = (): string =>
  markdownTable(
    ["Limit", "Value", "Status", "Applies to"],
    Object.entries<Limit>(LIMITS).map(([name, limit]) => [
      `\`${name}\``,
      amountOf(limit) + (limit.key === undefined ? "" : `; set by \`${limit.key}\``),
      String(ERRORS[limit.code].status),
      limit.reason,
    ]),
  );

const uncountedLimits = (limits: Readonly<Record<string, Omit<Limit, "code">>>): string =>
  markdownTable(
    ["Value", "Applies to"],
    Object.values(limits).map((limit) => [amountOf(limit), limit.reason]),
  );

const GENERATORS: Readonly<Record<string, () => string | Promise<string>>> = {
  "api-groups": apiGroupList,
  "api-parameters": commonParameters,
  commands: commandReference,
  compatibility: compatibilityReference,
  configuration: configurationReference,
  differences: differencesReference,
  "dns-feed-limits": () => uncountedLimits(DNS_FEED_LIMITS),
  "envoy-differences": envoyDifferences,
  findings: findingsReference,
  "limit-detectors": limitDetectors,
  limits: limitsReference,
  metrics: metricsReference,
  refusals: refusalsReference,
  "tool-limits": () => uncountedLimits(TOOL_LIMITS),
};

const GENERATED_PART = /(<!-- generated: (\S+) -->\n).*?(<!-- end -->)/gs;

/** Returns the page with its generated parts updated. */
export async function regeneratePage(markdown: string): Promise<string> {
  let page = markdown;
  for (const [part, start = "", name = "", end = ""] of markdown.matchAll(GENERATED_PART)) {
    const generate = GENERATORS[name];
    if (generate === undefined) throw new Error(`no generator for "${name}"`);
    const generated = `${start}\n${await generate()}\n\n${end}`;
    page = page.replace(part, () => generated);
  }
  return page;
}
