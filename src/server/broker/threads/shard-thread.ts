// Starts a shard on its thread, and serves `ShardApi` there. The thread is a worker (shard-worker.ts), or the control
// thread itself for a broker that runs in one thread. The work of a running shard is in server/net/frame-loop.ts and
// server/shard/shard.ts.

import type { MessagePort } from 'node:worker_threads'
import { LIMITS, replicationBytes } from '../../../base/config/limits.ts'
import { cpuOf } from '../../../base/lib/allowed-cpus.ts'
import { keepCompiledCode } from '../../../base/lib/code-cache.ts'
import { DirectoryTurns } from '../../../base/lib/directory-turns.ts'
import type { Env } from '../../../base/lib/env.ts'
import { DiskError } from '../../../base/lib/env.ts'
import { isOnlyMemory } from '../../../base/lib/memory-files.ts'
import { isWithoutRoom } from '../../../base/lib/patient-disk.ts'
import { realClock, realEnvInTurns } from '../../../base/lib/real-env.ts'
import { ThreadCalls } from '../../../base/lib/thread-calls.ts'
import { kernelThreadId, threadTimeOf } from '../../../base/lib/thread-time.ts'
import { Arena, ArenaView } from '../../../base/memory/arena.ts'
import { ENGINE_LISTENER, shardClientId } from '../../../base/model/caller.ts'
import type { Native } from '../../../base/native/contract.ts'
import { DirectoryFiles } from '../../../base/native/directory-files.ts'
import { loadNative } from '../../../base/native/load.ts'
import { COUNTER, Counters } from '../../../base/observe/counters.ts'
import { ErrorCounts } from '../../../base/observe/error-counts.ts'
import { LimitedLog } from '../../../base/observe/limited-log.ts'
import { createLog } from '../../../base/observe/log.ts'
import { consumerGroupHeartbeatApi } from '../../../base/wire/generated/68-consumer-group-heartbeat.ts'
import { unpackMetadata } from '../../../cluster/raft/packed-metadata.ts'
import { GradualRemovals } from '../../../storage/shard-storage/disk/gradual-removals.ts'
import { AddressEnds } from '../../net/address-counts.ts'
import { clientsOf } from '../../net/clients.ts'
import { ShardRequests } from '../../net/cold-requests.ts'
import { connectionLimits } from '../../net/connection-limits.ts'
import { FrameLoop } from '../../net/frame-loop.ts'
import { OutboundTls } from '../../net/outbound-tls.ts'
import { type RequestFaults, Requests } from '../../net/requests.ts'
import { TlsAccepts } from '../../net/tls-accepts.ts'
import { BackgroundPool } from '../../shard/background-pool.ts'
import { INTERNAL_CALLER } from '../../shard/inter-broker/local-broker.ts'
import { activeProducers } from '../../shard/reports/active-producers.ts'
import { ledTraffic } from '../../shard/reports/led-traffic.ts'
import { takeTraffic } from '../../shard/reports/topic-usage.ts'
import { Shard } from '../../shard/shard.ts'
import { helperThreadsOf } from '../../shard/shared-memory.ts'
import { threadSecurity } from '../security/thread-security.ts'
import { cleanOnOtherThread } from './cleaning-port.ts'
import { featureCalls, serveFeatures } from './feature-calls.ts'
import { MetadataTurns } from './metadata-turns.ts'
import type { ControlApi, ShardApi, ShardData } from './thread-apis.ts'

/** How long a clean shutdown waits for transactions to complete. The next start completes the rest. */
const SETTLE_MS_MAX = 2000
const SETTLE_POLL_MS = 5

/** The stand-in's connections are not counted by address. */
const NO_SLOT = -1

/**
 * Starts the shard that `data` describes on the calling thread. It runs until the control thread calls `end` or
 * `abandon` on `port`. `ownsThread` is true if nothing else runs on this thread.
 */
