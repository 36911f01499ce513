// Keeps the state current with `_schemas`, and carries out decisions.
//
// Every node writes. It reads to the end, decides, appends at that end, and reads back. If another node's batch is
// there, it decides anew.
// Invariant: the state changes only by records that were read, so it never has what is not committed.

import { realClock } from '../../base/lib/real-env.ts'
import { isRequestFailure } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import type { FetchedRecord } from '../../client/records.ts'
import { retrying } from '../../client/routing/retries.ts'
import type { RegistryHost } from './contract.ts'
import { type SchemasTopic, TOPIC } from './schemas-topic.ts'
import type { Decision } from './state/changes.ts'
import { Code, RegistryError, refuse } from './state/errors.ts'
import type { StoredRecord } from './state/records.ts'
import { skipRecord } from './state/restoring.ts'
import { State } from './state/state.ts'

/** A request outlasts a change of the topic's leader. */
const PATIENCE_MS = 15_000
const BACKOFF_MS_MIN = 50
const FOLLOW_MS = 1000

export class Store {
  readonly state = new State()
  /** Whether the topic has been read to its end once. */
  isLoaded = false
  readonly #topic: Pick<SchemasTopic, 'offset' | 'fetch' | 'appendAt'>
  readonly #log: RegistryHost['log']
  readonly #copiedEnd: () => Promise<number | null>
  #position = 0
  #lastRead: Promise<unknown> = Promise.resolve()
  /** The read that has not begun yet. Only such a read is sure to see all that was acknowledged before a request. */
  #nextRead: Promise<void> | null = null
  #lastWrite: Promise<unknown> = Promise.resolve()
  /** The records of the write in flight that have not been read back, by offset. */
  #unconfirmed = new Map<number, StoredRecord>()

  constructor(
    topic: Pick<SchemasTopic, 'offset' | 'fetch' | 'appendAt'>,
    log: RegistryHost['log'],
    copiedEnd: () => Promise<number | null>,
  ) {
    this.#copiedEnd = copiedEnd
    this.#topic = topic
    this.#log = log
  }

  /** The offset behind the last record that has been read. */
  get position(): number {
    return this.#position
  }

  /** Reads on for ever, so that lookups from memory notice deletions. */
  async follow(): Promise<never> {
    for (let reported: string | null = ''; ; await realClock.sleep(FOLLOW_MS)) {
      const problem = await this.readToEnd().then(
        () => null,
        ({ message }: Error) => message,
      )
      if (problem !== reported)
        this.#log(problem === null ? 'info' : 'error', problem ?? `${TOPIC} is read up to offset ${this.#position}`)
      reported = problem
    }
  }

  readToEnd(patienceMs = PATIENCE_MS): Promise<void> {
    return retryUntil(realClock.nowMs() + patienceMs, 'cannot be read', () => this.#sharedRead())
  }

  /**
   * The caller has read to the end since its request came. `decide` may be called several times. A write waits for
   * `admit` before it takes its turn, so that one user's quota delays no other.
   */
  async write<Result>(decide: () => Decision<Result>, admit: (bytes: number) => Promise<void>): Promise<Result> {
    // Most registrations are of known schemas, and do not wait behind writes.
    let end = this.#position
    let decision = decide()
    if (decision.records.length === 0) return decision.result
    await admit(decision.records.reduce((sum, { key, value }) => sum + Buffer.byteLength(key + (value ?? '')), 0))

    const deadlineMs = realClock.nowMs() + PATIENCE_MS
    const written = this.#lastWrite.then(async () => {
      // This is the first write since the topic has stopped following another cluster's.
      if ((await this.#copiedEnd()) === this.#position)
        await this.#append([skipRecord(this.state.highestId)], deadlineMs)
      while (realClock.nowMs() < deadlineMs) {
        if (end !== this.#position) {
          end = this.#position
          decision = decide()
        }
        if (decision.records.length === 0 || (await this.#append(decision.records, deadlineMs))) return decision.result
      }
      return refuse(Code.Store, `Other writes to ${TOPIC} took too long, and this one was not made: try again.`)
    })
    this.#lastWrite = written.catch(() => undefined)
    return written
  }

  /** Resolves to false if another node's batch took the place. */
  async #append(records: readonly StoredRecord[], deadlineMs: number): Promise<boolean> {
    requireReadable(records)
    const end = this.#position
    this.#unconfirmed = new Map(records.map((record, i) => [end + i, record]))
    await retryUntil(deadlineMs, 'has not confirmed the change, which may still take effect', async () => {
      if (this.#position === end) await this.#topic.appendAt(end, records)
      await this.#sharedRead()
      if (this.#position === end) throw new ConnectionError('its last batch is not committed yet')
    })
    return this.#unconfirmed.size === 0
  }

  #sharedRead(): Promise<void> {
    if (this.#nextRead !== null) return this.#nextRead
    this.#nextRead = this.#lastRead.then(() => {
      this.#nextRead = null
      return this.#read()
    })
    this.#lastRead = this.#nextRead.catch(() => undefined)
    return this.#nextRead
  }

  async #read(): Promise<void> {
    if (this.#position === 0) this.#position = await this.#topic.offset('start')
    const end = await this.#topic.offset('end')
    if (end < this.#position)
      throw new ConnectionError(`it ends at offset ${end}, but ${this.#position} was read before`)
    while (this.#position < end) {
      const { records, nextOffset } = await this.#topic.fetch(this.#position)
      if (nextOffset <= this.#position) throw new ConnectionError(`a fetch at offset ${this.#position} was empty`)
      const skipped = records.filter((record) => !this.#apply(record))
      if (skipped.length > 0)
        this.#log(
          'warn',
          `${skipped.length} records of ${TOPIC} from offset ${skipped[0]!.offset} on are skipped: they are broken`,
        )
      this.#position = nextOffset
    }
    this.isLoaded = true
  }

  #apply({ offset, key, value }: FetchedRecord): boolean {
    const record = { key: Buffer.from(key ?? []).toString(), value: value && Buffer.from(value).toString() }
    const written = this.#unconfirmed.get(offset)
    if (written?.key === record.key && written.value === record.value) this.#unconfirmed.delete(offset)
    return this.state.apply(record)
  }
}

/** Every node would skip a record that it cannot read, so its change would be acknowledged and have no effect. */
function requireReadable(records: readonly StoredRecord[]): void {
  const scratch = new State()
  const stored = (text: string) => Buffer.from(text).toString()
  const isReadable = ({ key, value }: StoredRecord) =>
    stored(key) === key && (value === null || stored(value) === value) && scratch.apply({ key, value })
  if (!records.every(isReadable))
    refuse(Code.Unsupported, `The change is refused, because the registry could not read it from ${TOPIC} again.`)
}

function retryUntil(deadlineMs: number, failure: string, attempt: () => Promise<void>): Promise<void> {
  const policy = { timeoutMs: deadlineMs - realClock.nowMs(), backoffMsMin: BACKOFF_MS_MIN, mayRetry: isRequestFailure }
  return retrying(policy, attempt).catch((error) => {
    if (!isRequestFailure(error)) throw error
    throw new RegistryError(Code.Store, `The topic ${TOPIC} ${failure}: ${error.message}`)
  })
}
