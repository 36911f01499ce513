import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { updateFeatures } from '../../../src/server/api/57-update-features.ts'
import { client, controlContext } from './harness.ts'

const update = client(updateFeatures)

test('kraft.version is upgraded together with the other features, or none is', async () => {
  const trials: boolean[] = []
  let error: { code: ErrorCode; message: string } | null = null
  const context = await controlContext({
    nameVoters: async (isTrial) => {
      trials.push(isTrial)
      return error
    },
  })
  const raise = async (validateOnly: boolean, levels: Record<string, number>) => {
    const featureUpdates = Object.entries(levels).map(([feature, maxVersionLevel]) => {
      return { feature, maxVersionLevel, allowDowngrade: false, upgradeType: 1 }
    })
    const { errorCode } = await update(1, { timeoutMs: 1000, featureUpdates, validateOnly }, context)
    return [errorCode, context.image.features.get('eligible.leader.replicas.version') ?? 0]
  }
  const both = { 'kraft.version': 1, 'eligible.leader.replicas.version': 1 }
  expect(await raise(false, { ...both, 'unheard.of': 1 })).toEqual([ErrorCode.InvalidUpdateVersion, 0])
  expect(trials).toEqual([])
  expect(await raise(true, both)).toEqual([ErrorCode.None, 0])
  error = { code: ErrorCode.InvalidUpdateVersion, message: 'a voter is too old' }
  expect(await raise(false, both)).toEqual([ErrorCode.InvalidUpdateVersion, 0])
  error = null
  expect(await raise(false, both)).toEqual([ErrorCode.None, 1])
  expect(trials).toEqual([true, false, false])
})
