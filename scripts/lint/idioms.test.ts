/** Searches the sources for code that a helper replaces, and for names that mislead a caller. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { ERROR_TEXTS } from "../../src/errors/testkit.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const sources = globSync("{src,client/src,ui/src}/**/*.{ts,tsx}", { cwd: root })
  .map((path) => path.replaceAll("\\", "/"))
  .filter((path) => !path.endsWith(".test.ts"))
  .map((path) => ({ path, text: readFileSync(join(root, path), "utf8") }));

/** The client and the UI cannot import `src/platform`. */
const ABOVE_PLATFORM = /^src\/(?!platform\/)/;
/** The parameters of a function, which can have one level of parentheses. */
const PARAMETERS = String.raw`(?:<[^(]*>)?\((?:[^()]|\([^()]*\))*\)`;

test.each([
  {
    rule: "a timeout uses deadlineSignal, not a timer that aborts a controller",
    paths: ABOVE_PLATFORM,
    pattern: /(?:afterRunningFor|\.after)\([^;{]*=>\s*(?:[\w.#]*abort\(|\{\s*\S*abort\(.*;\s*\})/g,
  },
  {
    rule: "jobs that run in order use SerialQueue, not a chain of promises",
    paths: ABOVE_PLATFORM,
    // Either `last = last.then(job)`, or `result = last.then(job); last = …`.
    pattern: /(?<![\w.#])([\w.#]+) =\s+\1\s*\.then\(|= ([\w.#]+)\s*\.then\([^;]*;\s*\2 =/g,
  },
  {
    rule: "a command decodes a response with its route's schema, through src/api",
    // `migrate` also reads what only Consul sends, and Envoy has an API of its own.
    paths:
      /^src\/(?:cli\/(?!migrate\/|troubleshoot\/envoy-admin)|run\/|forward\/|mesh\/proxy\/)(?!.*testkit)/,
    // Either a path without its method, or the parsing of a response's body.
    pattern: /(?:path: |\()["`]\/v1\/|(?:JSON\.parse|decode\w*)\(.*(?:response\.body|\.text\(\))/g,
  },
  {
    rule: "validate… returns the problem; a function that throws it is named require…",
    paths: /./,
    pattern: new RegExp(
      String.raw`\bvalidate\w*(?: = (?:async )?)?${PARAMETERS}: (?:Promise<|Generator<)?void\b`,
      "g",
    ),
  },
])("$rule", ({ paths, pattern }) => {
  const found = sources
    .filter(({ path }) => paths.test(path))
    .flatMap(({ path, text }) => (text.match(pattern) ?? []).map((code) => `${path}: ${code}`));
  expect(found).toEqual([]);
});

/** The files that turn the error texts of agents into reasons and codes. */
const CLASSIFIERS = /\/(?:classify-error|call-failure|limit-log)\.ts$|testkit\.ts$/;

/** The files that read errors which no agent has sent, with the origin of these errors. */
const OTHER_ERRORS: Readonly<Record<string, string>> = {
  "src/cli/api/api-client.ts": "TLS handshakes",
  "src/cli/api/connection-advice.ts": "sockets",
  "src/cli/help/usage-errors.ts": "the flag parser",
  "src/cli/kv/sync/wait-for-rollouts.ts": "the API client, which puts the status first",
  "src/cli/migrate/check.ts": "the configuration loader",
  "src/cli/base/status-pattern.ts": "JavaScript's RegExp",
  "src/config/flags.ts": "the number parser",
  "src/encoding/hcl/parse-hcl.ts": "the HCL parser",
  "src/encoding/json/parse.ts": "the JSON parser",
  "src/encoding/syntax/find-syntax-fault.ts": "the YAML parser",
  "src/mesh/intentions/validate-permissions.ts": "its own checks",
  "src/server/consensus/fsm.ts": "the template compiler",
  "src/agent/external/external-node.ts": "sockets",
  "src/server/snapshot/archive.ts": "zlib",
  "src/tls/handshake-log.ts": "TLS handshakes",
  "src/tls/refusal-cause.ts": "TLS handshakes",
};

const MESSAGE = String.raw`(?:messageOf\([\w.]+\)|String\((?:error|failure)\)|\bmessage|\bWhat|\bLastError|\berror)`;
const SEARCH = "(?:includes|startsWith|endsWith|match|matchAll|search|indexOf)";
const MESSAGE_SEARCH = new RegExp(
  String.raw`${MESSAGE}\??\.${SEARCH}\(|\.(?:test|exec)\((?:[\w.]+\.|\([\w ]+\)\.)?${MESSAGE}\)|(?:messageOf\(\w+\)|\.message) [!=]== (?!""|undefined)`,
  "g",
);

test("only the classifiers search the message of an error; other code uses reasonOf", () => {
  const searching = sources.filter(
    ({ path, text }) => !CLASSIFIERS.test(path) && text.search(MESSAGE_SEARCH) >= 0,
  );
  expect(searching.map(({ path }) => path).sort()).toEqual(Object.keys(OTHER_ERRORS).sort());
});

/** A string that code searches for or compares with, or a regular expression that it applies. */
const SEARCHED_LITERAL = new RegExp(
  String.raw`(?:\.${SEARCH}\(|[!=]== )\s*["${"`"}]([^"${"`"}\n]+)|(?:[=(,!&|]|return)\s*/(?![*/])([^/\n]+)/`,
  "g",
);

test("no other code searches any text for a known error, under whatever name", () => {
  // The prefix of forwarded errors says nothing about the cause, and some code removes it.
  const known = Object.values(ERROR_TEXTS)
    .flat()
    .map((text) => text.replace("rpc error making call: ", ""));
  const isKnown = (part: string): boolean =>
    part.length >= 12 && known.some((text) => text.startsWith(part) || text.endsWith(part));
  const found = sources
    .filter(({ path }) => !CLASSIFIERS.test(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(SEARCHED_LITERAL)]
        .flatMap(([, string, pattern = ""]) => string ?? pattern.split(/\?:|[|()^$]/))
        .filter(isKnown)
        .map((part) => `${path}: ${part}`),
    );
  expect(found).toEqual([]);
});
