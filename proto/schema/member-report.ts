export type MemberState = 'alive' | 'suspect' | 'failed' | 'leaving' | 'left';

/** A suspect member counts as reachable until its suspicion timeout has passed. */
export function isReachable({ state }: { readonly state: MemberState }): boolean {
  return state === 'alive' || state === 'suspect';
}

/** Of a direct ping. `left`: the member answered that it leaves or exits. `refused`: its port is closed, or a firewall rejects the connection. */
export type PingResult = 'answered' | 'left' | 'refused' | 'timeout';
