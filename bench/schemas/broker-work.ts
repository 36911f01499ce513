// Contenders that make a broker search or take records, and count the CPU of its process.
import { searchAll } from '../../test/apps/console/search-all.ts'
import { sum, threadTimes } from '../compare/processes.ts'
import type { Batch, Build, Case } from './build.ts'
import type { Contender, Run } from './turns.ts'

const ABSENT_TEXT = 'quagga'

/** Without a case, the topic has no schema. */
export async function searching(build: Build, of: Case | null, values: (string | Buffer)[]): Promise<Contender> {
  const { topic, growTo } = await build.newBacklog(of, values)
  return async (count) => {
    const records = await growTo(count)
    return charged(build, async () => {
      const query = `topic=${topic}&text=${ABSENT_TEXT}`
      const { messages, covered, problems } = await searchAll((path) => build.askConsole(path), query)
      if (messages.length > 0 || problems.length > 0 || covered !== records)
        throw new Error(`a search has covered ${covered} of ${records}, and found ${messages.length}. ${problems}`)
      return records
    })
  }
}

export async function taking(build: Build, of: Case, isValidated: boolean, batches: Batch[]): Promise<Contender> {
  const topic = await build.newTopic(of, { configs: { 'confluent.value.schema.validation': isValidated } })
  return (count) => charged(build, () => build.write(topic, batches, count))
}

/** `work` resolves to its number of records. Threads are compared one by one, so that an exit subtracts nothing. */
async function charged({ broker }: Build, work: () => Promise<number>): Promise<Run> {
  const before = threadTimes([broker.pid])
  const beganMs = performance.now()
  const records = await work()
  const seconds = (performance.now() - beganMs) / 1000
  const cpuSeconds = sum([...threadTimes([broker.pid])], ([id, now]) => now.seconds - (before.get(id)?.seconds ?? 0))
  return { records, cpuSeconds, seconds }
}
