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
  [{ kinds: ['problem.*'], statuses: [''] }, /changes to ""/],
  [{ services: [''] }, /Invalid service: it is empty/],
  [{ statuses: ['failed'], checks: ['disk'] }, /no event with the status failed has a check/],
  [{ labels: ['team=shop', 'team=blog'] }, /one label cannot have two values/],
  [{ expression: 'Kind matches "^problems"' }, /Kind never meets/],
  [{ expression: 'down in To' }, /To never meets/],
  [{ expression: 'From == up' }, /From is never "up"/],
  [{ expression: 'Cause == timeout' }, /Cause is never "timeout".*possible are probe/],
  [{ kinds: ['problem.*'], expression: 'From == passing' }, /possible are warning, critical$/],
  [{ kinds: ['node.*'], expression: 'ServiceName == shop' }, /ServiceName is never "shop"/],
  [{ expression: 'Suppressed == false' }, /Use Suppressed == ""/],
  [{ statuses: ['critical'], expression: 'To == warning' }, /To is never "warning"/],
  [{ expression: 'To == warning and To == critical' }, /Use "or"/],
  [{ expression: 'Kind == "node.missing" and To == critical' }, /all its conditions/],
])('%j is refused', (filter, message) => {
  expect(() => requirePossibleMatch({ ...everyEvent, ...filter })).toThrow(message);
});

test.each([
  { statuses: ['stale', 'left', 'maintenance'] },
  { kinds: ['node.*', 'check.changed'], statuses: ['failed', 'critical'], checks: ['disk'] },
  { expression: 'To == "" and To != down and not Kind == x' },
  { kinds: ['node.*'], checks: [''], expression: 'Cause == late and From == alive' },
  {
    kinds: ['problem.*'],
    labels: ['a=1', 'b=1', 'a=1'],
    expression: 'Suppressed == "" and Output contains x',
  },
  { expression: 'Kind matches "^problem" and (To == critical or From == critical) and Offset != 3' },
])('%j is accepted', (filter) => {
  expect(() => requirePossibleMatch({ ...everyEvent, ...filter })).not.toThrow();
});
