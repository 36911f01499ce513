// Runs Shop.java on the application's host, and accounts for every record that it has sent and read.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { compiled, jarsOf } from '../../../scripts/clients/lib/java.ts'
import { kafkaClassPath, kafkaCommand } from '../../kit/kafka.ts'
import type { NodeProcess } from '../../kit/node-process.ts'
import { until } from '../../kit/until.ts'
import type { Host } from '../hosts/host.ts'
import { secondsSince } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'
import { APPLICATION, IDS, SERVICE_NAME, type SiteName, type Sites, TIMEOUT_MS } from './sites.ts'

const PASSWORD = 'shop-password'
const TOPICS = ['payments', 'jobs'] as const
/** The producer sends this many numbers in five seconds, which is the time between two automatic commits. */
const BATCH = 100

export const PAYMENT_SCHEMA = JSON.stringify({
  type: 'record',
  name: 'Payment',
  fields: [{ name: 'cents', type: 'long' }],
})

type Topic = (typeof TOPICS)[number]

/** Downloads and compiles, which the test network could not. Returns what the class path needs beside Kafka's jars. */
export function shopClasses(): string {
  const avro = jarsOf(['org.apache.avro:avro:1.12.2'])
  return `${avro}:${compiled(new URL('Shop.java', import.meta.url), `${kafkaClassPath()}:${avro}`)}`
}

export class Shop {
  readonly #sites: Sites
  readonly #report: Report
  readonly #host: Host
  #process!: NodeProcess

  constructor(sites: Sites, report: Report) {
    this.#sites = sites
    this.#report = report
    this.#host = sites.hosts[APPLICATION]!
  }

