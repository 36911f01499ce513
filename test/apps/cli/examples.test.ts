// Every command has examples, and they are valid: each is parsed like a user's input, without running its action.
import { Command } from 'commander'
import { expect, test } from 'vitest'
import { addCommands } from '../../../src/apps/cli/commands.ts'

/** Returns the arguments of each `millrace` call, up to a pipe or redirection. */
function wordsOf(example: string): string[] {
  const call = /[$|(] ?millrace ([^|>)]*)/g
  return [...example.matchAll(call)].map(([, words]) => words!.trim())
}

test('the examples in the help of every command parse', async () => {
  const root = new Command('millrace')
  root.command('start').argument('[file]').option('-o, --override <setting>')
  const terminal = { writeOut: () => undefined, writeError: () => undefined, setExitCode: () => undefined }
  addCommands(root, terminal, 'no program')
  const taken: string[] = []
  const helps: string[] = []
  const prepare = (command: Command, path: string): void => {
    let help = ''
    command.exitOverride().configureOutput({ writeOut: (text) => (help += text), writeErr: () => undefined })
    command.outputHelp()
    helps.push(help)
    if (command.commands.length === 0) command.action(() => void taken.push(path))
    for (const each of command.commands) prepare(each, `${path} ${each.name()}`.trim())
  }
  prepare(root, '')
  for (const help of helps) {
    const examples = help.split('\nExamples:\n')[1]!.trim().split('\n')
    expect(examples.length).toBeLessThanOrEqual(3)
    for (const words of examples.flatMap(wordsOf)) {
      await root.parseAsync(words.split(' '), { from: 'user' })
      expect(words.startsWith(taken.at(-1)!), words).toBe(true)
    }
  }
  expect(taken.length).toBeGreaterThan(helps.length)
})

test('a command that is added alone is the same as among all', () => {
  const terminal = { writeOut: () => undefined, writeError: () => undefined, setExitCode: () => undefined }
  const commandsFor = (firstWord?: string) => {
    const root = new Command('millrace')
    addCommands(root, terminal, 'no program', firstWord)
    return root.commands
  }
  const helpsOf = (command: Command): string[] => [command.helpInformation(), ...command.commands.flatMap(helpsOf)]
  const all = commandsFor()
  for (const command of all) {
    const alone = commandsFor(command.name()).find((each) => each.name() === command.name())
    expect(helpsOf(alone!)).toEqual(helpsOf(command))
  }
  expect(['topic', 'start', 'completion', 'help', 'topik'].map((word) => commandsFor(word).length)).toEqual([
    1,
    0,
    ...Array(3).fill(all.length),
  ])
})
