// Producers with default settings know only a leader that is then cut off from the other nodes, but not from them.
import { startCluster } from '../../kit/cluster.ts'
import { until } from '../../kit/until.ts'
import { PROGRAMS, Running } from '../key-order/programs.ts'
import { createTopic, leadersBy, recordsOf, untilInSync, waitFor } from '../lib/cluster-admin.ts'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'

const TOPIC = 'orders'
const INTERVAL_MS = 100
/** This is well below the 30 s after which clients give up a request by themselves. */
const MOVE_MS_MAX = 15_000
/**
 * franz-go asks for metadata every 5 s at most, and may ask the old leader three times in a row: as the last broker of
 * one round, as its seed, and as the first broker of the next round.
 */
const FRANZ_GO_MOVE_MS_MAX = 22_000

export async function moveClientsOn({ directory, check }: Report, network: TestNetwork): Promise<void> {
  const rolesOf = (id: number) => (id === 1 ? 'broker,controller' : 'broker')
  const cluster = await startCluster(directory, { ...network, rolesOf, settings: { 'min.insync.replicas': 2 } })
  await createTopic(cluster, 1, TOPIC, [[2, 3, 1]])
  await untilInSync(cluster, 1, [TOPIC])

  const producers: Producer[] = []
  for (const name of Object.keys(PROGRAMS)) producers.push(await Producer.start(name, cluster.addressOf(2)))
  network.cut(2, [1, 3], 'both')
  await waitFor('a successor', async () => (await leadersBy(cluster, 1, TOPIC))[0] !== 2)
  const electedMs = performance.now()

  const moveOn = async (producer: Producer) => {
    const { sentCount, acknowledged, name } = producer
    const hasMoved = await until(() => (acknowledged.at(-1) ?? 0) > sentCount, 60_000).then(
      () => true,
      () => false,
    )
    const ms = Math.round(performance.now() - electedMs)
    check(
      hasMoved && ms <= (name === 'franz-go' ? FRANZ_GO_MOVE_MS_MAX : MOVE_MS_MAX),
      `${name} goes on ${ms} ms after the election, and gave up ${producer.failedCount}`,
    )
    producer.stop()
  }
  await Promise.all(producers.map(moveOn))

  const stored = new Set((await recordsOf(cluster, 1, TOPIC)).get(`${TOPIC}-0`)!.map(([, value]) => value))
  const lost = producers.flatMap(({ name, acknowledged }) => acknowledged.filter((i) => !stored.has(`${name}:${i}`)))
  check(lost.length === 0, `${lost.length} acknowledged records are lost`)
}

class Producer {
  readonly name: string
  readonly acknowledged: number[] = []
  sentCount = 0
  failedCount = 0
  stop = () => {}

  private constructor(name: string) {
    this.name = name
  }

  static async start(name: string, bootstrap: string): Promise<Producer> {
    const producer = new Producer(name)
    let timer: NodeJS.Timeout | undefined
    const send = () => running.write(`key ${name}:${producer.sentCount++}`)
    const running = new Running(
      await PROGRAMS[name]!(),
      ['produce', bootstrap, TOPIC, '', 'default'],
      ([what, , value]) => {
        if (what === 'ready') timer = setInterval(send, INTERVAL_MS)
        else if (what === 'acknowledged') producer.acknowledged.push(Number(value!.split(':')[1]))
        else if (what === 'failed') producer.failedCount++
      },
    )
    producer.stop = () => {
      clearInterval(timer)
      running.kill()
    }
    await waitFor(`${name} has written`, () => producer.acknowledged.length > 5)
    return producer
  }
}
