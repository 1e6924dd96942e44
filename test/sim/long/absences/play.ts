/** Plays absences of the servers on the real state machine and the leader's real decisions about problems. */
import { lateMs, observedAt } from '../../../../proto/schema/event-time.ts';
import { readAvailability } from '../../../../server/state/fsm/availability/read.ts';
import { identityOf, startMs } from '../../../server/fsm-harness.ts';
import { Scenario } from '../../../server/notify/scenario.ts';
import { type Absence, type Failure, type Observed, subjects } from './history.ts';

interface Turn extends Pick<Failure, 'subject' | 'instance'> {
  readonly atS: number;
  readonly status: 'passing' | 'critical';
}

/** A website is checked this often. */
const intervalMs = 5_000;

export function playAbsences(absences: readonly Absence[]): Observed {
  const run = new Scenario();
  const { fleet, fsm: harness } = run;
  const { state } = harness.fsm;
  const nowS = (): number => (harness.wallMs - startMs) / 1_000;
  const runUntil = (atS: number): void => run.seconds(atS - nowS());

  /** An agent sends all that it has kept in one batch. */
  const report = (turns: readonly Turn[]): void => {
    const agoMs = (atS: number): number => Math.round((nowS() - atS) * 1_000);
    const node = `host-${turns[0]?.instance}`;
    const records = turns
      .filter(({ subject }) => subject.kind === 'service')
      .map(({ subject, status, atS }, at) => ({
        ...({ kind: 'check.status', check: subject.name, status, output: '', cause: 'check' } as const),
        revision: state.catalog.node(node)!.revision + at + 1,
        observedAtWallMs: startMs + atS * 1_000,
        ageMs: agoMs(atS),
      }));
    if (records.length > 0)
      run.write({ kind: 'journal', identity: identityOf(node), journalId: node, records });
    // The leader gets only the present result for a website.
    for (const [{ name, kind }, own] of Map.groupBy(turns, ({ subject }) => subject)) {
      const { status, atS } = own.at(-1)!;
      if (kind === 'service' || state.catalog.check(name, 'port')!.status === status) continue;
      const isSeen = kind === 'website' || agoMs(atS) === 0;
      const change = isSeen && { change: { agoMs: agoMs(atS), formerAgoMs: agoMs(atS) + intervalMs } };
      const { revision } = state.applied.targets.get(name)!;
      const update = { target: name, revision, check: 'port', status, output: '', evidence: null, ...change };
      run.write({ kind: 'targets.results', updates: [update] });
    }
  };
  const playLive = (turns: readonly Turn[]): void => {
    for (const turn of turns) {
      runUntil(turn.atS);
      report([turn]);
    }
  };

  for (const { name, kind, instances, minPassing } of subjects) {
    if (kind !== 'service') fleet.addTarget(name, ['web']);
    for (let instance = 0; kind === 'service' && instance < instances; instance++) {
      fleet.addService(`host-${instance}`, name, minPassing === undefined ? {} : { minPassing });
      fleet.setCheck(`host-${instance}`, name, 'passing', { service: name });
    }
  }
  run.seconds(1_200);
  harness.log.length = 0;
  for (const [term, { fromS, toS, areAllStopped, failures, reporters }] of absences.entries()) {
    const turns = failures
      .flatMap((each): Turn[] => [
        { ...each, atS: each.fromS, status: 'critical' },
        { ...each, atS: each.toS, status: 'passing' },
      ])
      .sort((a, b) => a.atS - b.atS);
    // Nothing is due while all is well, so the clocks can jump.
    run.withoutLeader(fromS - 900 - nowS());
    playLive(turns.filter(({ atS }) => atS < fromS));
    runUntil(fromS);
    const leaderlessSinceWallMs = harness.wallMs;
    harness.wallMs += (toS - fromS) * 1_000;
    if (!areAllStopped) harness.clusterMs += (toS - fromS) * 1_000;
    run.write({ kind: 'leader.elected', node: 's1', nodeId: 'id-s1', term: term + 2, leaderlessSinceWallMs });
    run.restart();
    const kept = turns.filter(({ atS }) => fromS < atS && atS < toS);
    report(kept.filter(({ subject }) => subject.kind !== 'service'));
    // The leader acts on each report before the next one arrives.
    for (const reporter of reporters) {
      report(kept.filter(({ subject, instance }) => subject.kind === 'service' && instance === reporter));
      run.seconds(1);
    }
    playLive(turns.filter(({ atS }) => atS > toS));
    runUntil(toS + 1_500);
  }

  const secondOf = (wallMs: number): number => (wallMs - startMs) / 1_000;
  const now = { wallMs: harness.wallMs, clusterMs: harness.clusterMs, leaderlessSinceWallMs: null };
  return {
    timeline: harness.log
      .filter(({ Kind }) => Kind === 'problem.opened' || Kind === 'problem.resolved')
      .map((event) => ({
        name: event.ServiceName || event.Node,
        instance: event.Node === '' ? undefined : Number(/^host-(\d)/.exec(event.Node)?.[1] ?? 0),
        isEnd: event.Kind === 'problem.resolved',
        atS: secondOf(Date.parse(observedAt(event))),
        isMarkedLate: lateMs(event) > 0,
      })),
    uptime: new Map(
      subjects.map(({ name, kind }) => {
        const query = {
          kind: kind === 'service' ? kind : 'node',
          name,
          sinceWallMs: 0,
          dayStartsWallMs: [],
        } as const;
        const { spans } = readAvailability(state, query, now);
        return [name, spans.map(({ fromWallMs, status }) => ({ fromS: secondOf(fromWallMs), status }))];
      }),
    ),
  };
}
