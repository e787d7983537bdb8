/** The changed lines of a text, marked with + and - and with colors. */
import { diffLines, withoutDistantLines, withSymbols } from "./diff.ts";
import "./editor.css";

const MARKS = { same: " ", removed: "-", added: "+" } as const;

export function DiffView({ before, after }: { readonly before: string; readonly after: string }) {
  const lines = withoutDistantLines(diffLines(...withSymbols(before, after)));
  return (
    <pre class="diff" tabIndex={0}>
      {lines.map((line, at) =>
        line === undefined ? (
          <span key={at} class="gap">
            {"…\n"}
          </span>
        ) : (
          <span key={at} class={line.kind}>
            {`${MARKS[line.kind]} ${line.text}\n`}
          </span>
        ),
      )}
    </pre>
  );
}
