import { renameSync } from 'node:fs'
import { expect, onTestFinished } from 'vitest'
import { readHeartbeats } from '../../../src/features/tier/service/cluster/heartbeats.ts'
import { SavedStates } from '../../../src/features/tier/service/cluster/saved-states.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { createTopic } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { runToEnd } from '../../kit/run.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'
import { PLACE_BY_TIER, TestBroker } from '../../kit/test-broker.ts'
import { fill, OFTEN, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'
import { keysIn, startBucket, storeOf } from './buckets.ts'

export function scratch(): string {
  const directory = temporaryDirectory('tier')
  onTestFinished(() => removeDirectory(directory))
  return directory
}

/** Resolves when the store has a state that was read after this call, and a heartbeat. */
export async function untilSaved(settings: NodeSettings): Promise<void> {
  const store = storeOf(settings)
  const sinceMs = Date.now()
  await until(
    async () => (await new SavedStates(store).list()).states.some(({ savedAtMs }) => savedAtMs > sinceMs),
    60_000,
  )
  await until(async () => (await readHeartbeats(store)).some(({ atMs }) => atMs > sinceMs))
}

export async function bucket() {
  const started = await startBucket()
  onTestFinished(started.close)
  return started
}

export async function start(given: NodeSettings = {}, configs: Record<string, string | number> | null = {}) {
  const directory = scratch()
  const settings = { ...OFTEN, 'millrace.tier.url': `file://${directory}`, ...given }
  const broker = await TestBroker.start(settings, PLACE_BY_TIER)
  onTestFinished(() => broker.destroy())
  const store = propertiesOf(settings)
    .filter((each) => each.startsWith('millrace.tier.'))
    .map((each) => `-o ${each}`)
    .join(' ')
  const node = {
    broker,
    directory,
    settings,
    client: await broker.connect(),
    runs: async () => (await keysIn(storeOf(settings))).filter((key) => key.endsWith('.log')).length,
    command: async (line: string) => (await millrace(`${line} --bootstrap 127.0.0.1:${broker.port}`)).join('\n'),
    restore: (flags: string) => node.command(`tier restore ${flags} ${store}`),
    resume: (flags: string) => node.command(`tier resume ${flags} ${store}`),
    /** Runs a command that needs only the store. */
    offline: async (line: string) => (await millrace(`${line} ${store}`)).join('\n'),
    /** Resolves to the keys of the first partition that end so. */
    keys: async (end = '') =>
      (await keysIn(storeOf(settings))).filter((key) => key.includes('/0/') && key.endsWith(end)),
    folder: async (): Promise<string> => (await node.keys())[0]!.split('/')[0]!,
    untilSaved: () => untilSaved(settings),
    untilStatus: (text: string) => until(async () => (await node.command('status')).includes(text), 30_000, text),
    kcat: (...flags: string[]) =>
      runToEnd(['kcat', '-b', `127.0.0.1:${broker.port}`, '-t', 'events', '-p', '0', '-Ceq', ...flags]),
    /** The store is away during this stop, so it does not get the rest. */
    async stopWithoutUpload() {
      renameSync(directory, `${directory}.away`)
      await broker.stop()
      renameSync(`${directory}.away`, directory)
    },
    async crash(changed: NodeSettings = {}) {
      await broker.crash()
      await broker.start({ ...settings, ...changed })
      node.client = await broker.connect()
    },
  }
  if (configs !== null)
    expect((await createTopic(node.client, 'events', 2, { ...TIERED, ...configs })).errorCode).toBe(0)
  return node
}

export async function startFilled(given: NodeSettings = {}, configs = {}) {
  const node = await start(given, configs)
  await fill(node.client, 0, 450)
  await untilEvicted(node.client, 400)
  return node
}
