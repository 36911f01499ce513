import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { GENERATION } from '../../../src/base/model/peers.ts'
import { METADATA_VERSION, VERSION_FEATURE } from '../../../src/cluster/controller/feature-levels.ts'
import type { ControlContext } from '../../../src/server/api/define-api.ts'
import { serveLogOut } from '../../../src/server/api/log-out.ts'

const range = (name: string, minSupportedVersion: number, maxSupportedVersion: number) => ({
  name,
  minSupportedVersion,
  maxSupportedVersion,
})
const ofGeneration = (generation: number) => [
  range(VERSION_FEATURE, METADATA_VERSION, 33),
  range(GENERATION.name, 0, generation),
]

test('a logout names the nodes of Kafka and of earlier releases, and a controller that lags', async () => {
  const voter = (id: number, endOffset: number) => ({ id, endOffset, endpoints: [{}] })
  const brokers = [{ id: 4, features: [range(VERSION_FEATURE, 7, 30)] }]
  const context = {
    submit: async (type: string) => (type === 'commit-barrier' ? { error: null, endOffset: 10 } : []),
    sleep: async () => undefined,
    audit: { tokensChanged() {} },
    quorum: () => ({ voters: [voter(1, 10), voter(2, 10), voter(3, 9)], observers: [] }),
    image: {
      brokers: { all: () => brokers },
      controllers: new Map([3, 2, 3].map((generation, i) => [i + 1, { features: ofGeneration(generation) }])),
    },
  } as unknown as ControlContext
  expect(await serveLogOut({ principals: ['User:alice'] }, context)).toEqual({
    code: ErrorCode.UnsupportedVersion,
    message: expect.stringMatching(
      /: node 4 runs Apache Kafka.*; node 2 runs a release .* 0\.6\.0.*; node 3 has not confirmed/,
    ),
  })
  for (const principals of [[], ['alice'], [`User:${'a'.repeat(40_000)}`]])
    expect(await serveLogOut({ principals }, context)).toMatchObject({ code: ErrorCode.InvalidRequest })
})
