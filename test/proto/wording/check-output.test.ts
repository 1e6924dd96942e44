import { expect, test } from 'vitest';
import { withheldText } from '../../../checks/types/withheld-credentials.ts';
import { outputText, shortCause } from '../../../proto/wording/check-output.ts';

test.each([
  ['From 10.0.0.1 icmp_seq=1 Destination Host Unreachable\n', ': Destination Host Unreachable'],
  ['92 bytes from 10.0.0.1: Destination Host Unreachable\n', ': Destination Host Unreachable'],
  ['Request timeout for icmp_seq 0\n', ''],
])('a failed ping has one line of details: %j', (line, error) => {
  const output = `ICMP nas: no response\nPING nas (10.0.0.9) 56(84) bytes of data.\n${line.repeat(6)}`;
  expect(outputText(output)).toBe(`no response from 10.0.0.9\nICMP nas${error}`);
});

test.each([
  ['nas', 'PING nas(2001:db8::9) 56 data bytes', 'no response from 2001:db8::9'],
  ['nas', 'PING nas (2001:db8::9): 56 data bytes', 'no response from 2001:db8::9'],
  ['10.0.0.9', 'PING 10.0.0.9 (10.0.0.9) 56(84) bytes of data.', 'no response'],
  ['nas', '', 'no response'],
])('a failed ping of %s names the address that it has tried: %s', (host, line, cause) => {
  expect(outputText(`ICMP ${host}: no response\n${line}`)).toBe(`${cause}\nICMP ${host}`);
});

test('the colour codes of a script are left out', () => {
  expect(outputText('\u001b[1;31mCRITICAL\u001b[0m: disk [31m] is full')).toBe(
    'CRITICAL: disk [31m] is full',
  );
});

test.each([
  ['', '500 Internal Server Error'],
  ['status is 401, expected 200\n', '401 Unauthorized'],
  ['', '401 Unauthorized'],
  ['status is 200, expected 204\n', '200 OK'],
])('withheld credentials are named after %j with the status %s', (failure, status) => {
  const note = withheldText({ withheld: ['the header X-Api-Key'] });
  const output = `${failure}${note}\nHTTP GET http://a/: ${status} (redirected to http://b/) Output: `;
  expect(outputText(output)).toContain(note);
  expect(shortCause(output, false)).not.toContain('check the new URL');
});
