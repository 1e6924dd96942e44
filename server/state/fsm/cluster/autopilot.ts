/** The settings of autopilot that an operator has stored. */
import * as z from 'zod';
import { autopilotConfig } from '../../../../proto/schema/command.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

const storedConfig = z.object({ config: autopilotConfig, createIndex: count, modifyIndex: count });

export interface AutopilotState {
  /** The stored autopilot settings; null until an operator has set them. */
  autopilot: Readonly<z.infer<typeof storedConfig>> | null;
}

const autopilotConfigBody = z.object({ config: autopilotConfig, ifIndex: count.nullable() });

export const autopilotTable = defineTable({
  name: 'autopilot',
  empty: (): AutopilotState => ({ autopilot: null }),
  records: {
    autopilot: {
      schema: storedConfig,
      save: ({ autopilot }) => (autopilot === null ? [] : [autopilot]),
      load(state, row) {
        state.autopilot = row;
      },
    },
  },
  restore({ state, index }, { autopilot }) {
    if (autopilot !== null) state.autopilot = { ...autopilot, createIndex: index, modifyIndex: index };
  },
  commands: {
    'autopilot.configure': { schema: autopilotConfigBody, apply: applyAutopilotConfig },
  },
});

/**
 * Stores the autopilot settings. If `ifIndex` is given, this is a check-and-set: the settings must still have
 * that index, where 0 means that they were never set.
 */
function applyAutopilotConfig(
  change: Change<AutopilotState>,
  body: z.infer<typeof autopilotConfigBody>,
): ApplyResult {
  const { state, index } = change;
  if (body.ifIndex !== null && body.ifIndex !== (state.autopilot?.modifyIndex ?? 0)) {
    return reject('INDEX_CHANGED', 'the autopilot configuration was changed in the meantime');
  }
  const createIndex = state.autopilot?.createIndex ?? index;
  state.autopilot = { config: body.config, createIndex, modifyIndex: index };
  return {};
}
