// Runs the completion script in a real shell, and checks what the Tab key offers.
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { millrace } from './millrace.ts'

/** Each calls the script's function as its shell does. */
const CALLS = {
  bash: `_millrace; printf '%s\\n' "\${COMPREPLY[@]}"`,
  zsh: 'compgen -F _millrace',
}

/** Each line is typed up to its end; its last word may be empty. */
async function completed(shell: keyof typeof CALLS, lines: readonly string[]): Promise<string[]> {
  const [, ...script] = await millrace(`completion ${shell}`)
  const calls = lines.map((line) => {
    const words = line.split(' ').map((word) => `'${word}'`)
    return `COMP_WORDS=(${words.join(' ')}); COMP_CWORD=${words.length - 1}; echo $(${CALLS[shell]})`
  })
  const { stdout, stderr } = spawnSync(shell, ['-c', [...script, ...calls].join('\n')], { encoding: 'utf8' })
  expect(stderr).toBe('')
  return stdout.trimEnd().split('\n')
}

const shells = (['bash', 'zsh'] as const).filter((shell) => spawnSync(shell, ['-c', 'true']).status === 0)

test.each(shells)('%s completes commands, subcommands and options', async (shell) => {
  const lines = ['millrace to', 'millrace topic de', 'millrace topic create orders --part', 'millrace group watch --in']
  const offers = await completed(shell, lines)
  // Zsh filters the offers by the typed word later.
  const matching = offers.map((offer, i) =>
    offer.split(' ').filter((word) => word.startsWith(lines[i]!.split(' ').at(-1)!)),
  )
  expect(matching).toEqual([['topic'], ['describe', 'delete-records', 'delete'], ['--partitions'], ['--interval']])
})
