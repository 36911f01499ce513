// The file calls under a real `Disk`. Node's threads carry them out, unless a log directory has its own: see
// base/native/directory-files.ts.

import * as fs from 'node:fs'
import { lstat, mkdir, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { promisify } from 'node:util'
import { PRIVATE_DIRECTORY } from './private-files.ts'

export type FileStatus = Pick<fs.Stats, 'size' | 'blocks' | 'mode' | 'nlink' | 'mtimeMs'>
export type FileSystemStatus = Pick<fs.StatsFs, 'type' | 'bsize' | 'blocks' | 'bfree' | 'bavail'> & {
  readonly frsize?: number
}

/** A call rejects with an error whose `code` names the errno. A descriptor is closed where it was opened. */
export interface FileCalls {
  open(path: string, flags: string | number, mode?: number): Promise<number>
  close(descriptor: number): Promise<void>
  /** These two resolve to the number of bytes, which may be fewer than were given. */
  read(descriptor: number, into: Uint8Array, position: number): Promise<number>
  write(descriptor: number, bytes: Uint8Array, position: number): Promise<number>
  fsync(descriptor: number): Promise<void>
  fdatasync(descriptor: number): Promise<void>
  ftruncate(descriptor: number, size: number): Promise<void>
  fstat(descriptor: number): Promise<FileStatus>
  stat(path: string): Promise<FileStatus>
  lstat(path: string): Promise<FileStatus>
  statfs(path: string): Promise<FileSystemStatus>
  readdir(path: string): Promise<string[]>
  /** The directory is private. */
  mkdir(path: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Removes a file, or a directory with its contents. It need not exist. */
  remove(path: string): Promise<void>
}

// `node:fs/promises` has these only for its handles, and the add-on needs plain descriptors.
const read = promisify(fs.read)
const write = promisify(fs.write)

export const nodeFiles: FileCalls = {
  open: promisify(fs.open),
  close: promisify(fs.close),
  read: async (descriptor, into, position) => (await read(descriptor, into, 0, into.length, position)).bytesRead,
  write: async (descriptor, bytes, position) =>
    (await write(descriptor, bytes, 0, bytes.length, position)).bytesWritten,
  fsync: promisify(fs.fsync),
  fdatasync: promisify(fs.fdatasync),
  ftruncate: promisify(fs.ftruncate),
  fstat: promisify(fs.fstat),
  // In a bundle `node:fs/promises` is loaded at its first mention, and most commands need no file.
  stat: (path) => stat(path),
  lstat: (path) => lstat(path),
  statfs: (path) => statfs(path),
  readdir: (path) => readdir(path),
  mkdir: (path) => mkdir(path, PRIVATE_DIRECTORY),
  rename: (from, to) => rename(from, to),
  remove: (path) => rm(path, { recursive: true, force: true }),
}
