// The topic of `produce`: opens it, admits the records of the input, and passes them to the sender.
//
// Invariant: the lines that are written are the first of the input, so a user can go on after them. Lines that were
// read together are admitted together, so a refusal usually comes before the first record.

import { Codec, codecNamed } from '../../../base/model/codec.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { InputError } from '../terminal.ts'
import { checkAge, checkHeaders, checkLimits, type Limits, limitsOf, type Placing, placed } from './admission.ts'
import { isKnown, missingTopicError, openForCopies, openNew } from './new-topics.ts'
import type { GivenRecord } from './record-json.ts'
import { RecordSender } from './record-sender.ts'

export interface TargetOptions {
  readonly json?: boolean
  readonly compression?: string
  readonly placeBy?: Placing
  readonly force?: boolean
}

export interface NumberedRecord {
  readonly record: GivenRecord
  /** This is the number of its line. */
  readonly number: number
}

export class Target {
  /** It is null while the topic is missing, and no line has shown whether the input is a copy. */
  sender: RecordSender | null = null
  readonly #leaders: TopicLeaders
  readonly #failing: AbortController
  readonly #options: TargetOptions
  readonly #codec: number
  /** They are looked up as the topic is opened. */
  #limits: Limits | null = null
  #isNew = false
  #hasSent = false

  /** `failing` is aborted with the first failure that is not retried. */
  static async find(leaders: TopicLeaders, failing: AbortController, options: TargetOptions): Promise<Target> {
    const target = new Target(leaders, failing, options)
    if (await isKnown(leaders)) await target.#open((_, onLost) => leaders.open(onLost))
    else if (!options.json) await target.#open(openNew)
    return target
  }

  private constructor(leaders: TopicLeaders, failing: AbortController, options: TargetOptions) {
    this.#leaders = leaders
    this.#failing = failing
    this.#options = options
    this.#codec = codecNamed(options.compression ?? '') ?? Codec.None
  }

  /** Resolves when more records may come. */
  async send(records: readonly NumberedRecord[]): Promise<void> {
    if (records.length === 0) return
    const hasCopies = records.some(({ record }) => record.isCopy)
    const sender = this.sender ?? (await this.#open(hasCopies ? openForCopies : openNew))
    const admitted = this.#admit(records, this.#limits!)
    this.#hasSent = true
    for (const { record, number } of admitted) inLine(number, () => sender.add(record))
    await sender.room()
  }

  #admit(records: readonly NumberedRecord[], limits: Limits): NumberedRecord[] {
    const { topic } = this.#leaders
    const wallMs = Date.now()
    const admit = (record: GivenRecord) => {
      if (record.isCopy && this.#isNew) throw missingTopicError(topic)
      checkHeaders(record.headers)
      if (!this.#options.force) checkAge(record, topic, limits, wallMs)
      checkLimits(record, topic, limits, this.#codec, wallMs)
      return placed(record, this.#leaders, this.#options.placeBy)
    }
    try {
      return records.map(({ record, number }) => ({ record: inLine(number, () => admit(record)), number }))
    } catch (error) {
      if (!this.#hasSent) throw error
      throw new InputError(`${(error as Error).message}. Then go on from line ${records[0]!.number}`)
    }
  }

  async #open(open: typeof openNew): Promise<RecordSender> {
    const failing = this.#failing
    await open(this.#leaders, (error) => failing.abort(error))
    this.#isNew = open === openNew
    this.#limits = await limitsOf(this.#leaders)
    this.sender = await RecordSender.start(this.#leaders, failing, this.#codec)
    return this.sender
  }
}

export function inLine<Result>(number: number, action: () => Result): Result {
  try {
    return action()
  } catch (error) {
    throw new InputError(`line ${number}: ${(error as Error).message}`)
  }
}
