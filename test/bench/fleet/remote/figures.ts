/** The figures of a run. */
export const figureKinds = {
  enrollMs: { text: 'CPU time for an enrollment', unit: 'ms' },
  joinMs: { text: 'CPU time for a first join', unit: 'ms' },
  idleMicros: { text: 'CPU time for each idle agent', unit: 'µs a second' },
  memoryKiB: { text: 'memory of the largest server for each host', unit: 'KiB' },
  burstMs: { text: 'CPU time for each of many changes at once', unit: 'ms' },
  steadyMs: { text: 'CPU time for each of 50 changes a second, beyond the idle time', unit: 'ms' },
  failoverS: { text: 'longest delay of an event when the leader is killed', unit: 's' },
  burstS: { text: 'time until the subscriber has all failures of the burst', unit: 's' },
  rollingS: { text: 'longest delay of an event in a rolling restart', unit: 's' },
  rollingPromptS: { text: 'the same for the agents that have a process of their own', unit: 's' },
  largestShare: { text: 'agents of the fullest server', unit: 'times its share' },
} as const;

export type Figures = { -readonly [Kind in keyof typeof figureKinds]?: number };

const rounded = (value: number) => Number(value.toPrecision(3));

/** `others` are those of the checkout to compare with. */
export function figureLine(kind: keyof Figures, value: number, others: Figures = {}): string {
  const { text, unit } = figureKinds[kind];
  const [own, other] = [`${text}: ${rounded(value)} ${unit}`, others[kind]];
  if (other === undefined) return own;
  return `${own}, against ${rounded(other)}: ratio ${(value / other).toFixed(2)}`;
}
