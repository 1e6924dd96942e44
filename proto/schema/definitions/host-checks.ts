/**
 * Check types that read facts about the host (such as disk, memory and load), and the types TTL and alias,
 * which test nothing themselves.
 */
import * as z from 'zod';
import { checkTypeSchema, networkTimeoutMs } from './check-type.ts';
import {
  duration,
  durationLimits,
  numberLimit,
  orderedLimits,
  percentLimits,
  thresholdKeys,
} from './fields.ts';
import { excludeKey, patternOf } from './pattern.ts';

const looked = { timetable: 'required', timeoutMs: networkTimeoutMs } as const;

export const disk = checkTypeSchema({
  type: 'disk',
  chosenBy: ['disk'],
  ...looked,
  keys: {
    disk: z
      .string()
      .optional()
      .describe(
        'Path whose file system is checked for free space. With a pattern such as `*`, the check covers every mount point that matches.',
      ),
    exclude: excludeKey,
    ...thresholdKeys('Used share of the file system', { warning: '80%', critical: '90%' }),
  },
  spec(raw, refuse) {
    const path = raw.disk ?? '';
    if (!/^[/*]/.test(path)) refuse('disk', 'must be an absolute path');
    const { warning, critical } = percentLimits(raw, { warning: 80, critical: 90 }, refuse);
    return {
      path,
      warningPercent: warning,
      criticalPercent: critical,
      ...patternOf(path, raw.exclude, refuse),
    };
  },
});

export const memory = checkTypeSchema({
  type: 'memory',
  chosenBy: ['memory'],
  ...looked,
  keys: {
    memory: z
      .boolean()
      .optional()
      .describe('With true, checks how much of the memory of the host is in use.'),
    ...thresholdKeys('Used share of the memory', { warning: '85%', critical: '95%' }),
  },
  spec(raw, refuse) {
    const { warning, critical } = percentLimits(raw, { warning: 85, critical: 95 }, refuse);
    return { warningPercent: warning, criticalPercent: critical };
  },
});

export const load = checkTypeSchema({
  type: 'load',
  chosenBy: ['load'],
  ...looked,
  keys: {
    load: z
      .union([z.literal([1, 5, 15]), z.boolean()], { error: 'must be true, 1, 5 or 15 (minutes)' })
      .optional()
      .describe('Checks the load average of the host over this number of minutes. `true` means 5 minutes.'),
    ...thresholdKeys('Load average per processor (or `never`)', { warning: '2', critical: '4' }),
  },
  spec(raw, refuse) {
    const limitOf = (key: 'warning' | 'critical', fallback: number) =>
      raw[key] === 'never' ? null : numberLimit(key, raw[key], fallback, refuse);
    const limits = { warning: limitOf('warning', 2), critical: limitOf('critical', 4) };
    const { warning, critical } = orderedLimits('higher', raw, limits, refuse);
    return {
      minutes: typeof raw.load === 'number' ? raw.load : (5 as const),
      warningPerCpu: warning,
      criticalPerCpu: critical,
    };
  },
});

export const bond = checkTypeSchema({
  type: 'bond',
  chosenBy: ['bond'],
  ...looked,
  keys: {
    bond: z
      .string()
      .optional()
      .describe('A pattern such as `*`. Checks that no network bond with a matching name has lost a link.'),
    exclude: excludeKey,
  },
  spec({ bond: include = '', exclude = [] }, refuse) {
    if (!include.includes('*')) refuse('bond', 'must be a pattern with *, such as "*"');
    return { pattern: { include, exclude: exclude.map(String) } };
  },
});

export const listeners = checkTypeSchema({
  type: 'listeners',
  chosenBy: ['listeners'],
  ...looked,
  keys: {
    listeners: z
      .string()
      .optional()
      .describe(
        'A pattern such as `*`. Warns when connections wait at a TCP port or Unix socket whose number or path matches.',
      ),
    exclude: excludeKey,
  },
  spec({ listeners: include = '', exclude = [] }, refuse) {
    if (!include.includes('*')) refuse('listeners', 'must be a pattern with *, such as "*"');
    return { pattern: { include, exclude: exclude.map(String) } };
  },
});

export const listening = checkTypeSchema({
  type: 'listening',
  chosenBy: ['listening'],
  ...looked,
  keys: {
    listening: z
      .int()
      .min(1)
      .max(65_535)
      .optional()
      .describe('A TCP port at which a program of this host must listen. The check opens no connection.'),
    listening_uid: z
      .int()
      .nonnegative()
      .optional()
      .describe(
        'Counts only the sockets of this user id and of system accounts; default: those of all users.',
      ),
  },
  spec: ({ listening: port = 0, listening_uid: uid }) => ({ port, ...(uid !== undefined && { uid }) }),
});

export const processes = checkTypeSchema({
  type: 'process',
  chosenBy: ['process'],
  ...looked,
  keys: {
    process: z.string().optional().describe('Name or full path of a program or script that has to run.'),
    process_min: z
      .int()
      .nonnegative()
      .optional()
      .describe('The check is critical if fewer processes than this are running; default: 1.'),
    process_max: z
      .int()
      .nonnegative()
      .optional()
      .describe('The check is critical if more processes than this are running; default: no limit.'),
  },
  spec(raw, refuse) {
    const min = raw.process_min ?? 1;
    if (raw.process_max !== undefined && raw.process_max < min) {
      refuse('process_max', `must not be less than process_min (${min})`);
    }
    return { program: raw.process ?? '', min, max: raw.process_max ?? null };
  },
});

export const fileAge = checkTypeSchema({
  type: 'file_age',
  chosenBy: ['file_age'],
  ...looked,
  keys: {
    file_age: z
      .string()
      .optional()
      .describe('Path of a file that must have been written recently. Set `warning`, `critical` or both.'),
    ...thresholdKeys('Age of the file (a duration such as "26h")'),
  },
  spec(raw, refuse) {
    if (!(raw.file_age ?? '').startsWith('/')) refuse('file_age', 'must be an absolute path');
    const { warning, critical } = durationLimits(raw, { warning: null, critical: null }, refuse);
    if (warning === null && critical === null) refuse('file_age', 'needs a limit: warning or critical');
    return { path: raw.file_age ?? '', warningMs: warning, criticalMs: critical };
  },
});

export const clock = checkTypeSchema({
  type: 'clock',
  chosenBy: ['clock'],
  ...looked,
  keys: {
    clock: z
      .boolean()
      .optional()
      .describe('With true, compares the clock of this host with the clock of the Raft leader.'),
    ...thresholdKeys('Difference between the two clocks', { warning: '500ms', critical: '5s' }),
  },
  spec(raw, refuse) {
    const { warning, critical } = durationLimits(raw, { warning: 500, critical: 5_000 }, refuse);
    return { warningMs: warning, criticalMs: critical };
  },
});

export const ttl = checkTypeSchema({
  type: 'ttl',
  chosenBy: ['ttl'],
  timetable: 'none',
  timeoutMs: networkTimeoutMs,
  keys: {
    ttl: duration
      .optional()
      .describe(
        'Your program must report the status through the HTTP API at least this often. Otherwise the check becomes critical.',
      ),
  },
  spec(raw) {
    return { ttlMs: raw.ttl ?? 0 };
  },
});

export const alias = checkTypeSchema({
  type: 'alias',
  chosenBy: ['alias_node', 'alias_service'],
  timetable: 'optional',
  timeoutMs: networkTimeoutMs,
  keys: {
    alias_node: z
      .string()
      .optional()
      .describe('Name of the node whose health this check copies; default: the node of this agent.'),
    alias_service: z
      .string()
      .optional()
      .describe(
        'Id of the service whose health this check copies. Without this key, the check copies the health of the node.',
      ),
  },
  spec(raw) {
    return { node: raw.alias_node ?? '', service: raw.alias_service ?? '' };
  },
});
