import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { CPU_MEASURES, figuresOf, OPEN_LOOP_MEASURES, type Three, type Turn } from '../../bench/before/figures.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { runSmall } from './run-small.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

test('bench/before.ts compares this checkout with itself, and leaves nothing behind', async () => {
  const directory = temporaryDirectory('before')
  onTestFinished(() => removeDirectory(directory))
  const output = await runSmall('before.ts', ROOT, '--directory', directory)

  const figures = / \| CPU, µs a record( +\| +[\d.,]+){4} \|$/
  const loads = output.split('\n').filter((line) => figures.test(line))
  expect(loads.map((line) => line.split(/[| ]+/, 3).join(' ').trim())).toEqual([
    '1 java',
    '1 java-idempotent',
    '1 large',
    '1 single',
    '1 light',
    '1 steady',
    '1 compaction',
    '1 compaction-lz4',
    '3 java',
    '3 light',
  ])
  expect(output).toMatch(/^\| 1 \| steady +\| p99 \/ median( +\| +[\d.,]+){4} \|$/m)
  expect(output).not.toMatch(/NaN|Infinity/)
  expect(readdirSync(directory)).toEqual([])
}, 300_000)

test('a ratio of CPU is the median over the rounds, and the one with the kernel keeps a lump', () => {
  const turn = (brokerSeconds: number, kernelSeconds = 0) => ({ brokerSeconds, kernelSeconds, records: 1e6 })
  const rounds: Three<Turn>[] = [
    [turn(2), turn(1), turn(2)],
    [turn(4), turn(2, 14), turn(5)],
    [turn(4), turn(3), turn(6)],
  ]
  expect(figuresOf(CPU_MEASURES[0]!, rounds)).toEqual({ before: 4, now: 2, ratio: 0.5, noise: 1.25 })
  expect(figuresOf(CPU_MEASURES[1]!, rounds).ratio).toBeCloseTo(2)
})

test('a percentile is that of all requests of all turns', () => {
  const round = (latencies: [number, number][]): Three<Turn> => {
    const turn = { brokerSeconds: 1, kernelSeconds: 0, records: 1, latencies }
    return [turn, turn, turn]
  }
  const rounds = [round([[9e6, 2]]), round([[1e6, 49]]), round([[2e6, 49]])]
  const latencies = OPEN_LOOP_MEASURES.slice(-3).map((measure) => [measure.title, figuresOf(measure, rounds).now])
  expect(Object.fromEntries(latencies)).toEqual({ 'median, ms': 2, 'p99, ms': 9, 'p99 / median': 4.5 })
})
