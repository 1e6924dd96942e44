import { expect, test } from 'vitest';
import { startSystem } from './system.ts';

test('a server that is cut off alone does not claim that the others have failed or lost their quorum', async () => {
  const { system, followers, wait, received } = await startSystem();
  const { name } = followers[0]!;
  const repair = system.split([followers[0]!]);
  await wait(100);
  repair();
  await wait(40);
  const [lost, back] = received().filter(({ kind }) => kind.startsWith('quorum'));
  expect(lost!.title).toBe(`Server ${name} cannot reach a working quorum: failures may not be notified`);
  expect(lost!.text).toContain('If those run and reach each other, they still notify failures.');
  expect(lost!.text).toContain(`${name} cannot reach ${followers[1]!.name}`);
  expect(back!.title).toBe(`Server ${name} reaches a working quorum again`);
  expect(back!.text).toBe('');
});
