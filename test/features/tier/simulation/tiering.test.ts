import type { Canary } from '../../../simulation/canary.ts'
import { testCanaries, testHistories } from '../../../simulation/histories.ts'
import { type Bug, runHistory } from './history.ts'

const SEEDS = 300

testHistories(
  'no evicted record is lost, and no orphan stays',
  SEEDS,
  async (seed) => ({ evicted: await runHistory(seed) }),
  {
    evicted: 20_000,
  },
)

const canaries: Record<string, Canary<never, Bug>> = {
  'a write without condition': {
    breaks: /evicted records are not in the manifest/,
    bug: ({ folder: { store } }) => {
      const { put } = store
      store.put = (key, bytes) => put(key, bytes)
    },
  },
  'a higher epoch ignored': {
    breaks: /evicted records are not in the manifest/,
    bug: (writer) => {
      writer.requireMayWrite = () => undefined
    },
  },
  'an object removed after a timeout': {
    breaks: /an object is missing/,
    bug: ({ folder }) => {
      const write = folder.writeManifest.bind(folder)
      folder.writeManifest = (before, manifest) =>
        write(before, manifest).catch(async (error) => {
          const last = manifest.runs.at(-1)
          if (last && !before?.manifest.runs.includes(last)) await folder.store.remove(folder.keyOf(last.name, '0.log'))
          throw error
        })
    },
  },
  'objects removed before the manifest': {
    breaks: /an object is missing/,
    bug: ({ folder }) => {
      const write = folder.writeManifest.bind(folder)
      folder.writeManifest = async (before, manifest) => {
        for (const run of before?.manifest.runs ?? [])
          if (!manifest.runs.includes(run)) await folder.store.remove(folder.keyOf(run.name, '0.log'))
        return write(before, manifest)
      }
    },
  },
  'a sweep without a write': {
    breaks: /is missing/,
    bug: ({ folder, sweeper }) => {
      const read = folder.readManifest.bind(folder)
      folder.readManifest = async () => {
        const revision = await read()
        if (revision !== null) await sweeper.sweep(revision)
        return revision
      }
    },
  },
  'a sweep of higher epochs': {
    breaks: /is missing/,
    bug: ({ sweeper }) => {
      const sweep = sweeper.sweep.bind(sweeper)
      sweeper.sweep = (revision) => sweep({ ...revision, manifest: { ...revision.manifest, leaderEpoch: 1000 } })
    },
  },
}

testCanaries(canaries, 10_000, (seed, _climate, bug) => runHistory(seed, bug))
