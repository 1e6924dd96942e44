/** The scenarios of remote agents that take hours or thousands of hosts. The numbers are those in README.md. */
import { test } from 'vitest';
import { hourMs } from './scenario.ts';
import { closeLaptop, loseSiteLink, reconnectAtOnce, useBadLink } from './stories.ts';

const timeout = 1_800_000;

test('10: 2,000 agents reconnect at once through one reverse proxy', { timeout }, () =>
  reconnectAtOnce(2_000),
);

test('11, 12: the link of a site fails, and returns after 6 hours', { timeout }, () =>
  loseSiteLink(6 * hourMs),
);

test('18: a laptop is closed for a weekend', { timeout }, () => closeLaptop(62 * hourMs));

test('23: no host fails in an hour on a slow link with loss', { timeout }, () => useBadLink(hourMs));
