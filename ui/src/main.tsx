/** The entry point: starts what runs as long as the tab, and shows the page of the address bar. */
// First, so that the styles of features override the shared ones.
import "./styles/index.css";
import { Fragment, render } from "preact";
import { useEffect } from "preact/hooks";
import { effect } from "@preact/signals";
import { observeVisibility } from "./browser.ts";
import { loadDatacenters, startCatalog } from "./api/catalog.ts";
import { observeCutCells } from "./components/column-widths.ts";
import { observeConnection } from "./api/connection.ts";
import { observeLocation, page } from "./navigation/location.ts";
import { observeLoginEnd } from "./login/end-login.ts";
import { guardDrafts } from "./api/draft.ts";
import { completeProviderLogin } from "./login/login.ts";
import { Frame } from "./app/frame.tsx";
import { OpenUndo } from "./changes/undo-button.tsx";
import { applyPreferences } from "./preferences.ts";
import { observeChanges } from "./changes/recent-changes.ts";
import { observeKeys } from "./app/shortcuts.ts";
import { hasLoginEnded, shareToken } from "./api/token.ts";
import { say } from "./components/messages.tsx";
import { contentOf } from "./app/pages.tsx";
import { titleOf } from "./navigation/trail.ts";

function App() {
  const current = page.value;
  useEffect(() => {
    // Screen readers and the title of the tab follow the page.
    document.title = titleOf(current);
  }, [current]);
  if (hasLoginEnded.value) return null;
  return (
    <Frame>
      {/* No page or dialog outlasts its datacenter. */}
      <Fragment key={current.dc}>
        {contentOf(current)}
        <OpenUndo />
      </Fragment>
    </Frame>
  );
}

observeLoginEnd();
// Early, so that no other code sees the address with the authorization code.
void completeProviderLogin();
shareToken();
applyPreferences();
observeLocation();
observeVisibility();
observeKeys();
observeCutCells();
startCatalog();
// The first paint doesn't need the rules of `rollcall status`. Without them, no page turns green.
void import("./cluster/watch-status.ts").then(
  ({ watchStatus }) => watchStatus(),
  () => say("Part of the UI failed to download. Reload the page.", { isError: true }),
);
observeChanges();
guardDrafts();
effect(() => {
  if (page.value.dc !== "") void loadDatacenters();
});
void observeConnection();
const root = document.querySelector("#app");
if (root !== null) render(<App />, root);
