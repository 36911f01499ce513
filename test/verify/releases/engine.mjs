// A program that embeds the engine, for engine.ts. It prints a line for each partition.
//
//   node engine.mjs PACKAGE DIRECTORY write stop|kill     appends, and then ends in that way
//   node engine.mjs PACKAGE DIRECTORY read
import { createHash } from 'node:crypto'
import { writeSync } from 'node:fs'
import { pathToFileURL } from 'node:url'

const [, , entry, dir, task, end] = process.argv
const { Engine } = await import(pathToFileURL(entry).href)
const PARTITIONS = 3
const RECORDS = 20_000
const startedAtMs = Date.now()

// A fixture is read years after it was written.
const engine = await Engine.open({ dir, ...(task === 'read' && { settings: { 'log.retention.ms': -1 } }) })
for (const durability of ['os', 'durable']) {
  const log = await engine.topic(`events-${durability}`, { partitions: PARTITIONS, durability })
  if (task === 'write') {
    for (let i = 0; i < RECORDS; i++) {
      const headers = [{ key: 'turn', value: `${i}` }]
      const record = { key: `k${i % 100}`, value: `${i} `.repeat(i % 50), headers, timestamp: startedAtMs + i }
      while (!log.append(i % PARTITIONS, record)) await engine.ready()
    }
    await log.flush()
  }
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const digest = createHash('sha1')
    let count = 0
    for await (const batch of log.read(partition)) {
      for (const { offset, timestamp, key, value, headers } of batch) {
        digest.update(`${offset} ${timestamp} ${key} ${value} ${JSON.stringify(headers)}\n`)
        count++
      }
    }
    writeSync(1, `events-${durability}-${partition}: ${count} records ${digest.digest('hex')}\n`)
  }
}
if (end === 'kill') process.kill(process.pid, 'SIGKILL')
await engine.close()
