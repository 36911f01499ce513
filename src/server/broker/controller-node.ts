// A node with process.roles=controller. It keeps the cluster's metadata, serves no clients, and has no shards.
//
// Thread: control. It starts its directory, its listeners and the metadata log in this order, and stops them in
// reverse.

import type { Settings } from '../../base/config/settings.ts'
import type { Env } from '../../base/lib/env.ts'
import { ProcessHold } from '../../base/lib/process-hold.ts'
import { realEnv } from '../../base/lib/real-env.ts'
import { NO_LINKS } from '../../base/model/health/links.ts'
import { loadNative } from '../../base/native/load.ts'
import { type CounterSnapshot, Counters, createCountersMemory } from '../../base/observe/counters.ts'
import { warnOfDamagedFile } from '../../base/observe/damaged-file.ts'
import { createErrorCountsMemory, ErrorCounts } from '../../base/observe/error-counts.ts'
import { createHistogramsMemory } from '../../base/observe/histograms.ts'
import { LimitedLog } from '../../base/observe/limited-log.ts'
import type { Log } from '../../base/observe/log.ts'
import { createBudgetsMemory } from '../../cluster/quota/budgets.ts'
import { copyIdentity, mendIdentities } from '../../cluster/raft/store/copies/identity-copy.ts'
import { locateMetadata } from '../../cluster/raft/store/metadata-location.ts'
import { controlContext } from './control/control-context.ts'
import { ControlPlane } from './control/control-plane.ts'
import { ControlRequests } from './control/control-requests.ts'
import { ControllerListeners } from './control/controller-listeners.ts'
import { planeOptions } from './control/plane-options.ts'
import { SnapshotThread } from './control/snapshot-thread.ts'
import { DataDirectories } from './directories/data-directories.ts'
import { restrictDirectories } from './directories/private-files.ts'
import { MetricsPort } from './http/metrics-port.ts'
import type { BoundListener } from './listeners.ts'
import { NodeLogLevel } from './log-level.ts'
import { NodeConnector } from './node-connector.ts'
import type { RunningNode } from './running-node.ts'
import { NodeSecurity } from './security/node-security.ts'
import { warnOfMetadataElsewhere } from './stored-settings.ts'

export async function startController(settings: Settings, log: Log): Promise<RunningNode> {
  const node = new ControllerNode(settings, log)
  try {
    await node.start()
    return node
  } catch (error) {
    await node.abandon()
    throw error
  }
}

class ControllerNode implements RunningNode {
  readonly failed: Promise<Error>
  readonly #settings: Settings
  readonly #log: Log
  readonly #env: Env = realEnv()
  readonly #countersMemory = createCountersMemory(1)
  readonly #counters = new Counters(this.#countersMemory, 0)
  readonly #hold = new ProcessHold()
  #fail: (error: Error) => void = () => undefined
  #directories: DataDirectories | null = null
  #security: NodeSecurity | null = null
  #listeners: ControllerListeners | null = null
  readonly #snapshots: SnapshotThread
  #plane: ControlPlane | null = null
  #http: MetricsPort | null = null
  #failure: Error | null = null

