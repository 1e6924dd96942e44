/**
 * Copies every event exactly once into a subject of NATS JetStream. Give each cluster its own subject.
 *
 *     node forward-to-nats.ts NATS_URL SUBJECT AGENT_URL…
 *
 * Each message carries its position in the event log, so NATS stores an event and the progress in one write.
 * The stream must therefore keep the last message of the subject. The program exits after any error of NATS:
 * let a service manager start it again.
 *
 * With access control, set ROLLCALL_HTTP_TOKEN, and NATS_USER and NATS_PASSWORD.
 */
import { jetstreamManager } from '@nats-io/jetstream';
import { connect as connectToNats, headers } from '@nats-io/transport-node';
import { connect } from 'rollcall/client';

const [servers, subject, ...agents] = process.argv.slice(2);
if (subject === undefined || agents.length === 0) {
  console.error('usage: forward-to-nats.ts NATS_URL SUBJECT AGENT_URL…');
  process.exit(2);
}

const { NATS_USER: user, NATS_PASSWORD: pass, ROLLCALL_HTTP_TOKEN: token } = process.env;
// NATS may come back without its newest messages, so each connection must begin by reading the position.
const nats = await connectToNats({ servers, user, pass, reconnect: false });
void nats.closed().then((cause) => {
  throw new Error('the connection to NATS was lost', { cause });
});
const manager = await jetstreamManager(nats);
const stream = manager.jetstream();

const last = await manager.streams.getMessage(await manager.streams.find(subject), { last_by_subj: subject });
if (last !== null && !last.header.has('Rollcall-Offset'))
  throw new Error(`another program has written the last message of ${subject}`);
const after = Number(last?.header.get('Rollcall-Offset') ?? 0);
// Offset 0 belongs to the gap that announces a new event log. The id of the old log would repeat that gap.
const log = after === 0 ? undefined : last?.header.get('Rollcall-Log');
let lastSubjectSequence = last?.seq ?? 0;

const client = connect(agents, { token });
for await (const record of client.events({ after, log })) {
  const position = headers();
  position.set('Rollcall-Offset', String('Gap' in record ? record.Gap.To : record.Offset));
  position.set('Rollcall-Log', client.log);
  // NATS refuses the message if another copy of this program has written in the meantime.
  const options = { headers: position, expect: { lastSubjectSequence } };
  lastSubjectSequence = (await stream.publish(subject, JSON.stringify(record), options)).seq;
}
