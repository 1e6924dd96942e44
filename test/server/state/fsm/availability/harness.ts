/** A cluster whose time passes in one step, and its recorded availability. */
import { fullAccess } from '../../../../../proto/acl/access.ts';
import { encode } from '../../../../../proto/encoding/codec.ts';
import type { ReportQuery, SubjectKind } from '../../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { type Now, readAvailability, readReport } from '../../../../../server/state/fsm/availability/read.ts';
import { recordsIn } from '../../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { checkOf } from '../../../fsm-harness.ts';
import { ProblemsHarness } from '../problems/harness.ts';

export class AvailabilityHarness extends ProblemsHarness {
  #term = 0;

  get now(): Now {
    return { wallMs: this.wallMs, clusterMs: this.clusterMs, leaderlessSinceWallMs: null };
  }

  pass(seconds: number): void {
    this.wallMs += seconds * 1_000;
    this.clusterMs += seconds * 1_000;
  }

  fail(node: string): void {
    this.apply({
      kind: 'node.failed',
      node,
      life: this.fsm.state.catalog.node(node)!.life,
      evidence: null,
    });
  }

  elect(leaderlessSinceWallMs: number): void {
    this.#term += 1;
    this.apply({
      kind: 'leader.elected',
      node: 's1',
      nodeId: 'id-s1',
      term: this.#term,
      leaderlessSinceWallMs,
    });
  }

  /** A node without an agent, with one check. */
  target(name: string, status: string, id = 'home', definition: object = {}): void {
    const node = { name, id: '', address: name, datacenter: 'dc1', taggedAddresses: null, meta: null };
    const check = checkOf(id, { status, definition });
    const checks = [{ ...check, node: name, serviceName: '', serviceTags: [] }];
    this.apply({
      kind: 'catalog.register',
      node: { ...node, skipUpdate: false },
      service: null,
      checks,
    });
  }

  save(): Uint8Array {
    return encode(viewState(this.fsm.state).records);
  }

  restore(snapshot: Uint8Array): void {
    const id = `restore-${this.fsm.state.index}`;
    this.apply({ kind: 'restore.begin', id });
    this.apply({
      kind: 'restore.piece',
      id,
      number: 1,
      records: encode(recordsIn(1, snapshot, commandLevels.supported)),
    });
    this.apply({ kind: 'restore.finish', id, pieces: 1 });
  }

  read(name = 'shop', kind: SubjectKind = 'service', now = this.now) {
    return readAvailability(this.fsm.state, { kind, name, sinceWallMs: 0, dayStartsWallMs: [] }, now);
  }

  /** Each status with its length in seconds, such as `passing 60`. */
  spans(name = 'shop', kind: SubjectKind = 'service', now = this.now): string[] {
    const { spans, untilWallMs } = this.read(name, kind, now);
    return spans.map(
      ({ status, fromWallMs }, at) =>
        `${status || 'unknown'} ${((spans[at + 1]?.fromWallMs ?? untilWallMs) - fromWallMs) / 1_000}`,
    );
  }

  report(query: Partial<ReportQuery> = {}, access = fullAccess) {
    const all = { kind: '', names: [], text: '', offset: 0, limit: null, withIncidents: false } as const;
    const whole = { ...all, sinceWallMs: 0, untilWallMs: null, dayStartsWallMs: [], ...query };
    return runAtOnce(readReport(() => [this.fsm.state, this.now], whole, access));
  }
}
