// The file calls under a real `Disk`. Node's threads carry them out, unless a log directory has its own: see
// base/native/directory-files.ts.

import type { Stats, StatsFs } from 'node:fs'
import * as node from './node-files.ts'

export type FileStatus = Pick<Stats, 'size' | 'blocks' | 'mode' | 'nlink' | 'mtimeMs'>
export type FileSystemStatus = Pick<StatsFs, 'type' | 'bsize' | 'blocks' | 'bfree' | 'bavail'> & {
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
  mkdir(path: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Removes a file, or a directory with its contents. It need not exist. */
  remove(path: string): Promise<void>
}

export const nodeFiles: FileCalls = {
  open: node.open,
  close: node.close,
  read: async (descriptor, into, position) => (await node.read(descriptor, into, 0, into.length, position)).bytesRead,
  write: async (descriptor, bytes, position) =>
    (await node.write(descriptor, bytes, 0, bytes.length, position)).bytesWritten,
  fsync: node.fsync,
  fdatasync: node.fdatasync,
  ftruncate: node.ftruncate,
  fstat: node.fstat,
  stat: node.stat,
  lstat: node.lstat,
  statfs: node.statfs,
  readdir: node.readdir,
  mkdir: node.mkdir,
  rename: node.rename,
  remove: (path) => node.rm(path, { recursive: true, force: true }),
}
