// The entry file of a node's thread in a `Cluster`.

import { parentPort } from 'node:worker_threads'
import { loadSettings } from '../../base/config/settings.ts'
import { keepCompiledCode } from '../../base/lib/code-cache.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { nextTurn } from '../../base/lib/timers.ts'
import { createLog } from '../../base/observe/log.ts'
import { startBroker } from '../../server/broker/broker.ts'
import { formatNode } from '../../server/broker/directories/formatting.ts'
import type { RunningNode } from '../../server/broker/running-node.ts'
import { Faults } from './faults.ts'
import type { NodeApi, TestApi } from './node-thread.ts'

const faults = new Faults()
let running: RunningNode | undefined

const node: NodeApi = {
  async start({ overrides, formatting }) {
    await formatNode({ overrides }, { ...formatting, ignoreFormatted: true })
    const { settings } = loadSettings({ overrides })
    const log = createLog({ level: settings['millrace.log.level'], thread: `node-${settings['node.id']}` })
    running = await startBroker(settings, log, 'here', faults)
    running.failed.then(test.notify.onFailed)
  },
  stop: () => running!.shutDown(),
  addFault: (order) => faults.add(order),
  async pause(gate) {
    while (running?.isHandingOver) await nextTurn()
    // Every kill begins with a pause, and here the time for saving delays no election.
    keepCompiledCode('pause')
    test.notify.onPaused()
    Atomics.wait(gate, 0, 0)
  },
}

const test = new ThreadCalls<TestApi, NodeApi>(parentPort!, node, { rejecting: ['start', 'stop', 'addFault'] })
