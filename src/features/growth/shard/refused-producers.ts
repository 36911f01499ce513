// Counts and logs the clients whose batches were refused for good because of their keys.
//
// Owner: the shard of the client's connection, which alone knows who the client is.

import type { Clock } from '../../../base/lib/env.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { RefusedProducer } from '../model/growth.ts'

/** An operator who looks within the hour still finds the client. */
const SHOWN_MS = 3_600_000
const CLIENTS_MAX = 100
const NAME_CHARACTERS_MAX = 200

export class RefusedProducers {
  readonly #clock: Clock
  readonly #counters: Counters
  readonly #log: LimitedLog
  /** The one that was refused longest ago is first. */
  readonly #byClient = new Map<string, RefusedProducer>()

  constructor(clock: Clock, counters: Counters, log: LimitedLog) {
    this.#clock = clock
    this.#counters = counters
    this.#log = log
  }

  add(topic: string, partition: number, caller: Caller): void {
    const client = {
      topic,
      clientId: caller.clientId.slice(0, NAME_CHARACTERS_MAX),
      clientHost: caller.clientHost,
      principal: caller.principal.slice(0, NAME_CHARACTERS_MAX),
    }
    const key = JSON.stringify(client)
    const batchCount = (this.#byClient.get(key)?.batchCount ?? 0) + 1
    setNewest(this.#byClient, key, { ...client, batchCount, lastMs: this.#clock.wallMs() }, CLIENTS_MAX)

    this.#counters.add(COUNTER.misplacedBatches, 1)
    const message = 'a batch is refused, because the topic has grown and its keys belong in other partitions'
    if (batchCount === 1) this.#log.write('warn', () => ({ ...client, partition }), message)
    else this.#log.writeSeldom('misplaced keys', 'warn', () => ({ ...client, partition }), message)
  }

  recent(): RefusedProducer[] {
    return [...this.#byClient.values()].filter(({ lastMs }) => this.#clock.wallMs() < lastMs + SHOWN_MS)
  }
}
