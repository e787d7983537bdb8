/** Switches between views: tabs link to pages, and a segmented control changes one in place. */
export interface Tab {
  readonly label: string;
  readonly href: string;
  readonly isCurrent: boolean;
  readonly count?: number | string | undefined;
}

/** Scrolls a tab into view on a phone. `scrollIntoView` would also move the page. */
function reveal(tab: HTMLElement | null): void {
  const row = tab?.parentElement;
  if (!tab || !row) return;
  const overhangPx = tab.getBoundingClientRect().right - row.getBoundingClientRect().right;
  if (overhangPx > 0) row.scrollLeft += overhangPx + tab.offsetWidth;
}

export function Tabs({ label, tabs }: Readonly<{ label: string; tabs: readonly Tab[] }>) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a
          key={tab.label}
          ref={tab.isCurrent ? reveal : null}
          href={tab.href}
          aria-current={tab.isCurrent ? "page" : undefined}
        >
          {tab.label}
          {tab.count !== undefined && <small> {tab.count}</small>}
        </a>
      ))}
    </nav>
  );
}

export interface SegmentedProps<T> {
  readonly label: string;
  readonly value: T;
  readonly options: readonly (readonly [value: T, text: string])[];
  readonly onChange: (value: T) => void;
}

export function Segmented<T extends string | number | boolean>({
  label,
  value,
  options,
  onChange,
}: SegmentedProps<T>) {
  return (
    <div class="segmented" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button
          key={text}
          type="button"
          aria-pressed={option === value}
          onClick={() => onChange(option)}
        >
          {text}
        </button>
      ))}
    </div>
  );
}
