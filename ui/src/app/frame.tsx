/** The frame around all pages: sidebar, breadcrumbs, banners, dialogs and messages. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { overviewTitle } from "../../../src/status/index.ts";
import { catalog, overview } from "../api/catalog.ts";
import { connection } from "../api/connection.ts";
import { after } from "../browser.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Messages } from "../components/messages.tsx";
import { Loading } from "../components/states.tsx";
import { Login } from "../login/login-dialog.tsx";
import { isCompletingLogin } from "../login/login.ts";
import { SearchDialog } from "../search/search-dialog.tsx";
import { ConnectionBanner, StatusBanners } from "./banners.tsx";
import { hrefOf, page } from "../navigation/location.ts";
import { isKeyListOpen, KEY_LIST } from "./shortcuts.ts";
import { Sidebar } from "./sidebar.tsx";
import { trailOf, type Crumb } from "../navigation/trail.ts";
import "./frame.css";

export function Frame({ children }: { readonly children: ComponentChildren }) {
  return (
    <>
      <a class="skip button" href="#main" onClick={skipToContent}>
        Skip to content
      </a>
      <Sidebar />
      <main id="main" tabIndex={-1}>
        <div class="top-bar">
          <Breadcrumbs />
          <LiveState />
        </div>
        <ConnectionBanner />
        <StatusBanners />
        <div class="page">
          {isCompletingLogin.value ? <Loading title="Logging in" /> : children}
        </div>
      </main>
      <Announcement />
      <Messages />
      <SearchDialog />
      <KeyList />
      <Login />
    </>
  );
}

/** Moves the focus itself, because the browser would resolve the link against `<base>`. */
function skipToContent(event: Event): void {
  event.preventDefault();
  document.querySelector("main")?.focus();
}

function Breadcrumbs() {
  const { dc } = page.value;
  const crumbs: readonly Crumb[] = [[dc, { name: "overview", dc }], ...trailOf(page.value)];

  return (
    <nav aria-label="Breadcrumbs">
      <ol>
        {crumbs.map(([label, to], at) => (
          <li key={at}>
            {to === undefined || at === crumbs.length - 1 ? (
              <b>{label}</b>
            ) : (
              <a href={hrefOf(to)}>{label}</a>
            )}
          </li>
        ))}
      </ol>
    </nav>
  );
}

function LiveState() {
  const isLive = connection.value === "connected" && catalog.value.error === undefined;
  return (
    <small class={`live inline end ${isLive ? "" : "off"}`}>{isLive ? "Live" : "Not live"}</small>
  );
}

/**
 * The delay before a new title is announced, so that screen readers hear about new problems, but
 * not about every update.
 */
const ANNOUNCE_MS = 10_000;

function Announcement() {
  const title = overview.value === undefined ? "" : overviewTitle(overview.value);
  const [announced, setAnnounced] = useState(title);
  useEffect(() => after(ANNOUNCE_MS, () => setAnnounced(title)), [title]);
  return (
    <p class="offscreen" role="status">
      {announced}
    </p>
  );
}

function KeyList() {
  if (!isKeyListOpen.value) return null;
  const close = (): void => void (isKeyListOpen.value = false);

  return (
    <Dialog title="Keyboard shortcuts" onClose={close}>
      <DialogHeading text="Keyboard shortcuts" close={close} />
      <dl class="shortcuts">
        {KEY_LIST.map(([keys, effect]) => (
          <div key={keys}>
            <dt>{effect}</dt>
            <dd class="inline">
              {keys
                .split(/ (or|then) /)
                .map((part, at) =>
                  at % 2 === 0 ? <kbd key={at}>{part}</kbd> : <small key={at}>{part}</small>,
                )}
            </dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
