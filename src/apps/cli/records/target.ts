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

  /** `numbers` has the line of each record. Resolves when more records may come. */
  async send(records: readonly GivenRecord[], numbers: readonly number[]): Promise<void> {
    if (records.length === 0) return
    const sender = this.sender ?? (await this.#open(records.some(({ isCopy }) => isCopy) ? openForCopies : openNew))
    const admitted = this.#admit(records, numbers, this.#limits!)
    this.#hasSent = true
    let i = 0
    try {
      for (; i < admitted.length; i++) sender.add(admitted[i]!)
    } catch (error) {
      throw inLine(numbers[i]!, error)
    }
    await sender.room()
  }

  #admit(records: readonly GivenRecord[], numbers: readonly number[], limits: Limits): GivenRecord[] {
    const { topic } = this.#leaders
    const wallMs = Date.now()
    const admitted: GivenRecord[] = []
    try {
      for (const record of records) {
        if (record.isCopy && this.#isNew) throw missingTopicError(topic)
        checkHeaders(record.headers)
        if (!this.#options.force) checkAge(record, topic, limits, wallMs)
        checkLimits(record, topic, limits, this.#codec, wallMs)
        admitted.push(placed(record, this.#leaders, this.#options.placeBy))
      }
      return admitted
    } catch (error) {
      const refusal = inLine(numbers[admitted.length]!, error)
      throw this.#hasSent ? new InputError(`${refusal.message}. Then go on from line ${numbers[0]}`) : refusal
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

/** Returns the error with the number of its line. */
export function inLine(number: number, error: unknown): InputError {
  return new InputError(`line ${number}: ${(error as Error).message}`)
}
