/** `labels` and `depends_on` of checks and services, for notifications. */

import * as z from 'zod';
import { aliveCheck } from '../../wording/plain-words.ts';
import { boundedCheckId, boundedName } from '../bounded.ts';
import type { Dependency } from '../check-labels.ts';
import type { Refuse } from './fields.ts';

const labelsMax = 32;
const labelValueLengthMax = 512;
const dependenciesMax = 64;

export const labelsKey = z
  .record(z.string(), z.string())
  .optional()
  .describe(
    'Labels by which notification routes and silences can select this check, such as { team: shop }.',
  );

const dependencyInput = z.strictObject({
  node: boundedName
    .optional()
    .describe('Name of the node that is needed, or on which the needed service or check runs.'),
  service: boundedName
    .optional()
    .describe(
      'Name of the service that is needed. Without `node`, the service counts as down only when all its instances are down.',
    ),
  check: boundedCheckId
    .optional()
    .describe('Id of the check that is needed. Without `node`, it is a check of this agent.'),
});

export const dependsOnKey = z
  .array(dependencyInput, { error: 'must be a list, such as [{ node: router-1 }]' })
  .optional()
  .describe(
    'The nodes, services or checks that this definition depends on. While one of them is down, rollcall notifies only that problem, and not the problems that follow from it.',
  );

/**
 * Validates the labels of a check and returns them, or undefined if there are none. Label names must be valid
 * in Prometheus and Alertmanager.
 */
export function labelsOf(
  raw: z.output<typeof labelsKey>,
  refuse: Refuse,
): Readonly<Record<string, string>> | undefined {
  const pairs = Object.entries(raw ?? {});
  if (pairs.length > labelsMax) refuse('labels', `must have at most ${labelsMax} labels`);
  for (const [name, value] of pairs.slice(0, labelsMax)) {
    if (!/^[A-Za-z_][A-Za-z0-9_]{0,127}$/.test(name)) {
      refuse(['labels', name], 'must be a name of letters, digits and _ that does not start with a digit');
    } else if (name === 'datacenter') {
      refuse(['labels', name], 'is set by rollcall: choose another name');
    } else if (value.length > labelValueLengthMax) {
      refuse(['labels', name], `must have at most ${labelValueLengthMax} characters`);
    }
  }
  return pairs.length === 0 ? undefined : raw;
}

export function dependenciesOf(raw: z.output<typeof dependsOnKey>, refuse: Refuse): readonly Dependency[] {
  const given = raw ?? [];
  if (given.length > dependenciesMax) refuse('depends_on', `must have at most ${dependenciesMax} items`);
  return given.slice(0, dependenciesMax).map(({ node = '', service = '', check = '' }, index) => {
    if (service !== '' && check !== '') {
      refuse(['depends_on', index], 'must name a service or a check, not both: write two items');
    } else if (node === '' && service === '' && check === '') {
      refuse(['depends_on', index], 'needs a node, a service or a check');
    } else if (node === '' && check === aliveCheck.id) {
      refuse(['depends_on', index], `needs a node for ${check}: a check already depends on its own host`);
    }
    // The catalog has no check with this id, which stands for the host itself.
    return { node, service, check: check === aliveCheck.id ? '' : check };
  });
}
