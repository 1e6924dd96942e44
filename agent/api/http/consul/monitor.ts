/** `/v1/agent/monitor`: the log of this agent as it is written, in the format of Consul. */

import type { ServerResponse } from 'node:http';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { escapeControlChars, replaceControlChars } from '../../../../proto/text/control-chars.ts';
import type { LogLevel } from '../../../config/agent-config.ts';
import type { LogRecord } from '../../../logger.ts';
import { authorize } from '../access/authorize.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, liveStream } from '../response.ts';
import { defineRoutes, noSchemas, type RouteContext } from '../route.ts';

export const monitorRoutes = defineRoutes(noSchemas, {
  'GET /v1/agent/monitor': {
    summary:
      'Streams the log messages of this agent as they are written. After 40 seconds without a message, the agent sends an empty line, or a space with `logjson`, so that proxies keep the connection open.',
    access: 'agent:read',
    query: { loglevel: 'trace, debug, info, warn or error.', logjson: 'One JSON object per line.' },
    answer: 'text/plain',
    handler: monitor,
  },
});

/** Interval at which an open log stream checks again that its ACL token is valid and has the permission. */
const recheckMs = 5_000;
/**
 * Time without a message after which the stream sends white space, so that proxies keep the connection open.
 */
const keepaliveMs = 40_000;

const levels = new Map<string, LogLevel>([
  ['trace', 'trace'],
  ['debug', 'debug'],
  ['info', 'info'],
  ['warn', 'warn'],
  ['err', 'error'],
  ['error', 'error'],
]);

/** Streams the agent's log. With `?logjson`, each line is a JSON object. */
function monitor(request: ApiRequest, { followLog, clock, facts }: RouteContext): ApiResponse {
  const name = request.get('loglevel') || 'info';
  const level = levels.get(name.toLowerCase());
  if (level === undefined) throw new ExpectedError('BAD_REQUEST', `Bad request: Unknown log level: ${name}`);
  const format = request.has('logjson') ? jsonLine : textLine;
  // A program that parses each line as JSON accepts a leading space, but may fail on an empty line.
  const keepalive = request.has('logjson') ? ' ' : '\n';
  return liveStream({ 'Content-Type': 'text/plain; charset=utf-8' }, async (response) => {
    response.flushHeaders();
    const writeLine = lineWriter(response, format);
    let writtenMs = clock.nowMs();
    const end = followLog(level, (record) => {
      writtenMs = clock.nowMs();
      writeLine(record);
    });
    try {
      while (!request.signal.aborted) {
        authorize('agent:read', request, { facts });
        if (clock.nowMs() - writtenMs >= keepaliveMs && !response.writableNeedDrain) {
          writtenMs = clock.nowMs();
          response.write(keepalive);
        }
        await sleep(clock, recheckMs, request.signal);
        if (!request.signal.aborted) await request.renewAccess();
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    } finally {
      end();
    }
    response.end();
  });
}

/**
 * Returns a function that writes log records to the response. It drops records while the client reads too
 * slowly, so that the agent does not have to buffer them.
 */
function lineWriter(response: ServerResponse, format: (record: LogRecord) => string) {
  let omitted = 0;
  return (record: LogRecord) => {
    if (response.writableNeedDrain) {
      omitted += 1;
      return;
    }
    if (omitted > 0) {
      const msg = `omitted ${omitted} messages, because the client reads too slowly`;
      response.write(format({ level: 'warn', time: record.time, msg }));
      omitted = 0;
    }
    response.write(format(record));
  };
}

/**
 * Formats a record like `2026-11-22T00:36:13.380Z [INFO]  agent: joined: member=web-2`. Control characters become
 * spaces.
 */
function textLine({ level, time, msg, node: _node, ...fields }: LogRecord): string {
  const values = Object.entries(fields).map(([key, value]) => ` ${key}=${JSON.stringify(value)}`);
  const details = values.length === 0 ? '' : `:${values.join('')}`;
  const text = `${time} ${`[${level.toUpperCase()}]`.padEnd(7)} agent: ${msg}${details}`;
  return `${replaceControlChars(text, () => ' ')}\n`;
}

function jsonLine({ level, time, msg, node: _node, ...fields }: LogRecord): string {
  const line = { '@level': level, '@message': msg, '@module': 'agent', '@timestamp': time, ...fields };
  return `${escapeControlChars(JSON.stringify(line))}\n`;
}
