// Keeps the last steps of the node's stamps across restarts, in `millrace-clock-steps`. Each line has a step's
// `lastMs`, `nextMs` and `byMs`. A node whose clock has never stepped has no such file, and a malformed line counts as
// absent.
//
// Owner: the control thread.
import { type ClockStep, STEPS_MAX } from '../../../base/lib/clock-steps.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'

const FILE = 'millrace-clock-steps'
const BYTES_MAX = 64 * STEPS_MAX
const LINE = /^(-?\d{1,15}) (-?\d{1,15}) (-?\d{1,15})\n/gm

export async function readSteps(disk: Disk, directory: string): Promise<ClockStep[]> {
  const text = (await readSpareFile(disk, `${directory}/${FILE}`, BYTES_MAX)) ?? ''
  return Array.from(text.matchAll(LINE), ([, last, next, by]) => {
    return { lastMs: Number(last), nextMs: Number(next), byMs: Number(by) }
  })
}

export function storeSteps(disk: Disk, directory: string, steps: readonly ClockStep[]): Promise<void> {
  const lines = steps.map(({ lastMs, nextMs, byMs }) => `${lastMs} ${nextMs} ${byMs}\n`)
  return replaceSmallFile(disk, `${directory}/${FILE}`, lines.join(''))
}
