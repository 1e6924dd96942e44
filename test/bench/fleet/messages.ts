/** What the driver and the processes with the agents tell each other. */
import type { Member } from '../../../agent/gossip/core/membership.ts';
import type { PingResult } from '../../../proto/schema/member-report.ts';

/** A check of an agent has got this result. */
export interface CheckChange {
  readonly node: string;
  readonly check: string;
  readonly status: 'passing' | 'critical';
}

export type ToProcess =
  | { readonly kind: 'start-server' }
  /** `services`: the names for the services of the configuration. */
  | {
      readonly kind: 'start-client';
      readonly node: string;
      readonly address: string;
      readonly services: readonly string[];
    }
  | { readonly kind: 'members'; readonly members: readonly Member[] }
  /** The result of pings of these nodes from now on. */
  | { readonly kind: 'pings'; readonly nodes: readonly string[]; readonly result: PingResult }
  | { readonly kind: 'update-ttl'; readonly change: CheckChange }
  /** The share of the requests of HTTP checks that get status 503. */
  | { readonly kind: 'fail-http'; readonly share: number };

/** Of a server, in the last second. */
export interface Usage {
  readonly heapMiB: number;
  readonly blockMs: number;
  readonly blockCpuMs: number;
  readonly term: number;
  readonly isLeader: boolean;
}

export type FromProcess =
  | { readonly kind: 'ready' }
  | { readonly kind: 'member'; readonly member: Member }
  | { readonly kind: 'http-changed'; readonly change: CheckChange }
  | { readonly kind: 'usage'; readonly usage: Usage }
  | { readonly kind: 'log'; readonly line: string };
