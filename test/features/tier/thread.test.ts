// The tier's thread, as a service of a broker in this process.
import { expect, test } from 'vitest'
import { Client, createTopic } from '../../kit/client.ts'
import { TIERED } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'
import { start, watchWorkers } from '../../server/broker/service-threads.ts'

test("the death of the tier's thread fails the broker", async () => {
  const workers = watchWorkers()
  const broker = await start()
  await createTopic(await Client.connect(broker.port), 'events', 1, TIERED)
  await until(() => workers.length > 0)
  await workers[0]!.terminate()
  expect((await broker.failed).message).toBe("the tier's thread has ended")
})
