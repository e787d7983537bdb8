/**
 * A text field with line numbers, colors and a mark at the first syntax error, built on CodeMirror.
 * It changes only the bytes that the user edits. It is large, so only code that is loaded on demand
 * may import it.
 */
import { history, historyKeymap, standardKeymap } from "@codemirror/commands";
import { jsonLanguage } from "@codemirror/lang-json";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { HighlightStyle, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, setDiagnostics, type Diagnostic } from "@codemirror/lint";
import { Compartment, EditorState } from "@codemirror/state";
import {
  EditorView,
  highlightSpecialChars,
  keymap,
  lineNumbers,
  placeholder,
} from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  findSyntaxFault,
  type Syntax,
  type SyntaxFault,
} from "../../../src/encoding/syntax/index.ts";
import { after } from "../browser.ts";
import { StatusIcon } from "../components/status-icon.tsx";
import { exactConfig, exactText, replaceText } from "./exact-text.ts";
import { visibleText } from "./line-ends.ts";
import "./editor.css";

/** The pause in typing after which the text is checked. The check of a large text is slow. */
const CHECK_DELAY_MS = 300;

const hclLanguage = StreamLanguage.define({
  startState: () => ({ isInComment: false }),
  token(stream, state) {
    if (state.isInComment || stream.match("/*")) {
      state.isInComment = !stream.match(/^.*?\*\//);
      if (state.isInComment) stream.skipToEnd();
      return "comment";
    }
    if (stream.match(/^(#|\/\/).*/)) return "comment";
    if (stream.match(/^"(\\.|[^"\\])*"?/)) return "string";
    if (stream.match(/^[\w.-]+/)) return "propertyName";
    stream.next();
    return null;
  },
});

const LANGUAGES = { JSON: jsonLanguage, YAML: yamlLanguage, HCL: hclLanguage };
/** The extensions that follow the props. */
const settings = new Compartment();

/** The colors are design tokens, which follow the light or the dark theme. */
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
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-1px" },
  ".cm-scroller": { font: "var(--font-code)" },
  ".cm-content": { minHeight: "168px", padding: "12px 0", caretColor: "var(--text)" },
  // When new text replaces a selection, Chromium can copy the old text's color onto the line.
  ".cm-line": { color: "inherit !important" },
  ".cm-gutters": { color: "var(--muted)", background: "var(--surface)", border: "none" },
  ".cm-lineNumbers": { minWidth: "32px" },
  ".cm-lintRange-error": {
    background: "var(--crit-tint)",
    textDecoration: "underline wavy var(--crit)",
  },
  ".cm-lintRange-warning": {
    background: "var(--warn-tint)",
    textDecoration: "underline wavy var(--warn-mark)",
  },
  ".cm-placeholder": { color: "var(--muted)" },
  ".cm-tooltip": { background: "var(--surface)", border: "1px solid var(--edge)" },
});

export interface Finding {
  readonly line: number;
  /** The offsets of the marked text. Without them, the whole line is marked. */
  readonly range?: readonly [from: number, to: number];
  readonly text: string;
  /** Whether it prevents saving. Otherwise it is a warning. */
  readonly isRefused: boolean;
}

interface CodeEditorProps {
  readonly text: string;
  /** Selects the colors and the check; undefined for plain text. */
  readonly syntax: Syntax | "HCL" | undefined;
  /** The caller's findings in HCL, which the editor cannot check itself. */
  readonly findings?: readonly Finding[];
  readonly label?: string;
  /** Shown while the text is empty. */
  readonly example?: string;
  readonly isReadOnly?: boolean;
  readonly onInput: (text: string) => void;
  readonly takesFocus?: boolean;
}

export function CodeEditor(props: CodeEditorProps) {
  const { text, syntax, findings, onInput, takesFocus } = props;
  const { label = "Value", example = "", isReadOnly = false } = props;
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | undefined>(undefined);
  const latest = useRef({ text, onInput });
  latest.current = { text, onInput };
  const [warning, setWarning] = useState("");
  const [marked, setMarked] = useState<readonly Finding[]>([]);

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
    const state = view.current?.state;
    if (state && exactText(state) !== text) view.current?.dispatch(replaceText(state, text));
  }, [text]);

  useLayoutEffect(() => {
    const effects = settings.reconfigure([
      syntax ? LANGUAGES[syntax] : [],
      example ? placeholder(example) : [],
      EditorState.readOnly.of(isReadOnly),
      EditorView.contentAttributes.of({ "aria-label": label }),
    ]);
    view.current?.dispatch({ effects });
  }, [syntax, label, example, isReadOnly]);

  useEffect(() => {
    return after(CHECK_DELAY_MS, () => {
      if (view.current === undefined) return;
      if (syntax === "HCL") markFindings(view.current, text, findings ?? []);
      else setWarning(markFault(view.current, syntax));
      setMarked(findings ?? []);
    });
  }, [text, syntax, findings]);

  return (
    <>
      <div ref={host} />
      <FindingList findings={marked} />
      {warning !== "" && (
        <p class="warning syntax-fault" role="status">
          {warning}
        </p>
      )}
    </>
  );
}

