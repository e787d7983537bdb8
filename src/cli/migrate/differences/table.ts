/**
 * The table of all differences from Consul, of the limits, and of the conditions of a move.
 * `migrate check` runs its detectors, and docs/migrate/differences.md shows its rows. To add a
 * difference, add a row to a section.
 */
import { ACCESS_CONTROL, TLS } from "./access.ts";
import { API } from "./api.ts";
import { AGENTS, DNS, HTTP_API, SPELLINGS } from "./behavior.ts";
import { CONDITIONS } from "./conditions.ts";
import { DOCUMENTS } from "./documents.ts";
import { ENVOY } from "./envoy.ts";
import { LIMIT_ROWS } from "./limits.ts";
import { SERVICE_MESH } from "./mesh.ts";
import type { Detection, Rows } from "./row.ts";
import { LATER_VERSIONS, NOT_IMPLEMENTED } from "./unsupported.ts";

/** The sections of docs/migrate/differences.md that compare both programs, by their titles. */
export const SECTIONS: Readonly<Record<string, Rows>> = {
  "Not implemented": NOT_IMPLEMENTED,
  "Consul 2.0 and 2.1": LATER_VERSIONS,
  "Access control": ACCESS_CONTROL,
  "HTTP API": HTTP_API,
  "Files and request bodies": DOCUMENTS,
  DNS,
  "Names that differ only in case": SPELLINGS,
  "Service mesh": SERVICE_MESH,
  TLS,
  Agents: AGENTS,
};

const PARTS: readonly Rows<Detection>[] = [
  CONDITIONS,
  ...Object.values(SECTIONS),
  ENVOY,
  API,
  LIMIT_ROWS,
];

/** All rows of the table, each once, although a row can be in two sections. */
export const ROWS = PARTS.flatMap((rows) => Object.entries(rows)).filter(
  ([, row], at, all) => all.findIndex(([, other]) => other === row) === at,
);
