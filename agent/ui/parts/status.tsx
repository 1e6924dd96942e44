/** The symbol for each status, so that statuses can be told apart without seeing colours. */
const symbols: Readonly<Record<string, string>> = {
  failed: '✕',
  missing: '✕',
  critical: '✕',
  stale: '?',
  warning: '!',
  suspect: '!',
  degraded: '!',
  maintenance: '–',
  pending: '…',
  passing: '✓',
  alive: '✓',
  left: '–',
  expected: '~',
  shutdown: '↓',
};

const tones: Readonly<Record<string, string>> = {
  failed: 'bad',
  missing: 'bad',
  critical: 'bad',
  stale: 'bad',
  warning: 'warn',
  suspect: 'warn',
  degraded: 'warn',
  flapping: 'bad',
  passing: 'good',
  alive: 'good',
};

/** Returns the CSS class for a status's color: `bad`, `warn`, `good` or `quiet`. */
export function toneOf(status: string): string {
  return tones[status] ?? 'quiet';
}

export function symbolOf(status: string): string {
  return symbols[status] ?? '·';
}

const labels: Readonly<Record<string, string>> = { shutdown: 'shut down', expected: 'silenced or starting' };

export function labelOf(status: string): string {
  return labels[status] ?? status;
}

/** Counts the rows of a list by status. */
export function Legend({ statuses }: { statuses: ReadonlyArray<{ Status: string; Count: number }> }) {
  return (
    <ul class="legend">
      {statuses.map(({ Status: status, Count }) => (
        <li key={status}>
          <Status status={status} label={`${Count.toLocaleString('en')} ${labelOf(status)}`} />
        </li>
      ))}
    </ul>
  );
}

export function Status({
  status,
  label = labelOf(status),
  short = false,
}: {
  status: string;
  label?: string;
  short?: boolean;
}) {
  return (
    <span class={`status ${toneOf(status)}`}>
      <span class="symbol" aria-hidden="true">
        {symbolOf(status)}
      </span>
      <span class={short ? 'hidden-text' : ''}>{label || 'unknown'}</span>
    </span>
  );
}
