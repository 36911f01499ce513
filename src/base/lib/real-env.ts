// Implements `Env` with the machine's clock, randomness and files (see env.ts).

import { randomBytes, randomFillSync } from 'node:crypto'
import { constants } from 'node:fs'
import { access, mkdir } from 'node:fs/promises'
import type { DirectoryTurns } from './directory-turns.ts'
import type { Clock, Disk, Env, OpenMode, Random } from './env.ts'
import { type FileCalls, nodeFiles } from './file-calls.ts'
import { spaceOf } from './file-system-space.ts'
import { isWindows } from './platform.ts'
import { PRIVATE_DIRECTORY, PRIVATE_FILE } from './private-files.ts'
import { attempt, codeOf, diskError, RealFile } from './real-file.ts'
import { isScratch } from './scratch-paths.ts'
import { setTimeout } from './timers.ts'
import { finishChanges, onWindows } from './windows-disk.ts'

const { O_RDWR, O_CREAT, O_DIRECT } = constants
// The flags are tried in order until one opens. A file system without O_DIRECT returns EINVAL.
const FLAGS: Record<OpenMode, (string | number)[]> = {
  read: ['r'],
  write: ['r+', O_RDWR | O_CREAT],
  new: ['wx+'],
  direct: [O_RDWR | O_CREAT | O_DIRECT, O_RDWR | O_CREAT],
}

/** Returns the calls that a path needs. */
type CallsFor = (path: string) => FileCalls

export function realEnv(): Env {
  return { clock: realClock, random: realRandom, disk: realDisk }
}

/** This disk fsyncs log directories in turns with the broker's other threads. */
export function realEnvInTurns(turns: DirectoryTurns, callsFor: CallsFor = () => nodeFiles): Env {
  const disk = onThisSystem(diskWith(callsFor))
  const syncDirectory = (path: string) => turns.sync(path, disk.syncDirectory)
  return { ...realEnv(), disk: { ...disk, syncDirectory } }
}

/** This clock stays Node's while a test fakes the time: see timers.ts. */
export const realClock: Clock = {
  nowMs: performance.now.bind(performance),
  wallMs: Date.now,
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms).unref()),
}

/** This number may be guessed. In return it spares a short command the loading of `node:crypto`. */
export function casualUint32(): number {
  return (Math.random() * 2 ** 32) >>> 0
}

/** Numbers are drawn in bulk, since one call costs as much for one as for all of these. */
const drawn = new Uint32Array(1024)
let drawnLeft = 0

export const realRandom: Random = {
  uint32: () => {
    if (drawnLeft === 0) drawnLeft = randomFillSync(drawn).length
    return drawn[--drawnLeft]!
  },
  bytes: (count) => new Uint8Array(randomBytes(count)),
}

const diskWith = (callsFor: CallsFor): Disk => ({
  async open(path, mode) {
    const calls = callsFor(path)
    let failure: unknown
    // A direct write waits for the disk.
    for (const flags of FLAGS[mode === 'direct' && isScratch(path) ? 'write' : mode]) {
      try {
        return new RealFile(path, await calls.open(path, flags, PRIVATE_FILE), calls)
      } catch (error) {
        failure = error
        const code = codeOf(error)
        if (code !== 'ENOENT' && code !== 'EINVAL') break
      }
    }
    throw diskError('open', path, failure)
  },
  async list(path) {
    return (await attempt('list', path, () => callsFor(path).readdir(path))).sort()
  },
  async exists(path) {
    return (await sizeOf(callsFor(path), path)) >= 0
  },
  sizeOf: (path) => sizeOf(callsFor(path), path),
  async requireWritable(path) {
    await attempt('open', path, () => access(path, constants.W_OK))
  },
  async freeBytes(path) {
    return (await attempt('statfs', path, () => spaceOf(path, callsFor(path)))).freeBytes
  },
  async makeDirectory(path) {
    await attempt('mkdir', path, () => makeWithParents(callsFor(path), path))
  },
  async rename(from, to) {
    await attempt('rename', from, () => callsFor(from).rename(from, to))
  },
  async remove(path) {
    await attempt('remove', path, () => callsFor(path).remove(path))
  },
  async syncDirectory(path) {
    if (isScratch(path)) return
    const calls = callsFor(path)
    const directory = await attempt('open', path, () => calls.open(path, 'r'))
    try {
      await attempt('fsync', path, () => calls.fsync(directory))
    } finally {
      await calls.close(directory)
    }
  },
})

const nodeDisk = diskWith(() => nodeFiles)
export const realDisk = onThisSystem(nodeDisk)

function onThisSystem(disk: Disk): Disk {
  return isWindows ? onWindows(disk) : disk
}

/** Finishes the changes of names that a crash has interrupted. Only on Windows does one take several steps. */
export async function settleNames(directory: string): Promise<void> {
  if (isWindows) await finishChanges(nodeDisk, directory)
}

async function sizeOf(calls: FileCalls, path: string): Promise<number> {
  try {
    return (await calls.stat(path)).size
  } catch (error) {
    const code = codeOf(error)
    // A path beneath a file does not exist.
    if (code === 'ENOENT' || code === 'ENOTDIR') return -1
    throw diskError('stat', path, error)
  }
}

/** With `recursive`, Node reports every failure as ENOENT, also a full disk. So the plain call comes first. */
async function makeWithParents(calls: FileCalls, path: string): Promise<void> {
  try {
    await calls.mkdir(path)
  } catch (error) {
    const code = codeOf(error)
    if (code === 'ENOENT') await mkdir(path, { recursive: true, mode: PRIVATE_DIRECTORY })
    else if (code !== 'EEXIST') throw error
  }
}
