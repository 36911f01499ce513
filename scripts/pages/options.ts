// The tables of docs/options.md, from the definitions that `--help` prints.
import { Command, type Option } from 'commander'
import { addCommands } from '../../src/apps/cli/commands.ts'
import { code, table } from './markdown.ts'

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

export function optionTables(): Record<string, string> {
  const parts = Array.from(leafCommands(), ([name, command]) => {
    const options = command.options.filter(({ hidden }) => !hidden)
    const rows = [
      ...command.registeredArguments
        .filter((each) => each.description)
        .map((each) => [code(each.name()), each.description]),
      ...options.filter((each) => !isCommon(each)).map((each) => [code(each.flags), describe(each)]),
    ]
    const usage = `${name} ${command.usage().replace('[options]', '')}`.replace(/ +/g, ' ').trim()
    const common = options.filter(isCommon).map(({ long }) => code(long!))
    return [
      `### ${code(usage)}`,
      `${command.description()}${common.length === 0 ? '' : ` Accepts ${new Intl.ListFormat('en-GB').format(common)}.`}`,
      ...(rows.length === 0 ? [] : [table(['Argument or option', 'Description'], rows)]),
    ].join('\n\n')
  })
  return { options: parts.join('\n\n') }
}

/** The page explains these options once. */
function isCommon({ long, description }: Option): boolean {
  return long === '--bootstrap' || long === '--profile' || (long === '--json' && description === 'print JSON')
}

function describe({ description, defaultValue = '' }: Option): string {
  return `${defaultValue}` === '' ? description : `${description} (default: ${defaultValue})`
}
