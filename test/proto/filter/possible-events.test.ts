import { expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { requirePossibleMatch } from '../../../proto/filter/possible-events.ts';

test.each([
  [{ statuses: ['critical', 'down'] }, /no event changes to "down"; possible are .*failed.*'problem\.\*'/],
  [{ statuses: ['missing'] }, /"missing"/],
  [{ kinds: ['problem.*'], statuses: ['failed'] }, /possible are warning, critical, passing\./],
  [{ kinds: ['node.missing'], statuses: ['critical'] }, /no event of the kind node.missing/],
  [{ kinds: ['node.*'], checks: ['disk'] }, /has a check/],
  [{ expression: 'Node == a and (To == critical or To == down)' }, /"down"/],
  [{ expression: 'Kind == "problem.*"' }, /Kind is never/],
])('%j is refused', (filter, message) => {
  expect(() => requirePossibleMatch({ ...everyEvent, ...filter })).toThrow(message);
});

test.each([
  { statuses: ['stale', 'left', 'maintenance'] },
  { kinds: ['node.*', 'check.changed'], statuses: ['failed', 'critical'], checks: ['disk'] },
  { expression: 'To == "" and To != down and not Kind == x' },
])('%j is accepted', (filter) => {
  expect(() => requirePossibleMatch({ ...everyEvent, ...filter })).not.toThrow();
});
