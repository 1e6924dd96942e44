/** The phases of an HTTP request, in their order. Their names are also those of the measured values. */
export const httpPhases = ['lookup', 'connect', 'tls', 'first_byte', 'transfer'] as const;
export type HttpPhase = (typeof httpPhases)[number];

/** The milliseconds of each phase, summed over all redirects. A phase that never began has no time. */
export type PhaseTimes = { readonly [Phase in HttpPhase]?: number | undefined };
