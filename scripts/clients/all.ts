// Runs the common clients against a broker. Each produces and consumes a corpus with every codec that it supports, and
// three of its consumers share a topic while they join, leave and are killed.
//
//   npm run clients -- [--broker=millrace|kafka|127.0.0.1:PORT] [--only=kcat,aiokafka,…] [--small]
//     [--checks=corpus,group]
//                      [--strategy=consumer] [--json=FILE] [--markdown=docs/clients.md]
//
// The clients are installed in a cache outside git, in exact versions. That needs kcat, a JDK and Maven, Python, Go, a
// C++ compiler with the headers of OpenSSL, zlib and zstd, and apt's package lists for the corpus. `--markdown`
// replaces the table of that page.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { forEachLine, numberLines, readCorpus } from '../../test/verify/lib/corpus.ts'
import { verify } from '../../test/verify/lib/verify.ts'
import { openBroker } from './lib/brokers.ts'
import { CLIENT_KEYS, installClient } from './lib/client.ts'
import { checkGroup, SHORT_SESSIONS } from './lib/group-check.ts'
import { roundTrip } from './lib/round-trip.ts'

const GROUP_LINES = 20_000
const TABLE = /^\| Client .*\n(?:\|.*\n)+/m

interface Result {
  client: string
  version: string
  runtime: string
  /** The value is `ok` or the failure. */
  codecs: Record<string, string>
  groups: Record<string, { ok: boolean }>
  error?: string
}

const options = {
  broker: { type: 'string', default: 'millrace' },
  only: { type: 'string', default: CLIENT_KEYS.join() },
  checks: { type: 'string', default: 'corpus,group' },
  strategy: { type: 'string' },
  json: { type: 'string' },
  markdown: { type: 'string' },
} as const

await verify('clients', options, async (flags, { directory, check, say }) => {
  const corpus = numberLines(readCorpus(flags.small ? 400_000 : 4_000_000))
  const file = join(directory, 'corpus')
  writeFileSync(file, corpus)
  const lines: Buffer[] = []
  forEachLine(corpus, (line) => lines.push(line.subarray(0, -1)))
  const broker = await openBroker(flags.broker, directory, { 'num.partitions': 6, ...SHORT_SESSIONS })
  /** Topics and groups are unique to this run, since the broker may have served another. */
  const runId = Date.now().toString(36)
  const results: Result[] = []
  for (const key of flags.only.split(',')) {
    const result: Result = { client: key, version: '', runtime: '', codecs: {}, groups: {} }
    results.push(result)
    await runClient(key, result).catch((error: Error) => {
      result.error = error.message
      check(false, `${key}: ${error.stack}`)
    })
  }
  console.log(`\n${table(results)}`)
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(results, null, 2)}\n`)
  if (flags.markdown !== undefined) {
    const page = readFileSync(flags.markdown, 'utf8')
    if (!TABLE.test(page)) throw new Error('the page has no table of clients')
    writeFileSync(
      flags.markdown,
      page.replace(TABLE, () => table(results)),
    )
  }

  async function runClient(key: string, result: Result): Promise<void> {
    const client = await installClient(key)
    const { name, installation, strategies, commits } = client
    Object.assign(result, { client: name, version: installation.version, runtime: installation.runtime })
    say(name)
    for (const codec of flags.checks.includes('corpus') ? client.codecs : []) {
      const topic = `corpus-${runId}-${key}-${codec}`
      const found = await roundTrip(client, broker, { topic, file, codec }, lines).then(
        () => 'ok',
        (error: Error) => error.message,
      )
      result.codecs[codec] = found
      check(found === 'ok', `corpus, ${codec}: ${found}`)
    }
    if (!flags.checks.includes('group')) return
    // Each assignment strategy and each way to commit is used at least once.
    for (let i = 0; i < Math.max(strategies.length, commits.length); i++) {
      if (flags.strategy !== undefined && strategies[i] !== flags.strategy) continue
      const strategy = strategies[i % strategies.length]!
      const commit = commits[i % commits.length]!
      const topic = `group-${runId}-${key}-${strategy}-${commit}`
      const found = await checkGroup(client, installation, {
        broker,
        topic,
        lines: lines.slice(0, GROUP_LINES),
        strategy,
        commit,
      })
      result.groups[`${strategy} (${commit})`] = found
      const figures = `${found.seconds} s, ${found.duplicates} consumed twice`
      check(found.ok, `group, ${strategy}, ${commit} commits: ${found.error ?? figures}`)
    }
  }
})

function table(results: readonly Result[]): string {
  const rows = results.map(({ client, version, runtime, codecs, groups, error }) => [
    ...[client, version, runtime],
    error !== undefined ? 'failed' : listed(codecs, (found) => found === 'ok'),
    error !== undefined ? 'failed' : listed(groups, ({ ok }) => ok),
  ])
  const head = ['Client', 'Version', 'Runtime', 'Round trip', 'Consumer group (commits)']
  return `${[head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n')}\n`
}

/** Lists the cases that have passed, and then those that have failed. */
function listed<Found>(cases: Record<string, Found>, hasPassed: (found: Found) => boolean): string {
  const passed = Object.keys(cases).filter((name) => hasPassed(cases[name]!))
  const failed = Object.keys(cases).filter((name) => !passed.includes(name))
  return [passed.join(', '), failed.length === 0 ? '' : `**not** ${failed.join(', ')}`].filter(Boolean).join('; ')
}
