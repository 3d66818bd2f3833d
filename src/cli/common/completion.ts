import { quote } from '../../base/go/quote.js';
import { ONE_ARGUMENT } from './arguments.js';
import type { Command } from './command.js';
import { FlagError, flag } from './flags.js';

const SHELLS = ['bash', 'zsh', 'fish', 'powershell'];

/** Makes the command `completion` for a program. */
export function completionOf(program: string): Command {
  return {
    name: 'completion',
    use: `completion [${SHELLS.join('|')}]`,
    short: 'Generate completion script',
    long: `Prints a script that completes commands and flags. Put the line for your shell into its start file:

  bash         source <(${program} completion bash)
  zsh          source <(${program} completion zsh)     # after compinit
  fish         ${program} completion fish | source
  PowerShell   ${program} completion powershell | Out-String | Invoke-Expression`,
    args: ONE_ARGUMENT,
    choices: SHELLS,
    flags: [flag('no-descriptions', 'bool', 'false', 'disable completion descriptions')],
    async run({ flags, io }, args) {
      const [shell] = args as [string];
      if (!SHELLS.includes(shell)) throw new FlagError(`invalid argument ${quote(shell)} for "${program} completion"`);
      const { SCRIPTS } = await import('./completion-scripts.js');
      io.out(SCRIPTS[shell]!(program, flags.bool('no-descriptions') ? '__completeNoDesc' : '__complete'));
    },
  };
}
