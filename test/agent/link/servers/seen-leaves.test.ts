import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SeenLeaves } from '../../../../agent/link/servers/seen-leaves.ts';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';

test.each(['web-1', 'a,b/c %', 'n'.repeat(128)])(
  'the leave of the node "%s" is known after a restart',
  async (node) => {
    const folder = await mkdtemp(join(tmpdir(), 'rollcall-leaves-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    const leave = {
      node,
      nodeId: '11111111-1111-4111-8111-111111111111',
      incarnation: 7,
      leftWallMs: 1_767_225_600_000,
    };
    new SeenLeaves(new RealDisk(), folder).add(leave);
    await expect.poll(() => readdir(folder)).toHaveLength(1);
    expect(await new SeenLeaves(new RealDisk(), folder).load()).toEqual([leave]);
  },
);
