// A process that appends until it is killed: its values say where they belong, and its lines what was acknowledged.
//
//   node appender.mjs DIRECTORY os|durable|together
//
//   os        each partition's record at offset n is `n`; a line for each flush: how far each partition is flushed
//   durable   records with values of their own; a line for each acknowledgement: partition, offset, value
//   together  the same, but many are awaited at a time, between others that are not
import { writeSync } from 'node:fs'

const { Engine } = await import(new URL('../../../dist/esm/index.js', import.meta.url).href)
const [, , dir, mode] = process.argv
const PARTITIONS = 3
const AWAITERS = 16
const TOGETHER = 64

const engine = await Engine.open({ dir, settings: { 'millrace.journal.bytes': 12 << 20 } })
const log = await engine.topic('events', {
  partitions: PARTITIONS,
  durability: mode === 'os' ? 'os' : 'durable',
})
const next = []
for (let partition = 0; partition < PARTITIONS; partition++) next.push((await log.offsets(partition)).end)

if (mode === 'os') await appendAndFlush()
else if (mode === 'together') await appendTogether()
else await Promise.all(Array.from({ length: AWAITERS }, (_, id) => appendDurable(id)))

async function appendAndFlush() {
  for (let turn = 0; ; turn++) {
    for (let i = 0; i < 5000; i++) {
      const partition = (turn + i) % PARTITIONS
      while (!log.append(partition, { value: `${next[partition]}` })) await engine.ready()
      next[partition]++
    }
    const appended = next.join(' ')
    await log.flush()
    say(appended)
  }
}

async function appendDurable(id) {
  const partition = id % PARTITIONS
  for (let count = 0; ; count++) {
    const value = `${process.pid}-${id}-${count}`
    const offset = await log.appendDurable(partition, { value })
    say(`${partition} ${offset} ${value}`)
  }
}

async function appendTogether() {
  for (let turn = 0; ; turn++) {
    const values = Array.from({ length: TOGETHER }, (_, i) => `${process.pid}-${turn}-${i}`)
    const offsets = await Promise.all(
      values.map((value, i) => {
        log.append(i % PARTITIONS, { value: 'nobody awaits it' })
        return log.appendDurable(i % PARTITIONS, { value })
      }),
    )
    say(values.map((value, i) => `${i % PARTITIONS} ${offsets[i]} ${value}`).join('\n'))
  }
}

/** Before anything else happens; a reader that is slow is waited for. */
function say(line) {
  for (;;) {
    try {
      writeSync(1, `${line}\n`)
      return
    } catch (error) {
      if (error.code !== 'EAGAIN') throw error
    }
  }
}
