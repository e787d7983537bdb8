/** The pages and dialogs of the frame. */
import type { PrivacyRow } from "../row-types.ts";

export const privacy: readonly PrivacyRow[] = [
  {
    covers: ["preferences", "KeyList"],
    hasNoMarker: true,
    async open({ open, page }) {
      await open("preferences");
      await page.getByRole("heading", { name: "Preferences" }).waitFor();
      await page.keyboard.press("?");
      await page.getByRole("dialog").waitFor();
    },
  },
  {
    covers: ["missing"],
    async open({ open, page, marker }) {
      await open(`nowhere?filter=${marker}`);
      await page.getByRole("heading", { name: "Page not found" }).waitFor();
    },
  },
];
