/** Generates the lists of differences from Consul, from the table that `migrate check` runs. */
import { DOCUMENTED } from "../../src/cli/migrate/compare/documented.ts";
import { API } from "../../src/cli/migrate/differences/api.ts";
import { ENVOY } from "../../src/cli/migrate/differences/envoy.ts";
import { LIMIT_ROWS } from "../../src/cli/migrate/differences/limits.ts";
import type { Detection, Rows } from "../../src/cli/migrate/differences/row.ts";
import { ROWS, SECTIONS } from "../../src/cli/migrate/differences/table.ts";
import { detectorsOf } from "../../src/cli/migrate/findings.ts";
import { markdownTable } from "./markdown-table.ts";

const CHECK = "`migrate check`";

function detectionOf(id: string, row: Detection): string {
  if ("noDetector" in row) {
    if (id in DOCUMENTED) return `Not detected, but \`migrate compare\` reports it as \`${id}\``;
    return `Not detected: ${row.noDetector.replace(/^\w/, (c) => c.toLowerCase())}`;
  }
  return `\`${"detectedBy" in row ? row.detectedBy : id}\``;
}

const comparison = (rows: Rows): string =>
  markdownTable(
    ["Situation", "Consul", "Rollcall", "Reason", CHECK],
    Object.entries(rows).map(([id, row]) => {
      return [row.subject, row.consul, row.rollcall, row.reason, detectionOf(id, row)];
    }),
  );

export const differencesReference = (): string =>
  Object.entries(SECTIONS)
    .map(([title, rows]) => `## ${title}\n\n${comparison(rows)}`)
    .join("\n\n");

export const envoyDifferences = (): string => comparison(ENVOY);

export const apiDifferences = (): string =>
  markdownTable(
    ["Difference", "Reason", CHECK],
    Object.entries(API).map(([id, row]) => [row.text, row.reason, detectionOf(id, row)]),
  );

export const limitDetectors = (): string =>
  markdownTable(
    ["Limit", CHECK],
    Object.entries(LIMIT_ROWS).map(([id, row]) => [`\`${id}\``, detectionOf(id, row)]),
  );

export const findingsReference = (): string =>
  markdownTable(
    ["ID", "Severity", "Text"],
    ROWS.flatMap(([id, row]) =>
      detectorsOf(row).map(([kind, [text]]) => [
        `\`${id}\``,
        kind === "allows" ? "blocker, unless accepted" : kind,
        text.replaceAll("*", String.raw`\*`),
      ]),
    ),
  );
