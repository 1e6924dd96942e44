/**
 * The agent's logger. It writes to standard error, because commands write their results to standard output.
 */

import { pino } from 'pino';
import type { Logger } from '../proto/runtime/logger.ts';
import { hideOwnSecrets } from '../proto/secrets/redact.ts';
import { escapeControlChars, replaceControlChars } from '../proto/text/control-chars.ts';
import { plainMessage } from '../proto/wording/plain-words.ts';
import type { AgentConfig, LogLevel } from './config/agent-config.ts';

/** One message, with its additional fields. */
export interface LogRecord {
  readonly level: string;
  /** Time of the message, in RFC 3339 format. */
  readonly time: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export interface AgentLogger extends Logger {
  /** Changes the log level, with immediate effect. */
  setLevel(level: LogLevel): void;
  /**
   * Calls `listener` for each message at `level` or above, regardless of the configured log level. Returns a
   * function that removes the listener.
   */
  follow(level: LogLevel, listener: (record: LogRecord) => void): () => void;
}

/** The log levels, from least to most important. */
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
      const json = plainMessage(withoutOwnSecrets(line));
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
  /** Sets pino's level to the lowest level that any output needs, so that pino creates no unused messages. */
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

/**
 * Hides secrets that rollcall itself issues, such as join tokens, in a JSON log line. Each string value is
 * redacted separately, so that the line stays valid JSON.
 */
function withoutOwnSecrets(json: string): string {
  if (hideOwnSecrets(json) === json) return json;
  const hide = (_key: string, value: unknown) => (typeof value === 'string' ? hideOwnSecrets(value) : value);
  return `${JSON.stringify(JSON.parse(json), hide)}\n`;
}

/**
 * Formats a JSON log line as text, like `2026-11-22T03:12:00.000Z warn cannot join … key=value`. Control
 * characters become spaces.
 */
function textLine(json: string): string {
  const { level, time, node: _node, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${JSON.stringify(value)}`);
  const text = `${time} ${level} ${msg}${rest.join('')}`;
  return `${replaceControlChars(text, () => ' ')}\n`;
}
