// Checks that a consumer gets every line of a topic once, byte for byte, in the order of its partition.

import type { ClientDriver, ConsumeParameters, Installation } from './client.ts'
import { Ledger } from './ledger.ts'
import { Member } from './member.ts'
import { Changes } from './until.ts'

const CONSUME_TIMEOUT_MS = 60_000
const LEAVE_TIMEOUT_MS = 30_000

/** Rejects with the first violation. `lines` have the format that `Ledger` requires. */
export async function readBack(
  client: ClientDriver,
  installation: Installation,
  parameters: ConsumeParameters,
  lines: readonly Buffer[],
): Promise<void> {
  const ledger = new Ledger(lines)
  const changes = new Changes()
  const member = new Member('consumer', client.consume(installation, parameters), ledger, changes.changed)
  try {
    const isDone = () => ledger.isWhole() || ledger.damage !== null || member.ended !== null
    const failure = () => `${ledger.missing()} of ${lines.length} lines not consumed`
    await changes.until(isDone, CONSUME_TIMEOUT_MS, failure, () => member.details)
    member.stop()
    await changes.until(
      () => member.ended !== null,
      LEAVE_TIMEOUT_MS,
      () => 'the consumer has not exited',
      () => member.details,
    )
  } finally {
    member.kill()
  }
  if (ledger.damage !== null) throw new Error(ledger.damage)
  if (!ledger.isWhole())
    throw new Error(`the consumer exited early: ${ledger.missing()} lines missing\n${member.details}`)
  if (ledger.duplicates > 0) throw new Error(`${ledger.duplicates} duplicates`)
}
