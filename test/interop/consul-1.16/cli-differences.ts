/**
 * Compares the outcomes of commands. The accepted differences are in
 * scripts/codegen/consul-differences.ts.
 */
import { CONSUL_DIFFERENCES } from "../../../scripts/codegen/consul-differences.ts";
import { printOutcome, type Outcome } from "../../../src/cli/transcript.testkit.ts";

/** Each matches `command => line`, with a line of a transcript that is not compared. */
export const CLI_DIFFERENCES: readonly RegExp[] = CONSUL_DIFFERENCES.flatMap(
  ({ commands = [] }) => commands,
);

/**
 * Values that differ between two runs of the same program. Transcripts choose IDs that begin with
 * eight equal digits.
 */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\b(?!(\w)\1{7})[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<id>"],
  [/\b[0-9a-f]{64}\b|[A-Za-z0-9+/]{43}=/g, "<hash>"],
  [/\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?(Z| \+0000 UTC)/g, "<time>"],
  [/\w+day, \d+-\w+-\d+ [\d:]+ UTC/g, "<time>"],
  [/(?<=(?:Index|Term)"?:? *|(?:_| )index(?::| =)? |leader +true +3 +)\d+ */g, "<index>"],
  // Consul orders them at random.
  [/n\d \(Datacenter: dc\d\)|"NodeName": "n\d",\n.*"dc\d"/g, "<node identity>"],
  [/(?<=Healthy"?: +)(true|false)/g, "<after the first health check>"],
  [/ \(line \d+, column \d+\)/g, ""],
  [/(?<=Completed in |health_score = )[\d.]+|(?<=Agent CA )\d+/g, "<number>"],
];

const withoutVarying = (text: string): string =>
  VARYING.reduce((rest, [pattern, name]) => rest.replace(pattern, name), text);

/**
 * Returns a line for each value of a config entry or of Envoy's configuration, whose readers ignore
 * the order and the spelling of names.
 */
function listSettings(value: unknown, path: string): string[] {
  if (value === null || value === "" || /\._(create|modify)_index$/.test(path)) return [];
  if (typeof value !== "object") return [`${path} = ${JSON.stringify(value)}`];
  return Object.entries(value as Record<string, { name?: string; tag_name?: string }>).flatMap(
    ([key, item]) => {
      const name = Array.isArray(value) ? (item.name ?? item.tag_name ?? key) : key;
      const step = `.${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}`;
      return listSettings(
        item,
        Array.isArray(value) && value.length === 1 && name === "0" ? path : path + step,
      );
    },
  );
}

function withFixedOrder(stdout: string): string {
  if (/^\{.*\n( {4}"Kind"| {2}"dynamic_resources")/s.test(stdout)) {
    return `${listSettings(JSON.parse(stdout), "").toSorted().join("\n")}\n`;
  }
  // Consul orders the policies of an expanded token, service identities, and the services in
  // maintenance, at random.
  if (/"ServiceIdentities"/.test(stdout)) {
    return withoutVarying(stdout).split(/,?\n/).toSorted().join("\n");
  }
  const sorted = stdout.replace(/(^ +\w+ \(Datacenters: .*\n)+/gm, (identities) =>
    identities
      .split(/(?<=\n)/)
      .toSorted()
      .join(""),
  );
  const isMaintenance = /^(Node|Service):\n/.test(stdout);
  return isMaintenance ? stdout.trimEnd().split("\n\n").toSorted().join("\n\n") : sorted;
}

/** Prints an outcome without the values that vary. */
export function printComparable(outcome: Outcome): string {
  // Rollcall appends the rules of iptables in their final order, and enables the chains last.
  const lines = outcome.files.replace(/^(--wait )?-t nat -[AI]/gm, "-A").replaceAll("--wait ", "");
  const files = lines
    .split(/(?<=\n)/)
    .toSorted()
    .join("");
  return withoutVarying(
    printOutcome({ ...outcome, stdout: withFixedOrder(outcome.stdout), files }),
  );
}

/**
 * Returns the command and the lines that only one outcome has; "" if the outcomes are equal, except
 * for listed differences.
 *
 * @param needed receives the patterns that hide a difference
 */
export function describeDifference(
  command: string,
  outcomes: readonly [consul: Outcome, ours: Outcome],
  needed = new Set<RegExp>(),
): string {
  const sides = outcomes.map((outcome) => printComparable(outcome).split("\n"));
  const matching = (pattern: RegExp, lines: readonly string[]): string[] =>
    lines.filter((line) => pattern.test(`${command} => ${line}`));
  const listed = new Set<string>();
  for (const pattern of CLI_DIFFERENCES) {
    const [consul = [], ours = []] = sides.map((lines) => matching(pattern, lines));
    if (consul.join("\n") !== ours.join("\n")) needed.add(pattern);
    for (const line of [...consul, ...ours]) listed.add(line);
  }
  const [consul = [], ours = []] = sides.map((lines) => lines.filter((line) => !listed.has(line)));
  if (consul.join("\n") === ours.join("\n")) return "";
  const lines = [
    ...consul.filter((line) => !ours.includes(line)).map((line) => `  - ${line}`),
    ...ours.filter((line) => !consul.includes(line)).map((line) => `  + ${line}`),
  ];
  return `$ ${command}\n${lines.join("\n") || "  the order or the number of lines differs"}\n`;
}
