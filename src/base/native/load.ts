// Picks the native implementation: the C++ add-on, or the pure-Node stand-in with MILLRACE_NATIVE=off and where the
// add-on cannot run.
//
// Each thread calls it once. A missing add-on is an error, never a silent fallback to the slow implementation. An
// add-on built from other sources than this JavaScript is detected by its constants.

import { existsSync } from 'node:fs'
import { Socket } from 'node:net'
import { assert } from '../lib/assert.ts'
import { requireLibrary } from '../lib/libraries.ts'
import { hasAddon, platformName } from '../lib/platform.ts'
import { addonPath, platformOfAddon } from './addon-path.ts'
import type {
  Acceptor,
  ArenaBytes,
  BatchDecompressor,
  BatchValidator,
  DecompressorTables,
  DiskQueue,
  DiskRing,
  FileThreads,
  Native,
  OnAccepted,
  OnFileDone,
  OnTick,
  Reactor,
  ReactorTables,
  RecordSieve,
} from './contract.ts'
import * as contract from './contract.ts'
import { lackOfPermissions } from './permissions.ts'
import { standIn } from './stand-in/stand-in.ts'
import type { Handshaker, OnHandshake } from './tls-contract.ts'

/** The add-on's exports. */
export interface Addon
  extends Pick<
    Native,
    | 'crc32c'
    | 'ringDoorbell'
    | 'pinThread'
    | 'unpinThread'
    | 'releaseMemory'
    | 'nameThread'
    | 'lockFile'
    | 'evictFile'
    | 'directUnitOf'
    | 'isAbandoned'
    | 'scanFile'
    | 'resolveName'
    | 'attachNote'
    | 'takeNote'
  > {
  socketPair(): [number, number]
  readonly constants: Readonly<Record<string, number>>
  readonly Reactor: new (tables: ReactorTables, onTick: OnTick) => Reactor
  readonly Acceptor: new (onAccepted: OnAccepted) => Acceptor
  readonly Handshaker: new (timeoutMs: number, onHandshake: OnHandshake) => Handshaker
  readonly DiskQueue: new (
    arenas: readonly ArenaBytes[],
    progress: Int32Array,
    doorbell: number,
    alignedBytesMax: number,
  ) => DiskQueue
  readonly FileThreads: new (threadsMax: number, onDone: OnFileDone) => FileThreads
  readonly DiskRing: new (arenas: readonly ArenaBytes[], doorbell: number) => DiskRing
  readonly BatchValidator: new (arenas: readonly ArenaBytes[], decompressedBytesMax: number) => BatchValidator
  readonly BatchDecompressor: new (
    arenas: readonly ArenaBytes[],
    tables: DecompressorTables,
    doorbell: number,
    decompressedBytesMax: number,
  ) => BatchDecompressor
  readonly RecordSieve: new () => RecordSieve
  /** The table-driven `crc32c`, whatever the CPU. Only tests use it. */
  readonly crc32cSoftware: Native['crc32c']
}

export function loadNative(environment: NodeJS.ProcessEnv = process.env): Native {
  const wanted = environment.MILLRACE_NATIVE
  if (wanted === 'off' || !hasAddon) return standIn
  if (wanted !== undefined && wanted !== '' && wanted !== 'on') {
    throw new Error(`MILLRACE_NATIVE is '${wanted}': expected 'on' or 'off'`)
  }
  return fromAddon(loadAddon(addonPath(environment)))
}

let isPlatformNoted = hasAddon

/** Says once that this system has no add-on. Throws if the runtime does not let a broker run. */
export function notePlatform(): void {
  const refusal = lackOfPermissions()
  if (refusal !== null) throw new Error(refusal)
  if (isPlatformNoted) return
  isPlatformNoted = true
  process.stderr.write(
    `millrace: on ${platformName} it runs in plain JavaScript: right for development and tests, but slow\n`,
  )
}

/** Loads the bare module at `path`, and checks its constants. An error has the cause, and the way out. */
export function loadAddon(path: string = addonPath()): Addon {
  if (!existsSync(path)) throw unusable(path, `is not there, and the package has none for ${platformOfAddon()}`)
  try {
    const addon = requireLibrary<Addon>(path)
    checkConstants(addon.constants)
    return addon
  } catch (cause) {
    throw unusable(path, `does not load on this machine: ${(cause as Error).message.replace(`${path}: `, '')}`)
  }
}

function unusable(path: string, cause: string): Error {
  const remedy =
    path === process.env.MILLRACE_ADDON
      ? 'MILLRACE_ADDON names it: correct or unset that variable.'
      : "Run 'millrace build-addon' (in a project, through npx, pnpm or yarn), which needs g++, make and python3."
  return new Error(`the add-on ${path} ${cause}. ${remedy} MILLRACE_NATIVE=off does without it, and is slow.`)
}

export function checkConstants(constants: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(contract)) {
    assert(constants[name] === value, `the add-on has ${name} = ${constants[name]}, the contract ${value}`)
  }
}

function fromAddon(addon: Addon): Native {
  return {
    kind: 'addon',
    createReactor: (tables, onTick) => new addon.Reactor(tables, onTick),
    createAcceptor: (onAccepted) => new addon.Acceptor(onAccepted),
    createDiskQueue: (arenas, progress, doorbell, alignedBytesMax) =>
      new addon.DiskQueue(arenas, progress, doorbell, alignedBytesMax),
    createDiskRing: (arenas, doorbell) => new addon.DiskRing(arenas, doorbell),
    createBatchValidator: (arenas, decompressedBytesMax) => new addon.BatchValidator(arenas, decompressedBytesMax),
    createBatchDecompressor: (arenas, tables, doorbell, decompressedBytesMax) =>
      new addon.BatchDecompressor(arenas, tables, doorbell, decompressedBytesMax),
    createRecordSieve: () => new addon.RecordSieve(),
    crc32c: addon.crc32c,
    ringDoorbell: addon.ringDoorbell,
    pinThread: addon.pinThread,
    unpinThread: addon.unpinThread,
    releaseMemory: addon.releaseMemory,
    nameThread: addon.nameThread,
    lockFile: addon.lockFile,
    evictFile: addon.evictFile,
    directUnitOf: addon.directUnitOf,
    socketPair() {
      const [fd, descriptor] = addon.socketPair()
      return { client: new Socket({ fd, readable: true, writable: true }), descriptor }
    },
    isAbandoned: addon.isAbandoned,
    scanFile: addon.scanFile,
    resolveName: addon.resolveName,
    createFileThreads: (threadsMax, onDone) => new addon.FileThreads(threadsMax, onDone),
    createHandshaker: (timeoutMs, onHandshake) => new addon.Handshaker(timeoutMs, onHandshake),
    attachNote: addon.attachNote,
    takeNote: addon.takeNote,
  }
}
