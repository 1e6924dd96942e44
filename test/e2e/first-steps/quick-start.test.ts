/**
 * Follows the README and the quick start with real agents, as a new user would. The tests in ../documents/
 * follow the other pages.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { onTestFinished, test } from 'vitest';
import { Walkthrough } from '../../docs/walkthrough.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { freePorts, TestFleet, until } from '../agents.ts';

/** An empty folder and free ports, without an agent. */
async function prepare(replacements: Readonly<Record<string, string | number>>) {
  const fleet = await TestFleet.create();
  const user = new Walkthrough(fleet.folder, await freePorts(), replacements);
  onTestFinished(() => {
    user.stop();
    return fleet.stop();
  });
  return user;
}

/** Accepts messages as Slack does. Also stands in for the website of the README. */
async function startSlack() {
  const messages: string[] = [];
  const server = createServer((request, response) => {
    text(request).then(
      (body) => {
        messages.push(body);
        response.writeHead(200).end('ok');
      },
      () => response.destroy(),
    );
  });
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${port}`, messages };
}

describeWithPeers('commands of the documents', ['python3'], () => {
  test('the README leads to a ticket and a notification', async () => {
    const slack = await startSlack();
    const user = await prepare({ 'https://example.com': slack.url, 'https://hooks.slack.com': slack.url });
    await user.follow('README.md');
    await until('the failure is notified', () =>
      slack.messages.some((body) => body.includes('jobs are waiting')),
    );
  });

  test('the quick start shows what it promises', async () => {
    const user = await prepare({ 8080: await freePort(), 8311: await freePort() });
    await user.follow('docs/tutorials/quick-start.md');
  });
});
