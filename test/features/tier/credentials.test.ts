// A bucket's keys and its address. All keys are dummies, and the only bucket that gets a request is on loopback.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { S3Requests } from '../../../src/features/tier/service/stores/s3-requests.ts'
import { type BucketResponse, storeOf } from './buckets.ts'
import { bucket, scratch } from './node.ts'

afterEach(() => void vi.unstubAllEnvs())

/** The bucket takes only the keys that `issue` has last written, and responds to all others with `refusal`. */
async function storeWithFile(refusal: BucketResponse) {
  const directory = scratch()
  const file = join(directory, 'credentials')
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined)
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
  vi.stubEnv('AWS_CONFIG_FILE', join(directory, 'none'))
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file)

  const started = await bucket()
  const used: string[] = []
  let valid = ''
  started.respond = async ({ headers }, serve) => {
    used.push(/Credential=(\w+)/.exec(headers.authorization!)![1]!)
    return used.at(-1) === valid ? serve() : refusal
  }
  const { 'millrace.tier.url': url, 'millrace.tier.s3.endpoint': endpoint } = started.settings
  const store = storeOf({ 'millrace.tier.url': url, 'millrace.tier.s3.endpoint': endpoint })
  onTestFinished(() => store.close())
  return {
    store,
    used,
    issue(id: string) {
      valid = id
      writeFileSync(file, `[default]\naws_access_key_id=${id}\naws_secret_access_key=dummy\naws_session_token=dummy\n`)
    },
    revoke() {
      valid = ''
      rmSync(file)
    },
  }
}

test.each<[number, string]>([
  [400, 'ExpiredToken'],
  [400, 'InvalidToken'],
  [403, 'InvalidAccessKeyId'],
  [403, 'AccessDenied'],
])('after %i %s, the same call goes on with the renewed keys of the file', async (status, code) => {
  const { store, used, issue } = await storeWithFile([status, `<Error><Code>${code}</Code></Error>`])
  issue('DUMMYONE')
  await store.put('a', Buffer.from('one'), null)
  issue('DUMMYTWO')
  expect(await store.put('a', Buffer.from('two'), null)).toBeNull()
  expect(`${(await store.get('a'))!.bytes}`).toBe('one')
  expect(used).toEqual(['DUMMYONE', 'DUMMYONE', 'DUMMYTWO', 'DUMMYTWO'])
})

test('a credentials file that is missing, at first or at a renewal, is read once it is there', async () => {
  const { store, issue, revoke } = await storeWithFile([400, '<Error><Code>ExpiredToken</Code></Error>'])
  const first = store.get('a')
  // The SDK remembers for the whole thread that it has not found the file.
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node')
  await expect(defaultProvider()()).rejects.toThrow('Could not load credentials')
  issue('DUMMYONE')
  expect(await first).toBeNull()

  revoke()
  await expect(store.get('a')).rejects.toThrow('ExpiredToken')
  issue('DUMMYTWO')
  await expect.poll(() => store.get('a')).toBeNull()
})

test('a refusal that names the region of the bucket says which setting to change', async () => {
  const started = await bucket()
  started.respond = async () => [
    301,
    '<Error><Code>PermanentRedirect</Code></Error>',
    { 'x-amz-bucket-region': 'eu-west-1' },
  ]
  await expect(storeOf(started.settings).get('a')).rejects.toThrow(
    /^set millrace.tier.s3.region=eu-west-1: .*status 301/,
  )
})

test.each([
  ['eu-west-1', 'https://history.s3.eu-west-1.amazonaws.com/'],
  ['us-gov-west-1', 'https://history.s3.us-gov-west-1.amazonaws.com/'],
  ['cn-north-1', 'https://history.s3.cn-north-1.amazonaws.com.cn/'],
  ['eusc-de-east-1', 'https://history.s3.eusc-de-east-1.amazonaws.eu/'],
])('a bucket in %s needs no endpoint', (region, url) => {
  const keys = { accessKeyId: 'dummy', secretAccessKey: 'dummy' }
  const requests = new S3Requests({ kind: 's3', bucket: 'history', prefix: '', region, endpoint: null, keys })
  expect(requests.bucketUrl.href).toBe(url)
})
