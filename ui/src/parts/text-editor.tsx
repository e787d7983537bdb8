/**
 * The text of a key or a config entry. Its editor shows the difference before each save, and never
 * overwrites another change.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import { writeObstacle } from "../connection.ts";
import { setDraft, type Draft, type Version } from "../drafts.ts";
import { formatOf, jsonError, jsonTokens } from "../kv-value.ts";
import { Dialog } from "./dialog.tsx";
import { DiffView } from "./diff-view.tsx";

/** Numbers the lines, and colors JSON. */
export function TextView({ text }: { readonly text: string }) {
  const isJson = formatOf(text) === "JSON";
  return (
    <pre class="value" tabIndex={0}>
      {text.split("\n").map((line, at) => (
        <code key={at}>
          {isJson
            ? jsonTokens(line).map((token, i) => (
                <span key={i} class={token.kind}>
                  {token.text}
                </span>
              ))
            : line}
          {"\n"}
        </code>
      ))}
    </pre>
  );
}

interface EditorProps {
  readonly id: string;
  readonly noun: "key" | "entry";
  readonly name: string;
  readonly draft: Draft;
  /** The stored version; undefined if there is none. */
  readonly current: Version | undefined;
  /**
   * Writes the text, and updates the draft. Returns false if `current` is no longer the stored
   * version.
   */
  readonly write: (text: string) => Promise<boolean>;
  /** Removes secrets from the text, for the difference. */
  readonly conceal?: (text: string) => string;
}

export function TextEditor({ id, noun, name, draft, current, write, conceal }: EditorProps) {
  const [isReviewing, setReviewing] = useState(false);
  const [refusal, setRefusal] = useState("");
  const textArea = useRef<HTMLTextAreaElement>(null);
  // Browsers ignore the attribute `autofocus` while another element, such as a button, has the
  // focus.
  useEffect(() => textArea.current?.focus(), []);

  const { text, base } = draft;
  const before = base?.text() ?? "";
  const isConflict = current?.ModifyIndex !== base?.ModifyIndex;
  const error =
    formatOf(text) === "invalid JSON" && formatOf(before) !== "text" ? jsonError(text) : "";

  const save = async (): Promise<void> => {
    try {
      const isWritten = !isConflict && (await write(text));
      setRefusal(isWritten ? "" : `somebody else has changed this ${noun}.`);
    } catch (failure) {
      setRefusal((failure as Error).message);
    }
    setReviewing(false);
  };
  const review = (): void => setReviewing(true);

  return (
    <div
      class="editor"
      onKeyDown={(event) => {
        if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
        event.preventDefault();
        if (isReviewing) void save();
        else if (text !== before) review();
      }}
    >
      {isConflict && (
        <Conflict
          noun={noun}
          draft={draft}
          current={current}
          resolve={(next) => setDraft(id, next)}
        />
      )}
      <textarea
        ref={textArea}
        aria-label="Value"
        spellcheck={false}
        rows={Math.min(30, Math.max(8, text.split("\n").length + 1))}
        value={text}
        onInput={(event) => setDraft(id, { text: event.currentTarget.value, base })}
      />
      {error !== "" && <p class="warning">Invalid JSON: {error}</p>}
      {refusal !== "" && (
        <p class="field-error" role="alert">
          Not saved: {refusal}
        </p>
      )}
      <p class="actions">
        <button
          type="button"
          class="primary"
          disabled={text === before || isConflict || writeObstacle.value !== ""}
          title={writeObstacle.value}
          onClick={review}
        >
          Review
        </button>
        <button type="button" onClick={() => setDraft(id, undefined)}>
          {text === before ? "Close" : "Discard changes"}
        </button>
      </p>
      {isReviewing && (
        <Dialog title={`Save ${name}`} onClose={() => setReviewing(false)} class="wide">
          <h2>Save {name}?</h2>
          <DiffView before={before} after={conceal?.(text) ?? text} />
          <p class="actions">
            <button type="button" class="primary" autofocus onClick={() => void save()}>
              Save <kbd>Ctrl Enter</kbd>
            </button>
            <button type="button" onClick={() => setReviewing(false)}>
              Keep editing
            </button>
          </p>
        </Dialog>
      )}
    </div>
  );
}

interface ConflictProps extends Pick<EditorProps, "noun" | "draft" | "current"> {
  readonly resolve: (draft: Draft | undefined) => void;
}

/** Somebody else has written the object since the editor was opened. */
function Conflict({ noun, draft: { text, base }, current, resolve }: ConflictProps) {
  const theirs = current?.text() ?? "";
  return (
    <section class="finding">
      <h2>
        This {noun} was {current === undefined ? "deleted" : "changed"} while you edited it
      </h2>
      {current !== undefined && <DiffView before={base?.text() ?? ""} after={theirs} />}
      <p class="actions">
        <button type="button" onClick={() => resolve({ text, base: current })}>
          Keep my text
        </button>
        <button type="button" onClick={() => resolve(current && { text: theirs, base: current })}>
          Discard my text
        </button>
      </p>
    </section>
  );
}
