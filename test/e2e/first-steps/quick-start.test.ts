/**
 * Follows the quick start with real agents, as a new user would. npm-git.test.ts follows the README, and the
 * tests in ../documents/ the other pages.
 */
import { onTestFinished, test } from 'vitest';
import { Walkthrough } from '../../docs/walkthrough.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { freePorts, TestFleet } from '../agents.ts';

describeWithPeers('commands of the documents', ['python3'], () => {
  test('the quick start shows what it promises', async () => {
    const fleet = await TestFleet.create();
    const user = new Walkthrough(fleet.folder, await freePorts(), {
      8080: await freePort(),
      8311: await freePort(),
    });
    onTestFinished(() => {
      user.stop();
      return fleet.stop();
    });
    await user.follow('docs/tutorials/quick-start.md');
  });
});
