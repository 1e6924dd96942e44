/** The part of self-monitoring that runs on every server, with or without a leader. */
import { dirname } from 'node:path';
import { ExpectedError } from '../../../proto/errors.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import type { ProbeAnswer } from '../../../proto/schema/rpc/self-monitoring.ts';
import type { ServerFolder } from '../../host.ts';
import type { NotifyRules } from '../../notify/rules.ts';
import { storesUnwrittenZones } from '../../state/fsm/applied/zones.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { digestsOf } from './config-differences.ts';
import { DiskProbe } from './disk-probe.ts';
import { QuorumAlarm, type QuorumAlarmOptions } from './quorum-alarm.ts';
import { SentAlarms } from './sent-alarms.ts';

export interface ServerMonitorOptions extends QuorumAlarmOptions {
  readonly notify: NotifyRules;
  readonly disk: Disk;
  readonly folder: ServerFolder;
  usages(): ProbeAnswer['usages'];
}

export class ServerMonitor {
  readonly alarm: QuorumAlarm;
  readonly #options: ServerMonitorOptions;
  readonly #disk: DiskProbe;
  /** The end of the Raft log at the last probe. */
  #lastIndex = 0;

  constructor(options: ServerMonitorOptions) {
    this.#options = options;
    const folder = dirname(options.folder.part('raft'));
    this.#disk = new DiskProbe(options.disk, options.clock, folder, options.logger);
    this.alarm = new QuorumAlarm(options, new SentAlarms(options.disk, folder), this.#disk);
  }

  /**
   * Answers a probe of the leader. Rejects with NO_LEADER until this server runs Raft, because it does not
   * vote before that.
   */
  async probe({ padding, period }: ParamsOf<'server.probe'>): Promise<ProbeAnswer> {
    const { clock, consensus, notify, skipped, isWaiting } = this.#options;
    if (period !== '') this.alarm.noteProgress(period);
    if (isWaiting())
      throw new ExpectedError('NO_LEADER', 'this server is still waiting for the other servers');
    const { lastIndex } = consensus.raftNode.status();
    // An idle server still saves `last-leader.json` at least once a minute, which tests the disk well enough.
    const isIdle = period !== '' && lastIndex === this.#lastIndex && consensus.lastLeader.isSavedToDisk;
    this.#lastIndex = lastIndex;
    const { problem, space } = await this.#disk.run(isIdle);
    const ofRaft = consensus.isDamaged ? 'its Raft log is corrupt' : consensus.raftNode.halted?.message;
    return {
      padding,
      problem: ofRaft ?? (skipped.problem || problem),
      space,
      usages: this.#options.usages(),
      notify: digestsOf(notify.configInFiles(), ruleOf(consensus.fsm.state, storesUnwrittenZones)()),
      appliedNotify: notify.findings,
      nowMs: clock.nowMs(),
    };
  }
}
