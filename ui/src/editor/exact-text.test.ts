import { history, redo, undo } from "@codemirror/commands";
import { EditorState, type TransactionSpec } from "@codemirror/state";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { exactConfig, exactText, replaceText } from "./exact-text.ts";

function editorOf(text: string) {
  let state = EditorState.create(exactConfig(text, history()));
  return {
    text: () => exactText(state),
    edit: (spec: TransactionSpec) => void (state = state.update(spec).state),
    replace: (other: string) => void (state = state.update(replaceText(state, other)).state),
    length: () => state.doc.length,
    run: (command: typeof undo) => command({ state, dispatch: (made) => (state = made.state) }),
  };
}

/** A line is never empty, so that a CR and an LF cannot merge into one line end. */
const pieces = fc.array(fc.constantFrom("a", "é", "語", "\u2028", "x\n", "x\r\n", "x\r"));
const texts = fc
  .tuple(fc.constantFrom("", "\uFEFF"), pieces)
  .map(([mark, parts]) => mark + parts.join(""));

test.each([
  ["a\r\nb\r\n", { from: 1, insert: "\nnew" }, "a\r\nnew\r\nb\r\n"],
  ["\uFEFFa\nb", { from: 0, insert: "new\n" }, "\uFEFFnew\na\nb"],
  ["a\nb\r\nc", { from: 5, insert: "\nnew" }, "a\nb\r\nc\r\nnew"],
  ["a\r\na\nb\r", { from: 0, to: 2 }, "a\nb\r"],
  ["a", { from: 1, insert: "\n" }, "a\n"],
  [
    "a\nb\r\nc\rd",
    [
      { from: 0, to: 2 },
      { from: 5, insert: "\n" },
    ],
    "b\r\nc\r\rd",
  ],
])("edits %j with %j", (text, changes, expected) => {
  const editor = editorOf(text);
  editor.edit({ changes });
  expect(editor.text()).toBe(expected);
});

test("keeps everything before and after a replaced part", () => {
  fc.assert(
    fc.property(texts, pieces, pieces, (head, middle, tail) => {
      const editor = editorOf(head + middle.join("") + tail.join(""));
      const from = editorOf(head).length();
      const to = from + editorOf(middle.join("")).length();
      editor.edit({ changes: { from, to, insert: "new" } });
      expect(editor.text()).toBe(`${head}new${tail.join("")}`);
    }),
  );
});

test("undoes and redoes any edits byte for byte", () => {
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), fc.constantFrom("", "y", "\n", "y\ny")));
  fc.assert(
    fc.property(texts, texts, edits, (text, pasted, changes) => {
      const editor = editorOf(text);
      for (const [at, [place, count, insert]] of changes.entries()) {
        const from = place % (editor.length() + 1);
        const to = Math.min(from + count, editor.length());
        if (at === 4) editor.replace(pasted);
        else editor.edit({ changes: { from, to, insert }, userEvent: "input.type" });
      }
      const edited = editor.text();

      while (editor.run(undo));
      expect(editor.text()).toBe(text);
      while (editor.run(redo));
      expect(editor.text()).toBe(edited);
    }),
  );
});
