// docs/metrics.md agrees with what real nodes serve.
import { afterAll, expect, test } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { startBroker, startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { nodeSettings } from '../kit/settings.ts'
import { readPage } from './manual.ts'

const base = temporaryDirectory('metrics-page')

afterAll(async () => {
  await killNodes()
  await removeDirectory(base)
})

test('the page has every metric that a single node, a broker and a controller serve, with its type, labels and help', async () => {
  const [quorumPort, ...httpPorts] = await freePorts(4)
  const http = (index: number) => ({
    'millrace.http.listener': `127.0.0.1:${httpPorts[index]}`,
    'group.initial.rebalance.delay.ms': 0,
  })
  const voter = `127.0.0.1:${quorumPort}`
  const member = (id: number, settings: object) =>
    startNode(base, nodeSettings(base, id, `1@${voter}`, { ...http(id), ...settings }))
  const [single, , broker] = await Promise.all([
    startBroker({ directory: `${base}/single`, settings: http(0) }),
    member(1, { 'process.roles': 'controller', listeners: `CONTROLLER://${voter}` }),
    member(2, { 'process.roles': 'broker' }),
  ])
  for (const { port } of [single, broker]) {
    await millrace('produce orders', `127.0.0.1:${port}`, { input: ['a kettle\n'] })
    expect(await millrace('consume orders --group readers --count 1', `127.0.0.1:${port}`)).toContain('a kettle')
  }
  const scrapes = await Promise.all(
    httpPorts.map(async (port) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()),
  )
  const page = readPage('docs/metrics.md')
  for (const scrape of scrapes) {
    const rows = Array.from(
      scrape.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)/gm),
      ([, name, help, type, sample]) => {
        const labels = sample!.match(/\w+(?==")/g)?.filter((label) => label !== 'le') ?? []
        return `| \`${name}\` | ${type} | ${labels.map((label) => `\`${label}\``).join(', ')} | ${help} |`
      },
    )
    expect(rows.length).toBeGreaterThan(20)
    expect(rows.filter((row) => !page.includes(row))).toEqual([])
  }
  const serves = (name: string) => scrapes.map((scrape) => scrape.includes(`# TYPE millrace_${name} `))
  expect(serves('group_lag')).toEqual([true, false, true])
  expect(serves('quorum_leader')).toEqual([false, true, true])
})
