/** Starts the cluster of a test with fixed steps. */
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { RemoteCluster, type RemoteClusterOptions } from './cluster.ts';

export const [secondMs, minuteMs, hourMs, dayMs] = [1_000, 60_000, 3_600_000, 86_400_000];

/**
 * The test also fails if an agent ends or logs an internal error. A test that fails prints the end of the
 * timeline.
 */
export async function started(options: Partial<RemoteClusterOptions>) {
  const cluster = await RemoteCluster.create({ seed: 'remote agents', ...options });
  const { system, observer } = cluster;
  onTestFinished(() => expect(system.violations.list).toEqual([]));
  onTestFailed(() => console.log(system.timeline.slice(-50).join('\n')));
  await cluster.start();
  expect(await cluster.catalog()).toMatchObject(
    Object.fromEntries(cluster.remotes.map(({ name }) => [name, 'alive'])),
  );
  return { cluster, system, observer, run: (durationMs: number) => cluster.run(durationMs) };
}

export function between(min: number, max: number) {
  return expect.toSatisfy((value: number) => value >= min && value <= max, `between ${min} and ${max}`);
}
