// Records what clients sent, were told and read, and checks it against the final contents of the partitions (after
// Jepsen's Kafka workload). It knows no cluster, so simulated and real clients share it.
//
// A client sends each value once, to one partition. Without a response, the value may or may not have been appended.

const ANOMALIES_MAX = 100

type Value = string | number
type Entry = readonly [offset: number, value: Value]
type Report = (anomaly: string) => void

interface Send {
  readonly producer: string | null
  offset: number
  fate: 'open' | 'acknowledged' | 'rejected'
}

export class ClientHistory {
  /** The sends by partition and value, in the order in which they were sent. */
  readonly #sent = new Map<string, Map<Value, Send>>()
  /** The polled records by partition and reader, with a null wherever the reader began anew. */
  readonly #read = new Map<string, Map<string, (Entry | null)[]>>()
  /** The records that may be lost, by partition, each as `offset value`. */
  readonly #lost = new Map<string, Set<string>>()

  /** `producer` names an idempotent producer. It is null for one that may reorder and duplicate. */
  sending(producer: string | null, partition: string, value: Value): void {
    const ofPartition = this.#sent.get(partition) ?? new Map<Value, Send>()
    this.#sent.set(partition, ofPartition)
    if (ofPartition.has(value)) throw new Error(`${value} is sent twice`)
    ofPartition.set(value, { producer, offset: -1, fate: 'open' })
  }

  /** `offset` is -1 if the client was not told. */
  acknowledged(partition: string, value: Value, offset = -1): void {
    Object.assign(this.#sent.get(partition)!.get(value)!, { offset, fate: 'acknowledged' })
  }

  /** The error says for certain that the value was not appended. */
  rejected(partition: string, value: Value): void {
    this.#sent.get(partition)!.get(value)!.fate = 'rejected'
  }

  /**
   * The record was lost as the settings of its partition allow: it is no anomaly that it was acknowledged there, or
   * read.
   */
  lost(partition: string, offset: number, value: Value): void {
    const lost = this.#lost.get(partition) ?? new Set()
    this.#lost.set(partition, lost)
    lost.add(`${offset} ${value}`)
  }

  /** The reader's next record may be any: it was assigned the partition, or has sought. */
  began(reader: string, partition: string): void {
    this.#readBy(reader, partition).push(null)
  }

  polled(reader: string, partition: string, offset: number, value: Value): void {
    this.#readBy(reader, partition).push([offset, value])
  }

  get acknowledgedCount(): number {
    let count = 0
    for (const sent of this.#sent.values()) for (const { fate } of sent.values()) if (fate === 'acknowledged') count++
    return count
  }

  /** `finals` has all records of each partition, in order. Returns a line for each anomaly, up to `limit`. */
  anomalies(finals: ReadonlyMap<string, readonly Entry[]>, limit = ANOMALIES_MAX): string[] {
    const found: string[] = []
    const report: Report = (line) => found.length < limit && found.push(line)
    for (const [partition, sent] of this.#sent) this.#checkSent(partition, sent, finals.get(partition) ?? [], report)
    for (const [partition, readers] of this.#read) {
      const final = finals.get(partition) ?? []
      const indexes = new Map(final.map(([offset], index) => [offset, index]))
      for (const [reader, read] of readers) this.#checkRead(partition, reader, read, final, indexes, report)
    }
    return found
  }

  #isLost(partition: string, offset: number, value: Value): boolean {
    return this.#lost.get(partition)?.has(`${offset} ${value}`) === true
  }

  #readBy(reader: string, partition: string): (Entry | null)[] {
    const readers = this.#read.get(partition) ?? new Map<string, (Entry | null)[]>()
    this.#read.set(partition, readers)
    const read = readers.get(reader) ?? []
    readers.set(reader, read)
    return read
  }

  #checkSent(partition: string, sent: ReadonlyMap<Value, Send>, final: readonly Entry[], report: Report): void {
    const offsets = new Map<Value, number>()
    for (const [offset, value] of final) {
      const sending = sent.get(value)
      if (sending === undefined) report(`${partition}: ${value} at ${offset} was never sent`)
      else if (offsets.has(value) && sending.producer !== null)
        report(`${partition}: ${value} is there twice, at ${offsets.get(value)} and ${offset}`)
      if (!offsets.has(value) || sending?.offset === offset) offsets.set(value, offset)
    }
    const lastOf = new Map<string, { value: Value; offset: number }>()
    for (const [value, { producer, offset, fate }] of sent) {
      const found = offsets.get(value)
      const isLost = offset >= 0 && offset !== found && this.#isLost(partition, offset, value)
      if (found === undefined) {
        if (fate === 'acknowledged' && !isLost) report(`${partition}: ${value} was acknowledged, and is lost`)
        continue
      }
      if (fate === 'rejected') report(`${partition}: ${value} was rejected, and is at ${found}`)
      if (offset >= 0 && offset !== found && !isLost)
        report(`${partition}: ${value} was acknowledged at ${offset}, and is at ${found}`)
      if (producer === null) continue
      const last = lastOf.get(producer)
      if (last !== undefined && last.offset > found)
        report(`${partition}: ${value} at ${found} was sent after ${last.value}, which is at ${last.offset}`)
      lastOf.set(producer, { value, offset: found })
    }
  }

  #checkRead(
    partition: string,
    reader: string,
    read: readonly (Entry | null)[],
    final: readonly Entry[],
    indexes: ReadonlyMap<number, number>,
    report: Report,
  ): void {
    let last: number | null = null
    for (const record of read) {
      if (record === null) {
        last = null
        continue
      }
      const [offset, value] = record
      const index = indexes.get(offset)
      const isSame = index !== undefined && final[index]![1] === value
      if (!isSame && this.#isLost(partition, offset, value)) {
        last = null
        continue
      }
      if (!isSame) {
        const now = index === undefined ? 'nothing' : final[index]![1]
        report(`${partition}: ${reader} read ${value} at ${offset}, where ${now} is`)
      } else if (last !== null && index <= last)
        report(`${partition}: ${reader} read ${value} at ${offset} a second time`)
      else if (last !== null && index > last + 1)
        report(`${partition}: ${reader} missed ${final[last + 1]![1]} at ${final[last + 1]![0]}`)
      if (index !== undefined) last = index
    }
  }
}
