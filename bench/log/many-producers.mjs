// Measures how long a partition with 100,000 producers stalls its shard. Each step runs once in a new process, because
// it is rare, and so runs in cold code.
//
//   npm run build:ts && node bench/log/many-producers.mjs [--small]

import { execFileSync } from 'node:child_process'
import { encodeRow, rowBytes } from '../../dist/storage/journal/checkpoint-part.js'
import { ProducerState } from '../../dist/storage/log/producers/producer-state.js'
import { storeProducers } from '../../dist/storage/log/producers/stored-producers.js'
import { Transactions } from '../../dist/storage/log/producers/transactions.js'
import { snapshotOf } from '../../dist/storage/log/segment/producer-snapshot.js'

const IS_SMALL = process.argv.includes('--small')
const PRODUCERS = IS_SMALL ? 1000 : 100_000
const RUNS = IS_SMALL ? 1 : 3
const FIRST_ID = 1e12
const NOW_MS = 1.8e12
const OWNER = 7

const STEPS = {
  'copy, clone twice and construct': (state) => new ProducerState(structuredClone(structuredClone(state.copy()))),
  'build and encode the row': (state) => {
    const producers = storeProducers(state, Number.POSITIVE_INFINITY)
    const row = { topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, leaderEpochs: [], producers }
    encodeRow(new DataView(new ArrayBuffer(rowBytes(row))), 0, row)
  },
  'take a snapshot': (state) => snapshotOf(state, null),
  'expire none': (state) => state.expire(NOW_MS),
  'expire a hundredth': (state) => state.expire(NOW_MS + PRODUCERS / 100),
  'forget an eighth': (state) => state.forget(new Map([[OWNER, (PRODUCERS * 7) / 8]]), null),
  'copy, clone and load the transactions': (_, transactions) =>
    Transactions.of(structuredClone(transactions.asOf(0)), 0),
}

function measure(step, batchCount) {
  const state = new ProducerState()
  const transactions = new Transactions()
  for (let i = 0; i < PRODUCERS; i++) {
    for (let sequence = 0; sequence < batchCount; sequence++) {
      state.record(FIRST_ID + i, 0, sequence, 1, i * batchCount + sequence, NOW_MS, NOW_MS + i, 0, OWNER)
    }
    transactions.ended.set(FIRST_ID + i, 0, 0, NOW_MS)
  }
  const before = process.threadCpuUsage()
  STEPS[step](state, transactions)
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1000
}

function medianMs(step, batchCount) {
  const args = [import.meta.filename, ...process.argv.slice(2), '--step', step, `${batchCount}`]
  const times = Array.from({ length: RUNS }, () => Number(execFileSync(process.execPath, args)))
  return times.sort((a, b) => a - b)[RUNS >> 1].toFixed(1)
}

const at = process.argv.indexOf('--step')
if (at >= 0) console.log(`${measure(process.argv[at + 1], Number(process.argv[at + 2]))}`)
else {
  console.log(`${PRODUCERS} producers, in ms of the thread's CPU time`)
  for (const step of Object.keys(STEPS)) {
    console.log(`${step.padEnd(40)} ${medianMs(step, 1)} with one batch each, ${medianMs(step, 6)} with six`)
  }
}
