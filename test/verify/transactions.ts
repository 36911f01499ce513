// Checks that millrace serves the transactions in Apache Kafka's files as Kafka does. 50 producers write to Kafka,
// which is then stopped. Java, franz-go and kcat read from thousands of offsets: from Kafka, from millrace after the
// takeover, after a kill, without transaction indexes and producer snapshots, and from Kafka again. On both,
// `kafka-transactions` aborts the open transactions, and the markers are compared. A compacted topic goes through
// millrace's cleaner on the way.
//
//   npm run verify -- transactions [--seed N]     needs a JDK, kcat, Go, and Maven once

import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { installClient } from '../../scripts/clients/lib/client.ts'
import { javaCommand } from '../../scripts/clients/lib/java.ts'
import { startBroker } from '../kit/broker-process.ts'
import { runKafka } from '../kit/kafka.ts'
import { startKafka } from '../kit/kafka-process.ts'
import type { NodeProcess } from '../kit/node-process.ts'
import { runToEnd } from '../kit/run.ts'
import { filesOf } from './lib/dump-log.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { abortedOverSegments, compareDumps, lastMarkerOf } from './transactions/files.ts'
import { expectedResults, listAtBothLevels, offsetOf, readsFor, readWithKcat } from './transactions/reads.ts'

const LEDGER = 'ledger'
const COMPACTED = 'accounts'
const PARTITIONS = 6
const TIMEOUT_SECONDS = 400
const CLEANER_TIMEOUT_MS = 60_000
const KAFKA = {
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
  'transaction.max.timeout.ms': 3_600_000,
  'log.cleaner.enable': false,
}

type Server = { readonly port: number }
type Results = Map<string, string>

