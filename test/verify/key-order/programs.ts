// The programs of the five clients. They change no setting that the arguments do not name.
//
//   produce BOOTSTRAP TOPIC TRANSACTIONAL_ID idempotent|default
//     It prints `ready`, and then sends each line `KEY VALUE` of its input. It prints `acknowledged KEY VALUE` or
//     `failed KEY VALUE REASON`. With an id, it sends what is waiting in one transaction. It aborts every fifth, and
//     sends those records again. If a record has waited for an earlier send, `begun KEY VALUE` may mark its own.
//   consume BOOTSTRAP TOPIC GROUP classic|consumer earliest|latest NAP_MS
//     It prints `read KEY VALUE PARTITION OFFSET` for each committed record, and sleeps at the value `nap`.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { installClient } from '../../../scripts/clients/lib/client.ts'
import { javaCommand } from '../../../scripts/clients/lib/java.ts'
import { cached, install, versionOf } from '../../kit/cache.ts'
import type { Environment } from '../../kit/run.ts'
import { ROOT, typescriptCommand } from '../lib/verify.ts'

export interface ClientProgram {
  readonly command: readonly string[]
  readonly env?: Environment
  readonly protocols: readonly string[]
  /** Whether a producer without settings is idempotent. */
  readonly isIdempotent: boolean
  /**
   * Its producer drops, repeats and reorders records when a leader dies, also with idempotence, also without a growth.
   * So it keeps its defaults under kills, and a group is then judged by what the topic has. Its transactions may be
   * read twice: it sends a slow part again, and its consumer misses overlapping aborts, also with Apache Kafka.
   */
  readonly failsAtElections?: true
}

const BOTH = ['classic', 'consumer']
const NODE_CLIENTS = new URL('./node-clients.ts', import.meta.url)

export const PROGRAMS: Readonly<Record<string, () => Promise<ClientProgram>>> = {
  java: async () => ({
    command: javaCommand(new URL('./KeyOrder.java', import.meta.url)),
    protocols: BOTH,
    isIdempotent: true,
  }),
  async librdkafka() {
    const [python] = (await installClient('confluent-python')).installation.command
    return {
      command: [python!, join(ROOT, 'test/verify/key-order/librdkafka.py')],
      protocols: BOTH,
      isIdempotent: false,
    }
  },
  async 'franz-go'() {
    const cwd = join(ROOT, 'scripts/clients/franz-go')
    const version = versionOf([join(cwd, 'go.mod'), join(cwd, 'key-order/main.go')])
    const folder = cached(
      `key-order-${version}`,
      (empty) => void install(['go', 'build', '-o', empty, './key-order'], { cwd }),
    )
    return { command: [join(folder, 'key-order')], protocols: BOTH, isIdempotent: true }
  },
  async kafkajs() {
    const [, program] = (await installClient('kafkajs')).installation.command
    const env = { PACKAGES: join(program!, '..'), KAFKAJS_NO_PARTITIONER_WARNING: '1' }
    return {
      command: typescriptCommand(NODE_CLIENTS, 'kafkajs'),
      env,
      protocols: ['classic'],
      isIdempotent: false,
      failsAtElections: true,
    }
  },
  millrace: async () => ({ command: typescriptCommand(NODE_CLIENTS, 'millrace'), protocols: BOTH, isIdempotent: true }),
}

const running = new Set<Running>()
process.once('exit', () => {
  for (const each of running) each.kill()
})

/** A client's process. It is killed when this one exits. */
export class Running {
  /** The end of its stderr, once it has exited by itself. */
  death: string | null = null
  readonly #child

  constructor({ command, env }: ClientProgram, words: readonly string[], onLine: (words: string[]) => void) {
    const [program, ...parameters] = [...command, ...words]
    let stderr = ''
    this.#child = spawn(program!, parameters, { env: { ...process.env, ...env } })
    this.#child.stdin.on('error', () => undefined)
    this.#child.stderr.on('data', (bytes) => (stderr = `${stderr}${bytes}`.slice(-1000)))
    this.#child.on('close', (code, signal) => (this.death = signal === 'SIGKILL' ? null : `exit ${code}: ${stderr}`))
    createInterface({ input: this.#child.stdout }).on('line', (line) => onLine(line.split(' ')))
    running.add(this)
  }

  write(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  kill(): void {
    running.delete(this)
    this.#child.kill('SIGKILL')
  }
}
