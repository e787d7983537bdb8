/**
 * The editor of a key or a config entry. It shows the difference before each save, and never
 * overwrites another change.
 */
import type { ComponentChildren, ComponentType } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { Syntax } from "../../../src/encoding/syntax/index.ts";
import type { Action } from "../api/action.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Dialog } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { CodeEditor, syntaxWarning } from "./code-editor.tsx";
import { DiffView } from "./diff-view.tsx";
import { contentOf, isEdited, type Content, type Edit, type Version } from "./edit.ts";
import { syntaxOf } from "./kv-value.ts";

export interface FieldProps {
  readonly content: Content;
  readonly syntax: Syntax | undefined;
  readonly onInput: (content: Content) => void;
  readonly takesFocus?: boolean;
}

interface EditorProps {
  readonly noun: "key" | "entry";
  readonly name: string;
  readonly edit: Edit;
  /** Undefined closes the editor. */
  readonly setEdit: (edit: Edit | undefined) => void;
  /** The stored version; undefined if there is none. */
  readonly current: Version | undefined;
  /** Writes the edit with check-and-set. It starts only while the edit's base is `current`. */
  readonly save: Action;
  /** Sentences for the review about a text that is probably wrong. */
  readonly warnings?: readonly string[];
  /** Removes secrets from the text, for the difference. */
  readonly conceal?: (text: string) => string;
  /** Replaces the plain text field. */
  readonly Field?: ComponentType<FieldProps>;
}

const TextField = ({ content: { text }, syntax, onInput }: FieldProps) => (
  <CodeEditor {...{ text, syntax }} takesFocus onInput={(typed) => onInput({ text: typed })} />
);

const isSaveKey = (event: KeyboardEvent): boolean =>
  event.key === "Enter" && (event.ctrlKey || event.metaKey);

export function TextEditor(props: EditorProps) {
  const { noun, name, edit, setEdit, current, save, conceal, Field = TextField } = props;
  const [isReviewing, setReviewing] = useState(false);

  const { text, bytes, base } = edit;
  const before = contentOf(base);
  const isConflict = current?.ModifyIndex !== base?.ModifyIndex;
  const canReview = isEdited(edit) && !isConflict && save.obstacle === "";
  const syntax = noun === "entry" ? "JSON" : bytes ? undefined : syntaxOf(name, text, before.text);
  useLayoutEffect(() => {
    if (isConflict) setReviewing(false);
  }, [isConflict]);

  return (
    <div
      class="editor"
      onKeyDown={(event) => {
        if (!isSaveKey(event)) return;
        event.preventDefault();
        if (canReview) setReviewing(true);
      }}
    >
      {/* The live query can report the user's own write before that write has its response. */}
      {isConflict && !save.isBusy && <Conflict {...{ noun, edit, setEdit, current }} />}
      <Field
        content={edit}
        syntax={syntax}
        takesFocus
        onInput={(content) => setEdit({ ...content, base })}
      />
      <Findings texts={[save.obstacle]} />
      <ActionProblem action={save} />
      <p class="actions">
        <button
          type="button"
          class="primary"
          disabled={!canReview}
          title={save.obstacle}
          onClick={() => setReviewing(true)}
        >
          Review
        </button>
        <button type="button" onClick={() => setEdit(undefined)}>
          {isEdited(edit) ? "Discard changes" : "Close"}
        </button>
      </p>
      {isReviewing && !isConflict && (
        <Review
          title={`Save ${name}`}
          warnings={[syntaxWarning(text, syntax), ...(props.warnings ?? [])].filter(Boolean)}
          save={save}
          close={() => setReviewing(false)}
        >
          <Difference before={before} after={{ text: conceal?.(text) ?? text, bytes }} />
        </Review>
      )}
    </div>
  );
}

function Difference({ before, after }: Readonly<{ before: Content; after: Content }>) {
  const describe = ({ text, bytes }: Content, which: string): string =>
    bytes ? `(${which} binary value, ${countOf(bytes.length, "byte")})` : text;
  return <DiffView before={describe(before, "old")} after={describe(after, "new")} />;
}

interface ReviewProps {
  readonly title: string;
  /** With a warning, the default button does not save. */
  readonly warnings: readonly string[];
  readonly save: Action;
  /** Also called when the save has ended, because the form shows its problem. */
  readonly close: () => void;
  readonly children?: ComponentChildren;
}

export function Review({ title, warnings, save, close, children }: ReviewProps) {
  const isBroken = warnings.length > 0;
  useLayoutEffect(() => (save.isBusy ? close : undefined), [save.isBusy]);

  const keepEditing = (
    <button type="button" class={isBroken ? "primary" : ""} autofocus={isBroken} onClick={close}>
      Keep editing
    </button>
  );
  return (
    <div
      onKeyDown={(event) => {
        // A broken text is saved only with the button, so that a habit cannot skip the warning.
        if (!isSaveKey(event)) return;
        event.preventDefault();
        if (!isBroken) save.start();
      }}
    >
      <Dialog title={title} onClose={close} class={children ? "wide" : ""}>
        <h2>{title}?</h2>
        {warnings.map((warning) => (
          <p key={warning} class="warning syntax-fault">
            {warning}
          </p>
        ))}
        {children}
        {isBroken ? (
          <p class="actions">
            {keepEditing}
            <ActionButton action={save}>Save anyway</ActionButton>
          </p>
        ) : (
          <p class="actions">
            <ActionButton action={save} class="primary" autofocus>
              Save <kbd>Ctrl Enter</kbd>
            </ActionButton>
            {keepEditing}
          </p>
        )}
      </Dialog>
    </div>
  );
}

type ConflictProps = Pick<EditorProps, "noun" | "edit" | "setEdit" | "current">;

/** Somebody else has written the object since the editor was opened. */
function Conflict({ noun, edit, setEdit, current }: ConflictProps) {
  const theirs = contentOf(current);
  return (
    <section class="finding">
      <h2>
        This {noun} was {current === undefined ? "deleted" : "changed"} while you were editing it
      </h2>
      {current !== undefined && <Difference before={contentOf(edit.base)} after={theirs} />}
      <p class="actions">
        <button type="button" onClick={() => setEdit({ ...edit, base: current })}>
          Keep my text
        </button>
        <button type="button" onClick={() => setEdit(current && { ...theirs, base: current })}>
          Discard my text
        </button>
      </p>
    </section>
  );
}