await verify('transactions', { seed: SEED_OPTION }, async (options, { directory, check, say }) => {
  const seed = Number(options.seed)
  const transactions = options.small ? 200 : 2000
  const { command: goCommand } = (await installClient('franz-go')).installation
  const data = join(directory, 'data')
  const original = join(directory, 'original')
  const startMillrace = (from = data) =>
    startBroker({ directory: from, shards: 2, settings: { 'log.cleaner.backoff.ms': 200 } })

  let kafka = await startKafka({ directory: data, settings: KAFKA })
  // The same producers continue with transaction version 2.
  for (const version of [1, 2])
    await java('Write', [addressOf(kafka), LEDGER, transactions / 2, seed + version, version])
  await java('Write', [
    addressOf(kafka),
    COMPACTED,
    transactions / 2,
    seed,
    2,
    'cleanup.policy=compact',
    'segment.index.bytes=100',
  ])
  const ledger = await listAtBothLevels(addressOf(kafka), LEDGER)
  const accounts = await listAtBothLevels(addressOf(kafka), COMPACTED)
  const reads = readsFor(ledger.read_uncommitted, seed, options.small ? 20 : 200)
  const expected = expectedResults(ledger, reads)
  const some = (remainder: number) => reads.filter((_, i) => i % 10 === remainder)
  const byJava = await readWithJava(kafka, LEDGER, reads)
  const extras = adoptExtras(byJava, expected)
  say(`${ledger.read_uncommitted.flat().length} records, ${reads.length} reads, seed ${seed}`)
  await compareAll('Apache Kafka', kafka, byJava)
  await kafka.stop()
  cpSync(data, original, { recursive: true })

  let broker = await startMillrace()
  await compareAll('taken over', broker, await readWithJava(broker, LEDGER, reads))
  const compacted = await compareCompacted(broker)
  await broker.kill()
  broker = await startMillrace()
  compare('after a kill, Java', await readWithJava(broker, LEDGER, some(1)), [...some(1), ...extras])
  compare(
    'after a kill, compacted, Java',
    await readWithJava(broker, COMPACTED, compacted.requested),
    ...compacted.right,
  )
  await broker.stop()

  const removed = filesOf(data, LEDGER, /\.(txnindex|snapshot)$/)
  for (const name of removed) rmSync(join(data, name))
  broker = await startMillrace()
  compare(`without ${removed.length} files, Java`, await readWithJava(broker, LEDGER, some(2)), [...some(2), ...extras])
  await broker.stop()
  const { wrong, lines, files } = await compareDumps(data, original, LEDGER)
  check(wrong.length === 0, `kafka-dump-log prints the same ${lines} lines of ${files} rebuilt files`)
  for (const line of wrong.slice(0, 10)) say(`  ${line}`)
  const wide = await abortedOverSegments(original, LEDGER, 3)
  // A small log has fewer than three segments.
  if (!options.small) check(wide > 0, `${wide} aborted transactions span three segments or more`)

  const copy = join(directory, 'copy')
  cpSync(data, copy, { recursive: true })
  kafka = await startKafka({ directory: data, settings: KAFKA })
  compare('Apache Kafka has it back, Java', await readWithJava(kafka, LEDGER, some(3)), [...some(3), ...extras])
  compare(
    'and the compacted topic, Java',
    await readWithJava(kafka, COMPACTED, compacted.requested),
    ...compacted.right,
  )
  const kafkaMarkers = await abortOpen(kafka, data)
  broker = await startMillrace(copy)
  const markers = await abortOpen(broker, copy)
  const isSame = markers.length === PARTITIONS / 2 && markers.join() === kafkaMarkers.join()
  check(isSame, `kafka-transactions aborts ${markers.length} open transactions with the same markers`)
  if (!isSame) say(`  ${markers.join('\n')}\n  Apache Kafka's: ${kafkaMarkers.join('\n')}`)

  /** Every read must have its expected result, and there must be no other results. */
  function compare(moment: string, found: Results, requested: readonly string[], right = expected) {
    const wrong = requested.filter((read) => found.get(read) !== right.get(read))
    const added = [...found.keys()].filter((read) => !right.has(read))
    check(
      wrong.length + added.length === 0,
      `${moment}: ${requested.length - wrong.length} of ${requested.length} results are right`,
    )
    for (const each of wrong.slice(0, 5)) say(`  ${each}: ${found.get(each)}, and not ${right.get(each)}`)
    for (const each of added.slice(0, 5)) say(`  unexpected ${each}: ${found.get(each)}`)
  }

  /** franz-go does not report its position, so it only gets the reads that end before the log does. */
  async function compareAll(moment: string, at: Server, fromJava: Results) {
    compare(`${moment}, Java`, fromJava, [...reads, ...extras])
    const full = reads.filter((each) => expected.get(each)!.startsWith(`${each.split(' ').at(-1)} `))
    const parameters = JSON.stringify({ bootstrap: addressOf(at), topic: LEDGER })
    const input = full.join('\n')
    const byGo = await runToEnd([...goCommand, 'read', parameters], { input, timeoutSeconds: TIMEOUT_SECONDS })
    compare(`${moment}, franz-go`, resultsIn(byGo), full)
    const few = full.filter((_, i) => i % Math.floor(full.length / 12) === 5)
    compare(`${moment}, kcat`, await readWithKcat(addressOf(at), LEDGER, few), few)
  }

  /** Compaction must retain the right records. From then on every consumer must get exactly those, from any offset. */
  async function compareCompacted(at: Server) {
    const cleanOffsets = await cleaned()
    const left = await listAtBothLevels(addressOf(at), COMPACTED)
    for (const [partition, cleanOffset] of cleanOffsets.entries()) {
      const committed = accounts.read_committed[partition]!
      const known = new Set(committed)
      const found = left.read_committed[partition]!
      const all = left.read_uncommitted[partition]!
      const isNewest = JSON.stringify(newestOf(found)) === JSON.stringify(newestOf(committed))
      const aborted = all.filter((text) => offsetOf(text) < cleanOffset && !known.has(text))
      const isRight = isNewest && aborted.length === 0 && found.every((text) => known.has(text))
      const what = `${found.length} of ${committed.length} records are left, clean up to ${cleanOffset}`
      check(isRight && cleanOffset > 0 && found.length < committed.length, `compacted partition ${partition}: ${what}`)
    }
    const requested = readsFor(accounts.read_uncommitted, seed, options.small ? 10 : 50).filter((_, i) => i % 2 === 0)
    const right = expectedResults(left, requested)
    const results = await readWithJava(at, COMPACTED, requested)
    const all = [...requested, ...adoptExtras(results, right)]
    compare('compacted, Java', results, all, right)
    return { requested, right: [all, right] as const }
  }

  /** Resolves to the cleaner's checkpoint of each partition, once it has cleaned them all. */
  async function cleaned() {
    const file = join(data, 'cleaner-offset-checkpoint')
    for (const since = performance.now(); performance.now() - since < CLEANER_TIMEOUT_MS; await sleep(100)) {
      const rows = existsSync(file)
        ? readFileSync(file, 'utf8').matchAll(new RegExp(`^${COMPACTED} (\\d+) (\\d+)$`, 'gm'))
        : []
      const offsets: number[] = []
      for (const [, partition, offset] of rows) offsets[Number(partition)] = Number(offset)
      if (Object.keys(offsets).length === PARTITIONS) return offsets
    }
    throw new Error('the cleaner has not cleaned every partition')
  }

  /** Aborts the open transactions, stops the broker, and resolves to the dumps of the markers. */
  async function abortOpen(at: Server & NodeProcess, from: string) {
    const open = extras.filter((each) => / open from \d/.test(expected.get(each)!))
    for (const each of open) {
      const [, partition = ''] = each.split(' ')
      const start = expected.get(each)!.split(' ').at(-1)!
      const where = ['--topic', LEDGER, '--partition', partition, '--start-offset', start]
      await runKafka(
        'org.apache.kafka.tools.TransactionsCommand',
        '--bootstrap-server',
        addressOf(at),
        'abort',
        ...where,
      )
    }
    const found = await readWithJava(at, LEDGER, some(4))
    const isStable = (_: unknown, partition: number) =>
      found.get(`read_committed ${partition} ends`) === found.get(`read_uncommitted ${partition} ends`)
    check(
      Array.from({ length: PARTITIONS }).every(isStable),
      'once they are aborted, the last stable offset is the high watermark',
    )
    await at.stop()
    return Promise.all(open.map((each) => lastMarkerOf(from, `${LEDGER}-${each.split(' ')[1]}`, each.split(' ')[2]!)))
  }
})

/** Returns the newest record of each key. */
function newestOf(texts: string[]) {
  return [...new Map(texts.map((text) => [text.split(' ')[1], text])).values()].sort()
}

/**
 * Read.java also prints producer states and end offsets. This adds those lines to the expected results, and returns
 * their keys.
 */
function adoptExtras(byJava: Results, right: Results) {
  const extras = [...byJava.keys()].filter((read) => !right.has(read))
  for (const read of extras) right.set(read, byJava.get(read)!)
  return extras
}

async function readWithJava(at: Server, topic: string, reads: readonly string[]) {
  return resultsIn(await java('Read', [addressOf(at), topic], reads.join('\n')))
}

function resultsIn(text: string): Results {
  return new Map(text.split('\n').flatMap((line) => (line === '' ? [] : [line.split(': ', 2) as [string, string]])))
}

function java(program: string, parameters: (string | number)[], input = ''): Promise<string> {
  const command = javaCommand(new URL(`./transactions/${program}.java`, import.meta.url), ...parameters)
  return runToEnd(command, { input, timeoutSeconds: TIMEOUT_SECONDS })
}

function addressOf({ port }: Server): string {
  return `127.0.0.1:${port}`
}
