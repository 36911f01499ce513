// Runs a broker whose shards begin, trade partitions and end all the time, whatever the load is. The arguments are its
// directory and settings.

import { loadSettings } from '../../dist/base/config/settings.js'
import { createLog } from '../../dist/base/observe/log.js'
import { startBroker } from '../../dist/server/broker/broker.js'
import { ShardBalance } from '../../dist/server/broker/scaling/shard-balance.js'

/** After this many measurements the shards spread again, even if some could not end. */
const GATHERS_MAX = 200

let gathers = 0
ShardBalance.prototype.measured = (_nowMs, loads, countMax) => {
  if (loads.length > 1 && ++gathers % GATHERS_MAX > 0) return { count: 1, spreads: [] }
  // A spread by the fill moves partitions of every kind, whether or not they get records.
  loads[0].fill = 1
  return { count: countMax, spreads: [{ from: 0, to: 1 + Math.floor(Math.random() * (countMax - 1)), by: 'fill' }] }
}

const [directory, ...overrides] = process.argv.slice(2)
const { settings } = loadSettings({
  overrides: [`log.dir=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0', 'millrace.shards.gather.ms=1', ...overrides],
})
const broker = await startBroker(settings, createLog({ level: 'info', thread: 'main' }))
process.stdout.write(`port ${broker.listeners[0].port}\n`)
