import { expect, test } from 'vitest'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { responseOf } from '../../../src/base/wire/bodies.ts'
import { createTopicsCodec } from '../../../src/base/wire/generated/19-create-topics.ts'
import { Writer } from '../../../src/base/wire/writer.ts'

test('the response to a Metadata request that creates 12,000 topics can be decoded', () => {
  const config = { name: 'retention.ms', value: '1', readOnly: false, configSource: 5, isSensitive: false }
  const counts = { topicConfigErrorCode: 0, numPartitions: 1, replicationFactor: 1 }
  const topic = {
    name: 't',
    topicId: ZERO_UUID,
    errorCode: 0,
    errorMessage: null,
    ...counts,
    configs: Array(40).fill(config),
  }
  const writer = new Writer()
  createTopicsCodec.writeResponse(writer, createTopicsCodec.maxVersion, { topics: Array(12_000).fill(topic) })
  expect(responseOf(createTopicsCodec, writer.written()).topics).toHaveLength(12_000)
})
