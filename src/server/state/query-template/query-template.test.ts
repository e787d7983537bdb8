import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../../errors/index.ts";
import { ZERO_QUERY, type PreparedQuery } from "../../../model/index.ts";
import { startCpuTimer } from "../../../platform/testkit.ts";
import { parseTemplate, renderTemplate } from "./template-expression.ts";
import { compileQuery } from "./query-template.ts";

function template(
  service: Partial<PreparedQuery["Service"]>,
  of: Partial<PreparedQuery["Template"]> & { readonly name?: string } = {},
): PreparedQuery {
  const { name: Name = "geo-", ...options } = of;
  return {
    ...ZERO_QUERY,
    Name,
    Template: { ...ZERO_QUERY.Template, Type: "name_prefix_match", ...options },
    Service: { ...ZERO_QUERY.Service, ...service },
  };
}

// Recorded from `/v1/query/<name>/explain` of Consul 1.8.7.
describe("renders a text from the name", () => {
  test.each<readonly [text: string, regexp: string, name: string, rendered: string]>([
    ["web", "", "geo-x", "web"],
    ["${name.full}|${name.prefix}|${name.suffix}", "", "geo-x", "geo-x|geo-|x"],
    ["${ name.full }", "", "geo-x", "geo-x"],
    ["${name.suffix}", "", "GEO-x", "GEO-x"],
    ["${match(0)}|${match(1)}|${match(2)}", "^geo-(.*?)-(.*)$", "geo-a-b", "geo-a-b|a|b"],
    ["${match(1)}", "^geo-(.*)$", "GEO-x", ""],
    ["[${match(7)}${match(-1)}]", "^geo-(.*)$", "geo-x", "[]"],
    ["[${match(0)}]", "", "geo-x", "[]"],
    ['${match("1")}${match(1.5)}', "^geo-(.*)$", "geo-x", "xx"],
    ["$${name.full}-$x-$$-a}b", "", "geo-x", "${name.full}-$x-$-a}b"],
    ["a${agent.segment}b", "", "geo-x", "ab"],
  ])("%j with %j for %j", (Service, Regexp, name, rendered) => {
    const query = compileQuery(template({ Service }, { Regexp })).render(name);
    expect(query.Service.Service).toBe(rendered);
  });
});

test("renders all texts of the service but no metadata keys, and removes empty tags on request", () => {
  const Service = {
    Service: "web",
    Tags: ["${match(1)}", "", "v"],
    Near: "${name.suffix}",
    IgnoreCheckIDs: ["${name.full}"],
    Failover: { NearestN: 1, Datacenters: ["${name.suffix}"], Targets: null },
    NodeMeta: { k: "${name.suffix}" },
    ServiceMeta: { "${name.full}": "x" },
  };
  const rendered = compileQuery(template(Service, { RemoveEmptyTags: true })).render("geo-x");
  expect(rendered.Service).toEqual({
    ...ZERO_QUERY.Service,
    Service: "web",
    Tags: ["v"],
    Near: "x",
    IgnoreCheckIDs: ["geo-x"],
    Failover: { NearestN: 1, Datacenters: ["x"], Targets: null },
    NodeMeta: { k: "x" },
    ServiceMeta: { "${name.full}": "x" },
  });
  expect(rendered.Template.Type).toBe("name_prefix_match");
});

interface Recorded {
  readonly text: string;
  readonly rendered?: string;
  readonly refused?: string;
}
/**
 * `text` as rendered by Consul 1.16.4 for the name `p-abc-12`, in a template named `p-`. A text
 * without a result is valid, but Consul's lookup failed.
 */
const RECORDED = JSON.parse(
  readFileSync(new URL("../testdata/query-templates.json", import.meta.url), "utf8"),
) as readonly Recorded[];

function renderedFor(Service: string): string {
  const Regexp = "^[a-z0-9]*-(.*?)-(.*)$";
  const query = compileQuery(template({ Service }, { name: "p-", Regexp }));
  return query.render("p-abc-12").Service.Service;
}

/** Rollcall describes wrong syntax and wrong types in its own words. */
const OWN_WORDS =
  /(?<=: parse error) at \d+:.*|(?<=line \d+: )(?:operand|logical|condition|true and|match: argument).*/s;

test.each(RECORDED)("renders like Consul: $text", ({ text, rendered, refused }) => {
  if (refused === undefined) expect(renderedFor(text)).toEqual(rendered ?? expect.any(String));
  else {
    const error = `failed compiling template: ${refused.replace(OWN_WORDS, "")}`;
    expect(() => renderedFor(text)).toThrow(error);
  }
});

test.each([
  ['${"1" + 2}', "3"],
  ['${match("1")}', "abc"],
  ['${-"1"}', "-1"],
  ['${"1_000" + "0b11"}', "1003"],
  ['${(match(2) == "" ? "0" : match(2)) > 9 ? "big" : "small"}', "big"],
])("converts a text to an integer: %s", (text, rendered) => {
  expect(renderedFor(text)).toBe(rendered);
});
test.each([
  [
    "${1 / 0}",
    "Bad evaluation for '${1 / 0}' in Service.Service: __builtin_IntMath: divide by zero",
  ],
  [
    "${1 % 0}",
    "Bad evaluation for '${1 % 0}' in Service.Service: __builtin_IntMath: divide by zero",
  ],
  ["${+ 1}", "Bad format '${+ 1}' in Service.Service: parse error: syntax error"],
  ["${1 ** 2}", "Bad format '${1 ** 2}' in Service.Service: parse error: syntax error"],
])("rejects an impossible expression: %s", (text, refused) => {
  expect(() => renderedFor(text)).toThrow(`failed compiling template: ${refused}`);
});

