/**
 * Tests the reply cache: after any sequence of writes, a handler with a cache returns the same
 * replies as a new handler with the same state, also for names that refer to other names.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { RuntimeConfig } from "../config/index.ts";
import { testMemory } from "../limits/testkit.ts";
import type { Command } from "../model/index.ts";
import { noLogger, noMeter, type Clock } from "../platform/index.ts";
import { SimRandom } from "../platform/sim/index.ts";
import type { Delegate } from "../rpc/index.ts";
import {
  NODES,
  QUERIES,
  randomCommand,
  SERVICES,
} from "../server/endpoints/random-commands.testkit.ts";
import { endpointsUnderTest, register, uncachedDelegate } from "../server/endpoints/testkit.ts";
import type { CompiledReply } from "./compile.ts";
import { createHandler, type Handle } from "./handler.ts";
import { encodeName } from "./names.ts";
import { RECORD_TYPES } from "./records.ts";
import { parseQuestion, Resolver } from "./resolver.ts";
import { parseSettings } from "./settings.ts";
import { createRandomInt } from "./shuffle.ts";
import { query, showMessage, testConfig, testRecursors, type ShownMessage } from "./testkit.ts";

/**
 * Names to register in place of addresses. Each sequence uses only one, because DNS selects one of
 * several names at random.
 */
const TARGETS = [
  "web.service.consul",
  "DB.service.consul",
  "n2.node.consul",
  "ghost.service.consul",
  "example.com",
] as const;
const registerWithName = (target: string): fc.Arbitrary<Command> =>
  fc
    .record({
      node: fc.constantFrom(...NODES),
      service: fc.constantFrom(...SERVICES),
      of: fc.constantFrom("node", "service"),
      tagged: fc.boolean(),
    })
    .map(({ node, service, of, tagged }): Command => {
      const TaggedAddresses = tagged ? { lan_ipv4: { Address: "10.1.0.1", Port: 1 } } : null;
      const Address = of === "service" ? target : "";
      const address = of === "node" ? target : "10.0.0.3";
      const Service = { ID: "named", Service: service, Address, TaggedAddresses };
      return register(node, { address, service: Service });
    });
const servers = fc
  .constantFrom(...NODES)
  .map((node): Command => register(node, { service: { ID: "consul", Service: "consul" } }));
const commandWith = (target: string): fc.Arbitrary<Command> =>
  fc.oneof(
    { weight: 5, arbitrary: randomCommand },
    { weight: 2, arbitrary: registerWithName(target) },
    { weight: 1, arbitrary: servers },
  );

const NAMES = [
  ...[...SERVICES, "ghost"].flatMap((service) => [
    `${service}.service.consul`,
    `v1.${service}.service.dc1.consul`,
    `_${service}._v1.service.consul`,
    `_${service}._tcp.consul`,
  ]),
  ...[...NODES, "ghost"].map((node) => `${node}.node.consul`),
  ...[...QUERIES, "find", "find-web", "other"].map((name) => `${name}.query.consul`),
  ...["1.0.0.10", "2.0.0.10", "9.0.0.10"].map((reversed) => `${reversed}.in-addr.arpa`),
  "0a000001.addr.consul",
  "consul",
];
const TYPES = ["A", "AAAA", "SRV", "TXT", "ANY", "NS", "SOA", "PTR", "MX"] as const;
interface TestQuestion {
  readonly name: string;
  readonly type: (typeof TYPES)[number];
  readonly isUpperCase: boolean;
  /** Without EDNS, the answers that fit are selected at random. */
  readonly edns: number | undefined;
}
const testQuestion: fc.Arbitrary<TestQuestion> = fc.record({
  name: fc.oneof(
    fc.constantFrom(...NAMES),
    fc.constantFrom(...SERVICES).map((service) => `${service}.service.consul`),
  ),
  type: fc.oneof(fc.constantFrom(...TYPES), fc.constantFrom("A", "SRV")),
  isUpperCase: fc.boolean(),
  edns: fc.constantFrom(undefined, 4096, 4096),
});

/** High enough to include all records of a resolved name. */
const udpAnswerLimit = 8;
const CONFIGS: readonly RuntimeConfig[] = [
  { udpAnswerLimit },
  { udpAnswerLimit, disableCompression: true, onlyPassing: true, serviceTtlS: { "w*": 7 } },
  { udpAnswerLimit, enableAdditionalNodeMetaTxt: false, nodeTtlS: 3 },
].map((dns) => testConfig({ dns }));

