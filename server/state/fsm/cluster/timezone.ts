/** The time zone of the cluster's first leader. It holds wherever `notify.timezone` names none. */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { defineTable } from '../table.ts';

export interface TimezoneState {
  /** '' until a leader has stored it. */
  firstTimezone: string;
}

const body = z.object({ timezone: boundedName });

export const timezoneTable = defineTable({
  name: 'timezone',
  empty: (): TimezoneState => ({ firstTimezone: '' }),
  records: {
    firstTimezone: {
      schema: boundedName,
      save: ({ firstTimezone }) => (firstTimezone === '' ? [] : [firstTimezone]),
      load(state, timezone) {
        state.firstTimezone = timezone;
      },
    },
  },
  restore({ state }, saved) {
    state.firstTimezone = saved.firstTimezone || state.firstTimezone;
  },
  commands: { 'cluster.timezone': { schema: body, apply } },
});

function apply({ state }: Change<TimezoneState>, { timezone }: z.infer<typeof body>): ApplyResult {
  if (state.firstTimezone !== '') return unchanged;
  state.firstTimezone = timezone;
  return {};
}