/** Renders a text of any length, which `compileQuery` would refuse. */
function renderLong(text: string): string {
  const variables = { "name.full": "n".repeat(8000) };
  const scope = { variables, functions: { match: String }, charsLeft: 4 << 20 };
  return renderTemplate(parseTemplate(text), scope);
}

test("evaluates a long calculation", { tags: "ci" }, () => {
  expect(renderLong(`\${1${" + 1".repeat(100_000)}}`)).toBe("100001");
});

// Texts of Consul 1.8.7.
describe("rejects an invalid template", () => {
  test.each<
    readonly [Partial<PreparedQuery["Service"]>, Partial<PreparedQuery["Template"]>, string]
  >([
    [{}, { Type: "zz" }, "Bad Template.Type 'zz'"],
    [{}, { Regexp: "(" }, "Bad Regexp: error parsing regexp: missing closing ): `(`"],
    [
      { Service: "${name.full" },
      {},
      "Bad format '${name.full' in Service.Service: parse error: syntax error",
    ],
    [{ Service: "${}" }, {}, "Bad format '${}' in Service.Service: parse error: syntax error"],
    [
      { Tags: ["a", "${zz"] },
      {},
      "Bad format '${zz' in Service.Tags[1]: parse error: syntax error",
    ],
    [
      { NodeMeta: { k: "${zz" } },
      {},
      "Bad format '${zz' in Service.NodeMeta[k]: parse error: syntax error",
    ],
    [
      { Service: "${bogus}" },
      {},
      "Bad evaluation for '${bogus}' in Service.Service: 1:3: unknown variable accessed: bogus",
    ],
    [
      { Service: "${match(a)}" },
      {},
      "Bad evaluation for '${match(a)}' in Service.Service: 1:9: unknown variable accessed: a",
    ],
    [
      { Service: "${foo(1)}" },
      {},
      "Bad evaluation for '${foo(1)}' in Service.Service: 1:3: unknown function called: foo",
    ],
    [
      { Service: "${match()}" },
      {},
      "Bad evaluation for '${match()}' in Service.Service: 1:3: match: expected 1 arguments, got 0",
    ],
  ])("%j %j", (service, options, error) => {
    const compile = () => compileQuery(template({ Service: "x", ...service }, options));
    expect(compile).toThrow(`failed compiling template: ${error}`);
  });
});

test.each(["${1+7#}", "${07#}", '${1+"7#"}'])("rejects a million digits at once: %s", (text) => {
  expect(() => renderLong(text.replace("#", "7".repeat(1e6)))).toThrow(RollcallError);
});

test("limits the size of a rendered query", () => {
  const Service = "${name.full}".repeat(1000);
  const { render } = compileQuery(template({ Service }));
  expect(() => render(`geo-${"x".repeat(10_000)}`)).toThrow("Rendered query is too large");
});

test.each(["${name.full + 1}", "${match(name.full)}", "${false ? name.full : 1}"])(
  "limits the texts that a lookup converts to numbers: %s",
  (text) => {
    const query = template({ Service: text.repeat(200) });
    const { render } = compileQuery({ ...query, Name: "0" });
    expect(() => render("0".repeat(100))).not.toThrow();
    expect(() => render("0".repeat(10_000))).toThrow("Rendered query is too large");
  },
);

test("stops rendering texts that contain each other and a long name", { tags: "ci" }, () => {
  let text = "${name.full}".repeat(10_000);
  for (let i = 0; i < 20; i++) text = `\${"x${text}"}`;
  const cpuSeconds = startCpuTimer();
  expect(() => renderLong(text)).toThrow("Rendered query is too large");
  expect(cpuSeconds()).toBeLessThan(1);
});

test("parses a text with many parts", { tags: "ci" }, () => {
  expect(() => parseTemplate(`\${"" "${"${1}".repeat(300_000)}"}`)).not.toThrow(RangeError);
  expect(parseTemplate(`\${"${"${1}".repeat(300_000)}"}`)).toHaveLength(1);
});

test("refuses thousands of expressions, which each lookup would evaluate", () => {
  const Tags = Array.from({ length: 3 }, () => "${1}".repeat(1990));
  expect(() => compileQuery(template({ Tags }))).toThrow("Template is too large");
});

test("parses or rejects any text, and a text without a dollar renders to itself", () => {
  const pieces = fc.constantFrom(
    "$",
    "{",
    "}",
    "${",
    "$$",
    "(",
    ")",
    ",",
    '"',
    "\\",
    "name.full",
    "match",
    "1",
    "2.5",
    "+",
    "-",
    "*",
    "/",
    "%",
    ..."? : ! == < && || true".split(" "),
    "[",
    "]",
    " ",
    "é",
  );
  const text = fc.array(pieces, { maxLength: 14 }).map((parts) => parts.join(""));
  const variables = { "name.full": "N" };
  fc.assert(
    fc.property(text, (source) => {
      try {
        const scope = { variables, functions: { match: String }, charsLeft: 1000 };
        const rendered = renderTemplate(parseTemplate(source), scope);
        if (!source.includes("$")) expect(rendered).toBe(source);
      } catch (error) {
        expect(error).toMatchObject({ code: "request/refused" });
      }
    }),
    { numRuns: 3000 },
  );
  expect(() => parseTemplate(`\${${"match(".repeat(100)}1${")".repeat(100)}}`)).toThrow("syntax");
});

test("refuses a long text that is almost a number in linear time", { tags: "ci" }, () => {
  const cpuSeconds = startCpuTimer();
  expect(() => renderLong(`\${1.0+"${"1".repeat(100_000)}x"}`)).toThrow("invalid syntax");
  expect(cpuSeconds()).toBeLessThan(2);
});