  constructor(settings: Settings, log: Log) {
    this.#settings = settings
    this.#log = log
    this.#snapshots = new SnapshotThread(log)
    this.failed = new Promise((resolve) => {
      this.#fail = (error) => {
        this.#failure ??= error
        resolve(error)
      }
    })
  }

  get listeners(): readonly BoundListener[] {
    return this.#listeners?.bound ?? []
  }

  readonly consoleUrl = null
  readonly schemaRegistryUrl = null

  get httpPort(): number | null {
    return this.#http?.server?.port ?? null
  }

  counters(): CounterSnapshot[] {
    return [this.#counters.snapshot()]
  }

  async start(): Promise<void> {
    this.#hold.take()
    const settings = this.#settings
    const native = loadNative()
    // A controller has no partitions, and needs no other directory.
    const path = await locateMetadata(this.#env.disk, settings['log.dirs'], settings['metadata.log.dir'])
    const onMended = (mended: string) => warnOfDamagedFile(this.#log, mended)
    for (const mended of await mendIdentities(this.#env.disk, [path], settings['node.id'])) onMended(mended)
    const directories = await DataDirectories.open(this.#env, [path], settings['node.id'], native, false)
    warnOfMetadataElsewhere(settings, path, this.#log)
    await restrictDirectories([path], this.#log)
    this.#directories = directories
    directories.onFatal = this.#fail
    const linesMax = settings['millrace.log.client.lines.max']
    const log = new LimitedLog(this.#log, linesMax, () => this.#env.clock.nowMs())
    const onProblem = (what: string) => log.writeSeldom('quorum', 'warn', () => ({ component: 'quorum' }), what)
    const env = this.#env
    const counters = this.#counters
    const security = new NodeSecurity({
      settings,
      env,
      log: this.#log,
      clientLog: log,
      counters,
      budgets: createBudgetsMemory(),
    })
    this.#security = security
    const connector = new NodeConnector(native.resolveName, env.clock, () => security.toControllers)
    const listeners = await ControllerListeners.open({
      env: this.#env,
      settings,
      metadata: directories.metadata,
      connector,
      security,
      log: this.#log,
      onProblem,
      onFatal: this.#fail,
    })
    this.#listeners = listeners
    await this.#snapshots.load()
    const plane = await ControlPlane.start({
      ...planeOptions(settings, directories, listeners.bound),
      env: this.#env,
      crc32c: native.crc32c,
      hasRunBefore: await directories.hasRunBefore(),
      connect: connector.connect,
      makeSnapshot: this.#snapshots.make,
      onBatch: (_, image) => security.certificates.follow(image),
      onLeader: (leader) => listeners.onLeader(leader),
      onProblem,
      onMended,
    })
    this.#plane = plane
    await copyIdentity(env.disk, path)
    const logLevel = new NodeLogLevel(this.#log, settings)
    logLevel.follow(plane.image)
    await security.follow(plane)
    plane.forgetDeletions()
    plane.failed.then((error) => this.#fail(error))
    const noProducers = () => Promise.reject(new Error('a controller has no producers'))
    const shared = controlContext({
      env,
      settings,
      plane,
      directories,
      security,
      shards: null,
      logLevel,
      balancer: () => listeners.balancer,
      links: async () => NO_LINKS,
      clockJumpMs: () => 0,
      load: () => null,
      services: [],
      queueNotices: async () => [],
      allocateProducerIds: noProducers,
    })
    const errorCounts = createErrorCountsMemory(1)
    const errors = new ErrorCounts(errorCounts, 0)
    const { clock } = env
    await listeners.serve(plane, new ControlRequests({ clock, shared, forwarding: null, counters, errors, log }))
    this.#http = settings['millrace.http.listener'] && new MetricsPort(security, null, [])
    await this.#http?.open({
      plane,
      balancer: listeners.balancer,
      shards: () => [],
      topicTraffic: async () => [],
      shared: { shards: 0, counters: this.#countersMemory, histograms: createHistogramsMemory(0), errors: errorCounts },
      ownRoute: null,
      failingLinks: () => [],
      counters: [counters],
      listeners: [],
      directories,
      failure: () => this.#failure,
    })
  }

  unref(): void {
    this.#hold.release()
  }

  shutDown(): Promise<void> {
    return this.#hold.during(async () => {
      await this.#release('close')
      this.#log.debug({ counters: this.counters() }, 'counters')
    })
  }

  abandon(): Promise<void> {
    return this.#hold.during(() => this.#release('halt'))
  }

  async #release(endOfPlane: 'close' | 'halt'): Promise<void> {
    this.#http?.close()
    this.#security?.close()
    await this.#plane?.[endOfPlane]()
    await this.#listeners?.close()
    await this.#snapshots.close()
    this.#directories?.unlock()
  }
}
