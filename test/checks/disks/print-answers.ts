/**
 * Usage: print-answers.ts PATH UID. Checks PATH and the disks below /mnt as that user, and prints the host's
 * answers as JSON.
 */
import type { DiskHost } from '../../../checks/disks/run.ts';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { textOf } from '../../../checks/output-buffer.ts';
import { diskCheck } from '../../../checks/types/disk.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context, realSandbox } from '../real-host.ts';
import type { Answers } from './replay.ts';

const [named, uid] = process.argv.slice(2);
process.setgroups!([]);
process.setgid!(Number(uid));
process.setuid!(Number(uid));

const facts = hostFacts(hostProcesses());
const { sandbox } = realSandbox();
const { mounts, fstab } = await facts.mounts();
const table = {
  mounts: mounts.filter(
    ({ path, type }) => path === '/mnt' || (path.startsWith('/mnt/') && type !== 'tmpfs'),
  ),
  fstab,
};
const answers: Required<Answers> = { table, disks: {}, files: {}, folders: {}, programs: {} };

const host: DiskHost = {
  clock: hostClock(),
  facts: {
    bootId: facts.bootId,
    mounts: async () => table,
    async disk(path, signal) {
      const answer = facts.disk(path, signal);
      answers.disks[path] = await answer.catch((error) => ({ ...error, message: error.message }));
      return answer;
    },
    async kernelFile(path) {
      const text = await facts.kernelFile(path);
      if (text !== '') answers.files[path] = text;
      return text;
    },
    async kernelFolders(path) {
      const names = await facts.kernelFolders(path);
      if (names.length > 0) answers.folders[path] = names;
      return names;
    },
  },
  sandbox: {
    async run(request, runContext) {
      const run = await sandbox.run(request, runContext);
      // The pattern runs first, and asks about all datasets.
      answers.programs[request.args[0]!] ??= run.ok ? textOf(run.result.output) : run.reason;
      return run;
    },
  },
};
for (const disk of ['/mnt/*', named])
  await diskCheck(host).run(define({ disk, interval: '1m' }).spec as SpecOf<'disk'>, context());
process.stdout.write(`${JSON.stringify(answers)}\n`, () => process.exit());
