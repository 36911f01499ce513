// Is there a moment at which kill -9 loses something? A broker plays short histories, and is suspended at every system
// call that changes its disk, and in the middle of every write. A copy of its directory at that moment is what a kill
// would leave. A start on each copy must have exactly what was acknowledged by then, accept more, and survive a kill
// itself.
//
//   npm run verify -- kill-at [--history WORDS] [--from N] [--small]
import { cpSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerProcess } from '../kit/broker-process.ts'
import { DiskFaults, type Fault } from '../kit/disk-faults.ts'
import { untilSuspended } from '../kit/node-process.ts'
import { FAULT_OPTIONS, forEachHistory, isSelected } from './faults/replay.ts'
import { verify } from './lib/verify.ts'

/** The background work of a history is over when the disk has not changed for this long. */
const QUIET_MS = 50
const MOMENTS: Record<string, Fault> = {
  'killed before a call': { action: 'stop', lasting: true },
  'killed in the middle of a write': { action: 'stop', lasting: true, half: true, calls: ['write'] },
}

await verify('kill-at', FAULT_OPTIONS, async (flags, report) => {
  const faults = new DiskFaults(report.directory, join(report.directory, 'data'))
  for (const [moment, fault] of Object.entries(MOMENTS)) {
    report.say(moment)
    await forEachHistory(flags, report, faults, async (replay, hits) => {
      const { broker, ledger, acting } = await replay.begin(fault, (options) => new BrokerProcess(options))
      let damage: string | null = null
      for (let nth = 1; damage === null && (await isHitAgain(faults, acting)); nth++) {
        // The broker reports the hit before it suspends itself, and a SIGCONT in between would be lost.
        await untilSuspended(broker.pid)
        const { call, path } = faults.hit!
        if (isSelected(nth, flags)) {
          hits.push(call)
          const copy = mkdtempSync(`${replay.data}-`)
          cpSync(replay.data, copy, { recursive: true })
          // The broker's last responses may still be in the socket.
          await sleep(1)
          damage = await replay.findDamage(ledger.copy(), copy)
          damage &&= `${call} ${nth}, of ${path}: ${damage}`
        }
        faults.clearHit()
        broker.signal('SIGCONT')
      }
      faults.disarm()
      await broker.kill()
      await acting
      return damage
    })
  }
})

/** Resolves to false when the history is over. */
async function isHitAgain(faults: DiskFaults, acting: Promise<unknown>): Promise<boolean> {
  let isOver = false
  Promise.allSettled([acting]).then(() => (isOver = true))
  for (let quietMs = 0; quietMs < QUIET_MS; quietMs = isOver ? quietMs + 1 : 0) {
    if (faults.hit !== null) return true
    await sleep(1)
  }
  return false
}
