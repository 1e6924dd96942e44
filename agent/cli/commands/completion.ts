/** `rollcall completion SHELL` */
import { Argument, Command } from 'commander';
import { completionScripts } from '../help/completion-scripts.ts';
import type { Io } from '../terminal.ts';

const setup = `
The Debian package and the tarball install the scripts. Otherwise add one line:
  ~/.bashrc                   source <(rollcall completion bash)
  ~/.zshrc, after compinit    source <(rollcall completion zsh)
  ~/.config/fish/config.fish  rollcall completion fish | source`;

export function command(io: Io): Command {
  return new Command()
    .addArgument(new Argument('<shell>', 'your shell').choices(Object.keys(completionScripts)))
    .addHelpText('after', setup)
    .action((shell: keyof typeof completionScripts) => io.print(completionScripts[shell].text));
}
