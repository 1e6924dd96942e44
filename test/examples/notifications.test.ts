import { expect, test } from 'vitest';
import { Problems } from '../../agent/config/problems.ts';
import { parseConfigText } from '../../agent/config/sources/parse.ts';
import { toPlain } from '../../agent/config/sources/source-tree.ts';
import { validateSettings } from '../../agent/config/validate.ts';
import { notificationPlaceholders } from '../../proto/schema/notify/placeholders.ts';
import { receiverTypes } from '../../proto/schema/notify/receivers.ts';
import { toJson } from '../../server/notify/deliver/receivers/common/notification-json.ts';
import { read } from '../docs/documents.ts';
import { firing } from '../server/notify/deliver/receivers/notifications.ts';

const text = read('docs/reference/receivers.md') + read('docs/reference/notifications.md');
const blocks = (language: string) =>
  [...text.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))].map(([, block]) => block!);

test('all examples in the reference of notifications are valid, and each type of receiver has one', () => {
  const types = blocks('yaml').flatMap((block) => {
    const problems = new Problems();
    const tree = parseConfigText('example.yaml', block, problems)!;
    validateSettings(tree, problems);
    expect(problems.sorted([]), block).toEqual([]);
    const { notify } = toPlain(tree) as { notify?: { receivers?: ReadonlyArray<{ type: string }> } };
    return notify?.receivers?.map(({ type }) => type) ?? [];
  });
  expect(new Set(types)).toEqual(new Set(receiverTypes));
});

test('the reference of notifications explains every placeholder and key of the JSON', () => {
  expect(notificationPlaceholders.filter((name) => !text.includes(`\`\${${name}}\``))).toEqual([]);
  const shown = JSON.parse(blocks('json')[0]!);
  const sent = toJson(firing);
  expect(Object.keys(shown)).toEqual(Object.keys(sent));
  expect(Object.keys(shown.Alerts[0])).toEqual(Object.keys(sent.Alerts[0]!));
});
