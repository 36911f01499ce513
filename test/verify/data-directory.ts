// Checks that a data directory moves between Apache Kafka and millrace, in both directions, after a clean shutdown. One
// broker writes topics of several kinds. The other must find every record, config and committed offset, and writes
// more. After each round kafka-dump-log and `millrace log check` validate the files.
//
//   npm run verify -- data-directory [--from kafka,millrace]     the broker that creates the directory; needs a JDK,
//     and Maven once

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { javaCommand } from '../../scripts/clients/lib/java.ts'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { startKafka } from '../kit/kafka-process.ts'
import { run, runToEnd } from '../kit/run.ts'
import { complaintIn, dumpLog } from './lib/dump-log.ts'
import { verify } from './lib/verify.ts'

const CONTENTS = new URL('./data-directory/Contents.java', import.meta.url)
const KAFKA = {
  'log.cleaner.backoff.ms': 500,
  // With this interval the directory gets metadata snapshots.
  'metadata.log.max.snapshot.interval.ms': 5000,
}

await verify('data-directory', { from: { type: 'string' } }, async ({ from, small }, { directory, check, say }) => {
  for (const first of (from ?? (small ? 'kafka' : 'kafka,millrace')).split(',')) {
    say(`${first} first`)
    const second = first === 'kafka' ? 'millrace' : 'kafka'
    const data = join(directory, first)
    let before: string[] | null = null
    for (const [index, name] of [first, second, first, second].slice(0, small ? 2 : 4).entries()) {
      const isKafka = name === 'kafka'
      const broker = await (isKafka
        ? startKafka({ directory: data, settings: KAFKA })
        : startBroker({ directory: data, shards: 2 }))
      const address = `127.0.0.1:${broker.port}`
      if (before !== null) compare(name, before, await contents('read', address))
      await contents('fill', address, `${index + 1}`, ...(isKafka && first === 'kafka' ? ['transactions'] : []))
      before = await contents('read', address)
      say(`${name}: ${before.length} lines describe the contents after round ${index + 1}`)
      await broker.stop()
      await checkFiles(name, data)
    }
  }

  function compare(name: string, before: string[], found: string[]) {
    const missing = before.filter((line) => !found.includes(line))
    const added = found.filter((line) => !before.includes(line))
    check(missing.length === 0 && added.length === 0, `${name} finds what the other left: ${before.length} lines`)
    for (const line of missing.slice(0, 10)) say(`  missing: ${line}`)
    for (const line of added.slice(0, 10)) say(`  unexpected: ${line}`)
  }

  async function checkFiles(name: string, data: string) {
    const kinds = /\d{20}\.(log|index|timeindex|txnindex|snapshot)$/
    // kafka-dump-log rejects the indexes of a log that is about to be deleted.
    const files = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter(
      (file) => kinds.test(file) && !/__cluster_metadata|-delete\//.test(file),
    )
    const complaint = complaintIn(await dumpLog(data, files))
    check(complaint === '', `kafka-dump-log reads ${files.length} files of ${name}${complaint}`)
    const { code, stdout, stderr } = await run(millraceCommand(['log', 'check', data]))
    check(
      code === 0,
      `millrace log check: ${stdout
        .trim()
        .split('\n')
        .slice(code === 0 ? -1 : -10)
        .join('\n')}${stderr}`,
    )
  }
})

async function contents(...parameters: string[]): Promise<string[]> {
  return (await runToEnd(javaCommand(CONTENTS, ...parameters), { timeoutSeconds: 180 })).trim().split('\n')
}
