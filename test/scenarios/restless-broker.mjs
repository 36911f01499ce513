// Runs a broker whose partitions move between shards all the time, whatever the load is. The arguments are its
// directory and settings.

import { loadSettings } from '../../dist/base/config/settings.js'
import { createLog } from '../../dist/base/observe/log.js'
import { startBroker } from '../../dist/server/broker/broker.js'
import { ShardBalance } from '../../dist/server/broker/threads/shard-balance.js'

let rounds = 0
ShardBalance.prototype.measured = (_nowMs, busy) => {
  const from = rounds++ % busy.length
  const to = (from + 1) % busy.length
  return [{ kind: 'gather', from, to, needed: [to] }]
}
ShardBalance.prototype.stayed = () => undefined

const [directory, ...overrides] = process.argv.slice(2)
const { settings } = loadSettings({
  overrides: [`log.dir=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0', 'millrace.shards.gather.ms=1', ...overrides],
})
const broker = await startBroker(settings, createLog({ level: 'info', thread: 'main' }))
process.stdout.write(`port ${broker.listeners[0].port}\n`)
