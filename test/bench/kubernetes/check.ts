/** Runs the check in a process of its own for `run.ts`, and prints the figures of each run as JSON. */
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { kubernetesCheck } from '../../../checks/types/kubernetes.ts';
import { measureBlocks } from '../support/block-meter.ts';
import { cpuMs, rssMiB, spread } from '../support/figures.ts';

const check = kubernetesCheck(realCheckHost('bench'));
const spec = {
  type: 'kubernetes',
  pattern: { include: '*', exclude: [] },
  kubeconfigFile: process.argv[2]!,
  graceMs: 600_000,
} as const;
const { signal } = new AbortController();
const context = { checkId: 'bench', timeoutMs: 120_000, outputBytesMax: 4_096, signal, memory: new Map() };
console.error(`  memory before the first run: ${Math.round(rssMiB(process.pid))} MiB`);
const runs = [];
const blocksMs = [];
for (let run = 0; run < 7; run++) {
  const [startMs, cpuBeforeMs, longestBlock] = [performance.now(), cpuMs(process.pid), measureBlocks()];
  const { output, items } = await check.run(spec, context);
  const wrong = items?.find(({ status, isInconclusive }) => status !== 'passing' || isInconclusive);
  if (!items?.length || wrong) throw new Error(wrong?.output ?? output);
  blocksMs.push(longestBlock().cpuMs);
  runs.push({
    wallMs: performance.now() - startMs,
    cpuMs: cpuMs(process.pid) - cpuBeforeMs,
    peakMiB: process.resourceUsage().maxRSS / 1_024,
  });
}
console.error(`  longest block of the event loop: ${spread(blocksMs, 'ms of CPU')}`);
console.log(JSON.stringify(runs));
