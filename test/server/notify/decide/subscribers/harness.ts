/**
 * A cluster without receivers. A new leader judges the problems after every command and every second, from
 * what is saved in Raft.
 */
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { warningUpdates } from '../../../../../server/leader/self-monitoring/warning-events.ts';
import { Decider } from '../../../../../server/notify/decide/decider.ts';
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import { ProblemsHarness } from '../../../state/fsm/problems/harness.ts';

export class JudgedCluster extends ProblemsHarness {
  override apply(body: CommandBody): void {
    super.apply(body);
    this.judge();
  }

  override wait(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      super.wait(1);
      this.judge();
    }
  }

  judge(): void {
    const { state } = this.fsm;
    const options = {
      config: notifyConfigOf({}),
      receivers: [],
      logId: 'log-1',
      state: () => state,
      random: () => 0.5,
    };
    const core = new Decider(options, this);
    while (core.passClusterMs() <= this.clusterMs)
      for (const batch of core.run(this) ?? []) super.apply({ kind: 'notify.store', ...batch });
    super.apply({
      kind: 'notify.store',
      rows: [],
      receipts: [],
      updates: warningUpdates(state, null, this.wallMs),
    });
  }
}
