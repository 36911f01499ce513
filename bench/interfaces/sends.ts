// The part `sends`: the CPU of the Node client for a record with a key, beside that of @platformatic/kafka.
import { join, resolve } from 'node:path'
import { npmPackages } from '../../scripts/clients/lib/node-programs.ts'
import { ClientProcess } from '../compare/client-process.ts'
import { say, tableHead, tableRow } from '../compare/page.ts'
import { digits, median } from '../compare/statistics.ts'
import { Build } from '../schemas/build.ts'
import { PACKAGES, PEER } from '../schemas/client.ts'
import { cellsOf, takeTurns } from '../schemas/turns.ts'
import { linesOf, meanBytes } from '../schemas/values.ts'
import type { PartOptions } from './options.ts'

const PROGRAM = join(import.meta.dirname, 'sender.mjs')
const INPUTS = { small: 'small-flat', large: 'large-nested' } as const

export async function compareSends({ seed, samples, rows, before, directory, isSmall }: PartOptions): Promise<void> {
  const packages = isSmall ? import.meta.dirname : npmPackages(`schemas-${Object.values(PACKAGES).join('-')}`, PACKAGES)
  const names = ['millrace', ...(isSmall ? [] : [PEER]), ...(before === null ? [] : ['before'])]
  const pace = isSmall ? { samples, seconds: 0.05, warmUpSeconds: 0 } : { samples, seconds: 0.4, warmUpSeconds: 1.6 }
  const build = await Build.start(resolve(import.meta.dirname, '../..'), join(directory, 'sends'))
  say(
    '\n## Sends\n',
    `CPU of the client's process, in µs for a record. The peer is ${PEER} ${PACKAGES[PEER]}.\n`,
    tableHead('work', 'bytes', 'millrace', ...names.slice(1).flatMap((name) => [name, 'ratio', 'ratio of the rates'])),
  )
  try {
    for (const [size, shape] of Object.entries(INPUTS)) {
      const bytes = meanBytes(linesOf('json', shape, undefined, seed))
      for (const form of ['bytes', 'json'].filter((each) => rows.test(`send ${size} ${each}`))) {
        const order = { packages, before, shape, seed, json: form === 'json', bootstrap: build.bootstrap }
        const senders: { child: ClientProcess; rates: number[] }[] = []
        try {
          for (const name of names) {
            const child = await ClientProcess.start(PROGRAM, { ...order, name, topic: await build.newTopic(null) })
            senders.push({ child, rates: [] })
          }
          const contenders = senders.map(({ child, rates }) => async (count: number) => {
            const [records, cpuSeconds, seconds] = (await child.sample({ count })) as [number, number, number]
            rates.push(records / seconds)
            return { records, cpuSeconds, seconds }
          })
          const [ours, ...others] = cellsOf(await takeTurns(contenders, pace, bytes))
          const [ourRate, ...rates] = senders.map((each) => median(each.rates.slice(-samples)))
          const cells = rates.flatMap((rate, i) => [...others.slice(2 * i, 2 * i + 2), digits(ourRate! / rate)])
          say(tableRow(`send ${size} ${form}`, bytes, ours!, ...cells))
        } finally {
          await Promise.all(senders.map(({ child }) => child.kill()))
        }
        await build.deleteTopics()
      }
    }
  } finally {
    await build.close()
  }
}
