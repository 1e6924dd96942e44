/**
 * Measures, in this process, the leader's first comparison of a large service with many routes. One failure
 * can cause it.
 */
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { notifySchema } from '../../../proto/schema/notify/settings.ts';
import { registeredSubjects } from '../../../server/notify/decide/routing/instance-subjects.ts';
import { serviceRecipientsOf } from '../../../server/notify/decide/routing/routing.ts';
import { serviceSubject } from '../../../server/state/fsm/problems/subject.ts';
import { ProblemsHarness } from '../../server/state/fsm/problems/harness.ts';
import { measureBlocks } from '../support/block-meter.ts';
import { listOf, misses } from './meter.ts';

export function measureRoutes(): void {
  const harness = new ProblemsHarness();
  for (let at = 0; at < 5_000; at++)
    harness.register(`web-${at}`, 'a', 'passing', { tags: [`team-${at % 20}`, `id-${at}`] });
  const { routes } = notifyConfigOf(
    notifySchema.parse({
      receivers: [{ name: 'ops', type: 'webhook', url: 'https://example.com/' }],
      routes: listOf(200, (at) => ({
        receiver: 'ops',
        match: { tag: at % 4 ? `team-${at}` : `team-${at}*` },
      })),
    }),
  );
  const { state } = harness.fsm;
  const service = serviceSubject(state, state.catalog.service('web-0', 'a')!);
  const stop = measureBlocks();
  serviceRecipientsOf(routes, service, registeredSubjects(state, service));
  const { cpuMs } = stop();
  const name = '5,000 instances and 200 routes';
  if (cpuMs > 100) misses.push(name);
  console.log(`\nRoutes: CPU time in ms (target 100)\n${cpuMs.toFixed(1).padStart(8)}  ${name}`);
}
