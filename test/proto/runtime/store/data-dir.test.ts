import { describe, expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import { writeJsonAtomically } from '../../../../proto/runtime/store/atomic-file.ts';
import { DataFolder, type DataFolderPorts } from '../../../../proto/runtime/store/data-dir.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const path = '/var/lib/rollcall';
const clusterId = '11111111-1111-4111-8111-111111111111';

function newDisk(seed = 'layout'): SimDisk {
  return new SimDisk({ random: new SeededRandom(seed) });
}

let opened = 0;
function open(disk: SimDisk, more: Partial<DataFolderPorts> = {}): Promise<DataFolder> {
  return DataFolder.open(path, {
    disk,
    random: new SeededRandom(opened++),
    clock: new VirtualClock(),
    ...more,
  });
}

async function put(disk: SimDisk, name: string, text = ''): Promise<void> {
  await (await disk.open(`${path}/${name}`, { create: true })).write(0, Buffer.from(text));
}

test('the node id and the cluster id are kept in the directory', async () => {
  const disk = newDisk();
  const folder = await open(disk);
  expect(folder.meta).toMatchObject({ format: 8, clusterId: null, createdAt: '2026-01-01T00:00:00.000Z' });
  await folder.update({ clusterId });
  disk.crash('all');
  const again = await open(disk);
  expect(again.meta).toEqual({ ...folder.meta, clusterId });
  expect(again.part('raft')).toBe(`${path}/raft`);
  expect((await open(newDisk())).meta.nodeId).not.toBe(folder.meta.nodeId);
});

test('a copied directory gets a new node id, and loses what belongs to the old one', async () => {
  const disk = newDisk();
  const folder = await open(disk);
  const { nodeId: copyOf } = folder.meta;
  await folder.update({ clusterId });
  for (const part of ['raft', 'snapshots', 'events', 'local'] as const) {
    await writeJsonAtomically(disk, `${folder.part(part)}/file`, {});
  }
  await folder.takeNewId();
  expect(folder.meta).toMatchObject({ clusterId, copyOf });
  expect(folder.meta.nodeId).not.toBe(copyOf);
  disk.crash('all');
  expect((await open(disk)).meta).toEqual(folder.meta);
  expect(disk.paths().filter((name) => name.endsWith('/file'))).toEqual([
    `${path}/events/file`,
    `${path}/local/file`,
  ]);
});

test('after a crash at any step of takeNewId the directory has one id and no Raft log of the other', async () => {
  for (let step = 1; ; step++) {
    const disk = newDisk(`new id ${step}`);
    const folder = await open(disk);
    await writeJsonAtomically(disk, `${folder.part('raft')}/log`, {});
    const { nodeId: oldId } = folder.meta;
    let crashed = false;
    let operations = 0;
    disk.onOperation = () => {
      if (++operations !== step) return;
      crashed = true;
      disk.crash('some');
    };
    await Promise.race([folder.takeNewId(), new Promise((resolve) => setImmediate(resolve))]);
    disk.onOperation = null;
    const { meta } = await open(disk);
    const hasLog = disk.paths().includes(`${path}/raft/log`);
    expect(hasLog).toBe(meta.nodeId === oldId);
    if (!crashed) break;
  }
});

test('after a crash at any step of the first start the next start succeeds', async () => {
  for (let step = 1; ; step++) {
    const disk = newDisk(`step ${step}`);
    let crashed = false;
    disk.onOperation = ({ number }) => {
      if (number !== step) return;
      crashed = true;
      disk.crash('some');
    };
    await Promise.race([open(disk), new Promise((resolve) => setImmediate(resolve))]);
    disk.onOperation = null;
    const { meta } = await open(disk);
    disk.crash('all');
    expect((await open(disk)).meta.nodeId).toBe(meta.nodeId);
    if (!crashed) break;
  }
});

test('the configured node_id is used for a new directory, and must match that of an existing one', async () => {
  const disk = newDisk();
  const nodeId = 'ABCDEF00-1111-4111-8111-111111111111';
  expect((await open(disk, { nodeId })).meta.nodeId).toBe(nodeId.toLowerCase());
  await open(disk, { nodeId });
  await expect(open(disk, { nodeId: clusterId })).rejects.toMatchObject({
    code: 'DISK_FOREIGN',
    message: expect.stringMatching(/belongs to node abcdef00.* correct node_id/),
  });
});

test('unknown keys of a newer version are preserved', async () => {
  const disk = newDisk();
  const { meta } = await open(disk);
  await writeJsonAtomically(disk, `${path}/meta.json`, { ...meta, later: 'kept' });
  const folder = await open(disk);
  await folder.update({ clusterId });
  expect((await open(disk)).meta).toEqual({ ...meta, later: 'kept', clusterId });
});

describe('an unusable directory is reported with advice', () => {
  async function failure(disk: SimDisk, more: Partial<DataFolderPorts> = {}): Promise<ExpectedError> {
    const error = await open(disk, more).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(ExpectedError);
    expect((error as ExpectedError).message).toContain(path);
    return error as ExpectedError;
  }

  test('not writable', async () => {
    const disk = newDisk();
    disk.injectedErrors.push({ name: 'open', code: 'EACCES' });
    const error = await failure(disk);
    expect([error.code, error.message]).toEqual(['CANNOT_WRITE', expect.stringContaining('no permission')]);
  });

  test.each([
    [9, 'VERSION_TOO_OLD', 'newer version'],
    [5, 'DISK_FOREIGN', '`rollcall export > definitions.yaml` and `rollcall kv export'],
  ])('of the format %i', async (format, code, advice) => {
    const disk = newDisk();
    await put(disk, 'meta.json', JSON.stringify({ format }));
    const error = await failure(disk);
    expect([error.code, error.message]).toEqual([code, expect.stringContaining(advice)]);
  });

  test.each(['', '{', '[]', '{"format":8}', '{"format":8,"nodeId":"x","clusterId":null,"createdAt":""}'])(
    'with the meta.json %j',
    async (text) => {
      const disk = newDisk();
      await put(disk, 'meta.json', text);
      expect((await failure(disk)).code).toBe('DISK_DAMAGED');
    },
  );

  test('of an early development version', async () => {
    const disk = newDisk();
    await put(disk, 'meta.json', '{"format":1}');
    expect((await failure(disk)).message).toContain('early development version');
  });

  test('with data but no meta.json', async () => {
    const disk = newDisk();
    await put(disk, 'raft/0000000000000001.log');
    const error = await failure(disk);
    expect([error.code, error.message]).toEqual(['DISK_DAMAGED', expect.stringContaining('holds raft')]);
  });

  test('with other files', async () => {
    const disk = newDisk();
    await put(disk, 'photo.jpg');
    const error = await failure(disk);
    expect([error.code, error.message]).toEqual(['DISK_FOREIGN', expect.stringContaining('photo.jpg')]);
  });

  test('in use', async () => {
    const held = new ExpectedError('DISK_IN_USE', `${path} is in use by process 7`);
    const lock = { acquire: () => Promise.reject(held) };
    expect(await failure(newDisk(), { lock })).toBe(held);
  });
});

test('the lock is released at the end, and when opening fails', async () => {
  const disk = newDisk();
  let held = 0;
  const lock = {
    acquire: async () => {
      held++;
      return async () => {
        held--;
      };
    },
  };
  const folder = await open(disk, { lock });
  expect(held).toBe(1);
  await folder.release();
  expect(held).toBe(0);
  await put(disk, 'meta.json', '[');
  await expect(open(disk, { lock })).rejects.toThrow();
  expect(held).toBe(0);
});

test('a changed digit of the node id does not make the host another node', async () => {
  const disk = newDisk();
  const { nodeId } = (await open(disk)).meta;
  const file = `${path}/meta.json`;
  disk.overwrite(
    file,
    Buffer.from(disk.content(file)!).indexOf(nodeId),
    Buffer.from(nodeId[0] === '0' ? '1' : '0'),
  );
  await expect(open(disk)).rejects.toThrow('checksum');
});

test('hidden files of a home directory do not prevent the first start', async () => {
  const disk = newDisk();
  await put(disk, '.freeipmi');
  expect((await open(disk)).meta.clusterId).toBeNull();
});
