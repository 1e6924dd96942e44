import type { Cluster } from './cluster.ts';
import type { Expectations } from './expectations.ts';
import type { Faults } from './faults.ts';

export interface ScenarioContext {
  readonly cluster: Cluster;
  readonly faults: Faults;
  readonly expect: Expectations;
  /** Roles at the start. */
  readonly leader: string;
  readonly followers: readonly [string, string];
}

/** Begins with a healthy cluster. Afterwards all faults are repaired, and `rules.ts` is checked. */
export type Scenario = (context: ScenarioContext) => Promise<void>;
