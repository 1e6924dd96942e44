/** A real agent that SIGSTOP pauses until the server has logged it as failed. */
import { expect, onTestFinished, test } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { TestFleet } from './agents.ts';

test('an agent that continues after SIGSTOP says that it was paused, and not that the network failed', async () => {
  const fleet = await TestFleet.create();
  onTestFinished(() => fleet.stop());
  const [server] = await fleet.startServers(1);
  const web = await fleet.start('web', ['--join', server!.gossip]);
  const eventOf = (kind: string) =>
    fleet.until(`the log has ${kind}`, async () =>
      (await server!.get<HealthEvent[]>('/v1/events?after=0&node=web'))?.find(({ Kind }) => Kind === kind),
    );
  await eventOf('node.joined');
  await fleet.until('web is connected', async () =>
    web.process.lines.some((line) => line.includes('connected to server')),
  );

  web.process.signal('SIGSTOP');
  const failed = await eventOf('node.failed').finally(() => web.process.signal('SIGCONT'));
  expect(failed).toMatchObject({
    Output: expect.stringContaining('got no answer from 127.0.0.1'),
    Evidence: { Reason: 'timeout' },
  });
  expect(await eventOf('node.recovered')).toMatchObject({
    Output: expect.stringMatching(/^Gone for .*: the agent was paused/),
    Evidence: { Absence: 'paused' },
  });
});
