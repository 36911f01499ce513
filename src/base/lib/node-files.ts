// Wraps Node's file calls in promises.
//
// A host may terminate any thread of ours. Node 20 aborts the whole process if the thread is in a call of
// `node:fs/promises`. Node's calls with callbacks are safe.
import * as fs from 'node:fs'
import { promisify } from 'node:util'

export const access = promisify(fs.access)
export const chmod = promisify(fs.chmod)
export const close = promisify(fs.close)
export const fdatasync = promisify(fs.fdatasync)
export const fstat = promisify(fs.fstat)
export const fsync = promisify(fs.fsync)
export const ftruncate = promisify(fs.ftruncate)
export const lstat = promisify(fs.lstat)
export const mkdir = promisify(fs.mkdir)
export const mkdtemp = promisify(fs.mkdtemp)
export const open = promisify(fs.open)
export const read = promisify(fs.read)
export const readdir = promisify(fs.readdir)
export const readFile = promisify(fs.readFile)
export const rename = promisify(fs.rename)
export const rm = promisify(fs.rm)
export const rmdir = promisify(fs.rmdir)
export const stat = promisify(fs.stat)
export const statfs = promisify(fs.statfs)
export const write = promisify(fs.write)
