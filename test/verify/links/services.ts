// Runs what needs coordinators: a consumer group, commits, a queue and transactions. It notes when each last went on.
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../apps/node-api/package.ts'
import type { Cluster } from '../../kit/cluster.ts'

/** With this many ids of each kind, every broker coordinates some. */
const IDS = 9
const INTERVAL_MS = 300
export const TRANSACTED = 'transacted'

export class Services {
  readonly progressMs = new Map<string, number>()
  /** The values that the group and the queue have got, and those that a reader with `read_committed` has. */
  readonly consumed = new Set<string>()
  readonly worked = new Set<string>()
  readonly visible: string[] = []
  readonly committed: string[] = []
  readonly #log: Awaited<ReturnType<typeof connect>>
  readonly #loops: Promise<void>[] = []
  #isStopped = false

  static async start(cluster: Cluster, topic: string): Promise<Services> {
    const log = await connect({ bootstrap: cluster.ids.map(cluster.addressOf).join(), onNotice: () => undefined })
    await log.admin.setConfig({ group: 'queue' }, { 'share.auto.offset.reset': 'earliest' })
    return new Services(log, topic, cluster.ids.length)
  }

  private constructor(log: Awaited<ReturnType<typeof connect>>, topic: string, partitionCount: number) {
    this.#log = log
    for (let partition = 0; partition < partitionCount; partition++) {
      this.#note(`group ${partition}`)
      this.#note(`queue ${partition}`)
    }
    log.consume({ group: 'group', topics: [topic], from: 'beginning' }, ({ value, partition }) => {
      this.consumed.add(`${value}`)
      this.#note(`group ${partition}`)
    })
    log.work({ group: 'queue', topics: [topic] }, ({ value, partition }) => {
      this.worked.add(`${value}`)
      this.#note(`queue ${partition}`)
    })
    log.consume(
      { group: 'reader', topics: [TRANSACTED], from: 'beginning', isolation: 'read_committed' },
      ({ key, value }) => {
        this.visible.push(`${value}`)
        this.#note(`transactions ${key}`)
      },
    )
    for (let id = 0; id < IDS; id++) {
      this.#note(`commits ${id}`)
      this.#note(`transactions ${id}`)
      this.#repeat(async () => {
        await log.admin.resetOffsets(`committer-${id}`, { topic }, 0)
        this.#note(`commits ${id}`)
      })
      this.#repeat(async (count) => {
        const value = `${id}:${count}`
        await log.transaction(`id-${id}`, (transaction) => void transaction.send(TRANSACTED, { key: `${id}`, value }))
        this.committed.push(value)
      })
    }
  }

  /** The readers go on until `close`. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
  }

  close(): Promise<void> {
    return this.#log.close()
  }

  #note(name: string): void {
    this.progressMs.set(name, performance.now())
  }

  #repeat(step: (count: number) => Promise<void>): void {
    const loop = async () => {
      for (let count = 0; !this.#isStopped; count++) {
        await step(count).catch(() => undefined)
        await sleep(INTERVAL_MS)
      }
    }
    this.#loops.push(loop())
  }
}
