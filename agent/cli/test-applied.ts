/** `rollcall apply --test`: lets the hosts try the new and changed checks, and prints their answers. */
import { definitionKindNames } from '../../proto/schema/constants.ts';
import type { ApiApplyResult, ApiChangesTest } from '../api/http/applied/apply-schemas.ts';
import { type Api, parseJson } from './http-api.ts';
import { paintStatus } from './output/colors.ts';
import { type Io, plainLines, stripControlChars } from './terminal.ts';

type Test = ApiChangesTest['Tests'][number];

/** Passing hosts are only counted if there are more than this. */
const passingNamesMax = 3;
const noTimeout = 0;
const statusWords: Readonly<Record<string, string>> = { untested: 'not tested', refused: 'cannot check' };

/** `body` is that of `PUT /v1/apply`. The server limits the time. */
export async function requestTests(
  api: Api,
  query: Parameters<Api['put']>[1],
  body: string,
): Promise<readonly Test[]> {
  const answer = await api.put('/v1/apply/test', query, body, noTimeout);
  return parseJson<ApiChangesTest>(answer, api.base).Tests;
}

/** A check that no host would run has not passed. */
export function hasPassed({ Answers }: Test): boolean {
  return Answers.length > 0 && Answers.every(({ Status }) => Status === 'passing');
}

/** `dryRun` is the answer to a dry run of the same definitions. */
export function testLines(tests: readonly Test[], dryRun: ApiApplyResult, { display }: Io): string[] {
  const tested = new Set(tests.map(({ Kind, Name }) => `${Kind} ${Name}`));
  const skipped = dryRun.Changes.filter(({ Kind, Name }) => !tested.has(`${Kind} ${Name}`));
  const passed = tests.filter(hasPassed).length;
  const outcome =
    tests.length === 0
      ? 'No new or changed check to run'
      : `${passed} of ${tests.length} new or changed ${tests.length === 1 ? 'check' : 'checks'} passed`;
  return [
    ...tests.flatMap((test) => linesOf(test, display.colors)),
    ...skipped.map(({ Kind, Name, Action }) =>
      stripControlChars(
        `${definitionKindNames[Kind]} ${Name}: ${Action === 'remove' ? 'would be removed' : 'nothing to run'}`,
      ),
    ),
    `${outcome} (${dryRun.Unchanged} unchanged). Nothing was stored.`,
  ];
}

function linesOf({ Kind, Name, CheckID, Answers }: Test, colors: boolean): string[] {
  const title = stripControlChars(
    `${definitionKindNames[Kind]} ${Name}${Kind === 'targets' ? `/${CheckID}` : ''}`,
  );
  if (Answers.length === 0) return [title, '  not tested: no host would run it now'];
  const lines = Answers.flatMap(({ Status, Output, InMaintenance, Count, Names }) => {
    const more = Count > Names.length ? ` and ${Count - Names.length} more` : '';
    const isCounted = Status === 'passing' && Count > passingNamesMax;
    const hosts = isCounted ? `${Count} hosts` : stripControlChars(`${Names.join(', ')}${more}`);
    const word = statusWords[Status] ?? Status;
    const [first = '', ...rest] = plainLines(Output);
    return [
      `  ${hosts}${InMaintenance ? ' (in maintenance)' : ''}: ${colors ? paintStatus(word) : word}${first && `: ${first}`}`,
      ...rest.map((line) => `    | ${line}`),
    ];
  });
  return [title, ...lines];
}
