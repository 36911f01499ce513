// A real Prometheus with the rules of examples/, which scrapes and evaluates each second.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { NodeProcess } from '../../kit/node-process.ts'
import { freePort } from '../../kit/ports.ts'
import { retry } from '../../kit/until.ts'
import { type Report, ROOT } from '../lib/verify.ts'

export const ALERT_RULES = join(ROOT, 'examples/prometheus/alerts.yml')
export const KAFKA_RULES = join(ROOT, 'examples/prometheus/kafka-names.yml')
const TIMEOUT_MS = 60_000

interface Rule {
  readonly name: string
  readonly type: 'alerting' | 'recording'
  readonly lastError?: string
}

interface Setup {
  readonly rules?: readonly string[]
  /** Each scrape sends the bearer token in this file. */
  readonly tokenFile?: string
}

type Jobs = Record<string, readonly string[]>

export class Prometheus {
  readonly #port: number
  readonly #check: Report['check']
  readonly #file: string
  readonly #jobs: Jobs

  private constructor(port: number, check: Report['check'], file: string, jobs: Jobs) {
    this.#port = port
    this.#check = check
    this.#file = file
    this.#jobs = jobs
  }

  /** `jobs` has the addresses of each job's targets. */
  static async start(
    { directory, check }: Report,
    jobs: Jobs,
    { name = 'prometheus', ...setup }: Setup & { name?: string } = {},
  ) {
    const port = await freePort()
    const prometheus = new Prometheus(port, check, join(directory, `${name}.yml`), jobs)
    prometheus.#configure(setup)
    const flags = [
      `--config.file=${name}.yml`,
      `--storage.tsdb.path=${name}-samples`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--web.enable-lifecycle',
    ]
    const stderrPath = join(directory, `${name}.stderr`)
    new NodeProcess(['prometheus', ...flags], { cwd: directory, stderrPath }).expectAlive('Prometheus')
    return prometheus
  }

  async reload(setup: Setup): Promise<void> {
    this.#configure(setup)
    const response = await fetch(`http://127.0.0.1:${this.#port}/-/reload`, { method: 'POST' })
    if (!response.ok) throw new Error(await response.text())
  }

  #configure({ rules = [ALERT_RULES, KAFKA_RULES], tokenFile }: Setup): void {
    const login = tokenFile !== undefined && { authorization: { credentials_file: tokenFile } }
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: rules,
      scrape_configs: Object.entries(this.#jobs).map(([job_name, targets]) => ({
        job_name,
        static_configs: [{ targets }],
        ...login,
      })),
    }
    writeFileSync(this.#file, JSON.stringify(config))
  }

  /** Resolves to the number of series as soon as there is one, or to 0 after the timeout. */
  countSeries(query: string): Promise<number> {
    const count = async () => (await this.#valuesOf(query)).length || Promise.reject(new Error('no series'))
    return retry(count, TIMEOUT_MS).catch(() => 0)
  }

  /** Waits until all queries have their values at the same time, and checks each. Null stands for no series. */
  async checkValues(stage: string, expected: Readonly<Record<string, number | null>>, timeoutMs = TIMEOUT_MS) {
    const queries = Object.keys(expected)
    let found: string[] = []
    const isRight = (query: string, i: number) => found[i] === `${expected[query] ?? ''}`
    const attempt = async () => {
      const time = Date.now() / 1000
      found = await Promise.all(queries.map(async (query) => (await this.#valuesOf(query, time)).join()))
      if (!queries.every(isRight)) throw new Error('a value differs')
    }
    await retry(attempt, timeoutMs).catch(() => undefined)
    for (const [i, query] of queries.entries()) {
      const fault = isRight(query, i) ? '' : `, and not ${expected[query]}`
      this.#check(isRight(query, i), `${stage}: ${query} is ${found[i] || 'absent'}${fault}`)
    }
  }

  async rules(): Promise<Rule[]> {
    const { groups } = await this.#get<{ groups: { rules: Rule[] }[] }>('rules')
    return groups.flatMap(({ rules }) => rules)
  }

  async #valuesOf(query: string, time = Date.now() / 1000): Promise<string[]> {
    const path = `query?${new URLSearchParams({ query, time: `${time}` })}`
    const { result } = await this.#get<{ result: { value: [number, string] }[] }>(path)
    return result.map(({ value }) => value[1])
  }

  async #get<Data>(path: string): Promise<Data> {
    const response = await fetch(`http://127.0.0.1:${this.#port}/api/v1/${path}`)
    return ((await response.json()) as { data: Data }).data
  }
}
