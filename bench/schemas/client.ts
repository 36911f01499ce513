// The part `client`: the CPU of the Node client for a record, beside another client with the fastest library.
import { join } from 'node:path'
import { npmPackages } from '../../scripts/clients/lib/node-programs.ts'
import { ClientProcess } from '../compare/client-process.ts'
import { say, tableHead, tableRow } from '../compare/page.ts'
import { digits } from '../compare/statistics.ts'
import type { Build, Case } from './build.ts'
import { type Contender, cellsOf, type Pace, takeTurns } from './turns.ts'
import { linesOf, meanBytes } from './values.ts'

export const PEER = '@platformatic/kafka'
export const PACKAGES = { [PEER]: '2.20.0', avsc: '5.7.9', protobufjs: '8.8.1', ajv: '8.21.0' }
const PROGRAM = join(import.meta.dirname, 'sample.mjs')
const ACTIONS = ['send', 'consume'] as const

interface Options {
  readonly pace: Pace
  readonly before: string | null
  readonly hasPeer: boolean
}

/** All clients use this build's broker, so that only the client differs. */
export async function compareClients(build: Build, cases: readonly Case[], { pace, before, hasPeer }: Options) {
  const packages = hasPeer ? npmPackages(`schemas-${Object.values(PACKAGES).join('-')}`, PACKAGES) : import.meta.dirname
  const others = [...(hasPeer ? [PEER] : []), ...(before === null ? [] : ['before'])]
  say('\n## The client\n', "CPU of the client's process, in µs for a record. A ratio below 1 favours this build.\n")
  if (hasPeer) say(...Object.entries(PACKAGES).map((each) => `- ${each.join(': ')}`), '')
  const heads = others.flatMap((name) => (name === PEER ? ['peer', 'millrace / peer'] : ['before', 'now / before']))
  say(tableHead('format', 'shape', 'stored bytes', 'action', 'millrace', ...heads))
  for (const of of cases) {
    const framed = await build.framed(of)
    const jsonBytes = meanBytes(linesOf(of.format, of.shape))
    const started: Awaited<ReturnType<typeof startClient>>[] = []
    try {
      for (const name of ['millrace', ...others])
        started.push(await startClient(build, of, framed, { name, packages, before }))
      for (const action of ACTIONS) {
        const contenders = started.map((client) => client[action])
        const cells = cellsOf(await takeTurns(contenders, pace, jsonBytes))
        say(tableRow(of.format, of.shape, digits(meanBytes(framed)), action, ...cells))
      }
    } finally {
      await Promise.all(started.map(({ child }) => child.kill()))
    }
    await build.deleteTopics()
  }
}

/** Each client has a backlog of its own, because each reads as many records as it can in a sample's time. */
async function startClient(build: Build, of: Case, framed: Buffer[], order: object) {
  const { bootstrap, registry } = build
  const sink = await build.newTopic(null)
  const registered = await build.register(`${sink}-value`, of)
  const { topic: backlog, growTo } = await build.newBacklog(of, framed)
  const child = await ClientProcess.start(PROGRAM, {
    ...order,
    ...of,
    ...registered,
    bootstrap,
    registry,
    sink,
    backlog,
  })
  const run = async (action: string, count: number) => {
    const [records, cpuSeconds, seconds] = (await child.sample({ action, count })) as [number, number, number]
    return { records, cpuSeconds, seconds }
  }
  const send: Contender = (count) => run('send', count)
  const consume: Contender = async (count) => run('consume', await growTo(count))
  return { child, send, consume }
}
