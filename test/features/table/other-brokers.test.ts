// A broker that cannot check a put still serves a table's reads, and its puts without a condition.
import { expect, onTestFinished, test } from 'vitest'
import { connect, QUICK_GROUPS } from '../../apps/node-api/package.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { WITH_KAFKA } from '../../kit/kafka.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { all, openTransaction, valuesOf } from './tables.ts'

test('Apache Kafka', WITH_KAFKA, async () => {
  const directory = temporaryDirectory('table')
  const broker = await startKafka({ directory: `${directory}/data`, settings: QUICK_GROUPS })
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  onTestFinished(() => log.close())

  const table = await log.table<number>('rows', { json: true, partitions: 3 })
  await Promise.all([table.put('a', 1), table.put('a', 2), table.put('b', 3), table.delete('b')])
  for (const options of [{ lastOffset: table.get('a')!.offset }, { id: 'x' }])
    await expect(table.put('a', 9, options)).rejects.toMatchObject({ name: 'UnsupportedError', mayBeWritten: false })
  await (await openTransaction(log, 'rows', { a: '7' }))('abort')
  await (await openTransaction(log, 'rows', { c: '8' }))('commit')
  await table.put('c', 9)

  const again = await log.table<number>('rows', { json: true })
  await again.refresh()
  expect(valuesOf(again)).toEqual({ a: 2, c: 9 })
  expect((await all(again.history('c'))).map(({ value }) => value)).toEqual([8, 9])
})
