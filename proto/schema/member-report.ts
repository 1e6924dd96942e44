export type MemberState = 'alive' | 'suspect' | 'failed' | 'leaving' | 'left';

/**
 * Whether a gossip member counts as reachable. A suspect member does, until its suspicion times out and it is
 * declared failed.
 */
export function isReachable({ state }: { readonly state: MemberState }): boolean {
  return state === 'alive' || state === 'suspect';
}

/**
 * The result of a direct ping. `left` means that the member answered that it is leaving or exiting. `refused`
 * means that its port is closed, or that a firewall rejected the connection. An enrolled agent that exits
 * because of an error answers `exiting` instead of `left`, because any member can forge the tag that
 * announces the error.
 */
export type PingResult = 'answered' | 'left' | 'exiting' | 'refused' | 'timeout';

export function hasAnswered(result: PingResult): boolean {
  return result !== 'refused' && result !== 'timeout';
}
