// Gives up the records that the engine's disk has lost, once no repair can bring them back.
import { realClock } from '../../base/lib/real-env.ts'
import { LogReadError } from '../../client/log/errors.ts'
import type { EngineBroker } from '../../server/broker/engine-broker.ts'
import { REPAIR_POLL_MS } from './reads.ts'

/** The records of one partition that the disk has lost. */
export interface LostRecords {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** Each has the offsets from `from` up to, but without, `to`. */
  readonly holes: readonly {
    /** The first lost offset. */
    readonly from: number
    /** The offset after the last lost one. */
    readonly to: number
  }[]
}

/** @internal `check` throws once the engine is closed. */
export async function acceptLoss(
  losses: EngineBroker['losses'],
  dryRun: boolean,
  check: () => void,
): Promise<LostRecords[]> {
  let { replicas } = await losses.damage(true)
  while (replicas.some(({ state, problem }) => state === 'repairing' && problem === null)) {
    await realClock.sleep(REPAIR_POLL_MS)
    check()
    replicas = (await losses.damage(true)).replicas
  }
  const lost = replicas.filter(({ state }) => state === 'lost')
  const refusals = dryRun ? [] : await losses.acceptLosses(lost)
  for (const replica of replicas) {
    const reason = replica.state === 'lost' ? refusals[lost.indexOf(replica)] : replica.problem
    if (reason) throw new LogReadError(`${replica.topic}-${replica.partition} stays damaged: ${reason}`)
  }
  return lost.map(({ topic, partition, holes }) => ({ topic, partition, holes }))
}