export function FindingList({ findings }: { readonly findings: readonly Finding[] }) {
  return (
    <div class="editor-findings" role="status">
      {findings
        .toSorted((a, b) => a.line - b.line)
        .map(({ line, text, isRefused }, at) => (
          <p key={at} class={isRefused ? "critical" : "warning"}>
            <StatusIcon status={isRefused ? "critical" : "warning"} label="" />
            Line {line}: {text}
          </p>
        ))}
    </div>
  );
}

function markFindings(view: EditorView, source: string, findings: readonly Finding[]): void {
  const { doc } = view.state;
  const marks = findings.map(({ line, range, text, isRefused }): Diagnostic => {
    const whole = doc.line(Math.min(line, doc.lines));
    const offsetOf = (offset: number): number => visibleText(source.slice(0, offset)).length;
    const [from, to] =
      range && range[1] <= source.length
        ? [offsetOf(range[0]), offsetOf(range[1])]
        : [whole.from, whole.to];
    return { from, to, severity: isRefused ? "error" : "warning", message: text };
  });
  view.dispatch(setDiagnostics(view.state, marks));
}

function createView(host: HTMLElement, text: string, onChange: (text: string) => void): EditorView {
  // In a document, CodeMirror would add a <style> element, which the content security policy
  // forbids. In a shadow root, it uses a constructed style sheet.
  const root = host.attachShadow({ mode: "open" });
  return new EditorView({
    root,
    parent: root,
    ...exactConfig(text, [
      highlightSpecialChars(),
      EditorView.domEventHandlers({ paste: pasteWholeText, beforeinput: typeOverSelection }),
      EditorView.clipboardOutputFilter.of((copied, state) =>
        copied === state.doc.toString() ? exactText(state) : copied,
      ),
      lineNumbers(),
      lintGutter(),
      history(),
      // Unlike the default keymap, this one leaves Ctrl Enter and Esc to the page.
      keymap.of([...standardKeymap, ...historyKeymap]),
      settings.of([]),
      syntaxHighlighting(COLORS),
      THEME,
      EditorView.lineWrapping,
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(exactText(state));
      }),
    ]),
  });
}

/** A text that replaces everything keeps its line ends. A part gets those of its surroundings. */
function pasteWholeText({ clipboardData }: ClipboardEvent, view: EditorView): boolean {
  const { state } = view;
  const { from, to } = state.selection.main;
  const text = clipboardData?.getData("text/plain") ?? "";
  if (state.readOnly || text === "" || to - from < state.doc.length) return false;

  const selection = { anchor: visibleText(text).length };
  const replacement = replaceText(state, text);
  view.dispatch({ ...replacement, selection, scrollIntoView: true, userEvent: "input.paste" });
  return true;
}

/**
 * Chromium would give the new text the color of the selected one, with an inline style that the
 * content security policy forbids.
 */
function typeOverSelection({ inputType, data }: InputEvent, view: EditorView): boolean {
  const { state } = view;
  if (inputType !== "insertText" || !data || state.readOnly) return false;
  if (state.selection.main.empty || view.composing) return false;

  view.dispatch(state.replaceSelection(data), { scrollIntoView: true, userEvent: "input.type" });
  return true;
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
  const fault = syntax && findSyntaxFault(visibleText(text), syntax);
  return syntax && fault ? describeFault(fault, syntax) : "";
}

const describeFault = ({ place, message }: SyntaxFault, syntax: Syntax): string =>
  `Invalid ${syntax}${place ? ` on line ${place.line}` : ""}: ${message}`;
