import { expect, test } from 'vitest';
import { credentialsIn } from '../../../proto/secrets/secrets.ts';

test.each(['password', 'pwd', 'PWD', 'loginpwd', 'pw', 'psw', 'passcode'])(
  '%s= in an address is a secret',
  (name) => {
    expect(credentialsIn([['url', `http://camera.example.com/?user=a&${name}=MARKER`]])).toEqual(['MARKER']);
  },
);

test('the working directory of a shell is no secret', () => {
  expect(credentialsIn(Object.entries({ PWD: '/srv/app', OLDPWD: '/srv' }))).toEqual([]);
});
