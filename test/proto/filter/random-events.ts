/** Events and filters over a few names, so that they often match. */
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { eventView } from '../../../proto/filter/event-view.ts';
import { compileSubscription } from '../../../proto/filter/problem-ends.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { everything } from '../../../proto/schema/affected.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { SeededRandom } from '../../sim/machine/random.ts';

const nodes = ['web-1', 'web-2', 'db-1', 'db-2', ''];
const services = ['shop', 'shop-1', 'mail', 'till', ''];
const checks = ['http', 'disks', 'disks:/var', 'service:shop', ''];
const sites = ['berlin', 'paris', ''];
const tags = ['prod', 'Prod', 'test'];
const teams = ['shop', 'a=b', 'ops'];
const statuses = ['passing', 'warning', 'critical'];
const kinds = [
  ...['check.changed', 'check.added', 'check.removed', 'node.failed', 'service.registered'],
  ...['alert.opened', 'alert.changed', 'alert.resolved', 'problem.opened', 'problem.resolved'],
] as HealthEvent['Kind'][];

export function randomEvent(random: SeededRandom, Offset: number): HealthEvent {
  const names = () => ({
    Node: random.pick(nodes),
    Service: random.pick(services),
    ServiceName: random.pick(services),
    Check: random.pick(checks),
  });
  const scope = () => ({
    Site: random.pick(sites),
    Tags: [random.pick(tags)],
    Labels: { team: random.pick(teams) },
  });
  const Kind = random.pick(kinds);
  const isAboutProblem = /^(alert|problem)/.test(Kind);
  const scopes = random.pick([
    {},
    { Scope: {} },
    { Scope: scope() },
    { Scope: scope(), ScopeBefore: scope() },
  ]);
  const entry = () => ({
    ...everything,
    ...(random.chance(0.9) && { ...names(), ...scope() }),
    ...(random.chance(0.5) && { Added: Offset }),
  });
  const more = random.pick([{}, { Affects: [entry(), entry()] }, { Services: [random.pick(services)] }]);
  const Evidence = isAboutProblem ? { ID: 'id', ...scope(), ...more } : null;
  const [From, To] = [random.pick(statuses), random.pick(statuses)];
  const draft = draftEvent({ Kind, ...names(), From, To, Output: random.pick(['slow', 'ünreachable\n']) });
  return {
    Schema: 1,
    Offset,
    Time: '2026-11-22T03:12:00.000Z',
    ...draft,
    Evidence,
    ...(!isAboutProblem && scopes),
  } as HealthEvent;
}

export function randomFilter(random: SeededRandom): EventFilter {
  const some = (values: readonly string[]) =>
    random.chance(0.25) ? [random.pick(values), random.pick(values)] : [];
  const condition = () => {
    const [field, values] = random.pick([
      ['Node', nodes],
      ['Service', services],
      ['ServiceName', services],
      ['Check', checks],
      ['To', statuses],
      ['Output', ['slow']],
    ] as const);
    return `${random.pick(['', '', '', 'not '])}${field} ${random.pick(['==', '==', '!='])} "${random.pick(values)}"`;
  };
  return {
    ...everyEvent,
    kinds: some([...kinds, 'check.*', 'alert.*']),
    nodes: some(nodes),
    services: some(services),
    checks: some(checks),
    statuses: some(statuses),
    ...random.pick([
      {},
      {},
      {},
      { sites: [random.pick(sites)] },
      { tags: [random.pick(tags)] },
      { labels: [`team=${random.pick(teams)}`] },
    ]),
    expression: random.pick([
      '',
      '',
      condition(),
      `${condition()} ${random.pick(['and', 'or'])} ${condition()}`,
    ]),
  };
}

export function viewOf(filter: EventFilter) {
  return eventView(
    filter,
    compileSubscription(
      filter,
      () => ({ tags: ['prod'] }),
      () => ({ team: 'shop' }),
      () => 'berlin',
    ),
  );
}
