/**
 * The editor of a key or a config entry. It shows the difference before each save, and never
 * overwrites another change.
 */
import { useState } from "preact/hooks";
import { Findings } from "../components/findings.tsx";
import { useWriteObstacle, type WriteNeed } from "../api/permission.ts";
import { setDraft, type Draft, type Version } from "./drafts.ts";
import { syntaxOf } from "./kv-value.ts";
import { CodeEditor, syntaxWarning } from "./code-editor.tsx";
import { Dialog } from "../components/dialog.tsx";
import { DiffView } from "./diff-view.tsx";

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
  readonly needs: readonly WriteNeed[];
  /** Removes secrets from the text, for the difference. */
  readonly conceal?: (text: string) => string;
}

export function TextEditor({ id, noun, name, draft, current, write, needs, conceal }: EditorProps) {
  const [isReviewing, setReviewing] = useState(false);
  const [refusal, setRefusal] = useState("");
  const obstacle = useWriteObstacle(needs);

  const { text, base } = draft;
  const before = base?.text() ?? "";
  const isConflict = current?.ModifyIndex !== base?.ModifyIndex;
  const syntax = noun === "entry" ? "JSON" : syntaxOf(name, text, before);
  const warning = isReviewing ? syntaxWarning(text, syntax) : "";

  const save = async (): Promise<void> => {
    try {
      const isWritten = !isConflict && (await write(text));
      setRefusal(isWritten ? "" : `someone else changed this ${noun}.`);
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
        // A broken text is saved only with the button, so that a habit cannot skip the warning.
        if (isReviewing && warning === "") void save();
        else if (text !== before && obstacle === "") review();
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
      <CodeEditor
        text={text}
        syntax={syntax}
        takesFocus
        onInput={(typed) => setDraft(id, { text: typed, base })}
      />
      <Findings texts={[obstacle]} />
      {refusal !== "" && (
        <p class="field-error" role="alert">
          Not saved: {refusal}
        </p>
      )}
      <p class="actions">
        <button
          type="button"
          class="primary"
          disabled={text === before || isConflict || obstacle !== ""}
          title={obstacle}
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
          {warning !== "" && <p class="warning syntax-fault">{warning}</p>}
          <DiffView before={before} after={conceal?.(text) ?? text} />
          <SaveButtons
            isBroken={warning !== ""}
            save={() => void save()}
            cancel={() => setReviewing(false)}
          />
        </Dialog>
      )}
    </div>
  );
}

interface SaveButtonsProps {
  readonly isBroken: boolean;
  readonly save: () => void;
  readonly cancel: () => void;
}

/** The buttons of the review. The first is the default, which for a broken text is not to save. */
export function SaveButtons({ isBroken, save, cancel }: SaveButtonsProps) {
  return (
    <p class="actions">
      <button type="button" class="primary" autofocus onClick={isBroken ? cancel : save}>
        {isBroken ? (
          "Keep editing"
        ) : (
          <>
            Save <kbd>Ctrl Enter</kbd>
          </>
        )}
      </button>
      <button type="button" onClick={isBroken ? save : cancel}>
        {isBroken ? "Save anyway" : "Keep editing"}
      </button>
    </p>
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
        This {noun} was {current === undefined ? "deleted" : "changed"} while you were editing it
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
