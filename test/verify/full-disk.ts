// What does a broker do on a disk that is really full? Producers fill a small file system until they are rejected, and
// another program takes the rest. The broker must stay readable, and must accept records again without a restart once
// space is freed: by deleting the other program's file, records, or a topic.
//
//   npm run verify -- full-disk [--filesystem ext4|xfs]     needs root
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { throwIfError } from '../../src/client/client.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Client, produce } from '../kit/client.ts'
import { killNodes } from '../kit/node-process.ts'
import { SETTINGS } from './faults/histories.ts'
import { Ledger } from './faults/ledger.ts'
import { fillDisk, LoopDisk } from './lib/loop-disk.ts'
import { recordBatch } from './lib/records.ts'
import { type Report, verify } from './lib/verify.ts'

const BATCH_BYTES = 400_000
const FILLER_BYTES = 12 << 20
const RECOVERY_MS_MAX = 10_000

await verify('full-disk', { filesystem: { type: 'string', default: 'ext4' } }, async ({ filesystem }, report) => {
  const disk = new LoopDisk(report.directory, filesystem, (filesystem === 'xfs' ? 300 : 64) << 20)
  try {
    await fillAndFree(disk.path, report)
  } finally {
    await killNodes()
    await disk.remove()
  }
})

async function fillAndFree(directory: string, { check }: Report): Promise<void> {
  const broker = await startBroker({ directory, settings: SETTINGS })
  const ledger = new Ledger()
  ledger.client = await Client.connect(broker.port)
  for (const [name, durability] of Object.entries({ durable: 'durable', os: 'os', spare: 'durable' })) {
    await ledger.createTopic(name, { 'millrace.durability': durability, 'segment.bytes': 1 << 20 })
    for (let i = 0; i < 20; i++) await ledger.produce(name, BATCH_BYTES)
  }

  const batch = recordBatch([Buffer.alloc(BATCH_BYTES)])
  const lastOffsets = new Map<string, number>()
  const isRejected = async (topic: string) => {
    const { errorCode, baseOffset } = await produce(ledger.client, topic, 0, batch)
    if (errorCode === ErrorCode.KafkaStorageError) return true
    throwIfError(errorCode)
    lastOffsets.set(topic, baseOffset)
    return false
  }
  const fill = async () => {
    let batches = 0
    while (!(await isRejected(batches % 2 === 0 ? 'durable' : 'os'))) batches++
    return `full after ${batches} batches`
  }
  const checkReadable = async (when: string) => {
    const unreadable = await ledger.findUnreadable(ledger.client)
    check(unreadable === null, `${when}: ${unreadable ?? 'everything can be read'}`)
  }
  const checkRecovery = async (how: string, freeSpace: () => unknown) => {
    const startedMs = performance.now()
    const elapsedMs = () => Math.round(performance.now() - startedMs)
    await freeSpace()
    while ((await isRejected('durable')) && elapsedMs() < RECOVERY_MS_MAX) await sleep(50)
    check(elapsedMs() < RECOVERY_MS_MAX, `${how}: records are accepted again after ${elapsedMs()} ms`)
  }

  const filler = join(directory, 'of-another-program')
  writeFileSync(filler, Buffer.alloc(FILLER_BYTES, 1))
  await checkReadable(await fill())
  fillDisk(filler)
  check(await isRejected('durable'), 'records are rejected when another program has taken the rest')
  await checkReadable('without a free block')
  await checkRecovery('the other file is deleted', () => rmSync(filler))
  await checkRecovery(`${await fill()}, records are deleted`, () => ledger.deleteRecords('os', lastOffsets.get('os')!))
  await checkRecovery(`${await fill()}, a topic is deleted`, () => ledger.deleteTopic('spare'))
  await fill()
  fillDisk(filler)
  check((await broker.stop()) === 0, 'it stops cleanly without a free block')
  rmSync(filler)
  ledger.client = await Client.connect((await startBroker({ directory, settings: SETTINGS })).port)
  await checkReadable('after a restart')
}
