import { expect, onTestFinished } from 'vitest'
import { millrace } from '../cli/millrace.ts'
import { createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { keysIn, storeOf } from '../kit/object-store.ts'
import { runToEnd } from '../kit/run.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { until } from '../kit/until.ts'
import { fill, OFTEN, TIERED, untilEvicted } from './history.ts'

export function scratch(): string {
  const directory = temporaryDirectory('tier')
  onTestFinished(() => removeDirectory(directory))
  return directory
}

export async function start(given: NodeSettings = {}, configs: Record<string, string | number> | null = {}) {
  const directory = scratch()
  const settings = { ...OFTEN, 'millrace.tier.url': `file://${directory}`, ...given }
  const broker = await TestBroker.start(settings)
  onTestFinished(() => broker.destroy())
  const node = {
    ...{ broker, directory, settings, client: await broker.connect() },
    runs: async () => (await keysIn(storeOf(settings))).filter((key) => key.endsWith('.log')).length,
    command: async (line: string) => (await millrace(`${line} --bootstrap 127.0.0.1:${broker.port}`)).join('\n'),
    restore: (flags: string) =>
      node.command(`tier restore ${flags} -o millrace.tier.url=${settings['millrace.tier.url']}`),
    untilStatus: (text: string) => until(async () => (await node.command('status')).includes(text), 30_000, text),
    kcat: (...flags: string[]) =>
      runToEnd(['kcat', '-b', `127.0.0.1:${broker.port}`, '-t', 'events', '-p', '0', '-Ceq', ...flags]),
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
