/** The suggestions of the input fields that take the name of a service. */
import { useEffect, useState } from "preact/hooks";

/** The largest number of suggestions. More would make the browser's list slow. */
const SHOWN_MAX = 200;

/**
 * Offers the names that contain the text of the field in use, so that the limit hides no name from
 * a user who types it.
 */
export function ServiceNames({
  id,
  names,
}: {
  readonly id: string;
  readonly names: readonly string[];
}) {
  const [typed, setTyped] = useState("");
  useEffect(() => {
    const stopped = new AbortController();
    const follow = ({ target }: Event): void => {
      if (target instanceof HTMLInputElement && target.list?.id === id) setTyped(target.value);
    };
    for (const type of ["input", "focusin"]) {
      document.addEventListener(type, follow, { signal: stopped.signal });
    }
    return () => stopped.abort();
  }, [id]);
  const wanted = typed.trim().toLowerCase();
  return (
    <datalist id={id}>
      {names
        .filter((name) => name.toLowerCase().includes(wanted))
        .slice(0, SHOWN_MAX)
        .map((name) => (
          <option key={name} value={name} />
        ))}
    </datalist>
  );
}
