/**
 * Examples of the formats that code writes byte by byte, so that neither a schema nor a type describes them.
 */

import { generateKeyPairSync } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { unpackTar } from 'modern-tar';
import { filesIn } from '../../agent/config/enrollment-paths.ts';
import { Keyring } from '../../agent/gossip/core/keyring.ts';
import type { Member } from '../../agent/gossip/core/membership.ts';
import { writeSnapshot } from '../../agent/gossip/core/serf/snapshot.ts';
import { checkEventName, encodeCheckEvent } from '../../agent/gossip/events/check-event.ts';
import { answerHealth, healthQuery } from '../../agent/gossip/events/health-query.ts';
import { answerMembers, membersQuery } from '../../agent/gossip/events/member-reports.ts';
import { saveKeyring } from '../../agent/gossip/runtime/keyring-file.ts';
import { resumedEvent, stalledEvent, stallPayload } from '../../agent/gossip/runtime/main-thread-watchdog.ts';
import { localTags } from '../../agent/gossip/runtime/member-tags.ts';
import { makeInvitation } from '../../agent/link/enrollment/invitations.ts';
import { formatServerList } from '../../agent/link/enrollment/server-list.ts';
import { encode } from '../../proto/encoding/codec.ts';
import { formatJoinToken } from '../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../proto/errors.ts';
import { encodeRollcallMessage } from '../../proto/gossip/rollcall-messages.ts';
import { encodeError } from '../../proto/rpc/error-codec.ts';
import { StoredEvent } from '../../proto/rpc/event-page.ts';
import { encodeFrame, type FrameKind, frameKinds } from '../../proto/rpc/frames.ts';
import { protocolMin } from '../../proto/rpc/handshake/handshake.ts';
import { MemoryDisk } from '../../proto/runtime/disk/memory-disk.ts';
import { backupFormat, formatWithoutEvents } from '../../proto/runtime/store/backup-file.ts';
import { layoutFormat } from '../../proto/runtime/store/data-dir.ts';
import { partsWithChecksum } from '../../proto/runtime/store/json-checksum.ts';
import { recordHeaderBytes, writeRecord } from '../../proto/runtime/store/record.ts';
import { writeArchive } from '../../proto/runtime/store/snapshot-archive.ts';
import { snapshotBytes } from '../../proto/runtime/store/snapshot-file.ts';
import { programVersion } from '../../proto/version.ts';
import { LogRanges } from '../../server/events/log-ranges.ts';
import {
  entryRecord,
  hardStateRecord,
  resetRecord,
  truncateRecord,
} from '../../server/raft/storage/log-records.ts';
import { commandShapes } from '../../server/state/fsm/command-shapes.ts';
import { viewState } from '../../server/state/fsm/snapshot.ts';
import { emptyState } from '../../server/state/fsm/state.ts';

const bytes = Uint8Array.of(1, 2, 3);
const hex = (value: Uint8Array) => Buffer.from(value).toString('hex');
const text = (value: Uint8Array | null | undefined) =>
  JSON.stringify(JSON.parse(Buffer.from(value!).toString()));

