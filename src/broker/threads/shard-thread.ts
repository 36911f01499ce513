// The start and the end of a shard on its thread: a worker (shard-worker.ts), or the control thread itself, for a whole
// broker in one thread. What it does in between is in net/frame-loop.ts and shard/shard.ts.

import type { MessagePort } from 'node:worker_threads'
import { apisOf } from '../../api/table.ts'
import { replicationBytes } from '../../config/limits.ts'
import { cpuOf } from '../../lib/allowed-cpus.ts'
import { DirectoryTurns } from '../../lib/directory-turns.ts'
import { DiskError } from '../../lib/env.ts'
import { isOnlyMemory } from '../../lib/memory-files.ts'
import { isWithoutRoom } from '../../lib/patient-disk.ts'
import { realClock, realEnvInTurns } from '../../lib/real-env.ts'
import { kernelThreadId } from '../../lib/thread-time.ts'
import { Arena, ArenaView } from '../../memory/arena.ts'
import { loadNative } from '../../native/load.ts'
import { AddressEnds } from '../../net/address-counts.ts'
import { Callers } from '../../net/callers.ts'
import { ShardRequests } from '../../net/cold-requests.ts'
import { connectionLimits } from '../../net/connection-limits.ts'
import { FrameLoop } from '../../net/frame-loop.ts'
import { Introductions } from '../../net/introductions.ts'
import { Requests } from '../../net/requests.ts'
import type { ShardData, ToControl, ToShard } from '../../net/thread-messages.ts'
import { COUNTER, Counters } from '../../observe/counters.ts'
import { ErrorCounts } from '../../observe/error-counts.ts'
import { LimitedLog } from '../../observe/limited-log.ts'
import { createLog } from '../../observe/log.ts'
import { unpackMetadata } from '../../raft/packed-metadata.ts'
import { allowAll } from '../../security/authorizer.ts'
import { BackgroundPool } from '../../shard/background-pool.ts'
import { activeProducers } from '../../shard/reports/active-producers.ts'
import { Shard } from '../../shard/shard.ts'
import type { OffsetChange } from '../../storage/disk/offset-checkpoint.ts'
import { CleaningPorts } from './cleaning-port.ts'

/** How long a clean stop waits for the ends of transactions. What has not ended then, the next start ends. */
const SETTLE_MS_MAX = 2000
const SETTLE_PAUSE_MS = 5

/** The stand-in's connections are not counted by address. */
const NO_SLOT = -1

/**
 * Starts the shard that `data` describes on the calling thread. It lives until the control thread says `end` on `port`. `ownsThread`:
 * nothing else runs there.
 */
