// Nodes in processes of their own, each broker and controller, with Kafka's default times. On loopback. Some may be Apache Kafka's.
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../bench/compare/server.mjs'
import { apis, Client } from '../../../dist/client/index.js'
import { startBroker } from './broker.mjs'
import { Gate } from './gate.mjs'
import { formatKafka, startKafkaNode } from './kafka-node.mjs'
import { runToEnd } from './process.mjs'

const CLI = fileURLToPath(new URL('../../../dist/cli/millrace.js', import.meta.url))
const CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'
const QUORUM = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }
const CONNECT_MS_MAX = 2000

/**
 * Settings for scripts that bring faults. Segments roll and journals wrap within seconds, so that a fault meets a checkpoint, a new
 * segment, or a request between shards.
 */
export const STRESS_SETTINGS = {
  'millrace.shards': 3,
  'millrace.shards.gather.ms': -1,
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 510_000,
  'log.segment.bytes': 1 << 20,
  'log.roll.ms': 5000,
}

export class TestCluster {
  ids
  #makerOf
  #formatting
  #launch
  hostOf
  #settings = new Map()
  #processes = new Map()
  /** By node: what others reach its controller through. */
  #gates = new Map()
  #directory
  /** The leader of each epoch, as any node has told. */
  leaders = new Map()

  /**
   * `directory`: has a folder for each node. `launch(id)`: what else `startBroker` is told. `hostOf(id)`: not given, loopback. On loopback
   * with `isGated` a node can be kept from hearing of the others: see `shut`. `makerOf(id)`: millrace or kafka. `rolesOf(id)`: the node's
   * `process.roles`. `formatting`: options of the tool that formats directories, such as features.
   */
  static async start(
    directory,
    settings = {},
    {
      ids = [1, 2, 3],
      launch = () => ({}),
      hostOf = () => '127.0.0.1',
      isGated = false,
      makerOf = () => 'millrace',
      rolesOf = () => 'broker,controller',
      formatting = [],
    } = {},
  ) {
    const cluster = new TestCluster()
    cluster.ids = ids
    cluster.#makerOf = makerOf
    cluster.#formatting = formatting
    cluster.#launch = launch
    cluster.hostOf = hostOf
    cluster.#directory = directory
    const ports = await freePorts(2 * ids.length)
    const controllerPorts = new Map(ids.map((id) => [id, ports.pop()]))
    if (isGated) for (const id of ids) cluster.#gates.set(id, await Gate.to(controllerPorts.get(id)))
    const controllerOf = (id) => `${hostOf(id)}:${cluster.#gates.get(id)?.port ?? controllerPorts.get(id)}`
    const isController = (id) => rolesOf(id).includes('controller')
    const voters = ids.filter(isController)
    for (const [index, id] of ids.entries()) {
      const brokers = rolesOf(id).includes('broker') ? [`PLAINTEXT://${hostOf(id)}:${ports[index]}`] : []
      const listenersWith = (controller) => [...brokers, ...(isController(id) ? [`CONTROLLER://${controller}`] : [])]
      cluster.#settings.set(id, {
        'node.id': id,
        'process.roles': rolesOf(id),
        listeners: listenersWith(`${hostOf(id)}:${controllerPorts.get(id)}`).join(),
        'advertised.listeners': listenersWith(controllerOf(id)).join(),
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': voters.map((each) => `${each}@${controllerOf(each)}`).join(),
        ...settings,
      })
    }
    await Promise.all(ids.map((id) => cluster.#format(id)))
    // A broker would wait for them, but not for ever.
    await Promise.all(voters.map((id) => cluster.start(id)))
    await Promise.all(ids.filter((id) => !isController(id)).map((id) => cluster.start(id)))
    return cluster
  }

  async #format(id) {
    const all = { ...this.#settings.get(id), 'log.dirs': this.dataOf(id) }
    const formatting = ['-t', CLUSTER_ID, ...this.#formatting]
    if (this.isKafka(id)) return formatKafka(this.dataOf(id), all, formatting)
    const overrides = Object.entries(all).flatMap(([key, value]) => ['-o', `${key}=${value}`])
    await runToEnd([process.execPath, CLI, 'format', ...formatting, '-c', '/dev/null', ...overrides])
  }

  isKafka = (id) => this.#makerOf(id) === 'kafka'

  dataOf = (id) => join(this.#directory, `node-${id}`)
  addressOf = (id) => `${this.hostOf(id)}:${this.portOf(id)}`
  controllerOf = (id) => /CONTROLLER:\/\/([^,]+)/.exec(this.#settings.get(id).listeners)[1]
  portOf = (id) => Number(/PLAINTEXT:\/\/[^:]+:(\d+)/.exec(this.#settings.get(id).listeners)[1])
  processOf = (id) => this.#processes.get(id)

  async start(id) {
    const options = { directory: this.dataOf(id), settings: this.#settings.get(id) }
    const node = await (this.isKafka(id) ? startKafkaNode(options) : startBroker({ ...options, ...this.#launch(id) }))
    node.mustLive(`node ${id}`)
    this.#processes.set(id, node)
  }

  /** Its clients will find it on another port. It must not run. */
  async move(id) {
    const [port] = await freePorts(1)
    const settings = this.#settings.get(id)
    for (const key of ['listeners', 'advertised.listeners']) {
      settings[key] = settings[key].replace(/(PLAINTEXT:\/\/[^:]+:)\d+/, `$1${port}`)
    }
  }

  /** From now on the node hears nothing of the cluster's metadata, unless it leads the quorum. */
  shut(id) {
    for (const gate of this.#gates.values()) gate.hold(id)
  }

  open(id) {
    for (const gate of this.#gates.values()) gate.release(id)
  }

  /** Ends the gates. Nodes are ended by `killBrokers`. */
  close() {
    for (const gate of this.#gates.values()) gate.close()
  }

  async kill(id) {
    const broker = this.#processes.get(id)
    this.#processes.delete(id)
    await broker?.kill()
  }

  /** A controlled shutdown. */
  async stop(id) {
    const broker = this.#processes.get(id)
    this.#processes.delete(id)
    await broker?.stop()
  }

  get running() {
    return this.ids.filter((id) => this.#processes.has(id))
  }

  /** Those that run and serve clients. */
  get brokers() {
    return this.running.filter((id) => this.#settings.get(id)['process.roles'].includes('broker'))
  }

  connect(id, timeoutMs = CONNECT_MS_MAX) {
    return Client.connect({ host: this.hostOf(id), port: this.portOf(id) }, { clientId: 'verify', timeoutMs })
  }

  /** The quorum as a node describes it; null if the node does not know. Throws if two nodes have led in one epoch. */
  async quorumBy(client) {
    const { topics } = await client.request(apis.describeQuorum, QUORUM)
    const { errorCode, leaderId, leaderEpoch } = topics[0]?.partitions[0] ?? { errorCode: -1 }
    if (errorCode !== 0 || leaderId < 0) return null
    const known = this.leaders.get(leaderEpoch) ?? leaderId
    if (known !== leaderId) throw new Error(`nodes ${known} and ${leaderId} led in epoch ${leaderEpoch}`)
    this.leaders.set(leaderEpoch, leaderId)
    return { leaderId, leaderEpoch }
  }
}