export async function samples(): Promise<Record<string, string[]>> {
  const clocks = { eventLtime: 1, ltime: 2, queryLtime: 3 };
  const member = { tags: { id: 'id' }, state: 'alive', incarnation: 1, sinceWallMs: 0 } as unknown as Member;
  const change = {
    from: 'passing',
    to: 'critical',
    cause: 'check',
    output: 'o',
    observedAtWallMs: 1,
    omitted: 2,
  } as const;
  return {
    'format numbers': [
      `data directory = ${layoutFormat}`,
      `snapshot = ${(viewState(emptyState('log')).records[0]![1] as { format: number }).format}`,
      `backup = ${formatWithoutEvents}`,
      `backup with events = ${backupFormat}`,
      `oldest RPC protocol = ${protocolMin}`,
    ],
    MessagePack: [hex(encode({ text: 'é', numbers: [1, -1, 0.5, 2 ** 40], bytes, none: null, flag: true }))],
    'Raft entry shapes': commandShapes.map((keys, position) => `${position} = ${keys.join(' ')}`),
    'RPC frames': [
      ...Object.keys(frameKinds).map((kind) => `${kind} = ${hex(encodeFrame(kind as FrameKind, 7, bytes))}`),
      `body of a failure = ${hex(encodeError(new ExpectedError('BUSY', 'text', { data: 1 })))}`,
    ],
    'join token': [
      formatJoinToken({
        role: 'client',
        caFingerprint: 'ab'.repeat(32),
        secret: 'cd'.repeat(16),
        servers: ['a:1', 'b:2'],
      }),
    ],
    'invitation of a restored server': [invitation()],
    'gossip tags': tagLines(),
    'gossip bytes of rollcall': [
      { type: 'rollcall.portClosed', from: 'a', seqNo: 1 } as const,
      { type: 'rollcall.digest', digest: bytes, ...clocks } as const,
      { type: 'rollcall.buckets', buckets: bytes, same: true, ...clocks } as const,
      { type: 'rollcall.nodeStates', buckets: bytes, events: true, pushPull: bytes } as const,
      { type: 'rollcall.observedAddress', addr: bytes, from: 'a', port: 1 } as const,
    ].map((message) => `${message.type} = ${hex(encodeRollcallMessage(message))}`),
    [`gossip event ${checkEventName}`]: [
      text(encodeCheckEvent({ node: 'n', service: 's', serviceName: 'S', check: 'c', ...change })),
    ],
    [`gossip events ${stalledEvent} and ${resumedEvent}`]: [text(stallPayload('n', 1))],
    [`gossip query ${healthQuery}`]: [
      text(answerHealth('n', [{ status: 'passing' }])).replace(programVersion, 'VERSION'),
    ],
    [`gossip query ${membersQuery}`]: [
      text(answerMembers({ member: () => member }, 5, Buffer.from('["a"]'))),
    ],
    'file enrollment/*': Object.values(filesIn('enrollment')),
    'file enrollment/servers': [JSON.stringify(formatServerList(['a:1', 'b:2']))],
    'file events/*': await eventLogFiles(),
    'file local/*.state.json checksum': [text(Buffer.concat([...partsWithChecksum([1, 'a'])]))],
    'file of the gossip snapshot': [
      JSON.stringify(
        writeSnapshot({
          alive: new Map([['a', { host: '::1', port: 1 }]]),
          clocks: { member: 1, event: 2, query: 3 },
        }),
      ),
    ],
    'file of rollcall snapshot save': await snapshotArchive(),
    'file local/gossip.keyring': [await keyringFile()],
    'file raft/*.log records': Object.entries({
      entry: entryRecord({ index: 1, term: 2, kind: 'command', data: bytes }),
      hardState: hardStateRecord({ term: 1, vote: 'a', commit: 2 }),
      reset: resetRecord({ index: 1, term: 2 }),
      truncate: truncateRecord(1),
    }).map(([name, record]) => {
      const buffer = Buffer.alloc(recordHeaderBytes + record.body.length);
      writeRecord(buffer, 0, record, { position: 3, previous: 4, durable: 2, endsGroup: true });
      return `${name} = ${hex(buffer)}`;
    }),
    'file snapshots/*': [await snapshotFile()],
  };
}

function invitation(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const caKey = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  return makeInvitation('a:1', caKey).replace(/\S+$/, 'SIGNATURE');
}

function tagLines(): string[] {
  const server = { port: 8300, expect: 3 };
  const tags = localTags({ nodeId: 'id', datacenter: 'dc1', server, copyOf: 'other', httpPort: 8500 });
  // These two tags change with each release.
  const general = { build: tags.build!.replace(/(?<=rollcall-).*/, 'VERSION'), rc_level: 'LEVEL' };
  const shown: Record<string, string> = { ...tags, ...general };
  return Object.keys(tags).map((key) => `${key} = ${JSON.stringify(shown[key])}`);
}

async function keyringFile(): Promise<string> {
  const disk = new MemoryDisk();
  await saveKeyring(disk, '/local/keyring', new Keyring([new Uint8Array(32)], 2));
  return text(await disk.readFile('/local/keyring'));
}

async function eventLogFiles(): Promise<string[]> {
  const disk = new MemoryDisk();
  const log = await LogRanges.open(
    disk,
    '/events',
    { logId: 'log', next: 1 },
    { segmentBytes: 4096 },
    () => {},
  );
  await log.append([StoredEvent.from({ Offset: 1 } as never)]);
  await log.close();
  const names = (await disk.list('/events')).sort();
  // A segment file is filled up with zeros.
  return Promise.all(
    names.map(
      async (name) => `${name} = ${hex((await disk.readFile(`/events/${name}`))!).replace(/(00)+$/, '')}`,
    ),
  );
}

async function snapshotArchive(): Promise<string[]> {
  const membership = { voters: ['a'], outgoing: null, learners: ['b'], addresses: { a: 'a:1', b: 'b:2' } };
  const meta = { index: 3, term: 2, membership, membershipIndex: 1 };
  const archive = writeArchive({
    meta,
    size: 5,
    sha256: 'SUM',
    bytes: Readable.from([Buffer.from('STATE')]),
  });
  const files = await unpackTar(gunzipSync(await buffer(archive)));
  return files.map(({ header, data }) => `${header.name} = ${JSON.stringify(Buffer.from(data!).toString())}`);
}

async function snapshotFile(): Promise<string> {
  // The type `SnapshotHeader` describes the content of the header. This sample is about the bytes around it.
  const parts: Uint8Array[] = [];
  for await (const part of snapshotBytes({} as never, [bytes])) parts.push(part);
  return hex(Buffer.concat(parts));
}
