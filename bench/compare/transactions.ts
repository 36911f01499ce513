// A load of Apache Kafka's transactional Java producers, and the check of what consumers then read.
import { fileURLToPath } from 'node:url'
import { runJava } from './java.ts'

const program = fileURLToPath(new URL('./Transactions.java', import.meta.url))

/** The count and the checksum of committed records. */
type Committed = Record<'records' | 'sum', number>
type Target = { topic: string; partitions: number }
type Load = Target & Record<'producers' | 'records' | 'recordBytes' | 'warmUpSeconds' | 'seconds', number>
type Report = Committed & Record<'seconds' | 'commits' | 'aborts' | 'p50Ns' | 'p99Ns', number>

export function runTransactions(bootstrap: string, load: Load): Promise<Report> {
  const { topic, partitions, producers, records, recordBytes, warmUpSeconds, seconds } = load
  const numbers = [partitions, producers, records, recordBytes, warmUpSeconds, seconds]
  return runJava(program, warmUpSeconds + seconds, ['write', bootstrap, topic, ...numbers])
}

/** Rejects unless a consumer reads every committed record, and no other. */
export async function readTransactions(bootstrap: string, { topic, partitions }: Target, { records, sum }: Committed) {
  const read = await runJava<Committed>(program, 0, ['read', bootstrap, topic, partitions])
  if (read.records === records && read.sum === sum) return
  throw new Error(`committed: ${JSON.stringify({ records, sum })}, read: ${JSON.stringify(read)}`)
}
