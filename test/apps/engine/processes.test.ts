// Tests what survives when the engine's process is killed, and that a failed engine does not end its host.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from 'vitest'

type Package = typeof import('../../../src/index.ts')
const { Engine } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package

const script = (name: string) => fileURLToPath(new URL(`./${name}`, import.meta.url))
const settings = { 'millrace.journal.bytes': 12 << 20 }
const LIVES = 4
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'millrace-engine-'))
})

afterEach(() => rmSync(directory, { recursive: true }))

/** The lines of an appender that is killed when it has written so many. */
async function killedAfter(lineCount: number, mode: string): Promise<string[]> {
  const child = spawn(process.execPath, [script('appender.mjs'), directory, mode], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const lines: string[] = []
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line)
    if (lines.length === lineCount) child.kill('SIGKILL')
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  expect(child.signalCode).toBe('SIGKILL')
  return lines
}

async function readPartitions(): Promise<string[][]> {
  const engine = await Engine.open({ dir: directory, settings })
  try {
    const log = await engine.topic('events')
    const found: string[][] = []
    for (let partition = 0; partition < log.partitions; partition++) {
      const values: string[] = []
      for await (const batch of log.read(partition)) {
        for (const { offset, value } of batch) {
          if (offset !== values.length) expect.fail(`offset ${offset} follows ${values.length - 1}`)
          values.push(`${value}`)
        }
      }
      found.push(values)
    }
    return found
  } finally {
    await engine.close()
  }
}

test('os: kill -9 loses nothing that a flush has acknowledged', async () => {
  for (let run = 0; run < LIVES; run++) {
    const lines = await killedAfter(3 + run * 7, 'os')
    const found = await readPartitions()
    const flushed = lines.at(-1)!.split(' ').map(Number)
    for (const [partition, values] of found.entries()) {
      expect(values.length).toBeGreaterThanOrEqual(flushed[partition]!)
      values.forEach((value, offset) => {
        if (value !== `${offset}`) expect.fail(`life ${run}: ${value} at offset ${offset} of partition ${partition}`)
      })
    }
  }
})

test.each([
  ['one at a time by each of many', 'durable'],
  ['many at a time', 'together'],
])('durable: kill -9 loses nothing that appendDurable has acknowledged, %s', async (_, mode) => {
  const acknowledged: string[] = []
  for (let run = 0; run < LIVES; run++) {
    acknowledged.push(...(await killedAfter(50 + run * 211, mode)))
    const found = await readPartitions()
    for (const line of acknowledged) {
      const [partition, offset, value] = line.split(' ')
      expect(found[Number(partition)]![Number(offset)]).toBe(value)
    }
  }
})

test('a directory that fails is one error, every call rejects, and the host lives', async () => {
  // In blocks of 512 bytes: the journal's files fit, a segment does not.
  const limited = `ulimit -f 16384 && exec "${process.execPath}" "${script('failing.mjs')}" "${directory}"`
  const { stdout } = await promisify(execFile)('sh', ['-c', limited])
  const { errors, rejections } = JSON.parse(stdout)
  expect(errors).toBe(1)
  expect(rejections).toEqual(Array(rejections.length).fill('LogDirectoryError'))
  expect(rejections).toHaveLength(11)
  const [records] = await readPartitions()
  expect(records!.length).toBeGreaterThan(500)
})
