/** Translates the steps of a history into what agents, gossip and operators give to the servers. */
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { checkOf, identityOf, serviceOf } from '../../server/fsm-harness.ts';
import type { Check, Configuration, NodeAction } from './history.ts';

const maintenance = checkOf(nodeMaintenance, { status: 'critical', type: 'maintenance' });

export class AgentCommands {
  readonly #node: string;
  #revision = 0;
  #isInMaintenance = false;

  constructor(node: string) {
    this.#node = node;
  }

  /** `life` is that of the node in the catalog, and `observedAtWallMs` in Unix milliseconds. */
  of(action: NodeAction, life: number, observedAtWallMs: number): CommandBody[] {
    const node = this.#node;
    const identity = identityOf(node);
    const origin = { identity, journalId: node } as const;
    const next = () => ({ revision: ++this.#revision, observedAtWallMs });
    const journal = (...records: JournalRecord[]): CommandBody => ({ kind: 'journal', ...origin, records });
    switch (action.kind) {
      case 'register':
        return [
          journal(
            ...servicesOf(action).map((service) => ({ kind: 'service.put' as const, ...next(), service })),
            { kind: 'check.put', ...next(), check: rowOf(action) },
          ),
        ];
      case 'status': {
        const { id: check, status } = action;
        return [journal({ kind: 'check.status', ...next(), check, status, output: status, cause: 'check' })];
      }
      case 'deregister':
        return [journal({ kind: 'service.remove', ...next(), service: action.id })];
      case 'maintenance':
        this.#isInMaintenance = action.isEnabled;
        if (action.isEnabled) return [journal({ kind: 'check.put', ...next(), check: maintenance })];
        return [journal({ kind: 'check.remove', ...next(), check: nodeMaintenance })];
      case 'boot':
      case 'start': {
        const services = action.checks.flatMap(servicesOf);
        const checks = [...action.checks.map(rowOf), ...(this.#isInMaintenance ? [maintenance] : [])];
        return [
          { kind: 'node.alive', identity, incarnation: life + 1 },
          journal(
            ...services.map((service) => ({ kind: 'service.put' as const, ...next(), service })),
            ...checks.map((check) => ({ kind: 'check.put' as const, ...next(), check })),
          ),
        ];
      }
      case 'crash':
        return [{ kind: 'node.failed', node, life, evidence: {} }];
      case 'shutdown':
        return [{ kind: 'node.left', node, life, cause: 'leave' }];
      case 'retire':
        return [{ kind: 'node.retire', node, isLeaving: false }];
      case 'reap':
        return [{ kind: 'node.reap', node, life }];
      case 'acknowledge':
        return [{ kind: 'notify.acknowledge', incident: '', node, check: action.id, by: 'ann' }];
    }
  }
}

function servicesOf({ id, service }: Check) {
  return service === '' ? [] : [serviceOf(id, { name: service })];
}

/** The checks of all instances of a service have the same name. */
function rowOf({ id, service, status }: Check) {
  return checkOf(id, { status, output: status, ...(service !== '' && { name: 'HTTP', serviceId: id }) });
}

export function silenceCommand(id: string, node: string, durationMs: number): CommandBody {
  const match = { node, service: '', check: '', tag: '', labels: {} };
  const silence = { id, by: 'ann', reason: 'upgrade', match, startWallMs: null, durationMs, recurring: null };
  return { kind: 'silence.put', silence };
}

export function settingsOf({ receivers, routes }: Configuration): NotifySettings {
  const nameOf = (to: string) => receivers.find(({ address }) => address === to)!.name;
  // The simulation starts at midnight UTC, which is 09:00 in Tokyo.
  const timeOf = (atS: number) => `09:${String(atS / 60).padStart(2, '0')}`;
  return {
    receivers: receivers.map(({ name, address }) => ({ type: 'webhook', name, url: `https://${address}` })),
    routes: [
      ...routes.map(({ to, match, delayS, repeatS, group, escalation, flapping = true, hours }) => ({
        receiver: nameOf(to),
        match: match as Record<string, string>,
        flapping,
        ...(delayS && { delay: `${delayS}s` }),
        ...(repeatS && { repeat: `${repeatS}s` }),
        ...(group && {
          group: group.by,
          group_wait: `${group.waitS}s`,
          group_interval: `${group.intervalS}s`,
        }),
        ...(escalation && { escalate_after: `${escalation.afterS}s`, escalate_to: nameOf(escalation.to) }),
        ...(hours && { hours: `${timeOf(hours.fromS)}-${timeOf(hours.untilS)}`, timezone: 'Asia/Tokyo' }),
      })),
      { receiver: 'nobody' },
    ],
  };
}
