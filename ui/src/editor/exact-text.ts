/**
 * Keeps the line ends and the byte order mark of an editor's text. CodeMirror stores only lines,
 * so an edit would otherwise change every line of a text from Windows.
 */
import { invertedEffects } from "@codemirror/commands";
import {
  StateEffect,
  StateField,
  type EditorState,
  type EditorStateConfig,
  type Extension,
  type Transaction,
  type TransactionSpec,
} from "@codemirror/state";
import { BYTE_ORDER_MARK, lineEndsOf, visibleText } from "./line-ends.ts";

interface Layout {
  /** The byte order mark, or "". */
  readonly mark: string;
  /** The end of each line but the last. */
  readonly ends: readonly string[];
}

const layoutOf = (text: string): Layout => ({
  mark: text.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK : "",
  ends: lineEndsOf(text),
});

const setLayout = StateEffect.define<Layout>();
const layout = StateField.define<Layout>({
  create: () => layoutOf(""),
  // The undo of several keystrokes has the effects of all of them, with the earliest layout last.
  update: (before, transaction) =>
    transaction.effects.findLast((effect) => effect.is(setLayout))?.value ??
    layoutAfter(before, transaction),
});

/** A new line gets the end of the line that it was inserted into. */
function layoutAfter(before: Layout, { changes, startState, newDoc }: Transaction): Layout {
  let { ends } = before;
  changes.iterChanges((from, to, newFrom, _newTo, inserted) => {
    const first = startState.doc.lineAt(from).number - 1;
    const removedCount = startState.doc.lineAt(to).number - 1 - first;
    if (removedCount === 0 && inserted.lines === 1) return;

    const end = before.ends[first] ?? before.ends.at(-1) ?? "\n";
    const added = Array.from({ length: inserted.lines - 1 }, () => end);
    const at = newDoc.lineAt(newFrom).number - 1;
    ends = [...ends.slice(0, at), ...added, ...ends.slice(at + removedCount)];
  });
  return ends === before.ends ? before : { ...before, ends };
}

const undoableLayout = invertedEffects.of(({ startState, state }) => {
  const before = startState.field(layout);
  return before === state.field(layout) ? [] : [setLayout.of(before)];
});

/** Returns the configuration of an editor that starts with a text. */
export const exactConfig = (text: string, extensions: Extension): EditorStateConfig => ({
  doc: visibleText(text),
  extensions: [layout.init(() => layoutOf(text)), undoableLayout, extensions],
});

export function exactText(state: EditorState): string {
  const { mark, ends } = state.field(layout);
  const lines = state.doc.toJSON().map((line, at) => line + (ends[at] ?? ""));
  return mark + lines.join("");
}

/** Returns the transaction that replaces the whole text, with its line ends. */
export const replaceText = ({ doc }: EditorState, text: string): TransactionSpec => ({
  changes: { from: 0, to: doc.length, insert: visibleText(text) },
  effects: setLayout.of(layoutOf(text)),
});
