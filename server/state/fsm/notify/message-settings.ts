/**
 * The address and the time zone for messages that an operator has set on the web page. They are not in the
 * applied `notify` block, which would switch off the rules in the servers' files, and which `--prune` empties.
 */
import * as z from 'zod';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { defineTable } from '../table.ts';

/** A value that is not set is ''. */
const settings = z.object({ pageUrl: z.string().max(512), timezone: z.string().max(128) });
export type MessageSettings = Readonly<z.infer<typeof settings>>;

export interface MessageSettingsState {
  messageSettings: MessageSettings | null;
}

export const messageSettingsTable = defineTable({
  name: 'messageSettings',
  empty: (): MessageSettingsState => ({ messageSettings: null }),
  records: {
    messageSettings: {
      schema: settings,
      save: ({ messageSettings }) => (messageSettings === null ? [] : [messageSettings]),
      load(state, row) {
        state.messageSettings = row;
      },
    },
  },
  restore({ state }, saved) {
    state.messageSettings = saved.messageSettings ?? state.messageSettings;
  },
  commands: { 'notify.settings': { schema: settings, apply: applySettings } },
});

export function applySettings(
  change: Change<MessageSettingsState>,
  { pageUrl, timezone }: MessageSettings,
): ApplyResult {
  const before = change.state.messageSettings;
  change.state.messageSettings = { pageUrl, timezone };
  const set = (what: string, value: string, old = '') =>
    value === old ? '' : `${what} to ${value || 'the default'}`;
  const link = set('the link in messages', pageUrl, before?.pageUrl);
  const zone = set(link ? 'their time zone' : 'the time zone of messages', timezone, before?.timezone);
  const Output = `${change.author?.By || 'The operator'} set ${[link, zone].filter(Boolean).join(', and ')}`;
  if (link || zone) change.emit({ Kind: 'definitions.applied', Cause: 'operator', Output });
  return {};
}
