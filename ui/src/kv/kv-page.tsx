/** Key/Value: the folder tree, beside the open folder or key. */
import { token } from "../api/token.ts";
import type { Page } from "../navigation/routes.ts";
import { FolderView } from "./folder-view.tsx";
import { OpenKeyDialog } from "./key-actions.tsx";
import { KeyTree } from "./key-tree.tsx";
import { KeyView } from "./key-view.tsx";
import { isFolder } from "../api/read-entries.ts";
import "./kv.css";

export function KvPage({ page: { dc, path } }: { readonly page: Extract<Page, { name: "kv" }> }) {
  return (
    <div key={token.value} class="bleed kv">
      <KeyTree dc={dc} path={path} />
      <div key={path} class="page">
        {isFolder(path) ? <FolderView dc={dc} folder={path} /> : <KeyView dc={dc} name={path} />}
        <OpenKeyDialog />
      </div>
    </div>
  );
}
