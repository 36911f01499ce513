import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Client } from '../../src/client/client.ts'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { Broker } from '../../src/server/broker/embedded-broker.ts'
import { millrace } from '../apps/cli/millrace.ts'

test('records are fetched up to the end, from a segment file and from memory', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'millrace-records-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const found: string[][] = []
  for (const value of ['before the restart', 'after it']) {
    await using broker = await Broker.start({ shards: 0, settings: { 'log.dirs': dir } })
    await millrace('topic create orders', `127.0.0.1:${broker.port}`)
    const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
    await produceRecords(client, 'orders', 0, [{ value }])
    found.push((await fetchRecords(client, 'orders', 0, 0)).map((record) => `${Buffer.from(record.value!)}`))
    client.close()
  }
  expect(found).toEqual([['before the restart'], ['before the restart', 'after it']])
})
