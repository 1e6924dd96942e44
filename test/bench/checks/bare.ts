/**
 * The least that a Node.js program must do for the checks in a JSON file: a new connection for each request,
 * a child process for each script, and the newest output of each. It parses nothing, has no timeouts and is
 * in no cluster. An error ends it. If the second argument is `bare-execa`, it starts the scripts with execa,
 * as rollcall does.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';

interface Check {
  readonly interval: string;
  readonly http?: string;
  readonly args?: readonly [string, ...string[]];
  output?: string;
}

/** Like rollcall, it starts many checks each time it wakes up. */
const slotMs = 100;
const checks: Check[] = JSON.parse(readFileSync(process.argv[2]!, 'utf8'));
const caFile = process.env.SSL_CERT_FILE;
const secureContext = tls.createSecureContext(caFile === undefined ? {} : { ca: readFileSync(caFile) });

const execa = process.argv[3] === 'bare-execa' ? (await import('execa')).execa : null;

function runOf(check: Check): () => void {
  const keep = (chunk: Buffer) => {
    check.output = chunk.toString('utf8', 0, 4_096);
  };
  if (check.args !== undefined) {
    const [program, ...args] = check.args;
    return () => {
      const child =
        execa === null
          ? spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true, env: {} })
          : execa(program, args, {
              stdin: 'ignore',
              detached: true,
              extendEnv: false,
              env: {},
              cleanup: false,
              buffer: false,
            });
      for (const pipe of [child.stdout, child.stderr]) pipe.on('data', keep);
    };
  }
  const url = new URL(check.http!);
  const target = { host: url.hostname, port: Number(url.port) };
  const request = `GET ${url.pathname} HTTP/1.1\r\nHost: ${url.host}\r\nConnection: close\r\n\r\n`;
  const hasTls = url.protocol === 'https:';
  return () => {
    const socket = hasTls ? tls.connect({ ...target, secureContext }) : net.connect(target);
    socket.write(request);
    socket.on('data', (chunk: Buffer) => {
      keep(chunk);
      socket.destroy();
    });
  };
}

const runs = checks.map((check) => ({
  run: runOf(check),
  slots: (Number.parseInt(check.interval, 10) * 1_000) / slotMs,
}));
const startMs = performance.now();
let slot = 0;
setInterval(() => {
  // Slots that were missed on a busy machine are made up for, two at a time.
  for (const end = Math.min(slot + 2, (performance.now() - startMs) / slotMs); slot < end; slot++) {
    for (let at = 0; at < runs.length; at++) if ((at + slot) % runs[at]!.slots === 0) runs[at]!.run();
  }
}, slotMs);
