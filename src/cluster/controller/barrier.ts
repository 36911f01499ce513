// Decides the record of server/broker/control/metadata-barrier.ts. It changes nothing, but only a controller that still
// leads can commit it. Pure.
import type { ResultOf } from './commands.ts'
import type { ControllerState, Outcome } from './state.ts'

export function commitBarrier({ nextOffset }: ControllerState): Outcome<ResultOf<'commit-barrier'>> {
  return { records: [{ type: 'NoOpRecord' }], result: { error: null, endOffset: nextOffset + 1 } }
}
