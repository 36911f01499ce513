// Drives the real share coordinator over a log whose appends fail or time out, and of which a successor may have any
// prefix beyond the committed one. Requests and responses are lost, or come late.

import { ANONYMOUS } from '../../../src/base/model/caller.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { Uuid } from '../../../src/base/model/uuid.ts'
import type { CoordinatorEvent, CoordinatorRecord } from '../../../src/groups/coordinator/contract.ts'
import { CoordinatorMemory } from '../../../src/groups/coordinator/memory.ts'
import type { ShareStateEffects } from '../../../src/groups/coordinator/share/contract.ts'
import { ShareStateMachine } from '../../../src/groups/coordinator/share/share-state-machine.ts'
import type {
  PartitionRow,
  StateApi,
  StateResponse,
  StateResult,
} from '../../../src/groups/coordinator/share/state-apis.ts'
import type { Stage } from './stage.ts'

const TOPIC_ID = '4t1XwX0ZTsO2Mh-96hV2oA' as Uuid
const CALLER = { principal: ANONYMOUS, clientId: '', clientHost: '', listenerName: '' }
const TIMEOUT_MS = 120

export class Coordinator {
  /** The number of requests that have yet to arrive. */
  travellingCount = 0
  readonly #stage: Stage
  readonly #onCommitted: (record: CoordinatorRecord) => void
  readonly #log: CoordinatorRecord[] = []
  readonly #waiting = new Map<number, (response: unknown) => void>()
  #logStart = 0
  #committedEnd = 0
  /** A batch is kept or lost as a whole. */
  #batchEnds: number[] = []
  #lastToken = 0
  #step!: (event: CoordinatorEvent) => void
  #machine!: ShareStateMachine

  constructor(stage: Stage, onCommitted: (record: CoordinatorRecord) => void) {
    this.#stage = stage
    this.#onCommitted = onCommitted
    this.load()
  }

  /** `done` is called once. */
  request<Row extends PartitionRow, Result extends StateResult>(
    api: StateApi<Row, Result>,
    row: Row,
    done: (result: Result) => void,
  ): void {
    const stage = this.#stage
    let isDone = false
    const finish = (result: Result) => {
      if (isDone) return
      isDone = true
      done(result)
    }
    stage.agenda.after(TIMEOUT_MS, () => finish(api.result(0, ErrorCode.RequestTimedOut)))
    if (stage.isFaulty(20)) return
    this.travellingCount++
    stage.send(() => {
      this.travellingCount--
      const token = ++this.#lastToken
      this.#waiting.set(token, (response) => {
        if (!stage.isFaulty(20))
          stage.send(() => finish((response as StateResponse<Result>).results[0]!.partitions[0]!))
      })
      const request = { groupId: 'workers', topics: [{ topicId: TOPIC_ID, partitions: [row] }] }
      this.#step({
        type: 'request',
        token,
        apiKey: api.codec.key,
        apiVersion: api.codec.maxVersion,
        caller: CALLER,
        request,
      })
    })
  }

  load(): void {
    const { random, seen, nowMs } = this.#stage
    const log = this.#log
    log.length = random.oneOf([this.#committedEnd, ...this.#batchEnds])
    this.#batchEnds = this.#batchEnds.filter((end) => end <= log.length)
    const machine = new ShareStateMachine({
      settings: {
        updatesPerSnapshot: random.oneOf([2, 20]),
        snapshotIntervalMs: 700,
        pruneIntervalMs: 400,
        // With the first, a state of a few ranges is too large for a snapshot.
        batchBytesMax: random.oneOf([500, 1 << 20]),
      },
      memory: new CoordinatorMemory(1 << 30),
      partitionCountOf: () => 1,
      leaderEpochOf: () => 0,
      logEndOffset: () => log.length,
    })
    this.#machine = machine
    for (let offset = this.#logStart; offset < log.length; offset++)
      machine.replay(log[offset]!.key, log[offset]!.value, offset)
    const effects = this.#effectsOf(machine)
    let timerMs = 0
    this.#step = (event) => {
      const { agenda } = this.#stage
      machine.step(event, agenda.nowMs, agenda.nowMs, effects)
      const dueMs = machine.nextDeadlineMs()
      if (dueMs === timerMs) return
      timerMs = dueMs
      agenda.after(
        dueMs - agenda.nowMs,
        () => machine === this.#machine && dueMs === timerMs && this.#step({ type: 'time' }),
      )
    }
    machine.loaded(nowMs, nowMs, effects, log.length === this.#committedEnd)
    seen.coordinatorLoads++
  }

  #effectsOf(machine: ShareStateMachine): ShareStateEffects {
    const stage = this.#stage
    let settledMs = 0
    return {
      respond: (token, response) => this.#waiting.get(token)!(response),
      prune: (offset) => {
        if (offset > this.#logStart) stage.seen.prunings++
        this.#logStart = Math.max(this.#logStart, offset)
      },
      append: (ticket, records) => {
        const { None, NotEnoughReplicas, RequestTimedOut } = ErrorCode
        const error = stage.isFaulty(40) ? stage.random.oneOf([NotEnoughReplicas, RequestTimedOut]) : None
        const end = error === NotEnoughReplicas ? this.#log.length : this.#log.push(...records)
        this.#batchEnds.push(end)
        settledMs = Math.max(settledMs, stage.nowMs + 1 + stage.random.below(10))
        stage.agenda.after(settledMs - stage.nowMs, () => {
          if (machine !== this.#machine) return
          if (error === None) this.#commit(end)
          this.#step({ type: 'appended', ticket, error })
        })
      },
    }
  }

  #commit(end: number): void {
    while (this.#committedEnd < end) this.#onCommitted(this.#log[this.#committedEnd++]!)
    this.#batchEnds = this.#batchEnds.filter((each) => each > end)
  }
}