export function runShard(data: ShardData, port: MessagePort, ownsThread = false): void {
  const { shardIndex, settings, shared } = data
  const native = loadNative()
  const env = realEnvInTurns(new DirectoryTurns(shared.directoryTurns, settings['log.dirs'], shardIndex, realClock))
  const log = createLog({ level: settings['millrace.log.level'], thread: `shard-${shardIndex}` })
  const clientLog = new LimitedLog(log, settings['millrace.log.client.lines.max'], () => env.clock.nowMs())
  const post = (message: ToControl, transfer: readonly MessagePort[] = []) => port.postMessage(message, transfer)
  const onFatal = (error: Error) => {
    // Only a start and a stop fail for want of room, and whoever asked for them hears of it.
    if (!isWithoutRoom(error)) log.fatal({ err: error }, error.message)
    const { operation, path, code } = error as DiskError
    post({ type: 'fatal', error, disk: error instanceof DiskError ? { operation, path, code } : null })
  }

  if (settings['millrace.pin.threads']) native.pinThread(cpuOf(shardIndex))
  const arena = new Arena(shared.arenas[shardIndex]!)
  if (data.hasFollowers) arena.keep(replicationBytes(arena.bytes.length))
  const arenas = shared.arenas.map((memory, shard) => (shard === shardIndex ? arena : new ArenaView(memory)))
  const ends = new AddressEnds(shared.addresses)
  const counters = Array.from({ length: shared.shards }, (_, shard) => new Counters(shared.counters, shard))
  const openCountOf = (shard: number) => counters[shard]!.get(COUNTER.openConnections)
  const loop = new FrameLoop({
    shardIndex,
    apis: data.listeners.map(({ kind }) => apisOf[kind]),
    native,
    arena,
    arenas,
    clock: env.clock,
    counters: counters[shardIndex]!,
    errors: new ErrorCounts(shared.errors, shardIndex),
    limits: connectionLimits(settings),
    isRingWanted: settings['millrace.io.uring.enable'],
    clientId: `broker-${data.nodeId}-shard-${shardIndex}`,
    answerMsMax: settings['replica.socket.timeout.ms'],
    log: clientLog,
    ...(shared.shards > 1 && { openCountOf }),
    onEnded: (addressSlot) => ends.add(addressSlot),
    onFatal,
  })

  const doorbells = new Int32Array(shared.doorbells)
  Atomics.store(doorbells, shardIndex, loop.doorbell + 1)
  let isMute = false
  const wake = (thread: number) => {
    if (!isMute) native.ringDoorbell(Atomics.load(doorbells, thread) - 1)
  }

  const storing = new Map<number, () => void>()
  let storedIds = 0
  const store =
    (type: 'store-log-starts' | 'store-clean-offsets') =>
    (changes: readonly OffsetChange[]): Promise<void> =>
      new Promise((resolve) => {
        const id = ++storedIds
        storing.set(id, resolve)
        post({ type, id, changes })
      })
  const takingIds = new Map<number, (producerId: number) => void>()
  const takeProducerId = (): Promise<number> =>
    new Promise((resolve) => {
      const id = ++storedIds
      takingIds.set(id, resolve)
      post({ type: 'take-producer-id', id })
    })
  const cleaningPorts = new CleaningPorts(post)
  /** Another shard has taken the partition that this one gives. */
  let onTaken = (): void => undefined

  const background = new BackgroundPool(log)
  const shard = new Shard({
    shardIndex,
    nodeId: data.nodeId,
    hasFollowers: data.hasFollowers,
    beginsTogether: data.beginsTogether,
    hasOnlyPeers: ownsThread && data.listeners.length === 0,
    links: loop.links,
    runEpoch: data.runEpoch,
    directory: data.directory,
    isOnlyMemory: isOnlyMemory(data.directory),
    directories: data.directories,
    onDirectoryLost: (error) => post({ type: 'directory-lost', error }),
    settings,
    env,
    native,
    shared,
    arena,
    logStarts: data.logStarts,
    recoveryPoints: data.recoveryPoints,
    lossMs: data.lossMs,
    storeLogStarts: store('store-log-starts'),
    cleanOffsets: data.cleanOffsets,
    storeCleanOffsets: store('store-clean-offsets'),
    clean: (job, guide) => cleaningPorts.clean(job, guide),
    trustedTimeMs: data.trustedTimeMs,
    onTimeTrusted: (wallMs) => post({ type: 'time-trusted', wallMs }),
    takeProducerId,
    onDisk: (isFull) => post({ type: 'disk', isFull }),
    alterIsr: (changes) => post({ type: 'alter-isr', changes }),
    arenas,
    doorbell: loop.doorbell,
    log,
    background,
    wake,
    onFatal,
    onRelieve: () => loop.evictSlowReaders(env.clock.nowMs()),
    onAccepted: (...accepted) => loop.connections.accept(...accepted),
  })
  const cold = new ShardRequests(shard, data, allowAll, post)
  const listenerNames = data.listeners.map(({ name }) => name)
  const introductions = new Introductions(clientLog, listenerNames)
  const callers = new Callers(listenerNames)
  loop.attach(shard, new Requests({ shard, cold, authorizer: allowAll, callers, introductions, log: clientLog }))
  const acceptor = native.createAcceptor((descriptor, listener) =>
    loop.connections.accept(descriptor, listener, NO_SLOT),
  )

  port.on('message', (message: ToShard) => {
    try {
      onMessage(message)
    } catch (error) {
      onFatal(error as Error)
    }
  })

  shard.image.begin(data.image)
  post({ type: 'applied', offset: data.image.offset })
  shard.recover().then((report) => post({ type: 'recovered', report }), onFatal)

  function onMessage(message: ToShard): void {
    switch (message.type) {
      case 'metadata':
        shard.applyMetadata(unpackMetadata(message.batch))
        post({ type: 'applied', offset: shard.image.offset })
        wake(shardIndex)
        break
      case 'answered':
        cold.onAnswered(message)
        break
      case 'log-cleaned':
        cleaningPorts.onCleaned(message.id, message.report, message.error)
        break
      case 'offsets-stored':
        storing.get(message.id)!()
        storing.delete(message.id)
        break
      case 'producer-id':
        takingIds.get(message.id)!(message.producerId)
        takingIds.delete(message.id)
        break
      case 'topics-created':
        cold.onTopicsCreated(message.id, message.errors)
        break
      case 'isr-altered':
        shard.isrChanges.onAnswers(message.answers)
        break
      case 'ask-state':
        post({ type: 'state', state: loop.state() })
        break
      case 'ask-group-lags':
        shard.reports.groupLags(message.countMax).then((lags) => post({ type: 'group-lags', lags }), onFatal)
        break
      case 'ask-partition-offsets':
        post({ type: 'partition-offsets', offsets: shard.reports.partitionOffsets(message.countMax) })
        break
      case 'ask-log-sizes':
        post({ type: 'log-sizes', sizes: shard.reports.logSizes() })
        break
      case 'ask-partition-loads':
        shard.reports
          .partitionLoads(message.countMax)
          .then((loads) => post({ type: 'partition-loads', loads }), onFatal)
        break
      case 'ask-producers':
        post({ type: 'producers', id: message.id, producers: activeProducers(shard.routes, message.partitions) })
        break
      case 'listen':
        listen(message)
        break
      case 'recover-strays':
        shard.recoverStrays(message.partitions).then(() => post({ type: 'strays-recovered' }), onFatal)
        break
      case 'checkpoint':
        shard.checkpoint().then(() => post({ type: 'checkpointed' }), onFatal)
        break
      case 'open':
        shard.open().then(() => post({ type: 'opened', threadId: kernelThreadId() }), onFatal)
        break
      case 'ask-may-move':
        shard.mayMovePartitions(message.checkpointMsMax).then((mayMove) => post({ type: 'may-move', mayMove }), onFatal)
        break
      case 'share-connections':
        loop.connections.share(shared.shards)
        break
      case 'hold-partition':
        shard
          .holdPartition(message.topicId, message.partition)
          .then((isHeld) => post({ type: 'partition-held', isHeld }), onFatal)
        break
      case 'give-partition':
        givePartition(message.shard).catch(onFatal)
        break
      case 'leave-partition':
        onTaken()
        break
      case 'take-partition':
        shard.takePartition(message.log).then(() => post({ type: 'partition-taken' }), onFatal)
        break
      case 'partition-moved':
        shard.partitionMoved(message.shard)
        loop.connections.follow()
        break
      case 'lose-directory':
        shard.loseDirectory()
        break
      case 'settle':
        settle().catch(onFatal)
        break
      case 'close':
        close().catch(onFatal)
        break
      case 'abandon':
        abandon()
        break
      case 'end':
        loop.close()
        port.close()
    }
  }

  async function givePartition(to: number): Promise<void> {
    const hasMoved = await shard.givePartition(to, (log) => {
      post({ type: 'partition-given', log })
      return new Promise((resolve) => {
        onTaken = resolve
      })
    })
    post(hasMoved ? { type: 'partition-left' } : { type: 'partition-given', log: null })
  }

  function listen({ listener, address, port, backlog }: Extract<ToShard, { type: 'listen' }>): void {
    try {
      post({ type: 'listening', listener, port: acceptor.listen(listener, address, port, backlog) })
    } catch (error) {
      post({ type: 'listen-failed', listener, message: (error as Error).message })
    }
  }

  /** Clients' sockets close first, so that nothing new comes. */
  async function settle(): Promise<void> {
    acceptor.close()
    loop.closeConnections()
    const endMs = env.clock.nowMs() + SETTLE_MS_MAX
    while (shard.transactions.areEnding && env.clock.nowMs() < endMs) await env.clock.sleep(SETTLE_PAUSE_MS)
    post({ type: 'settled' })
  }

  /** What was begun becomes durable and is drained. */
  async function close(): Promise<void> {
    shard.beginClose()
    await loop.whenIdle()
    const logsLeft = await shard.close()
    await background.close()
    // A doorbell that is closed may be rung no more: every shard is silent before the first one ends.
    isMute = true
    post({ type: 'closed', ends: logsLeft > 0 ? [] : shard.reports.logEnds(), logsLeft })
  }

  /** What a worker's end does for a shard of its own: nothing is finished, everything is let go. */
  function abandon(): void {
    isMute = true
    acceptor.close()
    loop.close()
    Promise.all([shard.abandon(), background.close()])
      .catch((error) => log.warn({ err: error }, 'an abandoned shard could not let go of everything'))
      // Whoever hears of the end may remove the directory.
      .finally(() => port.close())
  }
}
