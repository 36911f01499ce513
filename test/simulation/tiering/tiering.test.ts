import { expect, test } from 'vitest'
import { type Canary, runHistory } from './history.ts'

const SEEDS = Number(process.env.TIER_SEEDS ?? 300)

async function runAll(seeds: number, canary?: Canary): Promise<number> {
  let evicted = 0
  for (let seed = 1; seed <= seeds; seed++)
    evicted += await runHistory(seed, canary).catch(({ message }) =>
      Promise.reject(new Error(`seed ${seed}: ${message}`)),
    )
  return evicted
}

test('no evicted record is lost, and no orphan stays', { timeout: 180_000 + SEEDS * 100 }, async () => {
  expect(await runAll(SEEDS)).toBeGreaterThan(SEEDS * 20)
})

const canaries: Record<string, Canary> = {
  'a write without condition': ({ object: { store } }) => {
    const { put } = store
    store.put = (key, bytes) => put(key, bytes)
  },
  'a higher epoch ignored': (writer) => {
    writer.requireRight = () => undefined
  },
  'an object removed after a timeout': ({ object }) => {
    const write = object.write.bind(object)
    object.write = (before, manifest) =>
      write(before, manifest).catch(async (error) => {
        const last = manifest.runs.at(-1)
        if (last && !before?.manifest.runs.includes(last)) await object.store.remove(object.keyOf(last.name, '0.log'))
        throw error
      })
  },
  'objects removed before the manifest': ({ object }) => {
    const write = object.write.bind(object)
    object.write = async (before, manifest) => {
      for (const run of before?.manifest.runs ?? [])
        if (!manifest.runs.includes(run)) await object.store.remove(object.keyOf(run.name, '0.log'))
      return write(before, manifest)
    }
  },
  'a sweep without a write': ({ object, sweeper }) => {
    const read = object.read.bind(object)
    object.read = async () => {
      const revision = await read()
      if (revision !== null) await sweeper.sweep(revision)
      return revision
    }
  },
  'a sweep of higher epochs': ({ sweeper }) => {
    const sweep = sweeper.sweep.bind(sweeper)
    sweeper.sweep = (revision) => sweep({ ...revision, manifest: { ...revision.manifest, leaderEpoch: 1000 } })
  },
}

test.each(Object.entries(canaries))('the canary is found: %s', async (_, canary) => {
  await expect(runAll(3000, canary)).rejects.toThrow(/is missing|not in the manifest/)
})
