/** Encrypted backups and the program `age`, in both directions. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startCluster } from '../e2e/backup-cluster.ts';
import { describeWithPeers } from '../peers.ts';

const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();

describeWithPeers('age', ['age', 'age-keygen'], () => {
  test('age decrypts a backup with the key of each recipient, and rollcall restores what age has encrypted', async () => {
    const { s1, file } = await startCluster();
    const keys = [`${s1.home}/first.key`, `${s1.home}/second.key`] as const;
    for (const key of keys) run('age-keygen', '-o', key);
    const options = keys.flatMap((key) => ['--encrypt-to', run('age-keygen', '-y', key)]);
    // More than one chunk of age, which has 64 KiB.
    run('dd', 'if=/dev/urandom', `of=${s1.home}/etc/random.bin`, 'bs=1024', 'count=200');
    expect(await s1.run('backup', file, ...options)).toMatch(/^0 .*The file is encrypted/s);
    const caKey = readFileSync(`${s1.home}/data/enrollment/ca-key.pem`, 'utf8').split('\n')[1]!;
    for (const key of keys) {
      run('age', '--decrypt', '--identity', key, '--output', `${key}.tgz`, file);
      expect(run('tar', '-xOf', `${key}.tgz`, 'backup.json')).toContain(caKey);
    }
    const [key] = keys;
    for (const format of [[], ['--armor']]) {
      run(
        'age',
        '--encrypt',
        ...format,
        '--recipient',
        run('age-keygen', '-y', key),
        '--output',
        `${file}.age`,
        `${key}.tgz`,
      );
      expect(await s1.runInProcess('restore', `${file}.age`, '--identity', key, '--yes')).toMatch(
        /^0 .*Restored 1 nodes/s,
      );
    }
  });
});
