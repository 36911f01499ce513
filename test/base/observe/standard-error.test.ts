// A log never waits for stderr, and says what it has dropped.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { openSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { WaitingLines } from '../../../src/base/observe/standard-error.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import { alterTopic, Client, createTopic } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { freePort } from '../../kit/ports.ts'
import { retry, until } from '../../kit/until.ts'

const lineOf = (number: number) => `${`${number}`.padEnd(1023)}\n`

/** The disk takes `roomBytes` more. */
function onDisk(abandoned = new Int32Array(1)) {
  const disk = { text: '', roomBytes: 0 }
  const lines: WaitingLines = new WaitingLines({
    abandoned,
    onDropped: (count) => lines.write(`dropped ${count}\n`),
    write(bytes) {
      if (disk.roomBytes === 0) throw new Error('ENOSPC')
      const taken = bytes.subarray(0, disk.roomBytes)
      disk.roomBytes -= taken.length
      disk.text += Buffer.from(taken)
      return taken.length
    },
  })
  return { disk, lines }
}

test('a full disk gets the waiting lines whole and the number of the others, without a further line', async () => {
  const { disk, lines } = onDisk()
  disk.roomBytes = 1500
  for (let number = 0; number < 2000; number++) lines.write(lineOf(number))
  disk.roomBytes = Number.POSITIVE_INFINITY
  await until(() => disk.text.includes('dropped'))
  lines.write('later\n')
  const kept = Array.from({ length: 1026 }, (_, number) => lineOf(number))
  expect(disk.text).toBe(`${kept.join('')}dropped 974\nlater\n`)
})

test('another thread counts the lines of one that has ended meanwhile', () => {
  const abandoned = new Int32Array(1)
  const ended = onDisk(abandoned)
  const other = onDisk(abandoned)
  for (let number = 0; number < 2000; number++) ended.lines.write(lineOf(number))
  ended.lines.finish()
  other.disk.roomBytes = Number.POSITIVE_INFINITY
  other.lines.write('later\n')
  expect(other.disk.text).toBe('later\ndropped 2000\n')
})

async function startWith(output: 'pipe' | number) {
  const directory = temporaryDirectory('standard-error')
  const port = await freePort()
  const settings = {
    'log.dirs': directory,
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'millrace.audit.log': 'changes',
  }
  const [program, ...words] = millraceCommand(['start'], { ...settings, 'millrace.shards': 1 })
  const broker = spawn(program!, words, { stdio: ['ignore', output, output] })
  onTestFinished(async () => {
    if (broker.kill('SIGKILL')) await once(broker, 'exit')
    await removeDirectory(directory)
  })
  const client = await retry(() => Client.connect(port))
  await createTopic(client, 'orders', 1)
  return { broker, client }
}

test('a broker serves on while nobody reads its stderr, and the reader then gets every line', async () => {
  const { broker, client } = await startWith('pipe')
  // A socket's buffers take about 300 such lines.
  for (let change = 0; change < 600; change++)
    expect(await alterTopic(client, 'orders', { 'retention.ms': `${86_400_000 + change}` })).toBe(0)
  broker.kill('SIGTERM')
  const lines = await Array.fromAsync(createInterface({ input: broker.stderr! }))
  expect(lines.filter((line) => JSON.parse(line) && line.includes('retention.ms'))).toHaveLength(600)
})

test('a broker starts and stops although all its output is on a full disk', async () => {
  const { broker } = await startWith(openSync('/dev/full', 'w'))
  broker.kill('SIGTERM')
  expect(await once(broker, 'exit')).toEqual([0, null])
})
