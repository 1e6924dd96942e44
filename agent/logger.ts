/** The log, on standard error, because commands write their results to standard output. */

import { pino } from 'pino';
import type { Logger } from '../proto/logger.ts';
import { escapeControlChars, replaceControlChars } from '../proto/text/control-chars.ts';
import { hideOwnSecrets } from '../proto/text/redact.ts';
import type { AgentConfig, LogLevel } from './config/agent-config.ts';

/** One message, with its additional fields. */
export interface LogRecord {
  readonly level: string;
  /** RFC 3339. */
  readonly time: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export interface AgentLogger extends Logger {
  /** Takes effect at once. */
  setLevel(level: LogLevel): void;
  /** Calls back for each message of this level and above, whatever the level of the log is. Returns the function that ends it. */
  follow(level: LogLevel, listener: (record: LogRecord) => void): () => void;
}

/** The least important one first. */
const levels: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error'];

interface Output {
  level: LogLevel;
  readonly write: (json: string) => void;
}

export function makeLogger(
  settings: Pick<AgentConfig, 'logLevel' | 'logJson' | 'nodeName'>,
  write: (line: string) => void = (line) => void process.stderr.write(line),
): AgentLogger {
  const log: Output = {
    level: settings.logLevel,
    write: (json) => write(settings.logJson ? escapeControlChars(json) : textLine(json)),
  };
  const outputs = new Set([log]);
  const destination = {
    write: (line: string) => {
      const json = withoutOwnSecrets(line);
      const rank = levels.findIndex((level) => json.startsWith(`{"level":"${level}"`));
      for (const output of outputs) if (rank >= levels.indexOf(output.level)) output.write(json);
    },
  };
  const logger = pino(
    {
      level: settings.logLevel,
      base: { node: settings.nodeName },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
  /** pino creates only messages that an output needs. */
  const updateLevel = () => {
    logger.level = levels[Math.min(...[...outputs].map(({ level }) => levels.indexOf(level)))]!;
  };
  const line =
    (level: 'debug' | 'info' | 'warn' | 'error') =>
    (text: string, fields: Readonly<Record<string, unknown>> = {}) =>
      logger[level](fields, text);
  return {
    debug: line('debug'),
    info: line('info'),
    warn: line('warn'),
    error: line('error'),
    setLevel: (level) => {
      log.level = level;
      updateLevel();
    },
    follow: (level, listener) => {
      const output: Output = { level, write: (json) => listener(JSON.parse(json) as LogRecord) };
      outputs.add(output);
      updateLevel();
      return () => {
        outputs.delete(output);
        updateLevel();
      };
    },
  };
}

/** Changes each string by itself, so that the line stays valid JSON. */
function withoutOwnSecrets(json: string): string {
  if (hideOwnSecrets(json) === json) return json;
  const hide = (_key: string, value: unknown) => (typeof value === 'string' ? hideOwnSecrets(value) : value);
  return `${JSON.stringify(JSON.parse(json), hide)}\n`;
}

/** `2026-11-22T03:12:00.000Z warn cannot join … key=value`, with control characters replaced. */
function textLine(json: string): string {
  const { level, time, node: _node, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${JSON.stringify(value)}`);
  const text = `${time} ${level} ${msg}${rest.join('')}`;
  return `${replaceControlChars(text, () => ' ')}\n`;
}
