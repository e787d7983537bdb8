/** Pages and tabs whose code is not part of the first page. */
import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Loading, Notice } from "./states.tsx";

/**
 * Returns a page whose code is loaded when it is first opened, so that the first page stays small.
 *
 * @param isTab whether it is a part of another page, below its heading
 */
export function lazy<P extends object>(
  title: string,
  load: () => Promise<ComponentType<P>>,
  { isTab = false } = {},
): (props: P) => preact.JSX.Element | null {
  let loaded: ComponentType<P> | undefined;
  return function LazyPage(props) {
    const [error, setError] = useState("");
    const [, repaint] = useState(0);
    useEffect(() => {
      if (loaded !== undefined) return;
      load().then(
        (page) => {
          loaded = page;
          repaint((n) => n + 1);
        },
        () =>
          setError(
            "Part of the UI failed to download. If the agent was upgraded, reload the page.",
          ),
      );
    }, []);
    if (loaded !== undefined) {
      const Page = loaded;
      return <Page {...props} />;
    }
    if (error === "") return isTab ? null : <Loading title={title} />;
    return (
      <Notice title={`${title} failed to load`} text={error}>
        <button type="button" onClick={() => location.reload()}>
          Reload
        </button>
      </Notice>
    );
  };
}
