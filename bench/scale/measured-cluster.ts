// A cluster of real processes with default settings, of this build or an earlier one, for the programs of this folder.
// The first three nodes are controllers too.
import { rmSync } from 'node:fs'
import type { Client } from '../../src/client/client.ts'
import { createTopics, metadataOf } from '../../test/kit/admin.ts'
import { Cluster, type ClusterOptions } from '../../test/kit/cluster.ts'
import { temporaryDirectory } from '../../test/kit/directories.ts'
import { send } from '../../test/kit/http.ts'
import { freePort } from '../../test/kit/ports.ts'
import type { NodeSettings } from '../../test/kit/settings.ts'
import { until } from '../../test/kit/until.ts'
import { builtFolder } from '../before/builds.ts'
import { sum } from '../compare/processes.ts'

/** The name of the build in this clone. */
export const THIS_BUILD = 'millrace'

const CONTROLLERS = 3
const TIMEOUT_MS = 600_000
/** The controller rejects a request for more partitions than this. */
const CREATED_PARTITIONS_MAX = 10_000

export interface MeasuredClusterOptions {
  /** THIS_BUILD, a commit, or the folder of a built checkout. */
  readonly build: string
  readonly brokers: number
  /** With null each broker chooses. */
  readonly shards: number | null
  readonly launch?: (directory: string, id: number) => ReturnType<NonNullable<ClusterOptions['launch']>>
}

export class MeasuredCluster extends Cluster {
  readonly topics: string[] = []
  readonly #httpPorts = new Map<number, number>()

  static start({ build, brokers, shards, launch }: MeasuredClusterOptions): Promise<MeasuredCluster> {
    const directory = temporaryDirectory('scale')
    process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
    const release = build === THIS_BUILD ? {} : { release: builtFolder(build) }

    return new MeasuredCluster(directory, {
      ...release,
      ids: Array.from({ length: brokers }, (_, index) => index + 1),
      rolesOf: (id) => (id <= CONTROLLERS ? 'broker,controller' : 'broker'),
      launch: (id) => ({ ...release, shards, ...launch?.(directory, id) }),
    }).startAll()
  }

  override async assignPorts(): Promise<void> {
    await super.assignPorts()
    for (const id of this.ids) this.#httpPorts.set(id, await freePort())
  }

  override settingsOf(id: number): NodeSettings {
    return { ...super.settingsOf(id), 'millrace.http.listener': `127.0.0.1:${this.#httpPorts.get(id)}` }
  }

  override async close(): Promise<void> {
    await super.close()
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 })
  }

  readonly pidOf = (id: number) => this.processOf(id).pid

  on<Result>(id: number, action: (client: Client) => Promise<Result>): Promise<Result> {
    return this.withClient(id, action, TIMEOUT_MS)
  }

  /** Creates topics of `partitions` each, with three replicas or as many as there are nodes. */
  async create(topicCount: number, partitions: number): Promise<void> {
    const knowsAll = async (client: Client) => (await metadataOf(client, [])).brokers.length === this.ids.length
    await this.on(1, (client) => until(() => knowsAll(client), TIMEOUT_MS))

    const replicationFactor = Math.min(3, this.ids.length)
    const names = Array.from({ length: topicCount }, (_, index) => `topic-${index}`)
    this.topics.push(...names)
    while (names.length > 0) {
      const some = names.splice(0, Math.floor(CREATED_PARTITIONS_MAX / partitions))
      const topics = some.map((name) => ({ name, partitions, replicationFactor }))
      await this.on(1, (client) => createTopics(client, topics, TIMEOUT_MS))
    }
  }

  /** Resolves to the number of Fetch requests that the running brokers have served. */
  async fetchCount(): Promise<number> {
    const pages = await Promise.all(this.running.map((id) => send(this.#httpPorts.get(id)!, '/metrics')))
    const lines = pages.flatMap(({ text }) => text.match(/^millrace_request_seconds_count\{api="Fetch".*$/gm) ?? [])
    return sum(lines, (line) => Number(line.split(' ').at(-1)))
  }
}
