/**
 * Prints the open alerts, and then the beginning and the end of every alert. It resumes after a lost
 * connection, at another agent, and after a restart. After a crash the last alerts may be printed again. Put
 * your own work into `handle`, which is called again if it throws.
 *
 *     node subscribe.ts STATE_FILE AGENT_URL…
 *
 * The file stands for your ticket system: it has the ids of the open alerts. CURSOR names the cursor, by
 * default `tickets`. With access control, set ROLLCALL_HTTP_TOKEN to a subscriber's token for that cursor.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type Alert, connect } from 'rollcall/client';

const [file = '', ...agents] = process.argv.slice(2);
if (agents.length === 0) {
  console.error('usage: subscribe.ts STATE_FILE AGENT_URL…');
  process.exit(2);
}

const { CURSOR: cursor = 'tickets', ROLLCALL_HTTP_TOKEN: token } = process.env;
const tickets = new Set<string>(existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : []);

function handle(alert: Alert): void {
  console.log(alert.Kind, alert.Evidence.ID, alert.Title);
  if (alert.Kind === 'alert.opened') tickets.add(alert.Evidence.ID);
  else if (alert.Kind === 'alert.resolved') tickets.delete(alert.Evidence.ID);
  writeFileSync(`${file}.new`, JSON.stringify([...tickets]));
  renameSync(`${file}.new`, file);
}

// After a stop, a running call ends before a standby takes over.
const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
await connect(agents, { token }).handleAlerts(handle, { cursor, open: () => tickets, signal: stop.signal });
