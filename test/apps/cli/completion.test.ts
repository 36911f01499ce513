// Runs the completion scripts in real shells, and checks what the Tab key offers.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { shellWord } from '../../../src/base/lib/shell-word.ts'
import { Terminal } from '../../docs/terminal.ts'
import { hasProgram } from '../../kit/run.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { retry } from '../../kit/until.ts'
import { millrace } from './millrace.ts'

const HOSTILE = ['$(touch ran)', '`touch ran`', 'a b;touch ran', `it's "x" * !!\\`]
let broker: TestBroker
let terminal: Terminal
let address: string

beforeAll(async () => {
  broker = await TestBroker.start({ 'offsets.topic.num.partitions': 1 })
  address = `127.0.0.1:${broker.port}`
  terminal = new Terminal(join(broker.directory, '.terminal'))
  vi.stubEnv('XDG_CONFIG_HOME', terminal.directory)
  await millrace('topic create orders', address)
  await millrace('profile add local', address)
  for (const group of [...HOSTILE, 'two\ntouch ran'])
    await retry(async () =>
      expect(await millrace(['group', 'reset-offsets', group, '-t', 'orders', '--to-earliest'], address)).toContain(
        'exit 0',
      ),
    )
})

afterAll(async () => {
  vi.unstubAllEnvs()
  await broker.destroy()
})

/** Each calls the script as its shell does, and prints the words that the program would get. */
const CALLS = {
  bash: (line: string, words: string[]) =>
    `COMP_LINE=${line}; COMP_POINT=\${#COMP_LINE}; COMP_WORDS=(${words.join(' ')}); COMP_CWORD=${words.length - 1}
    _millrace millrace ${words.at(-1)}; for word in "\${COMPREPLY[@]}"; do eval "printf '%s\\n' $word"; done`,
  zsh: (_: string, words: string[]) =>
    `compadd() { if [[ $1 = -a ]]; then print -rl -- "\${(@P)2}"; else print -rl -- \${(M)@:#$PREFIX*}; fi }
    words=(${words.join(' ')}); CURRENT=${words.length}; PREFIX=${words.at(-1)}; _millrace`,
  fish: (line: string) => `complete -C ${line}`,
}

async function completed(shell: keyof typeof CALLS, line: string): Promise<string[]> {
  const script: string[] = []
  await millrace(`completion ${shell}`, undefined, { onOutput: (text) => script.push(text) })
  terminal.write('script', [...script, CALLS[shell](shellWord(line), line.split(' ').map(shellWord))].join('\n'))
  const { stdout, stderr } = await terminal.attempt(`${shell} script`)
  expect(stderr).toBe('')
  return stdout.trimEnd().split('\n').sort()
}

const shells = ['bash', 'zsh', 'fish'] as const

test.for(shells)('%s completes commands, subcommands and options', async (shell, { skip }) => {
  skip(!hasProgram(shell))
  expect(await completed(shell, 'millrace to')).toEqual(['topic'])
  expect(await completed(shell, 'millrace topic de')).toEqual(['delete', 'delete-records', 'describe'])
  expect(await completed(shell, 'millrace topic create orders --part')).toEqual(['--partitions'])
  expect(await completed(shell, 'millrace group watch --in')).toEqual(['--interval'])
})

test.for(shells)('%s completes names, and runs none of them', async (shell, { skip }) => {
  skip(!hasProgram(shell))
  expect(await completed(shell, `millrace consume -b ${address} or`)).toEqual(['orders'])
  const offers = await completed(shell, 'millrace group describe --profile local ')
  // Fish adds the files of the working directory.
  expect(offers.filter((offer) => !['bin/', 'fish/', 'millrace/', 'script'].includes(offer))).toEqual(
    HOSTILE.toSorted(),
  )
  expect(existsSync(join(terminal.directory, 'ran'))).toBe(false)
})

const offered = async (before: string, after = '--profile local') =>
  (await millrace(['completion', 'bash', '--before', `millrace ${before}`, '--after', after])).slice(1)

test('the place of the cursor decides what is offered', async () => {
  expect(await offered('acl add --topic=or')).toEqual(['ders'])
  expect(await offered('topic delete a "or')).toEqual(['ders'])
  expect(await offered('status --profile l', '')).toEqual(['ocal'])
  expect(await offered('topic create or')).toEqual([])
  expect(await offered('group delete "')).toEqual([])
  expect(await offered('consume orders -g a\\')).toEqual([' b\\;touch\\ ran'])
})

test('a broker that hangs, or an unknown profile, offers nothing and says nothing', async () => {
  const silent = createServer((socket) => socket.resume()).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  expect(await offered('consume ', `-b 127.0.0.1:${(silent.address() as AddressInfo).port}`)).toEqual([])
  expect(await offered('consume ', '--profile none')).toEqual([])
  silent.close()
})
