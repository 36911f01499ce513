// Checks exactly-once source connectors (KIP-618). Two distributed workers of Kafka Connect run its file source while
// lines are appended, and the worker with the task is killed repeatedly. In the end a read_committed consumer gets
// exactly the file.
//
//   npm run verify -- connect [--lines 200000] [--kills 6] [--nodes 1] [--maker kafka]
//
// Needs Java, kcat, and Maven once.

import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { jarsOf } from '../../scripts/clients/lib/java.ts'
import { kafkaCommand, PREVIOUS_KAFKA_VERSION, QUICK_JVM } from '../kit/kafka.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { propertiesOf } from '../kit/settings.ts'
import { bootstrapOf, CLUSTER_OPTIONS, createFilled, startTransactionalCluster } from './exactly-once/cluster.ts'
import { waitFor } from './lib/cluster-admin.ts'
import { verify } from './lib/verify.ts'
import { listRecords } from './transactions/reads.ts'

const TOPIC = 'lines'
const CONNECTOR = 'file'
const WORKERS = 2
const POLL_MS = 500
const LOG_AT_INFO = '-Dorg.apache.logging.log4j.level=INFO'
const STALL_TIMEOUT_MS = 120_000

const options = { ...CLUSTER_OPTIONS, lines: { type: 'string' }, kills: { type: 'string' } } as const

await verify('connect', options, async (flags, { directory, check }) => {
  const count = Number(flags.lines ?? (flags.small ? 20_000 : 200_000))
  const kills = Number(flags.kills ?? (flags.small ? 1 : 6))
  const cluster = await startTransactionalCluster(directory, flags)
  const address = bootstrapOf(cluster)
  await createFilled(cluster, TOPIC, 1)
  // The file connector of 4.4.0 was not to be had from Maven. The workers' own classes come first on the class path.
  const jars = jarsOf([`org.apache.kafka:connect-file:${PREVIOUS_KAFKA_VERSION}`])
  const ports = await freePorts(WORKERS)
  const file = join(directory, 'lines.txt')
  writeFileSync(file, '')

  let starts = 0
  const workers = await Promise.all(ports.map(startWorker))
  await waitFor('the connector is configured', isConfigured)
  let written = 0
  for (let kill = 0; kill < kills; kill++) {
    const before = written
    write(Math.ceil(count / (kills + 1)))
    await untilCommitted(before + 1)
    const index = await workerOfTask()
    await workers[index]!.kill()
    workers[index] = await startWorker(ports[index]!)
  }
  write(Math.max(0, count - written))
  await untilCommitted(count)
  const found = await committedLines()
  const misplaced = found.findIndex((line, i) => line !== `line ${i}`)
  const what = misplaced < 0 ? '' : `; ${found[misplaced]} is where line ${misplaced} should be`
  check(
    found.length >= count && misplaced < 0,
    `${found.length} of ${written} lines are there, once and in order${what}`,
  )
  await Promise.all(workers.map((worker) => worker.stop()))

  function write(lines: number) {
    appendFileSync(file, Array.from({ length: lines }, () => `line ${written++}\n`).join(''))
  }

  /** Resolves when the worker has started. */
  async function startWorker(port: number) {
    const settings: Record<string, string | number> = {
      'bootstrap.servers': address,
      'group.id': 'connect',
      'exactly.once.source.support': 'enabled',
      // A scan of the class path for plugins takes a minute.
      'plugin.discovery': 'service_load',
      listeners: `http://127.0.0.1:${port}`,
      'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'session.timeout.ms': 6000,
      'heartbeat.interval.ms': 500,
      'scheduled.rebalance.max.delay.ms': 0,
    }
    for (const kind of ['config', 'offset', 'status']) {
      settings[`${kind}.storage.topic`] = `connect-${kind}`
      settings[`${kind}.storage.replication.factor`] = flags.nodes
    }
    const path = join(directory, `worker-${port}.properties`)
    writeFileSync(path, propertiesOf(settings).join('\n'))
    const command = kafkaCommand('org.apache.kafka.connect.cli.ConnectDistributed', [path], {
      classes: jars,
      jvm: [LOG_AT_INFO, ...QUICK_JVM],
    })
    const worker = new NodeProcess(command, {
      stderrPath: join(directory, `worker-${port}-${starts++}.stderr`),
    })
    await worker.waitForOutput(/Kafka Connect started/)
    return worker
  }

  async function isConfigured() {
    const config = {
      'connector.class': 'FileStreamSource',
      'tasks.max': 1,
      'exactly.once.support': 'required',
      'batch.size': 100,
      file,
      topic: TOPIC,
    }
    return (await rest(ports[0]!, `/connectors/${CONNECTOR}/config`, config)) !== null
  }

  /** Resolves to the index of the worker that runs the task. */
  async function workerOfTask() {
    for (;;) {
      for (const port of ports) {
        const status = await rest<{ tasks: { worker_id: string }[] }>(port, `/connectors/${CONNECTOR}/status`)
        const index = ports.findIndex((each) => status?.tasks[0]?.worker_id === `127.0.0.1:${each}`)
        if (index >= 0) return index
      }
      await sleep(POLL_MS)
    }
  }

  async function untilCommitted(lines: number) {
    let before = 0
    let grownMs = performance.now()
    for (;;) {
      const there = (await committedLines()).length
      if (there >= lines) return
      if (there > before) grownMs = performance.now()
      // Kafka's file source holds back some lines until it has read more.
      else write(1)
      before = there
      if (performance.now() - grownMs > STALL_TIMEOUT_MS)
        throw new Error(`${there} lines are committed, and no more arrive`)
      await sleep(POLL_MS)
    }
  }

  async function committedLines() {
    const [records] = await listRecords(address, TOPIC, 'read_committed')
    return (records ?? []).map((text) => text.replace(/^\d+ +/, ''))
  }
})

/** Calls a worker's REST API, with PUT if there is a body. Resolves to null if the call fails. */
async function rest<Response>(port: number, path: string, body?: object): Promise<Response | null> {
  const request = body && { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  try {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, request)
    return response.ok ? ((await response.json()) as Response) : null
  } catch {
    return null
  }
}
