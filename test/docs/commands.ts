// The commands, from the definitions that `--help` prints.
import { Command } from 'commander'
import { addCommands } from '../../src/apps/cli/commands.ts'

/** Returns every command but `millrace start` that has no subcommands, by its full name. */
export function leafCommands(): Map<string, Command> {
  const leaves = (command: Command, name: string): [string, Command][] =>
    command.commands.length === 0
      ? [[name, command]]
      : command.commands.flatMap((each) => leaves(each, `${name} ${each.name()}`))
  const program = new Command('millrace')
  const ignore = () => undefined
  addCommands(program, { writeOut: ignore, writeError: ignore, setExitCode: ignore }, '')
  return new Map(leaves(program, 'millrace'))
}
