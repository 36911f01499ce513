import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const figures = (count: number) => `( [\\d.,]+ \\|){${count}}$`

test('bench/schemas.ts', async () => {
  const output = await runSmall('schemas.ts', '--no-peer', '--shapes', 'small-nested', '--before', ROOT)
  const expectRow = (pattern: string) => expect(output).toMatch(new RegExp(`^\\| ${pattern}`, 'm'))
  for (const format of ['avro', 'protobuf', 'json']) {
    for (const action of ['send', 'consume'])
      expectRow(`${format} \\| small-nested \\| \\d+ \\| ${action} \\|${figures(3)}`)
    for (const work of ['produce', 'consume', 'search'])
      expectRow(`${format} \\| small-nested \\| ${work} \\|${figures(5)}`)
  }
  for (const load of ['batches of 16 KB', 'lone records', 'lz4 batches']) expectRow(`${load} \\|${figures(5)}`)
}, 300_000)