  /** Creates the topics, the queue's config and the rights in `east` alone, and the user in both sites. */
  async prepare(paymentsOptions: string): Promise<void> {
    for (const site of ['east', 'west'] as const)
      await this.#sites[site].type(`echo ${PASSWORD} | millrace user add shop --profile ${site}`)
    await this.#sites.east.type(
      `millrace topic create payments --partitions 3 ${paymentsOptions} --profile east`,
      'millrace topic create jobs --partitions 3 --profile east',
      'millrace config set --group workers share.auto.offset.reset=earliest share.delivery.count.limit=7 --profile east',
      'millrace acl add --principal User:shop --producer --consumer --topic payments --topic jobs --group billing --group workers --profile east',
    )
  }

  async start(registryHost: string): Promise<void> {
    const host = this.#host
    host.write('authorities.pem', this.#sites.east.read('secure/ca.pem') + this.#sites.west.read('secure/ca.pem'))
    const settings = [
      `bootstrap.servers=${SERVICE_NAME}:9092`,
      'security.protocol=SASL_SSL',
      'ssl.truststore.type=PEM',
      'ssl.truststore.location=authorities.pem',
      'sasl.mechanism=SCRAM-SHA-512',
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="${PASSWORD}";`,
    ]
    host.write('shop.properties', settings.join('\n'))
    const jvm = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dorg.apache.logging.log4j.level=INFO']
    host.install('shop', kafkaCommand('Shop', [], { classes: shopClasses(), jvm }))

    this.#setFile('quiet', true)
    this.#process = host.launch(`shop shop.properties https://${registryHost}:8081 ${PASSWORD}`)
    await this.#until(() => /^ready$/m.test(this.#process.output))
    this.#setFile('quiet', false)
    await this.#until(() => TOPICS.every((topic) => this.#numbers('read', topic).length > 2 * BATCH))
  }

  /**
   * Lets the readers fall behind, so that both groups have a backlog when `interrupt` takes their cluster away.
   * Resolves to the last number that was acknowledged some seconds before that.
   */
  async interruptWithBacklog(interrupt: () => void): Promise<number> {
    this.#setFile('rest', true)
    const before = this.#numbers('acked', 'jobs')
    await this.#until(() => this.#numbers('acked', 'jobs').length > before.length + BATCH)
    interrupt()
    this.#setFile('rest', false)
    return Math.max(...before)
  }

  /** Resolves when every client has found the site by itself, and handles records that were sent after this call. */
  async moveTo(site: SiteName): Promise<void> {
    const startedMs = performance.now()
    const last = Math.max(...this.#numbers('acked', 'jobs'))
    this.#sites.pointClientsAt(site)
    const hasMoved = (topic: Topic) => this.#numbers('read', topic).filter((number) => number > last).length > BATCH
    await this.#until(() => TOPICS.every(hasMoved))
    this.#report.say(`the Java clients work in ${site} after ${secondsSince(startedMs)}`)
  }

  /**
   * Checks that the readers get every record in the site, and that it has every acknowledged one. `elsewhere` has the
   * numbers that only the failed site has, which are a failover's lag.
   */
  async checkRecords(site: SiteName, elsewhere: (topic: Topic) => ReadonlySet<number> = () => new Set()) {
    this.#setFile('quiet', true)
    for (const topic of TOPICS) {
      const acked = this.#numbers('acked', topic)
      const stored = await this.storedIn(site, topic)
      const unread = () => {
        const read = new Set(this.#numbers('read', topic))
        return [...stored].filter((number) => !read.has(number))
      }
      await this.#until(() => unread().length === 0).catch(() => undefined)

      const missing = acked.filter((number) => !stored.has(number))
      const lost = missing.filter((number) => !elsewhere(topic).has(number))
      const read = this.#numbers('read', topic)
      this.#report.check(
        lost.length === 0 && unread().length === 0,
        `${topic} in ${site}: ${acked.length} acknowledged, ${lost.length} lost, ${missing.length - lost.length} in the lag of the failover, ${unread().length} skipped; ${read.length - new Set(read).size} were read twice, and ${this.#numbers('failed', topic).length} sends failed`,
      )
    }
    const [failure] = /^failed .*/m.exec(this.#process.output) ?? []
    if (failure !== undefined) this.#report.say(`the first send that failed: ${failure}`)
    this.#setFile('quiet', false)
  }

  /** The payments are decoded by the site's own registry. */
  async storedIn(site: SiteName, topic: Topic): Promise<Set<number>> {
    const decoding = topic === 'payments' ? `--decode --registry https://node-${IDS[site][0]}:8081` : ''
    const output = await this.#sites[site].shell(
      `millrace consume ${topic} --until-end ${decoding} ${await this.login(site)}`,
    )
    const lines = output.split('\n').slice(0, -1)
    return new Set(lines.map((line) => (topic === 'payments' ? JSON.parse(line).cents : Number(line))))
  }

  /** Resolves to the option with which a command at the site's desk acts as the application's user. */
  async login(site: SiteName): Promise<string> {
    const desk = this.#sites[site]
    const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="${PASSWORD}";`
    desk.write(
      'shop.properties',
      `${desk.read('secure/client.properties')}\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${login}\n`,
    )
    await desk.shell('chmod 600 shop.properties')
    return '--command-config shop.properties'
  }

  #numbers(event: 'acked' | 'failed' | 'read', topic: Topic): number[] {
    const lines = this.#process.output.matchAll(new RegExp(`^${event} ${topic} (\\d+)\\s`, 'gm'))
    return Array.from(lines, ([, number]) => Number(number))
  }

  #setFile(name: 'quiet' | 'rest', exists: boolean): void {
    if (exists) this.#host.write(name, '')
    else rmSync(join(this.#host.directory, name), { force: true })
  }

  /** It leaves the output, with the clients' log, in the host's folder. */
  async #until(holds: () => boolean): Promise<void> {
    const save = () => this.#host.write('shop.log', this.#process.output)
    await until(() => !this.#process.isRunning || holds(), TIMEOUT_MS, `${holds}`).finally(save)
    if (!this.#process.isRunning) throw new Error(`the application has ended:\n${this.#process.log.slice(-3000)}`)
  }
}
