/**
 * A text field with line numbers, colors and a mark at the first syntax error, built on CodeMirror.
 * It is large, so only code that is loaded on demand may import it.
 */
import { history, historyKeymap, standardKeymap } from "@codemirror/commands";
import { jsonLanguage } from "@codemirror/lang-json";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, setDiagnostics, type Diagnostic } from "@codemirror/lint";
import { Compartment } from "@codemirror/state";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  findSyntaxFault,
  type Syntax,
  type SyntaxFault,
} from "../../../src/encoding/syntax/index.ts";
import { after } from "../browser.ts";

/** The pause in typing after which the text is checked. The check of a large text is slow. */
const CHECK_DELAY_MS = 300;

const LANGUAGES = { JSON: jsonLanguage, YAML: yamlLanguage };
const language = new Compartment();

/** The colors are those of styles/tokens.css, which follow the light or the dark theme. */
const COLORS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: [tags.string, tags.content], color: "var(--ok)" },
  {
    tag: [tags.number, tags.bool, tags.null, tags.labelName, tags.typeName],
    color: "var(--maint)",
  },
  { tag: [tags.comment, tags.meta], color: "var(--muted)" },
]);

const THEME = EditorView.theme({
  "&": {
    color: "var(--text)",
    background: "var(--surface)",
    border: "1px solid var(--edge)",
    borderRadius: "6px",
    overflow: "hidden",
  },
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "2px" },
  ".cm-scroller": { font: "13px/18px var(--mono)" },
  ".cm-content": { minHeight: "168px", padding: "12px 0", caretColor: "var(--text)" },
  ".cm-gutters": { color: "var(--muted)", background: "var(--surface)", border: "none" },
  ".cm-lineNumbers": { minWidth: "32px" },
  ".cm-lintRange-error": {
    background: "var(--crit-tint)",
    textDecoration: "underline wavy var(--crit)",
  },
  ".cm-tooltip": { background: "var(--surface)", border: "1px solid var(--edge)" },
});

interface CodeEditorProps {
  readonly text: string;
  /** Selects the colors and the check; undefined for plain text. */
  readonly syntax: Syntax | undefined;
  readonly onInput: (text: string) => void;
  readonly takesFocus?: boolean;
}

export function CodeEditor({ text, syntax, onInput, takesFocus = false }: CodeEditorProps) {
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | undefined>(undefined);
  const latest = useRef({ text, onInput });
  latest.current = { text, onInput };
  const [warning, setWarning] = useState("");

  useLayoutEffect(() => {
    const created = createView(host.current as HTMLElement, text, (typed) => {
      if (typed !== latest.current.text) latest.current.onInput(typed);
    });
    view.current = created;
    if (takesFocus) created.focus();
    return () => created.destroy();
  }, []);

  // The page can replace the text too, for example with an earlier version.
  useLayoutEffect(() => {
    const shown = view.current?.state.doc;
    if (shown === undefined || shown.toString() === text) return;
    view.current?.dispatch({ changes: { from: 0, to: shown.length, insert: text } });
  }, [text]);

  useLayoutEffect(() => {
    view.current?.dispatch({ effects: language.reconfigure(syntax ? LANGUAGES[syntax] : []) });
  }, [syntax]);

  useEffect(() => {
    return after(CHECK_DELAY_MS, () => {
      if (view.current !== undefined) setWarning(markFault(view.current, syntax));
    });
  }, [text, syntax]);

  return (
    <>
      <div ref={host} />
      {warning !== "" && (
        <p class="warning syntax-fault" role="status">
          {warning}
        </p>
      )}
    </>
  );
}

function createView(host: HTMLElement, doc: string, onChange: (text: string) => void): EditorView {
  // In a document, CodeMirror would add a <style> element, which the content security policy
  // forbids. In a shadow root, it uses a constructed style sheet.
  const root = host.attachShadow({ mode: "open" });
  return new EditorView({
    doc,
    root,
    parent: root,
    extensions: [
      lineNumbers(),
      lintGutter(),
      history(),
      // Unlike the default keymap, this one leaves Ctrl Enter and Esc to the page.
      keymap.of([...standardKeymap, ...historyKeymap]),
      language.of([]),
      syntaxHighlighting(COLORS),
      THEME,
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Value" }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(state.doc.toString());
      }),
    ],
  });
}

/** Marks the first mistake in the editor, and returns its description, or "" if there is none. */
function markFault(view: EditorView, syntax: Syntax | undefined): string {
  const { doc } = view.state;
  const fault = syntax && findSyntaxFault(doc.toString(), syntax);

  const marks: Diagnostic[] = [];
  if (fault?.place !== undefined) {
    const { offset: from } = fault.place;
    marks.push({ from, to: doc.lineAt(from).to, severity: "error", message: fault.message });
  }
  view.dispatch(setDiagnostics(view.state, marks));
  return syntax && fault ? describeFault(fault, syntax) : "";
}

/** Returns a sentence about the first mistake in a text, or "" if there is none. */
export function syntaxWarning(text: string, syntax: Syntax | undefined): string {
  const fault = syntax && findSyntaxFault(text, syntax);
  return syntax && fault ? describeFault(fault, syntax) : "";
}

const describeFault = ({ place, message }: SyntaxFault, syntax: Syntax): string =>
  `Invalid ${syntax}${place ? ` in line ${place.line}` : ""}: ${message}`;
