/**
 * Loaded into a server with `--import`. One SIGUSR1 starts a CPU profile, and the next writes it to
 * `$BENCH_PROFILES/PID.cpuprofile`.
 */
import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';

let session: Session | null = null;
process.on('SIGUSR1', async () => {
  if (session === null) {
    session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.setSamplingInterval', { interval: 250 });
    await session.post('Profiler.start');
    return;
  }
  const { profile } = await session.post('Profiler.stop');
  writeFileSync(`${process.env.BENCH_PROFILES}/${process.pid}.cpuprofile`, JSON.stringify(profile));
  session.disconnect();
  session = null;
});
