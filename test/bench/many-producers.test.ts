import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/log/many-producers.mjs', async () => {
  expect(await runSmall('log/many-producers.mjs')).toMatch(/^take a snapshot +[\d.]+ with one batch each/m)
}, 300_000)
