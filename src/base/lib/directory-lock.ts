// Locks a data directory against other brokers and engines, also those in other containers, and against Apache Kafka.
//
// There are two locks. One is Kafka's, on the file `.lock`, which every process that mounts the directory sees. It
// needs a file system with locks, and on Linux the add-on. The other is a listening socket, named for the directory's
// device and inode. It always works, but only within one network namespace. Both are released when the process ends,
// however it ends.

import { closeSync, constants, openSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { DiskError } from './env.ts'
import { listenLocally, localSocketPath } from './local-sockets.ts'
import { isMacos, isWindows } from './platform.ts'
import { PRIVATE_FILE } from './private-files.ts'
import { settleNames } from './real-env.ts'

export class DirectoryInUseError extends Error {
  override name = 'DirectoryInUseError'
}

/** See base/native/contract.ts. */
export type LockFile = (descriptor: number) => void

const HELD_BY_ANOTHER = ['EAGAIN', 'EACCES']
/** Errors from a file system without locks. */
const NOT_POSSIBLE = ['ENOSYS', 'EINVAL', 'ENOLCK', 'ENOTSUP']
/** Errors from a directory that this process cannot write to. */
const NOT_WRITABLE = ['EROFS', 'EACCES']
/**
 * With this flag, macOS takes the lock of flock(2) as it opens a file, and Windows shares the file with nobody. Node
 * has no name for it. The value for Windows is tested under Wine, and that for macOS only on a likeness.
 */
const O_EXLOCK = isMacos ? 0x20 : 0x1000_0000

/**
 * Resolves to a function that releases the lock. Rejects with a DirectoryInUseError or a DiskError. A `purpose` names
 * an independent lock.
 */
export async function lockDirectory(path: string, lockFile: LockFile, purpose = ''): Promise<() => void> {
  const server = await lockName(path, purpose)
  let descriptor: number | null = null
  const unlock = () => {
    if (descriptor !== null) closeSync(descriptor)
    server.close()
  }
  try {
    descriptor = isMacos || isWindows ? openExclusively(path, purpose) : lockPath(path, lockFile, purpose)
    if (purpose === '') await settleNames(path)
    return unlock
  } catch (error) {
    unlock()
    throw error
  }
}

async function lockName(path: string, purpose: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy())
  try {
    await listenLocally(server, localSocketPath(path, purpose))
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException
    if (syscall === 'stat') throw new DiskError('stat', path, code!, error)
    throw code === 'EADDRINUSE' ? inUse(path) : error
  }
  server.unref()
  return server
}

/**
 * Returns null if the file cannot be locked here. Node opens the descriptor, so it also closes it when the thread ends.
 */
function lockPath(path: string, lockFile: LockFile, purpose: string): number | null {
  const file = `${path}/${purpose}.lock`
  let descriptor: number | null = null
  try {
    descriptor = openSync(file, 'a', PRIVATE_FILE)
    lockFile(descriptor)
    return descriptor
  } catch (error) {
    if (descriptor !== null) closeSync(descriptor)
    const { code, syscall } = error as NodeJS.ErrnoException
    if (syscall === 'fcntl' && HELD_BY_ANOTHER.includes(code!)) throw inUse(path)
    if ((syscall === 'fcntl' ? NOT_POSSIBLE : NOT_WRITABLE).includes(code!)) return null
    throw new DiskError('lock', file, code!, error)
  }
}

/** On macOS the socket is a file that outlives a killed process, and two that replace it at once would both hold it. */
function openExclusively(path: string, purpose: string): number | null {
  const file = `${path}/${purpose}.lock`
  try {
    return openSync(file, constants.O_RDONLY | constants.O_CREAT | (constants.O_NONBLOCK ?? 0) | O_EXLOCK, PRIVATE_FILE)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EAGAIN' || code === 'EBUSY') throw inUse(path)
    if (NOT_POSSIBLE.includes(code!) || NOT_WRITABLE.includes(code!)) return null
    throw new DiskError('lock', file, code!, error)
  }
}

function inUse(path: string): DirectoryInUseError {
  return new DirectoryInUseError(`${path} is in use by another process`)
}
