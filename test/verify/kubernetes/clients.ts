// The clients of a play, inside and outside Kubernetes: a producer on each side, and the `millrace` command.
import { join } from 'node:path'
import { ClientHistory } from '../../kit/client-history.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { typescriptCommand } from '../lib/verify.ts'
import { type Kubernetes, type Side, TIMEOUT_MS } from './control-plane.ts'

const PARTITIONS = 6
const ROUNDS_AS_PROGRESS = 5

export interface Login {
  readonly username: string
  readonly password: string
  /** The certificate of the authority. */
  readonly ca: string
}

export class Clients {
  readonly #kubernetes: Kubernetes
  readonly #bootstrap: Partial<Record<Side, string>>
  readonly #admin: Login | undefined
  readonly #producers: NodeProcess[] = []

  constructor(kubernetes: Kubernetes, bootstrap: Partial<Record<Side, string>>, admin?: Login) {
    this.#kubernetes = kubernetes
    this.#bootstrap = bootstrap
    this.#admin = admin
  }

  /** Runs a line that begins with `millrace`. */
  command(side: Side, line: string, login = this.#admin): Promise<string> {
    const sandbox = this.#kubernetes.client(side)
    const words = [...line.split(' '), '--bootstrap', this.#bootstrap[side]!]
    if (login === undefined) return runToEnd(sandbox.command(words))
    const module = 'org.apache.kafka.common.security.plain.PlainLoginModule'
    const properties = [
      'security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\nssl.truststore.location=/etc/ca.pem',
      `sasl.jaas.config=${module} required username="${login.username}" password="${login.password}";`,
    ]
    sandbox.write('/etc/ca.pem', login.ca)
    sandbox.write('/etc/client.properties', properties.join('\n'))
    return runToEnd(sandbox.command([...words, '--command-config', '/etc/client.properties']))
  }

  async startProducers(login?: Login): Promise<void> {
    await this.command('inside', `millrace topic create orders --partitions ${PARTITIONS}`)
    const security = login && { ssl: { ca: login.ca }, sasl: { mechanism: 'plain', ...login } }
    for (const [side, server] of Object.entries(this.#bootstrap)) {
      const options = JSON.stringify({ brokers: [server], ...security })
      const program = typescriptCommand(new URL('producer.ts', import.meta.url), side, `${PARTITIONS}`, options)
      const command = this.#kubernetes.client(side as Side).command(program)
      const producer = new NodeProcess(command, { stderrPath: join(this.#kubernetes.directory, `${side}.log`) })
      producer.expectAlive(`the producer ${side}`)
      this.#producers.push(producer)
    }
    await this.progress()
  }

  /** Resolves when each producer has had further acknowledgements from every partition. */
  async progress(): Promise<void> {
    for (const producer of this.#producers) {
      const from = producer.output.length
      const count = () => producer.output.slice(from).split('acknowledged').length - 1
      await until(() => count() >= ROUNDS_AS_PROGRESS * PARTITIONS, TIMEOUT_MS, 'acknowledgements')
    }
  }

  /** Stops the producers, and reads the topic. */
  async end(side: Side): Promise<{ acknowledged: number; anomalies: string[] }> {
    await Promise.all(this.#producers.map((producer) => producer.kill()))
    const history = new ClientHistory()
    for (const line of this.#producers.flatMap(({ output }) => output.split('\n').slice(0, -1))) {
      const [event, value, partition, offset] = line.split(' ')
      if (event === 'acknowledged') history.acknowledged(partition!, value!, Number(offset))
      else for (let each = 0; each < PARTITIONS; each++) history.sending(null, `${each}`, value!)
    }
    const finals = new Map(Array.from({ length: PARTITIONS }, (_, each) => [`${each}`, [] as [number, string][]]))
    for (const line of (await this.command(side, 'millrace consume orders --until-end --json')).trimEnd().split('\n')) {
      const { partition, offset, value } = JSON.parse(line)
      finals.get(`${partition}`)!.push([offset, value])
    }
    return { acknowledged: history.acknowledgedCount, anomalies: history.anomalies(finals, 10) }
  }
}