interface TestHandlerInput {
  readonly delegate: Delegate;
  readonly clock: Clock;
  readonly config: RuntimeConfig;
}
function createTestHandler({ delegate, clock, config }: TestHandlerInput): Handle {
  return createHandler({
    memory: testMemory(),
    meter: noMeter,
    config: () => config,
    delegate,
    clock,
    random: new SimRandom("kept replies"),
    logger: noLogger,
    recursors: noRecursors,
  });
}
const noRecursors = testRecursors(endpointsUnderTest().platform);

async function sendQuery(
  handle: Handle,
  { name, type, isUpperCase, edns }: TestQuestion,
): Promise<ShownMessage> {
  const bytes = query(
    isUpperCase ? name.toUpperCase() : name,
    type,
    edns === undefined ? {} : { edns },
  );
  return showMessage((await handle(bytes, "udp")) ?? expect.fail("no reply"));
}

/** Returns the parts of a reply that do not depend on random selection. */
function deterministicPart(message: ShownMessage, { edns }: TestQuestion): unknown {
  const { rcode, flags, question, answer, additional } = message;
  const authority = message.authority.toSorted();
  if (edns === undefined) return { rcode, flags, question, count: answer.length, authority };
  const inOrder = { answer: answer.toSorted(), additional: additional.toSorted() };
  return { rcode, flags, question, authority, ...inOrder };
}

test("returns the same replies from the cache as a new handler", { tags: "extended" }, async () => {
  let answers = 0;
  let misses = 0;
  const histories = fc.constantFrom(...TARGETS).chain((target) =>
    fc.record({
      commands: fc.array(commandWith(target), { minLength: 15, maxLength: 30 }),
      /** Sent after each command. */
      questions: fc.array(testQuestion, { minLength: 15, maxLength: 15 }),
    }),
  );
  await fc.assert(
    fc.asyncProperty(histories, fc.constantFrom(...CONFIGS), async (history, config) => {
      const endpoints = endpointsUnderTest();
      const { clock } = endpoints.platform;
      const cachingHandler = createTestHandler({ delegate: endpoints.delegate, clock, config });
      for (const command of history.commands) {
        endpoints.apply(command);
        const fresh = uncachedDelegate(endpoints.store);
        for (const question of history.questions) {
          const first = await sendQuery(cachingHandler, question);
          const second = await sendQuery(cachingHandler, question);
          const newHandler = createTestHandler({ delegate: fresh, clock, config });
          const expected = await sendQuery(newHandler, question);
          const name = `${question.name} ${question.type} after ${command.type}`;
          expect(deterministicPart(first, question), name).toEqual(
            deterministicPart(expected, question),
          );
          expect(deterministicPart(second, question), name).toEqual(
            deterministicPart(expected, question),
          );
          if (first.answer.length > 0) answers += 1;
          else misses += 1;
        }
      }
    }),
    { numRuns: 20, endOnFailure: true },
  );
  expect(answers).toBeGreaterThan(1000);
  expect(misses).toBeGreaterThan(1000);
});

test.each([10, 100])("encodes all of %i SRV records only for a repeated question", async (size) => {
  const { apply, delegate, platform } = endpointsUnderTest();
  for (let at = 0; at < size; at += 1) {
    apply(register(`n${at}`, { service: { ID: "web", Service: "web" } }));
  }
  const settings = parseSettings(testConfig());
  const resolver = new Resolver({
    delegate,
    clock: platform.clock,
    memory: testMemory(2 ** 29),
    randomInt: createRandomInt(platform.random),
    recursors: { addressesOf: async () => [] },
    report: () => {},
  });
  const name = encodeName("web.service.consul") ?? new Uint8Array();
  const question = parseQuestion({ name, type: RECORD_TYPES.SRV.code }, false, settings);
  const resolve = async () => (await resolver.resolve(question, settings, "", 3)) as CompiledReply;

  expect((await resolve()).answers).toHaveLength(4);
  const complete = await resolve();
  expect(complete.answers).toHaveLength(size);
  expect(await resolve()).toBe(complete);
});
