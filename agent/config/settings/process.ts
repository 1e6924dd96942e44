/** The log of the agent, and automatic reloads. */
import * as z from 'zod';
import { setting } from '../setting.ts';
import { text } from './value-types.ts';

const logLevels = ['trace', 'debug', 'info', 'warn', 'error'] as const;

export const processSettings = {
  logLevel: setting({
    key: 'log_level',
    description: 'Log level: trace, debug, info, warn or error.',
    schema: text((value) => {
      const level = value.toLowerCase();
      return level === 'err' || (logLevels as readonly string[]).includes(level)
        ? ''
        : `must be one of ${logLevels.join(', ')}, not "${value}"`;
    }),
    default: 'info',
    convert: (level) => level.toLowerCase().replace(/^err$/, 'error') as (typeof logLevels)[number],
    reload: 'live',
  }),
  logJson: setting({
    key: 'log_json',
    description: 'Log one JSON object per line instead of text.',
    schema: z.boolean(),
    default: false,
    reload: 'restart',
  }),
  autoReload: setting({
    key: 'auto_reload_config',
    description: 'Reload when a configuration file changes.',
    schema: z.boolean(),
    default: false,
    reload: 'live',
  }),
};
