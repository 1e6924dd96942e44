/**
 * The scenarios of remote agents that take hours or thousands of hosts. The numbers are those in README.md.
 */
import { test } from 'vitest';
import { isLongRun } from '../../long-run.ts';
import { hourMs } from './scenario.ts';
import { closeLaptop, loseSiteLink, reconnectAtOnce, useBadLink } from './stories.ts';

const timeout = 1_800_000;
const { agents, downHours, closedHours } = isLongRun
  ? { agents: 2_000, downHours: 6, closedHours: 62 }
  : { agents: 300, downHours: 1, closedHours: 3 };

test(`10: ${agents} agents reconnect at once through one reverse proxy`, { timeout }, () =>
  reconnectAtOnce(agents),
);

test(`11, 12: the link of a site fails, and returns after ${downHours} h`, { timeout }, () =>
  loseSiteLink(downHours * hourMs),
);

test(`18: a laptop is closed for ${closedHours} h`, { timeout }, () => closeLaptop(closedHours * hourMs));

test('23: no host fails in an hour on a slow link with loss', { timeout }, () => useBadLink(hourMs));
