// Tells the paths of this process's scratch directories, whose data ends with the process. Nothing in them is ever
// flushed, and no write to them waits for the disk.
//
// The name alone tells, so that every thread knows without being told. It has the id of the process, so a directory
// that another process has left, or a copy of one, is flushed like any other.

/** A name goes on with the PID namespace, the id of the process and six random characters. */
export const SCRATCH_PREFIX = 'millrace-scratch-'

const IN_SCRATCH = new RegExp(String.raw`[\\/]${SCRATCH_PREFIX}\d+-${process.pid}-\w{6}(?:[\\/]|$)`)

export function isScratch(path: string): boolean {
  return IN_SCRATCH.test(path)
}
