import { expect, test } from 'vitest';
import { outputText } from '../../../proto/wording/check-output.ts';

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
