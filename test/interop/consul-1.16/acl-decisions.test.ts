/**
 * Compares decisions with a real Consul server: random policies, linked to a token, and random
 * questions about it. `SEED` repeats a failed run, `FUZZ_RUNS` sets the number of policy sets.
 *
 * @module-tag consul-1_16
 */
import { beforeAll, expect, test } from "vitest";
import {
  createAuthorizer,
  parsePolicy,
  type AclAccess,
  type AclResource,
} from "../../../src/acl/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { CLUSTER, NAMED, oneOf, randomPolicy } from "./random-policies.ts";
import { eventually, http, nextAddress, startDevAgent } from "../harness/index.ts";

const ROOT = "11111111-1111-1111-1111-111111111111";
const POLICY_SETS = Number(process.env["FUZZ_RUNS"] ?? 2000);
const QUESTIONS = 30;
const SEED = process.env["SEED"] ?? "1";

const DEFAULT_POLICIES = { deny: nextAddress(), allow: nextAddress() } as const;
type DefaultPolicy = keyof typeof DEFAULT_POLICIES;
let policyCount = 0;

/** Sends a request with the management token, or another one. */
async function call<T>(
  server: DefaultPolicy,
  [method, path]: readonly [method: string, path: string],
  body?: unknown,
  token = ROOT,
): Promise<T> {
  const response = await http(DEFAULT_POLICIES[server], path, {
    method,
    headers: { "X-Consul-Token": token },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  if (response.status !== 200) throw new Error(`${response.status} ${response.body}`);
  return response.json() as T;
}

beforeAll(async () => {
  for (const server of ["deny", "allow"] as const) {
    const acl = `enabled = true default_policy = "${server}" tokens { initial_management = "${ROOT}" }`;
    const flags = ["-log-level=err", `-hcl=acl { ${acl} }`];
    await startDevAgent({
      implementation: "consul-1.16",
      address: DEFAULT_POLICIES[server],
      flags,
    });
    await eventually(
      "the management token works",
      () => call<{ AccessorID: string }>(server, ["GET", "/v1/acl/token/self"]),
      ({ AccessorID }) => AccessorID !== "",
    );
  }
});

const NAMES = [
  "",
  "a",
  "ab",
  "abc",
  "a/",
  "a/b",
  "b",
  "B",
  "*",
  "é",
  "é\u{1F600}",
  "${",
  '"\\',
] as const;

/**
 * Consul distinguishes "b" and "B" in all rules, Rollcall only where the names differ: see
 * docs/migrate/differences.md.
 */
const namesOf = (resource: AclResource): readonly string[] =>
  resource === "key" || resource === "event" ? NAMES : NAMES.filter((name) => name !== "B");

interface Question {
  readonly Resource: AclResource;
  readonly Access: AclAccess | "write-prefix";
  readonly Segment: string;
}

function randomQuestion(chance: SimRandom, resources: readonly AclResource[]): Question {
  const Resource = oneOf(chance, resources);
  const accesses =
    Resource === "key"
      ? (["read", "list", "write", "write-prefix"] as const)
      : (["read", "write"] as const);
  const names = [...namesOf(Resource), "abcd", "a/bc", "c", "é\u{1F600}x"];
  return { Resource, Access: oneOf(chance, accesses), Segment: oneOf(chance, names) };
}

test(`decides like Consul (seed ${SEED})`, async () => {
  const random = new SimRandom(`acl decisions ${SEED}`);
  const counts = { allowed: 0, denied: 0 };
  for (let set = 0; set < POLICY_SETS; set++) {
    const chance = random.fork(String(set));
    const server = chance.between(0, 3) === 0 ? "allow" : "deny";
    const resources = [oneOf(chance, NAMED), oneOf(chance, NAMED)];
    const asked: AclResource[] = [...resources, ...resources, oneOf(chance, CLUSTER)];
    if (resources.includes("service")) asked.push("intention", "intention");
    const policies = Array.from({ length: chance.between(1, 3) }, () =>
      randomPolicy(chance, { resources, namesOf }),
    );
    const questions = Array.from({ length: QUESTIONS }, () => randomQuestion(chance, asked));
    const expected = await answersOfConsul(server, policies, questions);

    const authorizer = createAuthorizer(
      policies.map((rules, i) => ({ id: `${i}`, name: `p${i}`, rules: parsePolicy(rules) })),
      server,
    );
    for (const [i, { Resource, Access, Segment }] of questions.entries()) {
      const isAllowed =
        Access === "write-prefix"
          ? authorizer.allowsPrefix("key", Segment, "write")
          : authorizer.allows(Resource, Segment, Access);
      counts[isAllowed ? "allowed" : "denied"]++;
      const question = `${Resource}:${Access} ${JSON.stringify(Segment)}`;
      expect(
        { question, isAllowed },
        `seed ${SEED}, set ${set}, default ${server}\n${policies.join("\n---\n")}`,
      ).toEqual({ question, isAllowed: expected[i] });
    }
  }
  expect(counts.allowed).toBeGreaterThan((POLICY_SETS * QUESTIONS) / 10);
  expect(counts.denied).toBeGreaterThan((POLICY_SETS * QUESTIONS) / 10);
});

/** Creates the policies and a token with them, and asks what the token allows. */
async function answersOfConsul(
  server: DefaultPolicy,
  policies: readonly string[],
  questions: readonly Question[],
): Promise<readonly boolean[]> {
  const links: { ID: string }[] = [];
  for (const Rules of policies) {
    const Name = `policy-${policyCount++}`;
    const { ID } = await call<{ ID: string }>(server, ["PUT", "/v1/acl/policy"], { Name, Rules });
    links.push({ ID });
  }
  const { SecretID } = await call<{ SecretID: string }>(server, ["PUT", "/v1/acl/token"], {
    Policies: links,
  });
  const answers = await call<{ Allow: boolean }[]>(
    server,
    ["POST", "/v1/internal/acl/authorize"],
    questions,
    SecretID,
  );
  return answers.map(({ Allow }) => Allow);
}
