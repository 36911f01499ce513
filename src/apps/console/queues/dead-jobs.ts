// Lists a group's dead letters that have not been returned, and returns a single one.

import { DEAD_LETTERS_TOPIC } from '../../../base/config/groups/dead-letter-topics.ts'
import { KeyedLimits } from '../../../base/lib/keyed-limits.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { FAILURE_CHARACTERS_MAX } from '../../../base/model/open-records.ts'
import {
  deadLetterTopicsOf,
  keeperOf,
  keepRedrivePlace,
  letterSourcesOf,
  redrivePlacesOf,
} from '../../../client/admin/dead-letters.ts'
import { hasAuthorizer } from '../../../client/admin/hidden.ts'
import { hasCopy, isDoubt, recordOfLetter, sealedAmong } from '../../../client/admin/letter-records.ts'
import { hasCode, isRequestFailure, RefusedError, throwIfError } from '../../../client/client.ts'
import { letterNumber, letterText } from '../../../client/dead-letter-headers.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import type { Link } from '../broker-link.ts'
import { BadRequest, type Body } from '../query.ts'
import { readChosen } from '../records/chosen.ts'
import { PartitionReader, type StoredRecord } from '../records/partition-reader.ts'
import { Leaders } from '../records/partitions.ts'
import type { Written } from '../records/responses.ts'
import { writeOne } from '../records/writes.ts'
import type { JobPage } from './job-page.ts'
import type { Jobs } from './responses.ts'

const NO_TOPIC = `The group has no dead-letter topic in its configs or in its last commits. Without one, what it gives up is dropped: set deadLetterTopic in the Node client, or the share group's ${DEAD_LETTERS_TOPIC}.`

export async function deadJobsOf(link: Link, group: string, page: JobPage): Promise<Jobs> {
  const { cluster, registry } = link
  const [topic, ...others] = await deadLetterTopicsOf(cluster, group)
  if (topic === undefined) return { jobs: [], next: null, problems: [NO_TOPIC] }
  const leaders = await Leaders.of(link, topic)
  const partitions = leaders.partitions.map((partition) => ({ topic, partition }))
  const places = await redrivePlacesOf(cluster, group)
  const starts = await cluster.offsets(partitions, EARLIEST)
  const ends = await cluster.offsets(partitions, LATEST)
  const stretches = partitions.map((each, i) => {
    const { offset = 0, returned = [] } = places.get(nameOf(each)) ?? {}
    const errorCode = starts[i]!.errorCode || ends[i]!.errorCode
    return { ...each, offset: Math.max(offset, starts[i]!.offset), end: ends[i]!.offset, returned, errorCode }
  })

  const sources = new Map((await letterSourcesOf(cluster, group)).map((each) => [nameOf(each), each]))

  /** Resolves to null if it is gone, or if the user may not read it. */
  async function originalOf(letter: StoredRecord) {
    const source = sources.get(originOf(letter))
    if (source === undefined) return null
    const trust = { isVouchedFor: false, isOpen: false }
    const record = await recordOfLetter(letter, trust, (offset) => recordAt(link, source, offset)).catch((error) =>
      isRequestFailure(error) ? null : Promise.reject(error),
    )
    return record === null || typeof record === 'string' ? null : { topic: source.topic, record }
  }

  const jobs = await page.fill(stretches, async ({ partition, offset, end, returned, errorCode }) => {
    throwIfError(errorCode)
    const reader = new PartitionReader({ ...leaders.require(partition), registry }, null)
    const uncopied = new Map<number, StoredRecord>()
    const next = await page.read(reader, offset, end, (letter) => {
      if (letterText(letter, 'group') !== group || returned.includes(letter.offset)) return
      const error = letterText(letter, 'failure') || letterText(letter, 'message')
      const row = page.add(topic, letter, {
        deliveryCount: letterNumber(letter, 'delivery.count'),
        error: error.slice(0, FAILURE_CHARACTERS_MAX),
        origin: `${originOf(letter)}, offset ${letterText(letter, 'offset')}`.slice(0, FAILURE_CHARACTERS_MAX),
      })
      if (!hasCopy(letter)) uncopied.set(row, letter)
    })
    for (const [row, letter] of uncopied) page.setOriginal(row, page.isOverdue ? null : await originalOf(letter))
    return next < end ? next : null
  })
  const unlisted = others.map((other) => `The group has further dead letters in ${other}. A redrive returns those too.`)
  return { ...jobs, problems: [...jobs.problems, ...unlisted] }
}

