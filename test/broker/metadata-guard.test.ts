// Metadata that Apache Kafka has written either takes effect, is harmless, or stops the node.
import { createHash } from 'node:crypto'
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { rejectProtective } from '../../src/api/alter-configs.ts'
import { ControlPlane } from '../../src/broker/control/control-plane.ts'
import { planeOptions } from '../../src/broker/control/plane-options.ts'
import { outlineOf } from '../../src/broker/metadata-guard.ts'
import { describeSettings } from '../../src/config/describe.ts'
import { loadSettings } from '../../src/config/settings.ts'
import { realEnv } from '../../src/lib/real-env.ts'
import { RESOURCE_BROKER } from '../../src/metadata/configs.ts'
import type { MetadataBatch } from '../../src/metadata/image.ts'
import { validateProtections } from '../../src/metadata/protections.ts'
import { readLogDirectory } from '../../src/raft/store/log-directory.ts'
import { METADATA_RECORD_VERSIONS } from '../../src/wire/generated/metadata-records.ts'
import { type AnyMetadataRecord, type KeptRecord, kindOfKept } from '../../src/wire/metadata-record.ts'
import { soleController } from '../kit/settings.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { configRecord, topicRecord, uuid } from '../metadata/records.ts'
import { crc32c } from '../raft/crc32c.ts'

const settingsOf = (...overrides: string[]) => loadSettings({ overrides }).settings
const kept = (key: number, id = 1): KeptRecord => ({
  type: 'KeptRecord',
  key,
  version: 0,
  fields: new Uint8Array(17).fill(id, 0, 16),
})
const [acl, aclRemoval] = [(id: number) => kept(18, id), (id: number) => kept(19, id)]
const tiered = [topicRecord('archive', 7), configRecord('archive', 'remote.storage.enable', 'True')]
const stored = (resourceName: string, name: string, value: string): AnyMetadataRecord => ({
  type: 'ConfigRecord',
  resourceType: RESOURCE_BROKER,
  resourceName,
  name,
  value,
})

function errorOf(records: readonly AnyMetadataRecord[], ...overrides: string[]): string | null {
  const image = outlineOf({ snapshot: null, batches: [{ baseOffset: 0, batch: { offset: 0, epoch: 1, records } }] })
  return validateProtections(image, settingsOf(...overrides))
}

test('every record type of Kafka 4.3.1 is applied or kept, and of the kept ones only an ACL is rejected', () => {
  const keys = [0, 1, 2, 3, 4, 5, 7, 8, 9, 10, 11, 12, 14, 15, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28]
  const applied = Object.values(METADATA_RECORD_VERSIONS).map(({ key }): number => key)
  const others = keys.filter((key) => !applied.includes(key))
  expect(
    others.map((key) => `${kindOfKept(kept(key))}: ${errorOf([kept(key)]) === null ? 'kept' : 'rejected'}`),
  ).toEqual([
    'delegation tokens: kept',
    'SCRAM credentials: kept',
    'client quotas: kept',
    'access control entries: rejected',
    'access control entries: kept',
    'the state of a migration: kept',
    'SCRAM credentials: kept',
    'delegation tokens: kept',
  ])
})

test('ACLs and tiered topics count while they exist, unless the operator gives them up', () => {
  expect(errorOf([acl(1), acl(2), aclRemoval(1)])).toMatch(/^the metadata has ACLs \(1\)/)
  expect(errorOf([acl(1), acl(2), aclRemoval(1), aclRemoval(2)])).toBeNull()
  expect(errorOf(tiered)).toMatch('remote.storage.enable=true (archive)')
  expect(errorOf([...tiered, configRecord('archive', 'remote.storage.enable', 'false')])).toBeNull()
  expect(errorOf([...tiered, { type: 'RemoveTopicRecord', topicId: uuid(7) }])).toBeNull()
  const begin = { type: 'BeginTransactionRecord', name: null } as const
  expect(errorOf([begin, ...tiered, { type: 'AbortTransactionRecord', reason: null }])).toBeNull()
  expect(errorOf([begin, ...tiered, { type: 'EndTransactionRecord' }])).not.toBeNull()
  expect(errorOf([acl(1), ...tiered], 'millrace.metadata.ignore=acls')).toMatch(/^the metadata has topics/)
  expect(errorOf([acl(1), ...tiered], 'millrace.metadata.ignore=acls,tiering')).toBeNull()
})

