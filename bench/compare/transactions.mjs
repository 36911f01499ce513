// Apache Kafka's own producers, with transactions, as a load; and what consumers then see of it.
import { fileURLToPath } from 'node:url'
import { runJava } from './java.mjs'

const program = fileURLToPath(new URL('./Transactions.java', import.meta.url))
const NS_A_MS = 1e6

/** Resolves to { seconds, commits, aborts, latencyMs, seen }; `seen` is for `readTransactions`. */
export async function runTransactions(server, load) {
  const { topic, partitions, producers, records, recordBytes, warmUpSeconds, seconds } = load
  const numbers = [partitions, producers, records, recordBytes, warmUpSeconds, seconds]
  const result = await runJava(program, warmUpSeconds + seconds, ['write', server.servers[0], topic, ...numbers])
  return {
    seconds: result.seconds,
    commits: result.commits,
    aborts: result.aborts,
    latencyMs: { p50: result.p50Ns / NS_A_MS, p99: result.p99Ns / NS_A_MS },
    seen: { records: result.records, sum: result.sum },
  }
}

/** Fails unless a consumer sees every record that was committed, and no other. */
export async function readTransactions(server, { topic, partitions }, expected) {
  const seen = await runJava(program, 0, ['read', server.servers[0], topic, partitions])
  if (seen.records === expected.records && seen.sum === expected.sum) return
  throw new Error(`committed: ${JSON.stringify(expected)}, read: ${JSON.stringify(seen)}`)
}
