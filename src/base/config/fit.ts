// Chooses the number of shards and their memory, unless they are set, from the cores and the memory that the process
// may use.
//
// Pure. Under load a shard fills its arena. Its memory besides the arena was measured.
import type { Machine } from '../lib/machine.ts'
import { MIB } from '../lib/units.ts'
import { DEFINITIONS, type Values } from './definitions.ts'
import { arenaBytesFor, LIMITS } from './limits.ts'
import type { Report } from './report.ts'

/**
 * One core is left for the kernel's threads, the disk threads and the control thread. On two cores one shard serves
 * more than two do, for a quarter less CPU.
 */
const CORES_LEFT = 1
/** An idle process was measured at 54 MB, plus 38 MB for each shard. */
const PROCESS_BYTES = 64 * MIB
const SHARD_BYTES = 32 * MIB
/**
 * Most threads start with their first work, and a thread that cannot start then ends the broker. So these count all
 * that may start: see the table in server/broker/README.md. Node has 11 of the process's.
 */
const PROCESS_THREADS = 24
const SHARD_THREADS = 24

/**
 * Threads and heaps reserve far more memory than they use. Under load a process with one shard was measured at 2.5 GB
 * of address space and 0.55 GB of data, and each further shard at 0.75 and 0.18 GB besides its arena. These leave room
 * for the threads that start later.
 */
const PROCESS_ADDRESS_BYTES = 2048 * MIB
const SHARD_ADDRESS_BYTES = 1280 * MIB
const PROCESS_DATA_BYTES = 256 * MIB
const SHARD_DATA_BYTES = 320 * MIB

const NO_LIMIT = Number.POSITIVE_INFINITY

/** These limits default to at most these fractions of a shard's memory, and the one for groups of the node's. */
const PARTS = {
  'millrace.shard.request.bytes.max': 1 / 2,
  'millrace.shard.group.bytes.max': 1 / 4,
  'millrace.shard.index.bytes.max': 1 / 8,
} as const

/** The default limit allows one producer for this much memory, of which its cells take at most 224 bytes. */
const MEMORY_BYTES_A_PRODUCER = 2048

type Fitted = Pick<
  Values,
  keyof typeof PARTS | 'millrace.producers.max' | 'millrace.arena.bytes' | 'socket.request.max.bytes'
> & {
  'millrace.shards': number
}

/** `journalBytes` is the journal size of each shard. A shard's arena is never smaller. */
export function fitToMachine(values: Values, journalBytes: number, machine: Machine, report: Report): Fitted {
  const isUnset = (key: keyof Values) => !report.isGiven(key)
  const requestBytes = values['socket.request.max.bytes']
  const arenaGiven = isUnset('millrace.arena.bytes') ? null : values['millrace.arena.bytes']
  const arenaWanted = arenaGiven ?? Math.max(values['millrace.arena.bytes'], arenaBytesFor(requestBytes, journalBytes))
  const shards = values['millrace.shards'] ?? defaultShards(machine, arenaWanted, report)
  const threads = Math.max(shards, (values['log.dirs'] ?? values['log.dir']).length)

  const { memoryBytes = Number.POSITIVE_INFINITY } = machine
  const memoryEach = (memoryBytes - PROCESS_BYTES) / threads
  const arenaLeast = arenaBytesFor(isUnset('socket.request.max.bytes') ? 0 : requestBytes, journalBytes)
  const arenaFitting = Math.floor((memoryEach - SHARD_BYTES) / LIMITS.arenaBlockBytes) * LIMITS.arenaBlockBytes
  const arenaMax = Math.min(arenaWanted, DEFINITIONS.get('millrace.arena.bytes')!.max!)
  const arenaBytes = arenaGiven ?? Math.min(Math.max(arenaLeast, arenaFitting), arenaMax)
  const requestBytesMax = arenaGiven === null ? Math.min(requestBytes, arenaBytes / 2) : requestBytes
  if (requestBytesMax < requestBytes && !isUnset('socket.request.max.bytes'))
    report.warn(`socket.request.max.bytes=${requestBytes} counts as ${requestBytesMax}, the most that a shard holds`)

  const summary = `${count(threads, 'shard')} with ${megabytes(arenaBytes)} each for requests and recent batches`
  const bytesMax = PROCESS_BYTES + threads * (SHARD_BYTES + arenaBytes)
  if (bytesMax > memoryBytes) {
    report.warn(
      `${summary} may need ${megabytes(bytesMax)}, and the process may use ${megabytes(memoryBytes)}: under load the ` +
        'kernel may end it. Fewer millrace.shards or smaller millrace.arena.bytes need less',
    )
  }
  report.note(`${summary}: the process may use ${allowed(machine)}`)

  const partOf = (key: keyof typeof PARTS, bytes = memoryEach) =>
    isUnset(key) ? Math.min(values[key], Math.max(MIB, Math.floor(bytes * PARTS[key]))) : values[key]
  const producersFitting = isUnset('millrace.producers.max') ? memoryBytes / MEMORY_BYTES_A_PRODUCER : NO_LIMIT
  return {
    'millrace.producers.max': Math.min(values['millrace.producers.max'], Math.floor(producersFitting)),
    'millrace.shards': shards,
    'millrace.arena.bytes': arenaBytes,
    'socket.request.max.bytes': requestBytesMax,
    'millrace.shard.request.bytes.max': partOf('millrace.shard.request.bytes.max'),
    'millrace.shard.group.bytes.max': partOf('millrace.shard.group.bytes.max', memoryEach * threads),
    'millrace.shard.index.bytes.max': partOf('millrace.shard.index.bytes.max'),
  }
}

/** Returns how many shards each resource of the machine is enough for. The numbers need not be whole, or positive. */
export function shardsWithin(machine: Machine, arenaBytes: number) {
  const { memoryBytes = NO_LIMIT, descriptors = NO_LIMIT, threads = NO_LIMIT } = machine
  const { addressBytes = NO_LIMIT, dataBytes = NO_LIMIT } = machine
  return {
    memory: (memoryBytes - PROCESS_BYTES) / (SHARD_BYTES + arenaBytes),
    'address space': (addressBytes - PROCESS_ADDRESS_BYTES) / (SHARD_ADDRESS_BYTES + arenaBytes),
    'the data segment': (dataBytes - PROCESS_DATA_BYTES) / (SHARD_DATA_BYTES + arenaBytes),
    'file descriptors':
      (descriptors - LIMITS.processDescriptors) / (LIMITS.shardDescriptors + LIMITS.segmentFilesOpenMin),
    threads: (threads - PROCESS_THREADS) / SHARD_THREADS,
  }
}

/** Returns at least 1. */
function defaultShards(machine: Machine, arenaBytes: number, report: Report): number {
  let shards = Math.max(1, machine.coreCount - CORES_LEFT)
  for (const [resource, within] of Object.entries(shardsWithin(machine, arenaBytes))) {
    const allowed = Math.max(1, Math.floor(within))
    if (allowed < shards) report.note(`the limit on ${resource} allows only ${count(allowed, 'shard')}`)
    shards = Math.min(shards, allowed)
  }
  return shards
}

function allowed({ coreCount, memoryBytes, descriptors, threads }: Machine): string {
  const limits = [count(coreCount, 'core')]
  if (memoryBytes !== undefined) limits.push(`${megabytes(memoryBytes)} of memory`)
  if (descriptors !== undefined && Number.isFinite(descriptors)) limits.push(count(descriptors, 'descriptor'))
  if (threads !== undefined && Number.isFinite(threads)) limits.push(count(threads, 'thread'))
  return limits.join(', ')
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`
}

function megabytes(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MB`
}