/**
 * A retry reads its group's place and writes it back, so two at once would forget one another. Those of other groups do
 * not wait, because a user's quota may pause a retry for minutes.
 */
const retriesByGroup = new KeyedLimits({ runningMax: 1, inFlightMax: Number.POSITIVE_INFINITY })

/** Appends a letter's record to the partition that it came from. Only a user who may read the letter takes a turn. */
export async function retryJob(given: Link, body: Body): Promise<{ value: Written; errors: [] }> {
  const link = { ...given, registry: undefined }
  const { cluster } = link
  const group = body.text('group')
  const partition = body.count('partition')
  const offset = body.count('offset')
  if (partition === null || offset === null) throw new BadRequest('partition or offset is missing')
  const [topic] = await deadLetterTopicsOf(cluster, group)
  if (topic === undefined) throw new BadRequest(NO_TOPIC)
  const letter = (await readChosen(link, topic, `${partition}:${offset}`)).records[0]!

  const origin = (await letterSourcesOf(cluster, group)).find((each) => nameOf(each) === originOf(letter))
  if (origin === undefined || letterText(letter, 'group') !== group) {
    throw new BadRequest(`the letter is not from a partition that ${group} reads`)
  }
  const isVouchedFor = (await sealedAmong(link.client, [letter])).has(letter)
  const trust = { isVouchedFor, isOpen: !(await hasAuthorizer(link.client)) }
  const record = await recordOfLetter(letter, trust, (original) => recordAt(link, origin, original))
  if (typeof record === 'string') {
    const advice = isDoubt(record) ? `. To return the copy: millrace group redrive ${group} --trust-copies` : ''
    throw new BadRequest(`the letter cannot be returned: ${record}${advice}`)
  }
  const value = await retriesByGroup.run(group, () =>
    returnOnce(link, group, { topic, partition }, offset, () => writeOne(link, origin, record)),
  )
  return { value, errors: [] }
}

/** The letter is marked as returned only after the write, so a failure may double a job, and loses none. */
async function returnOnce(
  { cluster }: Link,
  group: string,
  where: TopicPartition,
  offset: number,
  write: () => Promise<Written>,
): Promise<Written> {
  const [start] = await cluster.offsets([where], EARLIEST)
  throwIfError(start!.errorCode)
  const place = (await redrivePlacesOf(cluster, group)).get(nameOf(where)) ?? { offset: start!.offset, returned: [] }
  if (offset < place.offset || place.returned.includes(offset)) throw new BadRequest('the job has been retried already')
  const keep = (returned: readonly number[]) =>
    cluster.callGroupCoordinator(keeperOf(group), (coordinator) =>
      keepRedrivePlace(coordinator, group, where, { offset: place.offset, returned }),
    )
  // A user who may not keep the place finds out before anything is written.
  await keep(place.returned)
  const written = await write()
  await keep([...place.returned, offset].filter((each) => each >= start!.offset)).catch((error: Error) => {
    error.message = `the job is queued again, but stays in this list: ${error.message}`
    throw error
  })
  return written
}

function originOf(letter: StoredRecord): string {
  return `${letterText(letter, 'topic')}-${letterText(letter, 'partition')}`
}

/** It finds no record of an aborted transaction, whose return would commit it. */
async function recordAt(link: Link, { topic, partition }: { topic: string; partition: number }, offset: number) {
  try {
    const record = (await readChosen(link, topic, `${partition}:${offset}`)).records[0]!
    if (record.transaction === null) return record
    if (record.transaction === 'aborted') return undefined
    throw new RefusedError(ErrorCode.OffsetNotAvailable, `offset ${offset} of ${topic} is in an open transaction`)
  } catch (error) {
    if (!hasCode(error, ErrorCode.OffsetOutOfRange)) throw error
    return undefined
  }
}
