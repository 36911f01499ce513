// `millrace completion`: prints a shell's completion script, and the names that the script asks for.
import { Argument, type Command, Option } from 'commander'
import type { Terminal } from '../terminal.ts'
import { offersOf } from './names.ts'
import { SCRIPTS } from './scripts.ts'

export function addCompletionCommand(parent: Command, terminal: Terminal): void {
  parent
    .command('completion')
    .description('Print a shell completion script for commands, options, topics, groups and profiles.')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    // The scripts pass the line before the cursor, and after it.
    .addOption(new Option('--before <text>').hideHelp())
    .addOption(new Option('--after <text>').hideHelp())
    .action(async (shell: keyof typeof SCRIPTS, { before, after = '' }: { before?: string; after?: string }) => {
      if (before === undefined) return terminal.writeOut(SCRIPTS[shell](parent))
      // A message would garble the line that the user is typing.
      const offers = await offersOf(parent, shell, before, after).catch(() => [])
      if (offers.length > 0) terminal.writeOut(offers.join('\n'))
    })
}
