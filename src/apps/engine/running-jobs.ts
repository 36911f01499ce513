// Notes in a file which jobs the program's handlers are running, so that a job which kills the process uses an attempt.
//
// A broker stores a delivery only when that ends, and the engine's broker dies with its worker. So the next run stores
// the deliveries that it finds here. The file has a line of fixed length for each handler. It is never fsynced: the
// kernel keeps it when the process dies, and a power cut is no job's fault.
//
// Owner: the calling thread.

import { closeSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import { PRIVATE_FILE } from '../../base/lib/private-files.ts'
import type { Notify } from '../../client/routing/retries.ts'
import type { AcquiredJob, JobNotes } from '../node-api/work/job.ts'

const FILE_NAME = '.engine-running-jobs'
const LINE_BYTES = 80
const LINE = /^(\d+) ([\w-]{22}) (\d+) (\d+) (\d+) *$/gm
const CONSEQUENCE = 'so a job that kills the process uses no attempt'

export interface InterruptedJob {
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly deliveryCount: number
}

export class RunningJobs implements JobNotes {
  readonly #path: string
  readonly #notify: Notify
  readonly #freeLines: number[] = []
  #lineCount = 0
  #descriptor = -1
  #isOff = false
  /** By the checksum of their group's id, which stands for an id of any length. */
  #interrupted = new Map<number, InterruptedJob[]>()

  constructor(dir: string, notify: Notify) {
    this.#path = `${dir}/${FILE_NAME}`
    this.#notify = notify
  }

  get hasInterrupted(): boolean {
    return this.#interrupted.size > 0
  }

  load(): void {
    let text = ''
    try {
      text = readFileSync(this.#path, 'latin1')
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT') this.#notify(`${this.#path} cannot be read, ${CONSEQUENCE}: ${message}`)
    }
    for (const [, group, topicId, ...numbers] of text.matchAll(LINE)) {
      const [partition, offset, deliveryCount] = numbers.map(Number) as [number, number, number]
      this.#interrupted.getOrInsert(Number(group), []).push({ topicId: topicId!, partition, offset, deliveryCount })
    }
  }

  /** Returns the jobs that were running when an earlier run ended. Some may have been settled just before. */
  interruptedOf(group: string): readonly InterruptedJob[] {
    return this.#interrupted.get(crc32(group)) ?? []
  }

  /** Their deliveries are stored. */
  forgetInterrupted(): void {
    this.#interrupted.clear()
    if (this.#descriptor < 0) this.#remove()
  }

  begin(group: string, { lock: { topicId, partition }, record: { offset, deliveryCount } }: AcquiredJob): number {
    const line = this.#freeLines.pop() ?? this.#lineCount++
    this.#write(line, `${crc32(group)} ${topicId} ${partition} ${offset} ${deliveryCount}`)
    return line
  }

  /** The line of an accepted job may stay, since its stored state overrides a delivery. That spares a write. */
  end(line: number, isAccepted: boolean): void {
    if (!isAccepted) this.#write(line, '')
    this.#freeLines.push(line)
  }

  /** No handler runs any more. */
  close(): void {
    this.#isOff = true
    if (this.#descriptor < 0) return
    closeSync(this.#descriptor)
    this.#descriptor = -1
    this.#remove()
  }

  #write(line: number, text: string): void {
    if (this.#isOff) return
    try {
      if (this.#descriptor < 0) this.#descriptor = openSync(this.#path, 'w', PRIVATE_FILE)
      writeSync(this.#descriptor, `${text.padEnd(LINE_BYTES - 1)}\n`, line * LINE_BYTES, 'latin1')
    } catch (error) {
      this.#isOff = true
      this.#notify(`${this.#path} cannot be written, ${CONSEQUENCE}: ${(error as Error).message}`)
    }
  }

  /** A file that stays only has its deliveries stored once more, which changes nothing. */
  #remove(): void {
    try {
      rmSync(this.#path, { force: true })
    } catch {}
  }
}
