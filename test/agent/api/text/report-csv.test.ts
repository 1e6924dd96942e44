import { expect, test } from 'vitest';
import { reportCsv } from '../../../../agent/api/text/report-csv.ts';
import type { Report } from '../../../../proto/schema/report.ts';

test.each([
  ['shop', 'shop'],
  ['a "b", c', '"a ""b"", c"'],
  ['a;=1+1', '"a;=1+1"'],
  ['@SUM(A1)', `"'@SUM(A1)"`],
  ['=1+1\nb', `"'=1+1\nb"`],
])('the title %j stays one cell of text in a spreadsheet', (Title, cell) => {
  const report = { Rows: [{ Kind: 'host', Name: 'web', Removed: false, Uptime: null, Title }] };
  expect(reportCsv(report as unknown as Report).split('title\n')[1]).toBe(
    `host,web,false${','.repeat(12)}${cell}\n`,
  );
});
