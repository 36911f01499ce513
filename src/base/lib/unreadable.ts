// The one rule for what an error of the file system says about a file that is being read.
//
// Damage has many codes. ext4 gives EIO, EBADMSG or EUCLEAN, also from stat and open, and a restore by another user
// gives EACCES. So the rule lists only the errors that are not about the file.
import { DiskError } from './env.ts'

/** The process or the machine lacks something, and the same call may succeed a moment later. */
const LACK_OF_RESOURCES = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'EAGAIN', 'EINTR', 'ENOSPC', 'EDQUOT'])
/** A failed write or fsync is another matter: it takes the whole log directory offline. */
const READING = new Set(['stat', 'list', 'open', 'read'])

/** Whether the error says that this file or directory cannot be used, although its neighbours may be intact. */
export function isUnreadable(error: unknown): error is DiskError {
  return error instanceof DiskError && READING.has(error.operation) && !LACK_OF_RESOURCES.has(error.code)
}

/** For `catch`: resolves to `fallback` if the file is unreadable, and passes any other error on. */
export function ifUnreadable<Fallback>(fallback: Fallback): (error: unknown) => Fallback {
  return (error) => {
    if (isUnreadable(error)) return fallback
    throw error
  }
}
