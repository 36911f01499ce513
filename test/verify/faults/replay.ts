// Replays a history with a fault, and checks what the following starts make of the data directory.
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type BrokerOptions, startBroker } from '../../kit/broker-process.ts'
import { Client, ConnectionEnded } from '../../kit/client.ts'
import type { DiskFaults, Fault } from '../../kit/disk-faults.ts'
import type { Flags, Report } from '../lib/verify.ts'
import { type AnyBroker, EmbeddedBrokers } from './embedded-brokers.ts'
import { HISTORIES, type History, SETTINGS } from './histories.ts'
import { Ledger } from './ledger.ts'

/** With `--small` a fault hits only one call in this many. */
const SMALL_STEP = 53

export const FAULT_OPTIONS = {
  history: { type: 'string', default: '' },
  from: { type: 'string', default: '1' },
} as const
type FaultFlags = Flags<typeof FAULT_OPTIONS>

export function isSelected(nth: number, { from, small }: FaultFlags): boolean {
  return nth >= Number(from) && (nth - Number(from)) % (small ? SMALL_STEP : 1) === 0
}

/** `play` resolves to what is wrong, or null. It adds the kind of each call that a fault hits to `hits`. */
export async function forEachHistory(
  flags: FaultFlags,
  { directory, check }: Report,
  faults: DiskFaults,
  play: (replay: Replay, hits: string[]) => Promise<string | null>,
): Promise<void> {
  const restarts = new EmbeddedBrokers()
  for (const [name, history] of Object.entries(HISTORIES)) {
    if (!name.includes(flags.history)) continue
    const hits: string[] = []
    const damage = await play(new Replay(history, join(directory, 'data'), faults, restarts), hits)
    const counts = [...new Set(hits)].map((call) => `${hits.filter((each) => each === call).length} ${call}`)
    check(damage === null, `${name}: ${counts.join(', ')}${damage === null ? '' : `: ${damage}`}`)
  }
  restarts.close()
}

export class Replay {
  readonly history: History
  readonly data: string
  readonly #faults: DiskFaults
  readonly #restarts: EmbeddedBrokers
  /** The state that a start begins with. It is produced once, and copied for each replay. */
  #beforeStart: Ledger | undefined

  constructor(history: History, data: string, faults: DiskFaults, restarts: EmbeddedBrokers) {
    this.history = history
    this.data = data
    this.#faults = faults
    this.#restarts = restarts
  }

  /** Runs `before`, arms the fault and begins the act. `acting` settles when the act is over. */
  async begin<Broker extends AnyBroker>(fault: Fault, launch: (options: BrokerOptions) => Broker) {
    const { before, act, shards } = this.history
    const options = { directory: this.data, settings: SETTINGS, environment: this.#faults.environment }
    rmSync(this.data, { recursive: true, force: true })
    const ledger = act === 'start' ? await this.#restore(options) : new Ledger()
    if (act === 'start') this.#faults.arm(fault)
    const broker = launch({ ...options, ...(shards !== undefined && { shards }) })
    if (act !== 'start') {
      await broker.ready()
      ledger.client = await Client.connect(broker.port)
      await before?.(ledger)
      this.#faults.arm(fault)
    }
    const acted = act === 'start' ? broker.ready() : act === 'stop' ? broker.stop() : act(ledger)
    const acting = acted.catch((error) => {
      if (!(error instanceof ConnectionEnded) && broker.isRunning) throw error
    })
    return { broker, ledger, acting }
  }

  /**
   * Starts two brokers in turn on the directory. Each must match the ledger and accept more records; the first is
   * killed and the second stopped. Resolves to what is wrong, or to null after removing the directory.
   */
  async findDamage(ledger: Ledger, directory: string): Promise<string | null> {
    try {
      for (const end of ['kill', 'stop'] as const) {
        const broker = this.#restarts.launch({ directory, shards: this.history.shards ?? 0, settings: SETTINGS })
        await broker.ready()
        const client = await Client.connect(broker.port)
        const damage = await ledger.findDamage(client)
        if (damage !== null) return `the ${end === 'kill' ? 'first' : 'second'} restart: ${damage}`
        for (const topic of ledger.topics) await ledger.produce(topic)
        client.close()
        await broker[end]()
      }
    } catch (error) {
      return (error as Error).message
    }
    rmSync(directory, { recursive: true })
    return null
  }

  async #restore(options: BrokerOptions): Promise<Ledger> {
    if (this.history.before === undefined) return new Ledger()
    const saved = `${this.data}-before`
    if (this.#beforeStart === undefined) {
      this.#beforeStart = new Ledger()
      const broker = await startBroker(options)
      this.#beforeStart.client = await Client.connect(broker.port)
      await this.history.before(this.#beforeStart)
      await broker.kill()
      rmSync(saved, { recursive: true, force: true })
      cpSync(this.data, saved, { recursive: true })
    } else cpSync(saved, this.data, { recursive: true })
    return this.#beforeStart.copy()
  }
}
