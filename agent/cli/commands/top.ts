/** `rollcall top`: a live full-screen view of problems, checks, members and events. */
import { Command, Option } from 'commander';
import { type AgentOptions, apiOf, durationMs, withConnection } from '../common-options.ts';
import { unlessRemote } from '../member-list.ts';
import { withoutProgress } from '../output/progress.ts';
import { Exit, exitUsage, type Io, isTerminal } from '../terminal.ts';
import { ClusterData } from '../top/cluster-data.ts';

const keys = `
Keys:
  1 2 3 4, Tab  problems, checks, members, events
  Up Down, k j  select a row; also PageUp, PageDown, Home, End
  Enter         show the details of the row
  /             filter the rows
  Esc           close the details, or clear the filter
  q, Ctrl-C     quit`;

export function command(io: Io): Command {
  return withConnection(new Command())
    .addOption(
      new Option('--interval <time>', 'time between updates').argParser(durationMs).default(2_000, '2s'),
    )
    .addHelpText('after', keys)
    .action(async (options: AgentOptions & { readonly interval: number }) => {
      if (!isTerminal(io.display) || !process.stdin.isTTY || io.env.TERM === 'dumb') {
        throw new Exit(exitUsage, 'top needs a terminal: use `ssh -t`, or `rollcall problems --watch`');
      }
      // Make one request before opening the full screen, so that a wrong address or token fails as an
      // ordinary error. Later errors are shown on the screen.
      await unlessRemote(apiOf(options, io).get('/v1/status/gossip'));
      const { showTop } = await import('../top/screen.ts');
      const quit = new AbortController();
      const data = new ClusterData(
        apiOf(options, { ...io, progress: withoutProgress, signal: quit.signal }),
        options.interval,
      );
      await showTop(data, quit, io);
    });
}
