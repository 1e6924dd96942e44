/** Agents and a leader for the state machine. Commands take no time. */
import type { OwnCheck, OwnService } from '../../../../../proto/schema/catalog.ts';
import type { AgentIdentity, JournalDraft } from '../../../../../proto/schema/journal.ts';
import type { Problem } from '../../../../../proto/schema/rpc/problems.ts';
import type { CheckStatus } from '../../../../../proto/schema/status.ts';
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import { dueCommand } from '../../../../../server/state/fsm/problems/deadlines.ts';
import { listProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { checkOf, FsmHarness, identityOf, serviceOf } from '../../../fsm-harness.ts';

type Untimed<Draft> = Draft extends unknown ? Omit<Draft, 'observedAtWallMs'> : never;

export class ProblemsHarness extends FsmHarness {
  settings: AgentIdentity['settings'];

  apply(body: CommandBody): void {
    this.wallMs -= 1_000;
    this.clusterMs -= 1_000;
    this.commit(body);
  }

  send(node: string, ...drafts: Array<Untimed<JournalDraft>>): void {
    const last = this.fsm.state.catalog.node(node)?.revision ?? 0;
    const records = drafts.map((draft, at) => ({
      ...draft,
      revision: last + at + 1,
      observedAtWallMs: this.wallMs - (draft.ageMs ?? 0),
    }));
    const identity = { ...identityOf(node), ...(this.settings && { settings: this.settings }) };
    this.apply({ kind: 'journal', identity, journalId: 'j', records });
  }

  addCheck(node: string, id: string, fields: Partial<OwnCheck> = {}): void {
    this.send(node, { kind: 'check.put', check: checkOf(id, fields) });
  }

  /** An instance of `shop` whose check has the same id. */
  register(node: string, id: string, status: CheckStatus, fields: Partial<OwnService> = {}): void {
    this.send(
      node,
      { kind: 'service.put', service: serviceOf(id, { name: 'shop', ...fields }) },
      { kind: 'check.put', check: checkOf(id, { name: 'http', serviceId: id, status }) },
    );
  }

  deregister(node: string, service: string): void {
    this.send(node, { kind: 'service.remove', service });
  }

  set(node: string, check: string, status: CheckStatus, fields: { sinceRestartMs?: number } = {}): void {
    this.send(node, { kind: 'check.status', check, status, output: '', cause: 'check', ...fields });
  }

  shutDown(node: string): void {
    this.apply({
      kind: 'node.left',
      node,
      life: this.fsm.state.catalog.node(node)?.life ?? 0,
      cause: 'leave',
    });
  }

  wait(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      this.wallMs += 1_000;
      this.clusterMs += 1_000;
      if (dueCommand(this.fsm.state, this) !== null) this.apply({ kind: 'problems.expire' });
    }
  }

  loadOwnSnapshot(): void {
    const builder = new StateBuilder();
    for (const piece of encodeState(viewState(this.fsm.state))) builder.addPiece(piece);
    this.fsm.replace(builder.finish());
  }

  list(kind?: Problem['kind']): Problem[] {
    return listProblems(this.fsm.state, this).filter((problem) => problem.kind === (kind ?? problem.kind));
  }

  open(kind?: Problem['kind']): Problem[] {
    return this.list(kind).filter(({ ended }) => ended === null);
  }

  /** Also ended ones: those that failed after their start period, and for the default delay. */
  lasting(kind?: Problem['kind']): Problem[] {
    return this.list(kind).filter(({ isStarting, failingMs }) => !isStarting && failingMs >= 3_000);
  }
}
