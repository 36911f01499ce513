// What does a broker do when its disk fails or is full? A fault hits every system call that changes the disk, one in
// each replay.
//
//   EIO      The broker exits and logs why. It does not retry a failed fsync. The next start has all that was
//            acknowledged. `isHarmless` names the three failures that the broker gets past.
//   ENOSPC   All later calls that need space fail too. The broker stays readable, and completes its work without a
//            restart once there is space. A start exits and logs why, unless only journal files are missing. A stop
//            exits with code 0.
//
//   npm run verify -- fail-at [--error EIO|ENOSPC] [--history WORDS] [--from N] [--small]
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, ConnectionEnded } from '../kit/client.ts'
import { DiskFaults, FULL_DISK } from '../kit/disk-faults.ts'
import { type AnyBroker, EmbeddedBrokers } from './faults/embedded-brokers.ts'
import type { History } from './faults/histories.ts'
import type { Ledger } from './faults/ledger.ts'
import { FAULT_OPTIONS, forEachHistory, isSelected } from './faults/replay.ts'
import { isOpeningOfSpareFile } from './faults/spare-files.ts'
import { verify } from './lib/verify.ts'

const TIMEOUT_MS = 5000
/** The disk stays full for this long. */
const FULL_MS = 60

interface Run {
  readonly faults: DiskFaults
  readonly broker: AnyBroker
  readonly ledger: Ledger
  readonly act: History['act']
  readonly acting: Promise<unknown>
}

/** Each function resolves to what is wrong with the broker's reaction, or null. */
const CASES = [
  { fault: { action: 'EIO' } as const, expect: expectFailure },
  { fault: FULL_DISK, expect: expectPatience },
]

await verify('fail-at', { ...FAULT_OPTIONS, error: { type: 'string' } }, async (flags, report) => {
  const faults = new DiskFaults(report.directory, join(report.directory, 'data'))
  const brokers = new EmbeddedBrokers(faults.environment)
  for (const { fault, expect } of CASES) {
    if (flags.error !== undefined && flags.error !== fault.action) continue
    report.say(fault.action)
    await forEachHistory(flags, report, faults, async (replay, hits) => {
      for (let nth = 1; ; nth++) {
        if (!isSelected(nth, flags)) continue
        const run = await replay.begin({ ...fault, nth }, (options) => brokers.launch(options))
        const wrong = await expect({ ...run, faults, act: replay.history.act })
        const { hit } = faults
        faults.disarm()
        await run.broker.kill()
        const damage = wrong ?? (await replay.findDamage(run.ledger, replay.data))
        if (hit === null) return damage
        hits.push(hit.call)
        if (damage !== null) return `${hit.call} ${nth}, of ${hit.path}: ${damage}`
      }
    })
  }
  brokers.close()
})

async function expectFailure({ faults, broker, act, acting }: Run): Promise<string | null> {
  await acting
  if (faults.hit === null) return null
  const exit = await orTimeout(broker.exited)
  if (faults.retriedSyncs > 0) return 'a failed fsync was retried'
  const hasGoneOn = exit === (act === 'stop' ? 0 : 'timeout')
  if (hasGoneOn && isHarmless(faults.hit)) return null
  if (exit !== 1) return `exit: ${exit}`
  return /: (EIO|ENOSPC)/.test(broker.log) ? null : `the log does not say why it exited:\n${broker.log}`
}

function isHarmless(hit: NonNullable<DiskFaults['hit']>): boolean {
  // The old file stays, and the failure is logged.
  const isOfTrustedTime = hit.path.includes('millrace-trusted-time')
  // The directory has its new name already, and the next start removes it or warns of it.
  const isOfDeletedPartition = hit.call === 'remove' && /-delete(\/|$)/.test(hit.path)
  return isOpeningOfSpareFile(hit) || isOfTrustedTime || isOfDeletedPartition
}

async function expectPatience(run: Run): Promise<string | null> {
  const { faults, broker, act, acting } = run
  let isOver = false
  acting.then(() => (isOver = true))
  while (!isOver && (typeof act === 'string' || faults.hit === null)) await sleep(2)
  if (faults.hit === null) return null
  if (act === 'stop') {
    const exit = await orTimeout(broker.exited)
    return exit === 0 ? null : `exit: ${exit}\n${broker.log}`
  }
  const reader = broker.isRunning ? await Client.connect(broker.port).catch(() => null) : null
  if (reader === null || !broker.isRunning) return expectFailure(run)
  return expectServing(run, reader).catch((error) => {
    // The files of a new journal are created while the broker already listens, so a start can fail late.
    if (act === 'start' && error instanceof ConnectionEnded) return expectFailure(run)
    throw error
  })
}

async function expectServing(run: Run, reader: Client): Promise<string | null> {
  const { faults, broker, ledger, act, acting } = run
  const unreadable = await ledger.findUnreadable(reader)
  await sleep(FULL_MS)
  faults.disarm()
  if ((await orTimeout(acting)) === 'timeout') return 'it does not continue when there is space'
  if (!broker.isRunning) return act === 'start' ? expectFailure(run) : `it has exited:\n${broker.log}`
  return unreadable ?? ledger.findDamage(reader)
}

function orTimeout<Result>(promise: Promise<Result>): Promise<Result | 'timeout'> {
  return Promise.race([promise, sleep(TIMEOUT_MS, 'timeout' as const)])
}
