// Collects one page of jobs from several partitions, within a limit of rows, bytes and time.
import { isRequestFailure } from '../../../client/client.ts'
import { inOrder, nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { BadRequest, type Query } from '../query.ts'
import type { PartitionReader, StoredRecord } from '../records/partition-reader.ts'
import { messageFrom } from '../records/shown.ts'
import type { JobRow, Jobs } from './responses.ts'

const JOBS_MAX = 50
/** A page ends early after this much reading, as among the letters of other groups. Its cursor goes on from there. */
const BYTES_MAX = 8 << 20
const MS_MAX = 3000
const IN_ROW = { bytesMax: 200, headersMax: 0 }

export type Place = TopicPartition & { readonly offset: number }

export class JobPage {
  readonly problems: string[] = []
  readonly #jobs: JobRow[] = []
  readonly #cursor: Place | null
  readonly #endMs = performance.now() + MS_MAX
  #bytes = 0

  constructor(query: Query) {
    this.#cursor = cursorIn(query.text('at'))
  }

  get isFull(): boolean {
    return this.#jobs.length >= JOBS_MAX || this.#bytes >= BYTES_MAX || this.isOverdue
  }

  get isOverdue(): boolean {
    return performance.now() > this.#endMs
  }

  /** Returns the number of the new row. */
  add(topic: string, record: StoredRecord, facts: Omit<JobRow, 'topic' | 'message'>): number {
    return this.#jobs.push({ topic, message: messageFrom(record, IN_ROW), ...facts }) - 1
  }

  setOriginal(row: number, found: { readonly topic: string; readonly record: StoredRecord } | null): void {
    const original = found && { topic: found.topic, message: messageFrom(found.record, IN_ROW) }
    this.#jobs[row] = { ...this.#jobs[row]!, original }
  }

  /**
   * Visits the records from `from` up to, but without, `to`, until the page is full. Resolves to the offset to go on
   * at.
   */
  async read(
    reader: PartitionReader,
    from: number,
    to: number,
    visit: (record: StoredRecord) => void,
  ): Promise<number> {
    let next = from
    while (next < to && !this.isFull) {
      const bytesBefore = reader.bytes
      next = await reader.read(next, to, (record) => {
        visit(record)
        return this.#jobs.length < JOBS_MAX
      })
      this.#bytes += reader.bytes - bytesBefore
    }
    this.problems.push(...reader.problems.splice(0))
    return next
  }

  /**
   * Has `list` add the jobs of each partition from its offset on. It resolves to the offset to go on at, or to null at
   * the partition's end.
   */
  async fill<Start extends Place>(starts: readonly Start[], list: (start: Start) => Promise<number | null>) {
    const cursor = this.#cursor
    for (const start of starts.toSorted(inOrder)) {
      const order = cursor === null ? 1 : inOrder(start, cursor)
      if (order < 0) continue
      let offset: number | null = order === 0 ? Math.max(start.offset, cursor!.offset) : start.offset
      while (offset !== null && !this.isFull) offset = await list({ ...start, offset }).catch(this.#onFailure(start))
      if (offset !== null) return this.#result(`${start.topic}:${start.partition}:${offset}`)
    }
    return this.#result(null)
  }

  /** A partition that cannot be read does not hide the others. */
  #onFailure(partition: TopicPartition): (error: unknown) => null {
    return (error) => {
      if (!isRequestFailure(error)) throw error
      this.problems.push(`${nameOf(partition)}: ${(error as Error).message}`)
      return null
    }
  }

  #result(next: string | null): Jobs {
    return { jobs: this.#jobs, next, problems: this.problems }
  }
}

function cursorIn(text: string): Place | null {
  if (text === '') return null
  const [, topic, partition, offset] = /^(.+):(\d{1,10}):(\d{1,15})$/.exec(text) ?? []
  if (topic === undefined) throw new BadRequest('at is not topic:partition:offset')
  return { topic, partition: Number(partition), offset: Number(offset) }
}
