/** `rollcall export`: prints the applied definitions, as a file that `rollcall apply` reads. */
import { Command } from 'commander';
import { fleetKindNames, fleetKinds } from '../../../proto/schema/constants.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { hasLiteralSecret } from '../../../proto/text/literal-secrets.ts';
import { toYaml } from '../../config/convert.ts';
import { type AgentOptions, apiOf, withConnection } from '../common-options.ts';
import { type Io, stripControlChars } from '../terminal.ts';

export function command(io: Io): Command {
  return withConnection(new Command()).action(async (options: AgentOptions) => {
    const definitions = await apiOf(options, io).json('/v1/apply');
    await io.print(toYaml(definitions));
    const names = fleetKinds.flatMap((kind) =>
      (definitions[kind] ?? [])
        .filter(hasLiteralSecret)
        .map((each) => `${fleetKindNames[kind]} ${Object(each).id ?? Object(each).name}`),
    );
    if (names.length > 0)
      await io.printError(
        `warning: the output contains secrets of ${stripControlChars(joinNames(names))}. Keep it private, or replace each secret with \${file:/path} and apply again.\n`,
      );
  });
}
