// The store for S3 against a real server.
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { WITH_MINIO } from '../../kit/object-store.ts'
import type { Minio } from './buckets.ts'
import { keysIn, SECRET, startMinio, storeOf } from './buckets.ts'
import { expectContract } from './store-contract.ts'

describe('MinIO', WITH_MINIO, () => {
  let directory: string
  let minio: Minio
  beforeAll(async () => {
    directory = temporaryDirectory('minio')
    minio = await startMinio(directory)
  })
  afterAll(async () => {
    await minio?.close()
    await removeDirectory(directory)
  })

  test('keeps the contract of stores', () => expectContract(storeOf(minio.settings('a/b=c')), 's3'))

  test.each([
    ['millrace.tier.url', 's3://misspelt', 'NoSuchBucket'],
    ['millrace.tier.s3.secret.access.key', 'wrong', 'SignatureDoesNotMatch'],
  ])('a wrong %s is named', async (key, value, message) => {
    await expect(storeOf({ ...minio.settings('x'), [key]: value }).get('t/0/manifest')).rejects.toThrow(message)
  })

  test("without keys, AWS's credential chain finds a profile", async () => {
    const path = `${directory}/credentials`
    writeFileSync(path, `[tier]\naws_access_key_id = dummy\naws_secret_access_key = ${SECRET}\n`)
    const environment = {
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_PROFILE: 'tier',
      AWS_SHARED_CREDENTIALS_FILE: path,
      AWS_CONFIG_FILE: `${directory}/none`,
    }
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
    onTestFinished(() => void vi.unstubAllEnvs())
    const store = storeOf(
      Object.fromEntries(Object.entries(minio.settings('chain')).filter(([key]) => !key.includes('key'))),
    )
    await store.put('a', Buffer.from('one'))
    expect(await keysIn(store)).toEqual(['a'])
  })
})
