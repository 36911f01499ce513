// Looks up random ids for the milliseconds that its parent sends, and returns the latencies. It is a process of its
// own, so that its work and its garbage do not count as the latency of the parent's producer.
import { Agent } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { send } from '../../kit/http.ts'
import { Random } from '../../kit/random.ts'

const [port, count] = process.argv.slice(2).map(Number) as [number, number]
const random = new Random(1)
const agent = new Agent({ keepAlive: true })

process.on('message', async (durationMs: number) => {
  const latenciesMs: number[] = []
  for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(1)) {
    const id = 1 + random.below(count)
    const sentMs = performance.now()
    const { text } = await send(port, `/schemas/ids/${id}`, { agent })
    latenciesMs.push(performance.now() - sentMs)
    if (!text.includes(`field_${id}_0`)) throw new Error(`id ${id} is another schema`)
  }
  process.send!(latenciesMs)
})
