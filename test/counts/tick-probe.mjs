// Preloaded into a traced broker, whose code it leaves as it is. It does three things to each shard:
//
// - After a tick it writes `tick EVENTS BYTES` to /dev/null, so the trace shows the ticks among the system calls. BYTES
//   is by how much the thread's heap has grown since the last tick, without the probe's own share.
// - From the first record on, the shard's clock advances by a millisecond for each record, and not otherwise.
// - A write by io_uring is durable when its submission returns.
//
// So a shard on any machine takes the way that it takes with 1,000 records a second on an idle one with a quick disk.
import { openSync, writeSync } from 'node:fs'
import { getHeapStatistics } from 'node:v8'

const RECORD_BYTES = Number(process.env.PROBE_RECORD_BYTES)
/** The reactor's timer runs on real time. It is slowed so much that the next record comes first. */
const TIMER_SLOWDOWN = 1000
const WAIT_MS_MAX = 2 ** 30

const usedBytes = () => getHeapStatistics().used_heap_size
let nowMs = null
const realNowMs = performance.now.bind(performance)
performance.now = () => nowMs ?? realNowMs()

function onRecord() {
  // Whole numbers take no memory, and the readings of a real clock do.
  nowMs = (nowMs ?? Math.floor(realNowMs()) + 0.5) + 1
}

function probedReactor({ Reactor, constants }, tables, tick) {
  const nowhere = openSync('/dev/null', 'w')
  let receivedBytes = 0
  let startBytes = 0
  const reactor = new Reactor(tables, (eventCount) => {
    const before = receivedBytes
    receivedBytes = tables.counters[constants.COUNTER_RECEIVED_BYTES]
    if (Math.floor((receivedBytes - before) / RECORD_BYTES) === 1) onRecord()
    tick(eventCount)
    const endBytes = usedBytes()
    const readingBytes = usedBytes() - endBytes
    writeSync(nowhere, `tick ${eventCount} ${endBytes - startBytes - readingBytes}`)
    startBytes = usedBytes()
  })
  const { flush } = reactor
  reactor.flush = (count, waitMs) =>
    flush(count, nowMs !== null && waitMs > 0 ? Math.min(waitMs * TIMER_SLOWDOWN, WAIT_MS_MAX) : waitMs)
  return reactor
}

function probedRing({ DiskRing, ringDoorbell, constants }, arenas, doorbell) {
  const { DISK_QUIET, DISK_WAIT, RING_IN_FLIGHT, RING_WRITTEN } = constants
  const ring = new DiskRing(arenas, -1)
  const { submit, poll } = ring
  ring.submit = (descriptor, position, slices, sliceCount, flags) => {
    submit(descriptor, position, slices, sliceCount, flags)
    let status = poll()
    while (status === RING_IN_FLIGHT || status === RING_WRITTEN) status = poll()
    if ((flags & (DISK_WAIT | DISK_QUIET)) === 0) ringDoorbell(doorbell)
  }
  return ring
}

const { dlopen } = process
process.dlopen = (module, ...rest) => {
  dlopen(module, ...rest)
  const addon = { ...module.exports }
  if (addon.Reactor === undefined) return
  module.exports.Reactor = new Proxy(addon.Reactor, { construct: (_, given) => probedReactor(addon, ...given) })
  module.exports.DiskRing = new Proxy(addon.DiskRing, { construct: (_, given) => probedRing(addon, ...given) })
}
