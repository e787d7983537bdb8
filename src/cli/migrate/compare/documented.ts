/**
 * Recognizes the mismatches that the table of differences describes. Each rule must be narrow,
 * because a mismatch that it accepts no longer fails the comparison.
 */
import { isRecord } from "../../../encoding/json/index.ts";
import { hideCredentials } from "../../../http-client/index.ts";
import type { ReadView } from "../../../server/state/index.ts";
import type { Answer } from "./ask.ts";
import type { Mismatch } from "./mismatches.ts";
import type { Question } from "./questions.ts";

export interface Evidence extends Mismatch {
  readonly question: Question;
  readonly answers: readonly [consul: Answer, rollcall: Answer];
  readonly state: ReadView;
  /** Whether the token's access to a name changes if ACL rules ignore case. */
  readonly dependsOnCase: (name: string) => boolean;
  /** Whether the token may read a service. */
  readonly mayRead: (service: string) => boolean;
  /** Whether the token may read all nodes, services and keys. */
  readonly mayReadAll: boolean;
}

const FILTERED = "headers.x-consul-results-filtered-by-acls";
const NAME_FIELDS = /^(Node|Service|Name|(Service|Source|Destination)Name)$/;
/** The statuses of a request that ACLs allow, deny, or filter down to nothing. */
const ACL_STATUSES = new Set<unknown>([200, 403, 404, "NOERROR", "NXDOMAIN"]);
/** Clients match on these error texts. */
const MATCHED_ERRORS = ["Permission denied", "ACL not found"];

const hasParameter = ({ question }: Evidence, name: string): boolean =>
  question.kind === "http" && question.query.some(([key]) => key === name);

/** Whether only one side has a record in a list, or an entry of a map of services. */
const isOneSided = ({ field, consul, rollcall }: Evidence): boolean =>
  /(\[\]|^body(\.Services)?(\.\*)?)$/.test(field) &&
  typeof (consul ?? rollcall) === "object" &&
  [consul, rollcall].some((value) => value === undefined || value === null);

/** Returns the names of the nodes and services in a value. */
function namesIn(value: unknown): string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, part]: [string, unknown]) =>
    typeof part === "string" && NAME_FIELDS.test(key) ? part : namesIn(part),
  );
}

function isAclCase(it: Evidence): boolean {
  const { question, state, field, path, consul, rollcall } = it;
  if (field !== "status" && field !== FILTERED && !isOneSided(it)) return false;
  if (/\/kv\/|\/acl\//.test(question.route)) return false;
  if (field === "status" && !(ACL_STATUSES.has(consul) && ACL_STATUSES.has(rollcall))) return false;

  const values = isOneSided(it) ? [consul, rollcall] : it.answers.map(({ body }) => body);
  // DNS records do not show the registered spelling of a name.
  const registered =
    question.kind === "dns"
      ? [state.node(question.subject), state.instances(question.subject)]
      : [];
  const key = field === "body.*" ? [String(path.at(-1))] : [];
  const subject = question.subject.replace(/^.*\//, "");
  return [subject, ...key, ...namesIn([values, registered])].some(it.dependsOnCase);
}

function isNodeServices(it: Evidence): boolean {
  if (it.question.route !== "GET /v1/catalog/node/:name") return false;
  const affected = it.state
    .servicesOfNode(it.question.subject)
    .filter(({ Service }) => it.mayRead(Service.ID) !== it.mayRead(Service.Service));
  if (it.field === FILTERED) return affected.length > 0;
  return (
    it.field === "body.Services.*" && affected.some(({ Service }) => Service.ID === it.path[2])
  );
}

function isUndocumentedDetail({ answers, field, path, consul, rollcall }: Evidence): boolean {
  if (field.endsWith(".Failover.*")) {
    return path.at(-1) === "Targets" && JSON.stringify(consul) === "[]" && rollcall === null;
  }
  if (rollcall !== undefined) return false;
  if (field.endsWith(".ExpirationTime")) return String(consul).startsWith("0001-");
  return (
    field === "body[].ServiceKind" &&
    JSON.stringify(answers[0].body).includes('"GatewayKind":"ingress-gateway"')
  );
}

function isHiddenCredential({ field, consul, rollcall }: Evidence): boolean {
  if (typeof consul !== "string") return false;
  if (field.endsWith(".Definition.HTTP")) return rollcall === hideCredentials(consul);
  return /\.Definition\.(Header\.\*|Body|ScriptArgs\[\])$/.test(field) && rollcall === "***";
}

/** The rules, by the ID of their row in the table of differences. */
export const DOCUMENTED: Readonly<Record<string, (it: Evidence) => boolean>> = {
  "acl-case": isAclCase,
  "node-services": isNodeServices,
  filters: (it) =>
    it.field === FILTERED &&
    it.consul === undefined &&
    !it.mayReadAll &&
    ["passing", "keys", "recurse"].some((name) => hasParameter(it, name)),
  "hidden-check-credentials": isHiddenCredential,
  "gateway-indexes": ({ question, field, consul, rollcall }) =>
    question.route.includes("gateway-services") &&
    /\.(Create|Modify)Index$/.test(field) &&
    typeof consul === typeof rollcall,
  "srv-version": ({ question, consul, rollcall }) =>
    question.route.startsWith("DNS SRV ") &&
    rollcall === undefined &&
    isRecord(consul) &&
    String(consul["Text"]).startsWith("consul-version="),
  "fail-open": ({ state, question, consul, rollcall }) =>
    consul === "NXDOMAIN" &&
    rollcall === "NOERROR" &&
    state.configEntries.find("service-defaults", question.subject)?.Meta?.["fail-open"] === "true",
  "host-names": ({ question, answers, field, consul, rollcall }) =>
    question.route.startsWith("DNS A ") &&
    field === "body.Answer[]" &&
    rollcall === undefined &&
    isRecord(consul) &&
    consul["Type"] === "AAAA" &&
    answers.every(({ body }) => isRecord(body) && JSON.stringify(body).includes('"CNAME"')),
  "query-headers": ({ field, consul, rollcall }) =>
    (field === "headers.x-consul-query-backend" && rollcall === "blocking-query") ||
    (consul === undefined && /^headers\.x-consul-(index|knownleader|lastcontact)$/.test(field)),
  undocumented: isUndocumentedDetail,
  faults: ({ field, consul, rollcall }) =>
    field === "headers.x-consul-knownleader" && consul === "false" && rollcall === "true",
  "error-texts": ({ field, answers, consul, rollcall }) =>
    field === "body" &&
    Number(answers[0].status) >= 400 &&
    typeof consul === "string" &&
    typeof rollcall === "string" &&
    MATCHED_ERRORS.every((text) => consul.includes(text) === rollcall.includes(text)),
};

/** Returns the ID of the documented difference that explains a mismatch, if one does. */
export const findDocumented = (evidence: Evidence): string | undefined =>
  Object.entries(DOCUMENTED).find(([, matches]) => matches(evidence))?.[0];
