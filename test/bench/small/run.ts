/**
 * What a small installation costs, in the previous release and in this checkout. Both run at the same time, each
 * in its own network namespace, with the Node.js, the launcher and the default checks of the packages.
 *
 * It needs root, and the Debian packages iputils-ping, iproute2, strace, nginx and dnsmasq-base.
 *
 *     sudo npm run bench:small -- [options]
 *
 *     --parts A,B      default: all, one after another
 *                      `pings`   a server pings 500 devices (3 minutes)
 *                      `outage`  500 of 700 devices stop answering (4 minutes)
 *                      `disk`    a server checks 30 websites
 *                      `idle`    a client agent and a remote agent run the default checks
 *                      `single`  memory and CPU time of a server with two hosts and 30 websites
 *                      `timers`  how often a server without work wakes up (2 minutes)
 *     --minutes 60     for `disk` and `idle`, whose rates leave out the first five minutes, and for `single`
 *     --programs A,B   `previous`, `rollcall`, or the path of a built checkout; default: the first two
 */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { endWithThisProcess } from '../../launcher/program.ts';
import { machineLine } from '../support/figures.ts';
import { extractPreviousRelease, install } from '../support/packages.ts';
import { idle } from './idle.ts';
import type { Figures } from './meters.ts';
import { disk, outage, pings } from './server.ts';
import { single, timers } from './single.ts';

const parts = { pings, outage, disk, idle, single, timers };
const { values, positionals } = parseArgs({
  options: {
    parts: { type: 'string', default: Object.keys(parts).join() },
    minutes: { type: 'string', default: '60' },
    programs: { type: 'string', default: 'previous,rollcall' },
  },
  allowPositionals: true,
});

// With positional arguments, this is the process that runs one part of one program in its namespaces.
if (positionals.length > 0) {
  const [part, program, previous] = positionals as [keyof typeof parts, string, string];
  // Leave out the variables of this machine that name proxies and CA bundles.
  process.env = { PATH: process.env.PATH, OPENSSL_CONF: '/dev/null' };
  console.log(JSON.stringify(await parts[part](install(program, previous), Number(values.minutes))));
  process.exit(0);
}

const previous = extractPreviousRelease();
const programs = values.programs.split(',');
for (const part of values.parts.split(',')) {
  const results = await Promise.all(
    programs.map(async (program) => {
      const args = [...process.argv.slice(0, 2), '--minutes', values.minutes, part, program, previous];
      const child = spawn('unshare', ['--net', '--mount', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
      endWithThisProcess(child, 'SIGTERM');
      return JSON.parse(await text(child.stdout)) as Figures;
    }),
  );
  console.log(`${part}; ${machineLine()}`);
  for (const [title, base] of Object.entries(results[0]!)) {
    const texts = results.map(({ [title]: figure = Number.NaN }, at) => {
      const ratio = at === 0 ? '' : ` (${(figure / base).toFixed(3)}×)`;
      return `${programs[at]} ${figure.toFixed(1)}${ratio}`;
    });
    console.log(`  ${title}: ${texts.join(', ')}`);
  }
}
