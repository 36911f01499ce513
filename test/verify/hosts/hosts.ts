// Five fresh hosts for one part of the script, and the checks that the parts share. The last host is the client's.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClusterPage } from '../../kit/cluster-page.ts'
import { retry } from '../../kit/until.ts'
import { readCorpus } from '../lib/corpus.ts'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'
import { Host } from './host.ts'

export const TIMEOUT_MS = 180_000

let corpus: Buffer | undefined

export class Hosts {
  readonly all: readonly [Host, Host, Host, Host, Host]
  /** The hosts of a cluster of three. */
  readonly nodes: readonly Host[]
  readonly client: Host
  readonly network: TestNetwork
  readonly report: Report
  readonly corpus: Buffer
  readonly #addresses = new Map([['localhost', '127.0.0.1']])

  /** Each host has the server.properties of docs/cluster.md. */
  constructor(network: TestNetwork, report: Report, nameServer: number, isSmall: boolean) {
    this.network = network
    this.report = report
    corpus ??= readCorpus(isSmall ? 2e6 : 30e6)
    this.corpus = corpus
    mkdirSync(report.directory)
    writeFileSync(join(report.directory, 'resolv.conf'), `nameserver ${network.hostOf(nameServer)}\n`)
    const create = (id: number) => {
      const host = new Host(id, report.directory, network.launch(id).tracer)
      host.file = new ClusterPage().fileOf(id)
      this.setName(host.name, network.hostOf(id))
      return host
    }
    this.all = [create(1), create(2), create(3), create(4), create(5)]
    this.nodes = this.all.slice(0, 3)
    this.client = this.all[4]
  }

  /** Changes /etc/hosts on all hosts. With null, the name no longer resolves. */
  setName(name: string, address: string | null): void {
    if (address === null) this.#addresses.delete(name)
    else this.#addresses.set(name, address)
    const lines = Array.from(this.#addresses, ([each, value]) => `${value} ${each}\n`)
    writeFileSync(join(this.report.directory, 'hosts'), lines.join(''))
  }

  /** Runs lines on several hosts at once. */
  async typeOn(hosts: readonly Host[], ...lines: readonly string[]): Promise<void> {
    await Promise.all(hosts.map((host) => host.type(...lines)))
  }

  /** Returns the n-th thousand lines of the corpus. */
  sample(nth: number): string {
    const lines = this.corpus.toString('utf8', 0, 1e6).split('\n')
    return `${lines.slice(nth * 1000, (nth + 1) * 1000).join('\n')}\n`
  }

  async untilHealthy(): Promise<void> {
    await retry(async () => {
      const { quorum } = JSON.parse(await this.client.shell('millrace status --json'))
      if (quorum.voters.length !== 3) throw new Error(`the quorum lacks voters: ${JSON.stringify(quorum)}`)
    }, TIMEOUT_MS)
  }

  /** Checks that the cluster becomes healthy, and that the topic `orders` has exactly these lines. */
  async checkRecords(claim: string, lines: string): Promise<void> {
    await this.untilHealthy()
    this.report.check((await this.client.shell('kcat -b "$MILLRACE_BOOTSTRAP" -C -t orders -e -q')) === lines, claim)
  }
}
