// Does replication continue between two nodes that follow each other, while producers fill the memory of both?
//
//   npm run verify -- replication [--times 10] [--small] [--keep]
//
// Producers with acks=1 send each node many times what its arena holds. Another producer for each node sends a record
// with acks=all now and then. Its acknowledgements show the progress of replication, which must never stall for a
// second.
import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from '../kit/client.ts'
import { startCluster } from '../kit/cluster.ts'
import { retry } from '../kit/until.ts'
import { createTopic, rotations } from './lib/cluster-admin.ts'
import { secondsSince } from './lib/parts.ts'
import { append, readPartition, recordBatch } from './lib/records.ts'
import { megabytes, verify } from './lib/verify.ts'

const ARENA_BYTES = 64 << 20
const SETTINGS = {
  'millrace.arena.bytes': ARENA_BYTES,
  'millrace.journal.bytes': 16 << 20,
  'socket.request.max.bytes': 8 << 20,
}
const IDS = [1, 2]
const CONNECTIONS = 6
const IN_FLIGHT = 4
const BATCH = recordBatch([Buffer.alloc(500_000, 'x')])
const PROBE_INTERVAL_MS = 50
const STALL_MS_MAX = 1000

await verify('replication', { times: { type: 'string', default: '10' } }, async (flags, { directory, check, say }) => {
  const bytes = ARENA_BYTES * (flags.small ? 3 : Number(flags.times))
  const cluster = await startCluster(directory, { ids: IDS, settings: SETTINGS })
  for (const replicas of rotations(IDS)) await createTopic(cluster, 1, `led-by-${replicas[0]}`, [replicas])

  let isLoading = true
  const startedMs = performance.now()
  const probes = IDS.map(probe)
  await Promise.all(IDS.flatMap((id) => Array.from({ length: CONNECTIONS }, () => load(id))))
  isLoading = false
  say(`${megabytes(bytes)} to each node in ${secondsSince(startedMs)}`)
  await Promise.all(probes)
  for (const id of IDS) {
    let count = 0
    const end = await readPartition(await Client.connect(cluster.portOf(id)), `led-by-${id}`, 0, () => count++)
    check(count === end, `node ${id} has all ${end} records`)
  }

  async function load(id: number) {
    const send = await connectToLeader(id)
    let left = bytes / CONNECTIONS
    const sendAll = async () => {
      while (left > 0) {
        left -= BATCH.length
        await send(BATCH, 1)
      }
    }
    await Promise.all(Array.from({ length: IN_FLIGHT }, sendAll))
  }

  async function probe(id: number) {
    const send = await connectToLeader(id)
    const responses: Promise<void>[] = []
    let stallMs = 0
    let latencyMs = 0
    let acknowledgedMs = 0
    const sendOne = async () => {
      const sentMs = performance.now()
      await send(recordBatch(['probe']), -1)
      stallMs = Math.max(stallMs, performance.now() - Math.max(acknowledgedMs, sentMs))
      acknowledgedMs = performance.now()
      latencyMs = Math.max(latencyMs, acknowledgedMs - sentMs)
    }
    for (; isLoading; await sleep(PROBE_INTERVAL_MS)) responses.push(sendOne())
    await Promise.all(responses)
    const claim = `node ${id}: replication stalled for ${stallMs.toFixed(0)} ms at most (limit ${STALL_MS_MAX} ms)`
    check(responses.length > 0 && stallMs < STALL_MS_MAX, claim)
    say(`  ${responses.length} records with acks=all, acknowledged after ${latencyMs.toFixed(0)} ms at most`)
  }

  /** Resolves to a function that produces, once the node knows that it is the leader. */
  async function connectToLeader(id: number) {
    const client = await Client.connect(cluster.portOf(id))
    const send = (batch: Buffer, acks: number) => append(client, `led-by-${id}`, [[0, batch]], { acks })
    await retry(() => send(recordBatch(['first']), 1))
    return send
  }
})