test.each([
  ['listeners', 'PLAINTEXT://127.0.0.1:9192'],
  ['listener.security.protocol.map', 'PLAINTEXT:PLAINTEXT,OUTER:SSL'],
  ['max.connections.per.ip', '0'],
  ['max.connections.per.ip.overrides', '127.0.0.2:0,127.0.0.3:5'],
])('a stored %s=%s is rejected, unless it is for another broker or the file has the same value', (name, value) => {
  expect(errorOf([stored('1', name, value)])).toMatch(`${name}=${value} (stored in the metadata) decides who may`)
  expect(errorOf([stored('2', name, value)])).toBeNull()
  expect(errorOf([stored('1', name, value)], `${name}=${value}`)).toBeNull()
})

test('other stored settings are rejected only if Kafka would protect something with them', () => {
  expect(errorOf([stored('1', 'cordoned.log.dirs', '*')])).toMatch('keeps new partitions out')
  expect(errorOf([stored('', 'log.retention.ms', ['$', '{env:KEEP}'].join(''))])).toMatch('names a variable')
  expect(errorOf([stored('', 'max.connections.per.ip', '0'), stored('1', 'max.connections.per.ip', '10')])).toBeNull()
  // Kafka does not read this one from the metadata.
  expect(errorOf([stored('', 'authorizer.class.name', 'x'), stored('', 'num.io.threads', '9')])).toBeNull()
})

async function contentsOf(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  return Promise.all(
    files.sort().map(
      async (file) =>
        `${file} ${createHash('sha1')
          .update(await readFile(file))
          .digest('hex')}`,
    ),
  )
}

test.each([
  ['acls', [acl(1)], 'the metadata has ACLs'],
  ['tiering', tiered, 'the metadata has topics with remote.storage.enable'],
])('%s: no other thread gets the batch, and the next start changes no file', async (ignored, records, message) => {
  const broker = await TestBroker.start({}, 'here')
  onTestFinished(() => broker.destroy())
  await broker.stop()
  const env = realEnv()
  const batches: MetadataBatch[] = []
  const plane = await ControlPlane.start({
    ...planeOptions(settingsOf(), (await readLogDirectory(env.disk, broker.directory))!, []),
    env,
    crc32c,
    onBatch: (batch) => batches.push(batch),
  })
  await expect(plane.quorum.append(plane.epoch, records)).rejects.toThrow(message)
  expect((await plane.failed).message).toMatch(message)
  expect(batches).toEqual([])
  await plane.halt()

  // Apache Kafka leaves no such file.
  await rm(join(broker.directory, 'millrace.log-dirs'))
  const before = await contentsOf(broker.directory)
  await expect(broker.start()).rejects.toThrow(message)
  await expect(broker.start(await soleController())).rejects.toThrow(message)
  expect(await contentsOf(broker.directory)).toEqual(before)
  await broker.start({ 'millrace.metadata.ignore': ignored })
})

test('a broker forwards no setting that would stop it', () => {
  const context = { nodeId: 1, brokerConfigs: describeSettings(settingsOf('max.connections.per.ip=0')) }
  const errorOf = (resourceName: string, name: string, configOperation = 0) => {
    const resources = [
      { resourceType: RESOURCE_BROKER, resourceName, configs: [{ name, value: '0', configOperation }] },
    ]
    return rejectProtective({ resources }, context)?.responses[0]?.errorMessage ?? null
  }
  expect(errorOf('', 'max.connections')).toMatch(/^Nothing was altered: max.connections decides who may connect/)
  const forwarded = [
    errorOf('2', 'max.connections'),
    errorOf('1', 'max.connections', 1),
    errorOf('', 'max.connections.per.ip'),
  ]
  expect(forwarded).toEqual([null, null, null])
})
