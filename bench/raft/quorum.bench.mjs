// Measures a step of the quorum machine, which takes one for each fsynced batch of metadata records.
//
//   npm run build:ts && node bench/raft/quorum.bench.mjs [--small]

import { ZERO_UUID } from '../../dist/base/model/uuid.js'
import { LogOutline } from '../../dist/cluster/raft/machine/log-outline.js'
import { QuorumMachine } from '../../dist/cluster/raft/machine/quorum-machine.js'
import { heading, row } from '../micro.mjs'

heading('The quorum machine, one voter')
const self = { id: 1, directoryId: ZERO_UUID, endpoints: [] }
const empty = { startOffset: 0, endOffset: 0, epochs: [], snapshot: null, voterSets: [], hasDynamicVoters: false }
const times = { electionTimeoutMs: 1000, fetchTimeoutMs: 2000, requestTimeoutMs: 2000, retryMs: 20 }
const effects = []

function leader() {
  const log = new LogOutline([self], empty)
  const machine = new QuorumMachine({
    self,
    endpoints: [],
    log,
    persisted: null,
    bootstrap: [],
    times,
    chance: () => 0.5,
  })
  effects.length = 0
  machine.start(0, effects)
  return machine
}

const machine = leader()
const proposed = { type: 'propose', epoch: machine.epoch, recordCount: 1, content: null }
const synced = { type: 'synced', endOffset: 1 }
await row('a record is proposed, fsynced, and committed', () => {
  effects.length = 0
  machine.step(proposed, 0, effects)
  synced.endOffset++
  machine.step(synced, 0, effects)
})
await row('from the start to leading', leader)
