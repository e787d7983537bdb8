/** Settings of this browser. */
import { preferences, setPreferences, type Preferences } from "./preferences.ts";

export function SettingsPage() {
  const { theme, density, hasLetterShortcuts, hidesValues } = preferences.value;

  return (
    <>
      <h1>Settings of this browser</h1>
      <form class="settings">
        <Choices
          legend="Theme"
          name="theme"
          value={theme}
          options={{ system: "Same as the system", light: "Light", dark: "Dark" }}
          choose={(value) => setPreferences({ theme: value })}
        />
        <Choices
          legend="Rows"
          name="density"
          value={density}
          options={{ comfortable: "Comfortable", compact: "Compact" }}
          choose={(value) => setPreferences({ density: value })}
        />
        <fieldset>
          <legend>Keyboard</legend>
          <label class="check">
            <input
              type="checkbox"
              checked={hasLetterShortcuts}
              onChange={(event) =>
                setPreferences({ hasLetterShortcuts: event.currentTarget.checked })
              }
            />
            Shortcuts of a single letter
          </label>
        </fieldset>
        <fieldset>
          <legend>Shared screen</legend>
          <label class="check">
            <input
              type="checkbox"
              checked={hidesValues}
              onChange={(event) => setPreferences({ hidesValues: event.currentTarget.checked })}
            />
            Show the values of keys only after a click
          </label>
        </fieldset>
      </form>
    </>
  );
}

interface ChoicesProps<K extends string> {
  readonly legend: string;
  readonly name: keyof Preferences;
  readonly value: K;
  readonly options: Readonly<Record<K, string>>;
  readonly choose: (value: K) => void;
}

function Choices<K extends string>({ legend, name, value, options, choose }: ChoicesProps<K>) {
  return (
    <fieldset>
      <legend>{legend}</legend>
      {(Object.keys(options) as K[]).map((option) => (
        <label key={option} class="check">
          <input
            type="radio"
            name={name}
            checked={option === value}
            onChange={() => choose(option)}
          />
          {options[option]}
        </label>
      ))}
    </fieldset>
  );
}
