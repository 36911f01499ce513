// Waits until a virtual machine's host is quiet. Busy neighbours hardly slow a thread that always runs, but they do
// slow threads that sleep and wake, as those of a broker do.
import { setTimeout as sleep } from 'node:timers/promises'
import { type NullBroker, runLoad, startNullBroker } from '../load/generator.ts'
import { watchHost } from './machine.ts'

/** The greatest share of steal time on a quiet host. */
const STOLEN_MAX = 0.03
const PROBE_SECONDS = 1
const BACKOFF_MS = 5000
const probe = { mode: 'produce', connections: 4, inflight: 4, records: 128, recordBytes: 1000, seconds: PROBE_SECONDS }

let nullBroker: NullBroker | undefined
/** Patience that a sample does not use is left for later ones. A host that is never quiet is measured as it is. */
const PATIENCE_MS_PER_SAMPLE = 1000
let patienceMs = 60_000

/** The probe touches neither the disk nor new memory, so any steal time comes from neighbours. */
async function isHostQuiet() {
  nullBroker ??= await startNullBroker({ partitions: 4, records: 128, recordBytes: 1000 })
  const stolenShare = watchHost()
  await runLoad({ ...probe, port: nullBroker.port })
  return stolenShare() <= STOLEN_MAX
}

/** Also resolves when patience runs out. */
export async function untilHostIsQuiet() {
  patienceMs += PATIENCE_MS_PER_SAMPLE
  while (patienceMs > 0 && !(await isHostQuiet())) {
    patienceMs -= BACKOFF_MS
    console.log(`# the machine's host is not quiet${patienceMs > 0 ? '' : '; measuring anyway'}`)
    await sleep(BACKOFF_MS)
  }
}
