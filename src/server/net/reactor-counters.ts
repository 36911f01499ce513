// Copies the reactor's counters into the shard's row of shared memory, once a tick.
import { fromWords } from '../../base/lib/int64.ts'
import {
  COUNTER_COLD_READ_BYTES,
  COUNTER_COLD_READS,
  COUNTER_COPIED_OUTPUT_BYTES,
  COUNTER_MOVED_INPUT_BYTES,
  COUNTER_RECEIVED_BYTES,
  COUNTER_SENDFILE_BYTES,
  COUNTER_SENT_BYTES,
  COUNTER_TICKS,
} from '../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'

export function publishReactorCounters(words: Int32Array, counters: Counters): void {
  counters.setTotal(COUNTER.ticks, words[COUNTER_TICKS]! >>> 0)
  counters.setTotal(
    COUNTER.receivedBytes,
    fromWords(words[COUNTER_RECEIVED_BYTES]!, words[COUNTER_RECEIVED_BYTES + 1]!),
  )
  counters.setTotal(COUNTER.sentBytes, fromWords(words[COUNTER_SENT_BYTES]!, words[COUNTER_SENT_BYTES + 1]!))
  counters.setTotal(
    COUNTER.sendfileBytes,
    fromWords(words[COUNTER_SENDFILE_BYTES]!, words[COUNTER_SENDFILE_BYTES + 1]!),
  )
  counters.setTotal(COUNTER.coldReads, words[COUNTER_COLD_READS]! >>> 0)
  counters.setTotal(
    COUNTER.coldReadBytes,
    fromWords(words[COUNTER_COLD_READ_BYTES]!, words[COUNTER_COLD_READ_BYTES + 1]!),
  )
  const movedInputBytes = fromWords(words[COUNTER_MOVED_INPUT_BYTES]!, words[COUNTER_MOVED_INPUT_BYTES + 1]!)
  counters.setTotal(COUNTER.movedInputBytes, movedInputBytes)
  const copiedOutputBytes = fromWords(words[COUNTER_COPIED_OUTPUT_BYTES]!, words[COUNTER_COPIED_OUTPUT_BYTES + 1]!)
  counters.setTotal(COUNTER.copiedOutputBytes, copiedOutputBytes)
}
