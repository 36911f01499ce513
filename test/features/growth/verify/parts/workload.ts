// Two producers of one client, which take turns on the same keys, and the groups that read them.
import { KeyOrder } from '../../../../kit/key-order.ts'
import { until } from '../../../../kit/until.ts'
import { type ClientProgram, Running } from '../../../../verify/key-order/programs.ts'

/** A shared key's next record goes to the other producer, once the last one is decided. */
const SHARED_KEYS = 120
/** Each producer also has keys of its own, whose records it sends without waiting. So it has batches in flight. */
const OWN_KEYS = 30
const TICK_MS = 20
const SHARED_PER_TICK = 8
/** A lagging consumer sleeps this long at each nap. */
export const NAP_MS = 150

export interface Reader {
  readonly group: string
  readonly order: KeyOrder
  readonly members: readonly Running[]
  /** The reader must get the acknowledged records from this index on. */
  from: number
}

export class Workload {
  /** Each is a key and a number, in the order of the acknowledgements. */
  readonly acknowledged: string[] = []
  /** These were acknowledged by a client that has not sent them. */
  readonly dropped = new Set<string>()
  readonly failures: string[] = []
  longestMs = 0
  readonly #program: ClientProgram
  readonly #place: readonly string[]
  readonly #running: Running[] = []
  readonly #producers: Running[] = []
  /** The time at which each undecided record was sent. */
  readonly #sentMs = new Map<string, number>()
  readonly #counts = new Map<string, number>()
  #timer: NodeJS.Timeout | undefined
  #tickCount = 0

  constructor(program: ClientProgram, bootstrap: string, topic: string) {
    this.#program = program
    this.#place = [bootstrap, topic]
  }

  get deaths(): string[] {
    return this.#running.flatMap(({ death }) => death ?? [])
  }

  async startProducers(guarantee: 'default' | 'idempotent' | 'transactional'): Promise<void> {
    let readyCount = 0
    for (const name of ['one', 'two']) {
      const id = guarantee === 'transactional' ? `${this.#place[1]}-${name}` : ''
      const producer = this.#start(['produce', ...this.#place, id, guarantee], ([event, key, value, ...reason]) => {
        if (event === 'ready') readyCount++
        else if (event === 'begun') this.#onBegun(`${key} ${value}`)
        else this.#onDecided(`${key} ${value}`, event === 'acknowledged' ? null : reason.join(' '))
      })
      this.#producers.push(producer)
    }
    await until(() => readyCount === 2, 60_000, 'the producers to start')
    this.resume()
  }

  resume(): void {
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
  }

  /** Resolves when every record is decided. */
  async pause(): Promise<void> {
    clearInterval(this.#timer)
    await until(() => this.#sentMs.size === 0 || this.deaths.length > 0, 130_000, 'the last acknowledgements')
  }

  read(group: string, protocol: string, start: string, { memberCount = 1, napMs = 0 } = {}): Reader {
    const order = new KeyOrder()
    const members = Array.from({ length: memberCount }, () =>
      this.#start(
        ['consume', ...this.#place, group, protocol, start, `${napMs}`],
        ([, key, value, partition, offset]) => {
          if (value !== 'nap') order.add(key!, Number(value), Number(partition), Number(offset))
        },
      ),
    )
    return { group, order, members, from: 0 }
  }

  /** Makes the lagging consumers fall behind in every partition. */
  sendNaps(count: number): void {
    for (let i = 0; i < count; i++) this.#producers[i % 2]!.write(`nap-${i} nap`)
  }

  close(): void {
    clearInterval(this.#timer)
    for (const running of this.#running) running.kill()
  }

  #start(words: string[], onLine: (words: string[]) => void): Running {
    this.#running.push(new Running(this.#program, words, onLine))
    return this.#running.at(-1)!
  }

  #tick(): void {
    const tick = this.#tickCount++
    for (const producer of [0, 1]) this.#send(`own-${producer}-${tick % OWN_KEYS}`, producer)
    for (let i = 0; i < SHARED_PER_TICK; i++) {
      const key = `shared-${(tick * SHARED_PER_TICK + i) % SHARED_KEYS}`
      const count = this.#counts.get(key) ?? 0
      if (!this.#sentMs.has(`${key} ${count - 1}`)) this.#send(key, (count + i) % 2)
    }
  }

  #send(key: string, producer: number): void {
    const number = this.#counts.get(key) ?? 0
    this.#counts.set(key, number + 1)
    this.#sentMs.set(`${key} ${number}`, performance.now())
    this.#producers[producer]!.write(`${key} ${number}`)
  }

  #onBegun(name: string): void {
    if (this.#sentMs.has(name)) this.#sentMs.set(name, performance.now())
  }

  #onDecided(name: string, failure: string | null): void {
    const sentMs = this.#sentMs.get(name)
    if (sentMs === undefined) return
    this.#sentMs.delete(name)
    this.longestMs = Math.max(this.longestMs, performance.now() - sentMs)
    if (failure === null) this.acknowledged.push(name)
    else this.failures.push(`${name}: ${failure}`)
  }
}
