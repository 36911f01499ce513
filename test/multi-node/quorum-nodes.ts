// The nodes of a quorum in one process, with real directories and sockets on loopback. Tests wait for events of the
// nodes, and never sleep.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { realEnv } from '../../src/base/lib/real-env.ts'
import type { MetadataRecord } from '../../src/base/wire/generated/metadata-records.ts'
import type { MetadataBatch } from '../../src/cluster/metadata/image.ts'
import type { Voter } from '../../src/cluster/raft/machine/replicas.ts'
import { QuorumDriver } from '../../src/cluster/raft/quorum-driver.ts'
import type { QuorumDriverOptions, QuorumLeader } from '../../src/cluster/raft/quorum-options.ts'
import { QUORUM_TIMES } from '../../src/cluster/raft/quorum-start.ts'
import { apiVersions } from '../../src/server/api/18-api-versions.ts'
import { openGate } from '../../src/server/api/gate.ts'
import { quorumApis } from '../../src/server/api/quorum.ts'
import { ApiTable } from '../../src/server/api/table.ts'
import { ControllerPort } from '../../src/server/broker/control/controller-port.ts'
import { topicRecord, uuid } from '../cluster/metadata/records.ts'
import { crc32c } from '../cluster/raft/crc32c.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { CLUSTER_ID } from '../kit/settings.ts'

const LISTENER = 'CONTROLLER'
/** The election timeout is shorter than Kafka's. No test depends on the machine's speed. */
const TIMES = { ...QUORUM_TIMES, electionTimeoutMs: 200 }

export const topics = (...names: string[]): MetadataRecord[] =>
  names.map((name) => topicRecord(name, name.charCodeAt(0)))

export class QuorumNode {
  readonly id: number
  readonly directory: string
  port: ControllerPort | null = null
  driver: QuorumDriver | null = null
  portNumber = 0
  leader: QuorumLeader | null = null
  /** The names of the committed topics, in order. A snapshot replaces them. */
  names: string[] = []
  snapshotsTaken = 0
  /** The features that the node supports. */
  features = [{ name: 'kraft.version', minVersion: 0, maxVersion: 1 }]
  readonly problems: string[] = []
  readonly #quorum: TestQuorum

  constructor(quorum: TestQuorum, id: number, directory: string) {
    this.#quorum = quorum
    this.id = id
    this.directory = directory
  }

  /** Opens the port. Requests get no response until the driver has started. */
  async listen(): Promise<void> {
    this.port = await ControllerPort.listen(
      { host: '127.0.0.1', port: this.portNumber },
      {
        cluster: { clusterId: CLUSTER_ID, listenerName: LISTENER },
        quorum: {
          handle: (request) => this.driver?.handle(request) ?? Promise.reject(new Error('it has not started')),
        },
        apis: new ApiTable('controller', [], [apiVersions], quorumApis()),
        gate: openGate,
        features: () => ({ supportedFeatures: this.features, finalizedFeaturesEpoch: -1, finalizedFeatures: [] }),
        handle: () => Promise.reject(new Error('there are no other APIs here')),
        onProblem: (what) => this.problems.push(what),
        requestBytesMax: 1 << 20,
        connectionsMax: 100,
        bytesInFlightMax: 16 << 20,
        idleMsMax: 60_000,
      },
    )
    this.portNumber = this.port.port
  }

  get voter(): Voter {
    const endpoints = [{ name: LISTENER, host: '127.0.0.1', port: this.portNumber }]
    return { id: this.id, directoryId: uuid(this.id), endpoints }
  }

  async start(options: Partial<QuorumDriverOptions> = {}): Promise<void> {
    if (this.port === null) await this.listen()
    this.names = []
    this.leader = null
    const { voters } = this.#quorum
    const take = ({ records }: MetadataBatch) => {
      for (const record of records) if (record.type === 'TopicRecord') this.names.push(record.name)
      this.#quorum.notify()
    }
    this.driver = await QuorumDriver.start({
      env: realEnv(),
      logDirectory: this.directory,
      self: { id: this.id, directoryId: uuid(this.id) },
      clusterId: CLUSTER_ID,
      crc32c,
      cluster: {
        staticVoters: voters,
        bootstrap: [],
        endpoints: voters.find(({ id }) => id === this.id)?.endpoints ?? [],
        isVoter: voters.some(({ id }) => id === this.id),
      },
      onCommitted: take,
      onSnapshot: (snapshot) => {
        this.names = []
        this.snapshotsTaken++
        take({ ...snapshot, records: [...snapshot.records] })
      },
      onLeader: (leader) => {
        this.leader = leader
        this.#quorum.notify()
      },
      onProblem: (what) => this.problems.push(what),
      times: TIMES,
      ...options,
    })
  }

  get leads(): boolean {
    return this.leader?.leaderId === this.id
  }

  append(...names: string[]): Promise<void> {
    return this.driver!.append(this.driver!.epoch, topics(...names))
  }

  /** Stops as a killed process would: no other node is notified, and the port closes. */
  async kill(): Promise<void> {
    const { driver, port } = this
    this.driver = null
    this.port = null
    this.leader = null
    await driver?.halt()
    await port?.close()
  }

  async stop(): Promise<void> {
    await this.driver?.close()
    await this.kill()
  }
}

export class TestQuorum {
  readonly folder = temporaryDirectory('quorum')
  readonly nodes: QuorumNode[] = []
  voters: Voter[] = []
  #waiting: { isDone: () => boolean; resolve: () => void }[] = []

  /** Creates voters that listen, and have not started. */
  static async of(voterCount: number): Promise<TestQuorum> {
    const quorum = new TestQuorum()
    for (let id = 1; id <= voterCount; id++) await quorum.add(id).listen()
    quorum.voters = quorum.nodes.map(({ voter }) => voter)
    return quorum
  }

  add(id: number): QuorumNode {
    const node = new QuorumNode(this, id, join(this.folder, `node-${id}`))
    this.nodes.push(node)
    return node
  }

  /** Resolves when the condition holds. It is checked at each event of a node. */
  until(isDone: () => boolean): Promise<void> {
    if (isDone()) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push({ isDone, resolve }))
  }

  notify(): void {
    const done = this.#waiting.filter(({ isDone }) => isDone())
    this.#waiting = this.#waiting.filter((each) => !done.includes(each))
    for (const { resolve } of done) resolve()
  }

  async leader(): Promise<QuorumNode> {
    await this.until(() => this.nodes.some(({ leads }) => leads))
    return this.nodes.find(({ leads }) => leads)!
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes) await node.kill()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
