// A broker has the controller mark its damaged replicas. The test is the controller, which answers each request.
import { expect, test } from 'vitest'
import { damagedIdOf } from '../../../src/base/model/directory-ids.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { DamageMarks, type DamageMarksOptions } from '../../../src/server/broker/lifecycle/damage-marks.ts'
import { brokerRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../metadata/records.ts'
import { FakeDisk, fakeEnv } from '../raft/fake-disk.ts'

const DIRECTORY = uuid(2001)

test('a start waits until the metadata has the mark, and repeats a request that is lost or refused', async () => {
  const image = new MetadataImage()
  const partition = partitionRecord(1, 0, { replicas: [1], isr: [1], directories: [DIRECTORY] })
  image.apply({ offset: 10, epoch: 1, records: [brokerRecord(1), topicRecord('t', 1), partition] })
  const requested: string[] = []
  async function request(_api: unknown, { directories }: { directories: { id: string }[] }) {
    const { id } = directories[0]!
    requested.push(id)
    if (requested.length === 1) throw new Error('the connection is lost')
    if (requested.length === 2) return { errorCode: ErrorCode.NotController }
    image.apply({ offset: 11, epoch: 1, records: [partitionChange(1, 0, { directories: [id] })] })
    return { errorCode: ErrorCode.None }
  }
  const marks = new DamageMarks({
    clock: fakeEnv(new FakeDisk(), 1).clock,
    image,
    directories: { ids: [DIRECTORY], metadata: { nodeId: 1 } },
    channel: { request },
    brokerEpoch: () => 11,
    log: createLog({ level: 'fatal', thread: 'control' }),
  } as unknown as DamageMarksOptions)

  await marks.ensure([{ topicId: uuid(1), partition: 0, isDamaged: true }])
  expect(requested).toEqual(Array(3).fill(damagedIdOf(DIRECTORY)))
  expect(image.topics.byName('t')!.partitions[0]!.directories).toEqual([damagedIdOf(DIRECTORY)])
})
