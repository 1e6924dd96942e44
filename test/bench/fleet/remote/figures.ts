/** The figures of a run, and the highest ratio to those of commit 0efe64a1 that each may have. */
export const figureKinds = {
  enrollMs: { text: 'CPU time for an enrollment', unit: 'ms', atMost: null },
  joinMs: { text: 'CPU time for a first join', unit: 'ms', atMost: 0.5 },
  idleMicros: { text: 'CPU time for each idle agent', unit: 'µs a second', atMost: 0.33 },
  memoryKiB: { text: 'memory of the largest server for each host', unit: 'KiB', atMost: 0.7 },
  burstMs: { text: 'CPU time for each of many changes at once', unit: 'ms', atMost: 0.4 },
  steadyMs: { text: 'CPU time for each of 50 changes a second, beyond the idle time', unit: 'ms', atMost: 1 },
  failoverS: { text: 'longest delay of an event when the leader is killed', unit: 's', atMost: 0.4 },
} as const;

export type Figures = { -readonly [Kind in keyof typeof figureKinds]?: number };

const rounded = (value: number) => Number(value.toPrecision(3));

/** `others` are those of the checkout to compare with. */
export function figureLine(kind: keyof Figures, value: number, others: Figures = {}): string {
  const { text, unit, atMost } = figureKinds[kind];
  const [own, other] = [`${text}: ${rounded(value)} ${unit}`, others[kind]];
  if (other === undefined) return own;
  return `${own}, against ${rounded(other)}: ratio ${(value / other).toFixed(2)} (at most ${atMost})`;
}
