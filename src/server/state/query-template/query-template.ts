/**
 * Prepared query templates: a query that applies to all names with its prefix, and whose texts are
 * rendered from the requested name (Consul docs: "Prepared Query Templates").
 */
import { mapValues } from "../../../collections/index.ts";
import { RollcallError, refused } from "../../../errors/index.ts";
import { LimitError, LIMITS, withPrefix } from "../../../limits/index.ts";
import { submatchFinder } from "../../../model/filter/index.ts";
import type { PreparedQuery } from "../../../model/index.ts";
import {
  parseTemplate,
  renderTemplate,
  type Scope,
  type TextTemplate,
} from "./template-expression.ts";

export const isTemplate = ({ Template }: PreparedQuery): boolean => Template.Type !== "";

export interface CompiledQuery {
  /**
   * Returns the query that the template gives for a name.
   *
   * @throws {RollcallError} `request/refused` if an expression fails, or the rendered query is too
   *   large
   */
  render(name: string): PreparedQuery;
}

/** Starts the error of an invalid template. */
export const INVALID_TEMPLATE = "failed compiling template";
const PREFIX_MATCH = "name_prefix_match";
/**
 * The limit for all texts of a rendered query together. It is needed because a template can repeat
 * a long name many times.
 */
const RENDERED_CHARS = 64 * LIMITS.query_template_size.value;

/**
 * The compiled form of each template. The references are weak, because expressions need up to 300
 * times the memory of their text.
 */
const compiled = new WeakMap<PreparedQuery, WeakRef<CompiledQuery>>();

/**
 * Parses the expressions of a template, or returns the cached result.
 *
 * @throws {RollcallError} `request/refused` with Consul's text for an invalid template;
 *   {LimitError}
 */
export function compileQuery(query: PreparedQuery): CompiledQuery {
  const known = compiled.get(query)?.deref();
  if (known !== undefined) return known;
  requireSmallTemplate(query);
  const result = compileAndTry(query);
  compiled.set(query, new WeakRef(result));
  return result;
}

/**
 * Decides as the state machine of Consul 1.16 does. A template beyond the limits is valid: its
 * lookups fail.
 *
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function requireValidTemplate(query: PreparedQuery): void {
  try {
    compileAndTry(query);
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    // The exceeded limit may be that of the regular expression, while the texts are invalid too. So
    // validate them again without the regular expression.
    const Template = { ...query.Template, Regexp: "" };
    if (query.Template.Regexp !== "") requireValidTemplate({ ...query, Template });
  }
}

function requireSmallTemplate({ Service }: PreparedQuery): void {
  let expressionChars = 0;
  mapTexts(Service, (text) => {
    if (text.includes("$")) expressionChars += text.length;
    return text;
  });
  if (expressionChars <= LIMITS.query_template_size.value) return;
  throw new LimitError("query_template_size", `${INVALID_TEMPLATE}: Template is too large`);
}

const compileAndTry = (query: PreparedQuery): CompiledQuery =>
  withErrorPrefix(INVALID_TEMPLATE, () => {
    const result = compile(query);
    result.render(query.Name);
    return result;
  });

function withErrorPrefix<T>(prefix: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw withPrefix(`${prefix}: `, error);
  }
}

type ParsedText = Readonly<{ path: string; text: string; template: TextTemplate }>;

function compile(query: PreparedQuery): CompiledQuery {
  const { Type, Regexp, RemoveEmptyTags } = query.Template;
  if (Type !== PREFIX_MATCH) throw refused(`Bad Template.Type '${Type}'`);
  const captures = Regexp === "" ? () => [] : compileRegexp(Regexp);
  const templates = new Map<string, ParsedText>();
  mapTexts(query.Service, (text, path) => {
    if (text.includes("$")) templates.set(path, { path, text, template: parse(text, path) });
    return text;
  });
  return {
    render(name) {
      const scope = scopeOf(query.Name, name, captures(name) ?? []);
      const Service = mapTexts(query.Service, (given, path) => {
        const parsed = templates.get(path);
        return parsed === undefined ? given : render(parsed, scope);
      });
      if (!RemoveEmptyTags || Service.Tags === null) return { ...query, Service };
      const Tags = Service.Tags.filter((tag) => tag !== "");
      return { ...query, Service: { ...Service, Tags } };
    },
  };
}

const compileRegexp = (pattern: string): ((text: string) => readonly string[] | undefined) =>
  withErrorPrefix("Bad Regexp", () => submatchFinder(pattern));

function scopeOf(prefix: string, name: string, matches: readonly string[]): Scope {
  return {
    variables: {
      "name.full": name,
      "name.prefix": prefix,
      "name.suffix": name.startsWith(prefix) ? name.slice(prefix.length) : name,
      "agent.segment": "",
    },
    functions: { match: (group) => matches[group] ?? "" },
    charsLeft: RENDERED_CHARS,
  };
}

const parse = (text: string, path: string): TextTemplate =>
  withErrorPrefix(`Bad format '${text}' in ${path}`, () => parseTemplate(text));

const render = ({ text, path, template }: ParsedText, scope: Scope): string =>
  withErrorPrefix(`Bad evaluation for '${text}' in ${path}`, () => renderTemplate(template, scope));

type ServiceQuery = PreparedQuery["Service"];
type MapText = (text: string, path: string) => string;

/** Maps all texts of the query in order, including values of maps but not their keys. */
function mapTexts(service: ServiceQuery, map: MapText): ServiceQuery {
  const list = (texts: readonly string[] | null, path: string): readonly string[] | null =>
    texts === null ? null : texts.map((text, i) => map(text, `${path}[${i}]`));
  const { Failover } = service;
  return {
    ...service,
    Service: map(service.Service, "Service.Service"),
    Peer: map(service.Peer, "Service.Peer"),
    Failover: {
      ...Failover,
      Datacenters: list(Failover.Datacenters, "Service.Failover.Datacenters"),
      Targets:
        Failover.Targets?.map((target, i) => ({
          ...target,
          Peer: map(target.Peer, `Service.Failover.Targets[${i}].Peer`),
          Datacenter: map(target.Datacenter, `Service.Failover.Targets[${i}].Datacenter`),
        })) ?? null,
    },
    IgnoreCheckIDs: list(service.IgnoreCheckIDs, "Service.IgnoreCheckIDs"),
    Near: map(service.Near, "Service.Near"),
    Tags: list(service.Tags, "Service.Tags"),
    NodeMeta: mapTextValues(service.NodeMeta, "Service.NodeMeta", map),
    ServiceMeta: mapTextValues(service.ServiceMeta, "Service.ServiceMeta", map),
  };
}

function mapTextValues(
  texts: Readonly<Record<string, string>> | null,
  path: string,
  map: MapText,
): Readonly<Record<string, string>> | null {
  return texts && mapValues(texts, (text, key) => map(text, `${path}[${key}]`));
}