export function runShard(data: ShardData, port: MessagePort, ownsThread = false, faults?: RequestFaults): void {
  const { shardIndex, settings, shared } = data
  const native = loadNative()
  const env = envOf(data, native)
  const log = createLog({ level: settings['millrace.log.level'], thread: `shard-${shardIndex}` })
  const linesMax = settings['millrace.log.client.lines.max']
  const clientLog = new LimitedLog(log, linesMax, () => env.clock.nowMs(), data.shared.loggedOnce)
  let isNeeded = !data.isLate
  const onFatal = (error: Error): void => {
    // Only a start or a shutdown fails on a full disk, and its caller reports that. So does that of `openEmpty`.
    if (isNeeded && !isWithoutRoom(error)) log.fatal({ err: error }, error.message)
    const { operation, path, code } = error as DiskError
    control.notify.onFatal(error, error instanceof DiskError ? { operation, path, code } : null)
  }
  const turns = new MetadataTurns(() => env.clock.nowMs())
  let slicesWaiting = 0
  // No call arrives before this function has returned.
  const control: ThreadCalls<ControlApi, ShardApi> = new ThreadCalls(port, shardApi(), {
    rejecting: ['listen'],
    onError: onFatal,
  })

  if (settings['millrace.pin.threads']) native.pinThread(cpuOf(shardIndex))
  const arena = new Arena(shared.arenas[shardIndex]!)
  if (data.hasFollowers) arena.keep(replicationBytes(arena.bytes.length))
  const arenas = shared.arenas.map((memory, shard) => (shard === shardIndex ? arena : new ArenaView(memory)))
  const ends = new AddressEnds(shared.addresses)
  const counters = Array.from({ length: shared.shards }, (_, shard) => new Counters(shared.counters, shard))
  const openCountOf = (shard: number) => counters[shard]!.get(COUNTER.openConnections)
  const { gate, sessions } = threadSecurity({
    settings,
    env,
    log,
    counters: counters[shardIndex]!,
    budgets: shared.budgets,
    metadata: () => shard.image.security,
    // The listeners open only when the metadata has caught up.
    isCurrent: () => true,
    loginMetadata: async () => shard.image,
    verifyJwt: control.call.verifyJwt,
    ownDecoyKey: data.ownDecoyKey,
  })
  const { toBrokers } = settings.security
  const outboundTls =
    data.tls.toBrokers &&
    new OutboundTls(
      native,
      data.tls.toBrokers,
      toBrokers.tls!.checksHostName,
      settings['millrace.tls.handshake.timeout.ms'],
    )
  const loop = new FrameLoop({
    sessions,
    linkSecurity: { tls: outboundTls, login: toBrokers.login },
    shardIndex,
    listenerNames: data.listenerNames,
    native,
    arena,
    arenas,
    clock: env.clock,
    counters: counters[shardIndex]!,
    errors: new ErrorCounts(shared.errors, shardIndex),
    limits: connectionLimits(settings),
    isRingWanted: settings['millrace.io.uring.enable'],
    // Without the kernel's account of the thread's time, the balancer needs Node's.
    ownsThread: ownsThread && threadTimeOf(kernelThreadId() ?? 0) !== null,
    clientId: shardClientId(data.nodeId, shardIndex),
    requestTimeoutMs: settings['replica.socket.timeout.ms'],
    log: clientLog,
    ...(shared.shards > 1 && { openCountOf }),
    onEnded: (addressSlot) => ends.add(addressSlot),
    onFatal,
  })

  const doorbells = new Int32Array(shared.doorbells)
  Atomics.store(doorbells, shardIndex, loop.doorbell + 1)
  let isMute = false
  const wake = (thread: number) => {
    if (isMute) return
    if (thread === shardIndex) loop.wake()
    else native.ringDoorbell(Atomics.load(doorbells, thread) - 1)
  }

  const background = new BackgroundPool(log, helperThreadsOf(shared, shardIndex).background)
  const shard: Shard = new Shard({
    shardIndex,
    nodeId: data.nodeId,
    hasFollowers: data.hasFollowers,
    hasOnlyRings: ownsThread && data.listenerNames.every((name) => name === ENGINE_LISTENER.name),
    links: loop.links,
    authorizer: gate.authorizerOf(consumerGroupHeartbeatApi.key),
    quotas: gate.quotas,
    runEpoch: data.runEpoch,
    directory: data.directory,
    isOnlyMemory: isOnlyMemory(data.directory),
    directories: data.directories,
    onDirectoryLost: control.notify.onDirectoryLost,
    settings,
    env,
    native,
    shared,
    arena,
    logStarts: data.logStarts,
    recoveryPoints: data.recoveryPoints,
    lossMs: data.lossMs,
    untornTopics: data.untornTopics,
    storeLogStarts: control.call.storeLogStarts,
    cleanOffsets: data.cleanOffsets,
    storeCleanOffsets: control.call.storeCleanOffsets,
    clean: (job, guide) => cleanOnOtherThread(guide, (port) => control.transferring(port).cleanLog(job, port)),
    takeProducerId: control.call.takeProducerId,
    limitProducers: control.call.limitProducers,
    createInternalTopic: (name) => control.call.createTopics([name], INTERNAL_CALLER),
    ...(settings['millrace.schema.registry.listener'] !== null && { areRegistered: control.call.areRegistered }),
    controlOf: (feature) => featureCalls(control, feature),
    createDeadLetterTopic: control.call.createDeadLetterTopic,
    noteDeletion: control.call.noteDeletion,
    ...(settings.security.authorizer !== null && { ensureSecret: control.call.ensureSecret }),
    onDisk: control.notify.onDisk,
    onSlowBroker: control.notify.onSlowBroker,
    onLateFollower: control.notify.onLateFollower,
    onFetchFailure: control.notify.onFetchFailure,
    alterIsr: control.notify.alterIsr,
    markDamaged: control.notify.markDamaged,
    confirmMetadata: control.call.confirmMetadata,
    clients: clientsOf(loop.connections, () => requests),
    arenas,
    doorbell: loop.doorbell,
    log,
    background,
    wake,
    onFatal,
    onRelieve: () => loop.evictSlowReaders(env.clock.nowMs()),
    onAccepted: (...accepted) => loop.connections.accept(...accepted),
  })
  const cold = new ShardRequests(shard, data, gate, control.call)
  const requests: Requests = new Requests({ shard, cold, gate, faults, log: clientLog })
  loop.attach(shard, requests)
  // Only with the stand-in does a shard accept connections itself.
  const accept = (descriptor: number, { listener }: { listener: number }) => {
    loop.connections.accept(descriptor, listener, NO_SLOT)
    return true
  }
  const { listenerNames } = data
  const own = { native, settings, listenerNames, shardsMax: 1, counters: counters[shardIndex]!, log: clientLog }
  const tlsAccepts = new TlsAccepts({ ...own, onSecured: accept, onClosed: () => undefined })
  if (native.kind !== 'addon') tlsAccepts.configure(data.tls.listeners)
  const acceptor = native.createAcceptor((descriptor, listener, address) => {
    if (!tlsAccepts.take(descriptor, { listener, address, addressSlot: NO_SLOT })) accept(descriptor, { listener })
  })
  const stopAccepting = () => {
    acceptor.close()
    tlsAccepts.close()
  }

  let hasVacated = false
  shard.routes.onVacated = () => {
    if (shardIndex === 0 && !hasVacated) control.notify.onVacated()
    hasVacated = true
  }
  sessions.onEnding(() => {
    loop.connections.closeEnded()
    loop.wake()
  })

  function shardApi(): ShardApi {
    const callFeature = serveFeatures((feature) => shard.features.callsOf(feature))
    return {
      surveyCheckpoints: () => shard.logs.surveyCheckpoints(),
      surveyJournals: (slots) => shard.logs.surveyJournals(slots),
      begin(image, start) {
        isNeeded = true
        shard.begin(image, start)
        sessions.follow(shard.image)
        control.notify.onApplied(image.offset)
      },
      recover: (survey) => shard.recover(survey),
      recoverStrays: (partitions) => shard.recoverStrays(partitions),
      checkpoint: () => shard.checkpoint(),
      async open() {
        await shard.open()
        if (ownsThread) keepCompiledCode('open')
        return kernelThreadId()
      },
      openEmpty: () => shard.logs.storage.openEmpty(),
      listen: async (...where) => acceptor.listen(...where),
      accept: (...socket) => loop.connections.accept(...socket),

      applyMetadata(slice) {
        slicesWaiting++
        return turns.run(slice.recordCount, () => {
          shard.applyMetadata(unpackMetadata(slice), --slicesWaiting > 0)
          if (!slice.isSlice) control.notify.onApplied(shard.image.offset)
          shard.core.wakeAgain()
        })
      },
      onIsrAltered: (responses) => turns.run(0, () => shard.replication?.onIsrAltered(responses)),
      onBrokenLinks: (links) => shard.replication?.handovers.onBrokenLinks(links),
      renewCertificates({ listeners, toBrokers }) {
        if (native.kind !== 'addon') tlsAccepts.configure(listeners)
        if (toBrokers !== null) outboundTls?.renew(toBrokers)
      },
      withdrawKeys: (keyIds) => sessions.withdrawKeys(keyIds),
      setLogLevel(level) {
        log.level = level
      },
      loseDirectory: () => shard.loseDirectory(),

      state: () => loop.state(),
      groupLags: () => shard.betweenMoves(() => shard.reports.groupLags(LIMITS)),
      groupSizes: async () => shard.reports.groupSizes(LIMITS.groupSizesMax),
      clientMetrics: () => shard.telemetry.report(),
      partitionOffsets: () => shard.betweenMoves(() => shard.reports.partitionOffsets(LIMITS.partitionOffsetsMax)),
      topicSizes: () => shard.betweenMoves(() => shard.reports.topicSizes()),
      takeTraffic: () => takeTraffic(shard.routes.topics()),
      connections: () => loop.connections.list(),
      ledTraffic: () => ledTraffic(shard.logs.manager.logs, shard.logs.tier, shard.image, settings['node.id']),
      probe: (brokerId, clusterId) => shard.replication!.peers.probe(brokerId, clusterId),
      strandedPartitions: () => shard.replication?.handovers.stranded() ?? [],
      isAllReplicated: () => shard.reports.isAllReplicated(),
      logSizes: () => shard.reports.logSizes(),
      damage: (isComplete) => shard.reports.damage(isComplete),
      acceptLosses: (acceptances) => shard.logs.acceptLosses(acceptances),
      activeProducers: (partitions) => activeProducers(shard.routes, partitions),
      countProducers: () => shard.logs.producers.census(),
      forgetProducers: (caps) => shard.logs.producers.forget(caps),
      callFeature: (...call) => turns.run(0, () => callFeature(...call)),

      shareConnections: (shards) => loop.shareConnections(shards),
      // Every shard takes a step between the same two metadata records.
      change: (step, args) =>
        turns.run(0, async () => {
          if (step === 'ageVacated') hasVacated = false
          const result = Reflect.apply(shard.changes[step], shard.changes, args) as Promise<unknown>
          shard.core.wakeAgain()
          if (step === 'endMoves') loop.connections.follow()
          return result
        }),
      // A step sees all metadata that the control thread had when it called.
      relocate: (step, args) =>
        turns.run(0, async () => {
          const result: unknown = await Reflect.apply(shard.relocation[step], shard.relocation, args)
          shard.core.wakeAgain()
          return result
        }),

      async settle() {
        stopAccepting()
        loop.closeConnections()
        const endMs = env.clock.nowMs() + SETTLE_MS_MAX
        while (shard.coordination.transactions.areEnding && env.clock.nowMs() < endMs)
          await env.clock.sleep(SETTLE_POLL_MS)
      },
      async beginClose() {
        await turns.run(0, () => shard.beginClose())
        await loop.whenIdle()
        return shard.logs.undrainedCount
      },
      async close(drainsMax) {
        const logsLeft = await shard.close(drainsMax)
        await background.close()
        // A closed doorbell must not be rung, so every shard is mute before the first one ends.
        isMute = true
        return { shardIndex, ends: logsLeft > 0 ? [] : shard.reports.logEnds(), logsLeft }
      },
      async retire() {
        stopAccepting()
        await shard.retire()
        await background.close()
        isMute = true
      },
      end() {
        turns.close()
        loop.close()
        shard.features.notify('end')
        port.close()
      },
      abandon() {
        turns.close()
        isMute = true
        stopAccepting()
        loop.close()
        Promise.all([shard.abandon(), background.close()])
          .catch((error) => log.warn({ err: error }, 'an abandoned shard could not release all of its resources'))
          .finally(() => shard.features.notify('end'))
          // The port closes last, because the control thread may then remove the directory.
          .finally(() => port.close())
      },
    }
  }
}

function envOf({ shared, settings, shardIndex, directory }: ShardData, native: Native): Env {
  const paths = settings['log.dirs']
  // Node's threads are enough for one shard on one disk.
  const { callsFor } = new DirectoryFiles(paths.length > 1 || shardIndex > 0 ? paths : [], native)
  const env = realEnvInTurns(new DirectoryTurns(shared.directoryTurns, paths, shardIndex, realClock), callsFor)
  if (native.kind !== 'addon') return env
  const calls = callsFor(directory)
  const filesMax = shared.segmentFilesMax / LIMITS.removedFilesShare
  return {
    ...env,
    disk: new GradualRemovals({ ...env, native, calls, statfs: () => calls.statfs(directory), filesMax }).disk,
  }
}
