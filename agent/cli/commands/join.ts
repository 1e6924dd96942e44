/** `rollcall join ADDRESS…` */
import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { HttpError, pathSegment } from '../http-api.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<address...>', 'HOST[:PORT] of a member; default port: 8301')
    .action(async (addresses: string[], options: SharedOptions) => {
      const api = apiOf(options, io, 'recovery');
      const joined: string[] = [];
      const failed: { Address: string; Message: string }[] = [];
      for (const address of addresses) {
        try {
          await io.progress(`Joining ${address}`, () => api.put(`/v1/agent/join/${pathSegment(address)}`));
          joined.push(address);
        } catch (error) {
          if (!(error instanceof HttpError)) throw error;
          failed.push({ Address: address, Message: oneLine(error.message) });
        }
      }
      if (options.format === 'json') await printJson(io, { Joined: joined, Failed: failed });
      else for (const address of joined) await io.print(`Joined ${address}.\n`);
      for (const { Address, Message } of failed)
        await io.printError(`${Message.includes(Address) ? '' : `${Address}: `}${Message}\n`);
      if (joined.length === 0) throw new Exit(exitFailed, 'could not join any address');
    });
}

/** Reduces Consul's list of errors to one line, by removing "N errors occurred:" and the asterisks. */
function oneLine(message: string): string {
  return message
    .replace(/^\d+ errors? occurred:\s*/, '')
    .replaceAll(/\s*\* /g, ' ')
    .trim();
}
