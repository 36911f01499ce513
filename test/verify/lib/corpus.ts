// A text corpus that every Debian machine has: the output of `apt-cache dumpavail`, without the empty lines, which kcat
// does not send.

import { spawnSync } from 'node:child_process'
import { forEachLimited } from '../../../src/base/lib/limited.ts'
import { type RunOptions, runToEnd } from '../../kit/run.ts'

const NEWLINE = 10

export interface Part {
  readonly bytes: Buffer
  readonly lines: number
}

/** Returns whole lines, and stops with the one that reaches `bytesMax`. */
export function readCorpus(bytesMax = Number.POSITIVE_INFINITY): Buffer {
  const { stdout, status, error } = spawnSync('apt-cache', ['dumpavail'], { maxBuffer: 2 ** 30 })
  if (status !== 0) throw new Error(`apt-cache dumpavail failed: ${error?.message ?? `exit ${status}`}`)
  const lines = Buffer.allocUnsafe(stdout.length)
  let length = 0
  forEachLine(stdout, (line) => {
    if (line.length > 1 && length < bytesMax) length += line.copy(lines, length)
  })
  if (length === 0) throw new Error('apt-cache dumpavail printed nothing: run apt-get update')
  return lines.subarray(0, length)
}

/** Each line includes its newline. */
export function forEachLine(bytes: Buffer, onLine: (line: Buffer, number: number) => void): void {
  for (let start = 0, number = 0; start < bytes.length; number++) {
    const end = bytes.indexOf(NEWLINE, start) + 1 || bytes.length
    onLine(bytes.subarray(start, end), number)
    start = end
  }
}

/** Prefixes each line with its number and a space. */
export function numberLines(bytes: Buffer): Buffer {
  const numbered: Buffer[] = []
  forEachLine(bytes, (line, number) => numbered.push(Buffer.from(`${number} `), line))
  return Buffer.concat(numbered)
}

/** Distributes the lines round robin. */
export function splitLines(bytes: Buffer, count: number): Part[] {
  const parts = Array.from({ length: count }, (): Buffer[] => [])
  forEachLine(bytes, (line, number) => parts[number % count]!.push(line))
  return parts.map((lines) => ({ bytes: Buffer.concat(lines), lines: lines.length }))
}

export function kcat(port: number, parameters: readonly string[], options?: RunOptions): Promise<string> {
  return runToEnd(['kcat', '-b', `127.0.0.1:${port}`, ...parameters], options)
}

/**
 * Runs one kcat for each part, by default all at once. Each line becomes a record in the partition with the part's
 * index.
 */
export async function produceParts(
  port: number,
  topic: string,
  parts: readonly Pick<Part, 'bytes'>[],
  parameters: readonly string[] = [],
  atOnce = parts.length,
): Promise<void> {
  await forEachLimited(parts.entries(), atOnce, ([i, { bytes }]) =>
    kcat(port, ['-P', '-t', topic, '-p', `${i}`, ...parameters], { input: bytes }),
  )
}
