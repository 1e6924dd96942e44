import { expect, test } from 'vitest';
import { continuedBy } from '../../../../server/notify/deliver/failed-list.ts';

const about = (kind, incident, ...nodes) => ({
  kind,
  incident,
  number: 1,
  alerts: nodes.map((node) => ({ node, service: '', check: 'up' })),
});

test('a backlog takes along the rejected notifications about its checks, and about the other checks in those', () => {
  const rejected = [
    about('resolved', 'wiki-1', 'wiki'),
    about('summary', 'summary-1', 'blog', 'wiki'),
    about('firing', 'docs-1', 'docs'),
    about('restored', 'restore-1', 'blog', 'docs'),
  ].map((notification) => ({ notification }));
  const found = continuedBy([about('resolved', 'blog-1', 'blog')], rejected);
  expect(found.map(({ notification }) => notification.incident).sort()).toEqual(['summary-1', 'wiki-1']);
});
