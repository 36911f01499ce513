// A consumer in a child process: the partitions that it owns, and how it has exited.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Exit } from '../../../test/kit/node-process.ts'
import type { ClientEvent, Program } from './client.ts'
import type { Ledger } from './ledger.ts'

/** A member is killed after this time, even if its script has forgotten it. */
const TIMEOUT_SECONDS = 3600
const ERRORS_KEPT = 4000

const running = new Set<Member>()
process.once('exit', () => {
  for (const member of running) member.kill()
})

export class Member {
  #child
  #onChange
  #translate
  #ledger
  /** The last offset in each partition since its assignment. */
  #positions = new Map<number, number>()
  #stderr = ''
  name
  readonly owned = new Set<number>()
  /** The events assigned, revoked and lost, in order. */
  readonly history: { event: string; partitions: readonly number[] }[] = []
  readonly errors: string[] = []
  ended: Exit | null = null

  /** `onChange` is called after any output, and after the exit. */
  constructor(name: string, consumer: Program, ledger: Pick<Ledger, 'add'>, onChange: () => void) {
    this.name = name
    this.#ledger = ledger
    this.#onChange = onChange
    this.#translate = consumer.translate ?? untranslated
    const [program, ...parameters] = consumer.command
    this.#child = spawn(program!, parameters, {
      env: { ...process.env, ...consumer.env },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    running.add(this)
    const deadline = setTimeout(() => this.kill(), TIMEOUT_SECONDS * 1000)
    this.#listen('stdout')
    this.#listen('stderr')
    once(this.#child, 'close').then(
      ([code, signal]) => this.#end(deadline, code ?? signal),
      (error) => this.#end(deadline, error.message),
    )
  }

  /** The member's assignments and errors, for the report of a failure. */
  get details() {
    const steps = this.history.map(({ event, partitions }) => `${event} ${partitions.join(',')}`).join('; ')
    const output = [...this.errors, this.#stderr.trim().split('\n').slice(-4).join(' | ')].filter((each) => each !== '')
    return `${this.name}: ${steps}${this.ended === null ? '' : `; exited with ${this.ended}`} ${output.join(' | ')}`.trim()
  }

  /** The consumer leaves its group and exits. */
  stop() {
    this.#child.kill('SIGTERM')
  }

  kill() {
    this.#child.kill('SIGKILL')
  }

  #end(deadline: NodeJS.Timeout, exit: Exit) {
    clearTimeout(deadline)
    running.delete(this)
    this.ended = exit
    this.#onChange()
  }

  #listen(stream: 'stdout' | 'stderr') {
    let rest = Buffer.alloc(0)
    this.#child[stream].on('data', (bytes) => {
      const all = rest.length === 0 ? bytes : Buffer.concat([rest, bytes])
      let start = 0
      for (let end = all.indexOf(10); end >= 0; end = all.indexOf(10, start)) {
        this.#onLine(all.subarray(start, end), stream)
        start = end + 1
      }
      rest = all.subarray(start)
      this.#onChange()
    })
  }

  #onLine(line: Buffer, stream: 'stdout' | 'stderr') {
    if (stream === 'stderr') this.#stderr = `${this.#stderr}${line}\n`.slice(-ERRORS_KEPT)
    const output = this.#translate(line, stream)
    if (output === null || line.length === 0) return
    if (Buffer.isBuffer(output)) this.#ledger.add(output, this.#positions)
    else this.#onEvent(output)
  }

  #onEvent({ event, partitions, message = '' }: ClientEvent) {
    if (event === 'error') this.errors.push(message)
    if (partitions === undefined) return
    this.history.push({ event, partitions })
    for (const partition of partitions) {
      this.#positions.delete(partition)
      if (event === 'assigned') this.owned.add(partition)
      else this.owned.delete(partition)
    }
  }
}

/** The clients' own programs write events as JSON on stdout. Every other line there is a record. */
function untranslated(line: Buffer, stream: string): Buffer | ClientEvent | null {
  if (stream === 'stderr') return null
  return line[0] === 0x7b ? JSON.parse(line.toString()) : line
}
