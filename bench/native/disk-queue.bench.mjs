// Measures how long a small journal write takes to become durable: through the queue's thread, through io_uring, and in
// a bare loop of pwrite and fdatasync. It also measures CPU per GB for writes of 1 MiB.
//
// Latency runs from the submit until the owner sees the result. The owner either sleeps until the reactor's doorbell
// rings, or keeps its event loop turning, as a busy shard does. CPU is the process's, including the kernel's io_uring
// workers.
//
//   node bench/native/disk-queue.bench.mjs [--small] [--folder path]
import { closeSync, constants, fdatasyncSync, fsyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { heading, isSmall } from '../micro.mjs'
import { addon, print, quantile } from './measure.mjs'

const { DISK_ALIGNED, DISK_SYNC, PROGRESS_DONE, PROGRESS_FAILED, PROGRESS_ERRNO, PROGRESS_WORDS } = addon.constants
const { RING_SYNCED, RING_IN_FLIGHT, EVENT_WORDS, SEND_WORDS, COUNTER_WORDS, WAIT_UNCHANGED } = addon.constants
const folderFlag = process.argv.indexOf('--folder')
const folder = mkdtempSync(join(resolve(folderFlag === -1 ? '.' : process.argv[folderFlag + 1]), 'millrace-bench-'))
const fileBytes = isSmall ? 8 << 20 : 256 << 20
const writes = isSmall ? 20 : 2000
const writeBytes = 4096
const smallWrite = Int32Array.of(0, 100, 3000, 0, 50_000, 1000)

heading(`4 KiB write + fsync and 1 MiB writes on a prewritten O_DIRECT file of ${fileBytes >> 20} MiB`)
try {
  const path = join(folder, 'journal')
  prewrite(path)
  const direct = openSync(path, constants.O_RDWR | constants.O_DIRECT)
  // A WebAssembly memory lies on a page boundary, which O_DIRECT requires of the bare loop too.
  const page = new Uint8Array(new WebAssembly.Memory({ initial: 1 }).buffer, 0, writeBytes).fill(1)
  const bell = makeBell()
  const ways = { 'bare pwrite + fdatasync': () => bareLoop(direct, page) }
  for (const [name, make] of [
    ['queue', () => queueWay(direct, bell)],
    ['io_uring', () => ringWay(direct, bell)],
  ]) {
    ways[`${name}, asleep until the doorbell`] = () => loop(make(), bell.rung)
    ways[`${name}, on a turning loop`] = () => loop(make(), () => new Promise(setImmediate))
  }
  const figures = Object.entries(ways).map(([name, run]) => ({ name, run, latencies: [], cpuMicros: 0 }))
  // They run in turn, so that the disk's drift affects all alike.
  for (let round = 0; round < (isSmall ? 1 : 5); round++) {
    for (const each of figures) {
      const before = process.cpuUsage()
      each.latencies.push(...(await each.run()))
      const { user, system } = process.cpuUsage(before)
      each.cpuMicros += user + system
    }
  }
  for (const { name, latencies, cpuMicros } of figures) {
    const [p50, p99, p999] = [0.5, 0.99, 0.999].map((share) => (quantile(latencies, share) / 1000).toFixed(0))
    const cpu = (cpuMicros / latencies.length).toFixed(0)
    print(
      `4 KiB, ${name}: p50 ${p50} us, p99 ${p99} us, p99.9 ${p999} us, ${cpu} us of CPU (${latencies.length} writes)`,
    )
  }
  bell.close()
  for (const [name, flags] of [
    ['aligned', DISK_ALIGNED],
    ['aligned, each fsynced', DISK_ALIGNED | DISK_SYNC],
  ]) {
    print(`1 MiB writes, ${name}: ${await throughput(direct, flags)}`)
  }
  closeSync(direct)
  const buffered = openSync(path, constants.O_RDWR)
  print(`1 MiB writes, plain into the page cache, overwriting: ${await throughput(buffered, 0)}`)
  closeSync(buffered)
} finally {
  rmSync(folder, { recursive: true })
}

function prewrite(path) {
  const descriptor = openSync(path, 'w')
  const chunk = Buffer.alloc(1 << 20, 1)
  for (let at = 0; at < fileBytes; at += chunk.length) writeSync(descriptor, chunk, 0, chunk.length, at)
  fsyncSync(descriptor)
  closeSync(descriptor)
}

async function bareLoop(descriptor, page) {
  const latencies = []
  for (let write = 0; write < writes; write++) {
    const begin = process.hrtime.bigint()
    writeSync(descriptor, page, 0, writeBytes, (write * writeBytes) % fileBytes)
    fdatasyncSync(descriptor)
    latencies.push(Number(process.hrtime.bigint() - begin))
  }
  return latencies
}

function newQueue(alignedBytesMax, doorbell = -1) {
  const arena = new Uint8Array(new SharedArrayBuffer(8 << 20)).fill(1)
  const progress = new Int32Array(new SharedArrayBuffer(PROGRESS_WORDS * 4))
  return { progress, queue: new addon.DiskQueue([arena], progress, doorbell, alignedBytesMax) }
}

function isDone(progress, ticket) {
  if (Atomics.load(progress, PROGRESS_FAILED) !== 0) throw new Error(`errno ${progress[PROGRESS_ERRNO]}`)
  return Atomics.load(progress, PROGRESS_DONE) >= ticket
}

/** Creates a minimal reactor without sockets, whose doorbell wakes the event loop. */
function makeBell() {
  const blockBytes = 1 << 16
  let onRung = () => undefined
  const tables = {
    arenas: [new Uint8Array(new SharedArrayBuffer(2 * blockBytes))],
    own: 0,
    blockHolders: Int32Array.of(1, 1),
    blockBytes,
    window: Int32Array.of(0, blockBytes, blockBytes, 2 * blockBytes),
    openedWindow: new Int32Array(4).fill(-1),
    events: new Int32Array(256 * EVENT_WORDS),
    sends: new Int32Array(SEND_WORDS),
    counters: new Int32Array(COUNTER_WORDS),
  }
  const outputs = ['outputBytesMax', 'outputBytesHigh', 'heldOutputBytesMax']
  const inputs = ['frameBytesMax', 'firstFrameBytesMax', 'connectionsMax']
  const times = ['firstFrameMs', 'progressMs', 'idleMs']
  for (const name of [...outputs, ...inputs, ...times]) tables[name] = 1000
  const reactor = new addon.Reactor(tables, () => {
    reactor.flush(0, WAIT_UNCHANGED)
    onRung()
  })
  // A reactor keeps no process alive.
  const hold = setInterval(() => undefined, 1000)
  return {
    doorbell: reactor.doorbell,
    rung: () =>
      new Promise((resolve) => {
        onRung = resolve
      }),
    close() {
      clearInterval(hold)
      reactor.close()
    },
  }
}

function queueWay(descriptor, { doorbell }) {
  const { progress, queue } = newQueue(writeBytes, doorbell)
  let ticket = 0
  return {
    submit(position) {
      ticket = queue.submit(descriptor, position, smallWrite, 2, DISK_ALIGNED | DISK_SYNC)
    },
    isDone: () => isDone(progress, ticket),
    close: () => queue.close(),
  }
}

function ringWay(descriptor, { doorbell }) {
  const ring = new addon.DiskRing([new Uint8Array(1 << 16).fill(1)], doorbell)
  return {
    submit: (position) => ring.submit(descriptor, position, smallWrite, 2, 0),
    isDone() {
      const status = ring.poll()
      if (status !== RING_IN_FLIGHT && status !== RING_SYNCED) throw new Error(`status ${status}`)
      return status === RING_SYNCED
    },
    close: () => ring.close(),
  }
}

/** `turn` resolves when it is time to poll. */
async function loop(way, turn) {
  const latencies = []
  for (let write = 0; write < writes; write++) {
    const begin = process.hrtime.bigint()
    way.submit((write * writeBytes) % fileBytes)
    do await turn()
    while (!way.isDone())
    latencies.push(Number(process.hrtime.bigint() - begin))
  }
  way.close()
  return latencies
}

/**
 * Writes 1 MiB at a time from eight batches. The owner sleeps in between, so the CPU is the disk thread's and the
 * kernel's.
 */
async function throughput(descriptor, flags) {
  const { progress, queue } = newQueue(1 << 20)
  const slices = Int32Array.from(Array.from({ length: 8 }, (_, index) => [0, index << 17, 1 << 17]).flat())
  const count = fileBytes >> 20
  const nobody = new Int32Array(new SharedArrayBuffer(4))
  const passes = isSmall ? 1 : 4
  const before = process.cpuUsage()
  const begin = process.hrtime.bigint()
  for (let pass = 0; pass < passes; pass++) {
    for (let write = 0; write < count; write++) {
      while (queue.submit(descriptor, write << 20, slices, 8, flags) === 0) Atomics.wait(nobody, 0, 0, 1)
    }
  }
  queue.close()
  const seconds = Number(process.hrtime.bigint() - begin) / 1e9
  const { user, system } = process.cpuUsage(before)
  const gigabytes = (passes * count * (1 << 20)) / 1e9
  isDone(progress, 0)
  return `${((user + system) / 1e6 / gigabytes).toFixed(3)} CPU-s/GB, ${(gigabytes / seconds).toFixed(2)} GB/s`
}
