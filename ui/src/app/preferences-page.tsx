/** The preferences that this browser stores. */
import { Card } from "../components/card.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Segmented, type SegmentedProps } from "../components/tabs.tsx";
import { preferences, setPreferences } from "../preferences.ts";
import "./preferences-page.css";

const ON_OFF = [
  [true, "On"],
  [false, "Off"],
] as const;
const THEMES = [
  ["system", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
] as const;
const DENSITIES = [
  ["comfortable", "Comfortable"],
  ["compact", "Compact"],
] as const;

export function PreferencesPage() {
  const current = preferences.value;

  return (
    <>
      <PageHeader title="Preferences" detail="Saved in this browser only." />
      <Card title="Appearance" class="preferences">
        <ul class="list">
          <Preference
            label="Theme"
            hint="Match your system or choose a theme."
            options={THEMES}
            value={current.theme}
            onChange={(theme) => setPreferences({ theme })}
          />
          <Preference
            label="Density"
            hint="Compact lists fit more rows."
            options={DENSITIES}
            value={current.density}
            onChange={(density) => setPreferences({ density })}
          />
        </ul>
      </Card>
      <Card title="Behavior" class="preferences">
        <ul class="list">
          <Preference
            label="Hide values"
            hint="Hide each key's value until you click it. Useful when sharing your screen."
            options={ON_OFF}
            value={current.hidesValues}
            onChange={(hidesValues) => setPreferences({ hidesValues })}
          />
          <Preference
            label="Single-key shortcuts"
            hint="Turn these off if they interfere with speech input."
            options={ON_OFF}
            value={current.hasLetterShortcuts}
            onChange={(hasLetterShortcuts) => setPreferences({ hasLetterShortcuts })}
          />
        </ul>
      </Card>
    </>
  );
}

function Preference<T extends string | boolean>({
  hint,
  ...control
}: SegmentedProps<T> & { readonly hint: string }) {
  return (
    <li>
      <p>
        <b>{control.label}</b>
        <small>{hint}</small>
      </p>
      <Segmented {...control} />
    </li>
  );
}
