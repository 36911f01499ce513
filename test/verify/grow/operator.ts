// Changes a cluster with the command, as an operator does, while a producer and a consumer group of the Java client use
// it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { millraceCommand } from '../../kit/broker-process.ts'
import { kafkaCommand } from '../../kit/kafka.ts'
import { run } from '../../kit/run.ts'
import { listed, secondsSince } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

const WORKLOAD = fileURLToPath(new URL('./Workload.java', import.meta.url))
const HEALTHY_MS_MAX = 60_000
const COMMAND_TIMEOUT_SECONDS = 240

/** These keys of `millrace status --json` are missing while no node responds. */
interface Status {
  readonly clusterId?: string
  readonly isWell?: boolean
  readonly problems?: unknown
  readonly brokers?: readonly { node: number }[]
  readonly quorum?: { voters: readonly { node: number }[] } | null
}

export class Operator {
  readonly #bootstrap: string
  readonly #report: Report

  constructor(bootstrap: string, report: Report) {
    this.#bootstrap = bootstrap
    this.#report = report
  }

  /** Resolves after the group's first commit, to a function that stops the clients and checks what they have seen. */
  async startWorkload(topic: string, ...properties: [] | [file: string]): Promise<() => Promise<void>> {
    const [java, ...parameters] = kafkaCommand(WORKLOAD, [this.#bootstrap, topic, ...properties])
    const child = spawn(java!, parameters, { stdio: ['pipe', 'pipe', 'inherit'] })
    process.once('exit', () => child.kill('SIGKILL'))
    const lines: string[] = []
    const reader = createInterface({ input: child.stdout }).on('line', (line) => lines.push(line))
    const closed = once(reader, 'close')
    await Promise.race([once(reader, 'line'), closed])
    if (lines[0] !== 'running') throw new Error(`the Java clients did not start${listed(lines)}`)
    return async () => {
      const { check, say } = this.#report
      child.stdin.end()
      await closed
      const valuesOf = (name: string) =>
        lines.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1))
      const problems = valuesOf('problem')
      const [sent, acknowledged, read] = ['sent', 'acknowledged', 'read'].map((name) => Number(valuesOf(name)[0]))
      check(problems.length === 0, `the producer and the consumer group had no error${listed(problems)}`)
      check(acknowledged === sent && read === sent, `${sent} records sent, ${acknowledged} acknowledged, ${read} read`)
      say(`the slowest record was acknowledged after ${valuesOf('longestMs')} ms`)
    }
  }

  /** Checks that a command exits with 0. */
  async succeeds(claim: string, line: string, onOutput: (text: string) => void = () => undefined): Promise<void> {
    const startedMs = performance.now()
    const { code, stderr } = await this.#run(line, (bytes) => onOutput(`${bytes}`))
    this.#report.check(code === 0, `${claim}: ${line} took ${secondsSince(startedMs)}${stderr && `\n${stderr}`}`)
  }

  /** Checks that a command exits with 1, and names this reason. */
  async isRefused(claim: string, line: string, reason: string): Promise<void> {
    const { code, stdout, stderr } = await this.#run(line)
    this.#report.check(code === 1 && stderr.includes(reason), `${claim}: ${`${stdout}${stderr}`.trim()}`)
  }

  /** Checks that the cluster becomes healthy, with exactly these nodes as brokers and as voters. */
  async healthy(claim: string, ids: readonly number[]): Promise<void> {
    const startedMs = performance.now()
    const areAll = (nodes: readonly { node: number }[] = []) => `${nodes.map(({ node }) => node).sort()}` === `${ids}`
    for (; ; await sleep(200)) {
      const { isWell, problems, brokers, quorum } = await this.status()
      const holds = isWell === true && areAll(brokers) && areAll(quorum?.voters)
      if (!holds && performance.now() - startedMs < HEALTHY_MS_MAX) continue
      const state = holds ? '' : `\n${JSON.stringify({ problems, brokers, quorum })}`
      return this.#report.check(holds, `${claim}: nodes ${ids} are healthy after ${secondsSince(startedMs)}${state}`)
    }
  }

  async status(): Promise<Status> {
    return JSON.parse((await this.#run('status --json')).stdout || '{}')
  }

  #run(line: string, onOutput?: (bytes: Buffer) => void) {
    const command = millraceCommand([...line.split(' '), '--bootstrap', this.#bootstrap])
    return run(command, { timeoutSeconds: COMMAND_TIMEOUT_SECONDS, ...(onOutput && { onOutput }) })
  }
}
