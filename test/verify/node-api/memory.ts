// The memory that a client keeps alive, with a backlog and a slow handler, and with its broker down.
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { connect } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { megabytes, type Report } from '../lib/verify.ts'

const MEMORY_BYTES = 128 << 20
const PARTITIONS = 100

export async function memory({ directory, check }: Report, isSmall: boolean): Promise<void> {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const usage = () => {
    const { rss } = process.memoryUsage()
    collect()
    collect()
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return { rss, live: heapUsed + arrayBuffers }
  }
  const before = usage()
  const measure = async (what: string, isOver: () => boolean) => {
    const most = { ...before }
    do {
      await sleep(500)
      const { rss, live } = usage()
      Object.assign(most, { rss: Math.max(most.rss, rss), live: Math.max(most.live, live) })
    } while (!isOver())
    check(
      most.live - before.live < MEMORY_BYTES,
      `${what}: ${megabytes(most.live - before.live)} more are alive, and ${megabytes(most.rss - before.rss)} more resident`,
    )
  }

  const broker = await startBroker({ directory: `${directory}/broker` })
  const log = await connect({
    bootstrap: `127.0.0.1:${broker.port}`,
    memoryBytes: MEMORY_BYTES,
    sendTimeoutMs: 8000,
    onNotice() {},
  })
  const topic = await log.topic('backlog', { partitions: PARTITIONS })
  const value = Buffer.alloc(1000)
  const count = isSmall ? 500_000 : 5_000_000
  for (let i = 0; i < count; i++) while (!topic.append(i % PARTITIONS, { value })) await log.ready()
  await topic.flush()
  let handled = 0
  // The first records take 10 ms each. Later the handler is still slower than the broker.
  const consumer = log.consume({ group: 'slow', topics: ['backlog'] }, () =>
    ++handled < 500 ? sleep(10) : handled % 500 === 0 && sleep(1),
  )
  await measure(`a backlog of ${megabytes(count * value.length)}`, () => handled === count)
  await consumer.close()

  await broker.kill()
  const failures = new Set<string>()
  const onFailure = ({ code }: { code: string }) => failures.add(code)
  const timer = setInterval(() => {
    for (let i = 0; i < 500; i++) topic.send({ key: `${i}`, value: value.subarray(0, 100) }).catch(onFailure)
  }, 5)
  await measure('sends without a broker', () => failures.has('ERR_SEND_TIMEOUT'))
  clearInterval(timer)
  check(failures.has('ERR_BUFFER_FULL'), 'the sends have reached the limit')
  await log.close()
}
