/**
 * An edit changes only the bytes that its review shows, in Chromium and in Firefox.
 *
 * @module-tag extended
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@rollcall/client";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  IS_FULL_SIZE,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";
import { openBrowser } from "./browser.ts";
import { openFirefox, type Tab } from "./firefox.ts";

const VISIBLE = ["a=1", "é", "e\u0301", "日本語", "שלום", "مرحبا", "हिन्दी", "👩‍👩‍👧", "𝒳"];
const INVISIBLE = " \t\u00a0\u00ad\u0085\u200b\u202e\u2028\ufeff\ufffc\ufffd".split("");
const WORDS = [...VISIBLE, ...INVISIBLE];
const word = fc.constantFrom(...WORDS);
const lineEnd = fc.constantFrom("\n", "\r\n", "\r");
/** Each line starts with a letter, so that a CR and an LF cannot merge into one line end. */
const line = fc.array(word, { maxLength: 5 }).map((words) => `x${words.join("")}`);
const values = fc.record({
  mark: fc.constantFrom("", "\uFEFF"),
  lines: fc.array(fc.tuple(line, lineEnd), { minLength: 2, maxLength: 6 }),
  last: fc.oneof(fc.constant(""), line),
  place: fc.nat(),
});
const EVERY_WORD = {
  mark: "\uFEFF",
  lines: [
    ["x", "\r"],
    [`x${WORDS.join("")}`, "\r\n"],
    [`x${WORDS.join("")}`, "\n"],
  ],
  last: "",
  place: 1,
};

let agent: AgentProcess;
let api: Client;
beforeAll(async () => {
  agent = await startDevAgent();
  api = new Client({ address: `http://${agent.address}:8500` });
});
afterAll(() => agent?.[Symbol.asyncDispose]());

const read = async (key: string) => Buffer.from((await api.kv.get(key))?.Value ?? []);

async function openChromium(): Promise<Tab> {
  const browser = await openBrowser();
  const page = await browser.newPage({ permissions: ["clipboard-write"] });
  return {
    goto: (url) => page.goto(url),
    evaluate: (expression) => page.evaluate(expression),
    press: (keys) => page.keyboard.press(keys),
    type: (text) => page.keyboard.type(text),
    upload: (path) => page.setInputFiles("[type=file]", path),
    [Symbol.asyncDispose]: () => browser.close(),
  };
}

describe.each([
  ["chromium", openChromium],
  ["firefox-esr", openFirefox],
])("in %s", (name, launch) => {
  const options = { tags: [name] };
  let tab: Tab;
  afterAll(() => tab?.[Symbol.asyncDispose]());

  async function visit(path: string): Promise<void> {
    tab ??= await launch();
    await tab.goto(`http://${agent.address}:8500/ui/dc1/kv/${path}`);
  }

  /** Repeats an expression until its result is truthy. */
  const until = (expression: string) =>
    eventually(expression, () => tab.evaluate(expression), Boolean);
  const shows = (text: string) => until(`document.body.innerText.includes("${text}")`);
  const click = (label: string) =>
    until(`[...document.querySelectorAll("button:enabled")]
      .find((button) => button.textContent.trim() === "${label}").click() ?? true`);
  const focusEditor = () =>
    until(`document.querySelector(".value-tools + div").shadowRoot
      .querySelector(".cm-content").focus() ?? true`);

  async function edit(key: string): Promise<void> {
    await visit(`${key}/edit`);
    await click("Edit");
    await focusEditor();
  }

  /** Saves the open editor, and returns the changed lines of the review. */
  async function save(): Promise<unknown> {
    await click("Review");
    const changed = await until(`[...document.querySelectorAll("dialog :is(.added, .removed)")]
      .map((line) => line.textContent).join("")`);
    await click("Save Ctrl Enter");
    await until('!document.querySelector(".editor")');
    return changed;
  }

  const samples = [EVERY_WORD, ...fc.sample(values, IS_FULL_SIZE ? 40 : 6)];
  test.for(samples.map((sample, at) => ({ ...sample, number: at + 1 })))(
    "keeps the other bytes of generated value $number",
    options,
    async ({ mark, lines, last, place, number }) => {
      const key = `${name}/generated-${number}`;
      const texts = lines.map((parts) => parts.join(""));
      const edited = place % lines.length;
      await api.kv.put(key, mark + texts.join("") + last);

      await edit(key);
      await tab.press("Control+Home");
      for (let step = 0; step < edited; step++) await tab.press("ArrowDown");
      await tab.type("new\nü");
      await save();

      const expected = texts.with(edited, `new${lines[edited]?.[1]}ü${texts[edited]}`);
      expect(await read(key)).toEqual(Buffer.from(mark + expected.join("") + last));
    },
  );

  test("reviews only the added line, and keeps the flags and the expiry", options, async () => {
    const key = `${name}/windows`;
    await api.kv.put(key, "\uFEFFhost=db1\r\nport=5432\r\n", { ttl: "1h", flags: 7 });
    const before = await api.kv.get(key);

    await edit(key);
    await tab.press("Control+End");
    await tab.type("tls=on\n");
    await shows("expires at");
    expect(await save()).toBe("+ tls=on\n");
    expect(String(await read(key))).toBe("\uFEFFhost=db1\r\nport=5432\r\ntls=on\r\n");
    expect(await api.kv.get(key)).toMatchObject({ Flags: 7, ExpiresAt: before?.ExpiresAt ?? 0 });
  });

  test("shows a change of only the line ends and the mark in the review", options, async () => {
    const key = `${name}/convert`;
    await api.kv.put(key, "\uFEFFa\r\nb\nc");

    await edit(key);
    await tab.evaluate(`Object.assign(document.querySelector(".value-tools select"), { value: "LF" })
      .dispatchEvent(new Event("change"))`);
    await click("Remove byte order mark");
    expect(await save()).toBe("- <BOM>a␍\n+ a\n");
    expect(String(await read(key))).toBe("a\nb\nc");
  });

  test("stores pasted text with its line ends", options, async () => {
    await visit(`${name}/create?name=pasted`);
    await focusEditor();
    await tab.evaluate(String.raw`navigator.clipboard.writeText("a=1\r\nb=2\r\n")`);
    await tab.press("Control+v");
    await shows("Line ends");
    await tab.type("c=3\n");
    await click("Create");
    await shows(`Created ${name}/pasted`);
    expect(String(await read(`${name}/pasted`))).toBe("a=1\r\nb=2\r\nc=3\r\n");
  });

  test("uploads, replaces and restores a binary value", options, async () => {
    const key = `${name}/binary`;
    const [first, second] = [Buffer.of(0, 255, 13, 10), Buffer.of(0xfe, 0xff, 0, 65, 0)];
    const upload = async (bytes: Buffer): Promise<void> => {
      const path = join(createDirectory(), "value.bin");
      writeFileSync(path, bytes);
      await shows("Upload…");
      await tab.upload(path);
      await shows(`Binary value, ${bytes.length} bytes`);
    };

    await visit(`${name}/create?name=binary`);
    await upload(first);
    await click("Create");
    await click("Edit");
    expect(await read(key)).toEqual(first);

    await upload(second);
    await save();
    expect(await read(key)).toEqual(second);

    await shows("Binary, 5 bytes");
    await click("Restore…");
    await save();
    expect(await read(key)).toEqual(first);
  });
});
