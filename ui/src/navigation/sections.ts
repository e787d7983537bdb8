/** The sections of the UI, in the order of the sidebar. */
import {
  Box,
  FolderTree,
  History,
  LayoutDashboard,
  Network,
  Server,
  ShieldCheck,
} from "lucide-static";
import type { Page } from "./routes.ts";

export interface Section {
  readonly label: string;
  readonly icon: string;
  /** The letter that opens the section when it is typed after `g`. */
  readonly letter: string;
  readonly to: (dc: string) => Page;
}

export const SECTIONS = [
  { label: "Overview", icon: LayoutDashboard, letter: "o", to: (dc) => ({ name: "overview", dc }) },
  { label: "Services", icon: Box, letter: "s", to: (dc) => ({ name: "services", dc }) },
  { label: "Nodes", icon: Server, letter: "n", to: (dc) => ({ name: "nodes", dc }) },
  { label: "Key/Value", icon: FolderTree, letter: "k", to: (dc) => ({ name: "kv", dc, path: "" }) },
  { label: "Changes", icon: History, letter: "c", to: (dc) => ({ name: "changes", dc }) },
  {
    label: "Access",
    icon: ShieldCheck,
    letter: "a",
    to: (dc) => ({ name: "access", dc, section: "tokens" }),
  },
  { label: "Cluster", icon: Network, letter: "l", to: (dc) => ({ name: "cluster", dc }) },
] as const satisfies readonly Section[];
