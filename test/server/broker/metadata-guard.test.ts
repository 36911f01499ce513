// Metadata that Apache Kafka has written either takes effect, is harmless, or stops the node.
import { createHash } from 'node:crypto'
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { describeSettings } from '../../../src/base/config/describe.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { METADATA_RECORD_VERSIONS } from '../../../src/base/wire/generated/metadata-records.ts'
import { type AnyMetadataRecord, type KeptRecord, kindOfKept } from '../../../src/base/wire/metadata-record.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import type { MetadataBatch } from '../../../src/cluster/metadata/image.ts'
import { validateProtections } from '../../../src/cluster/metadata/protections.ts'
import { readLogDirectory } from '../../../src/cluster/raft/store/log-directory.ts'
import { rejectProtective } from '../../../src/server/api/alter-configs.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { planeOptions } from '../../../src/server/broker/control/plane-options.ts'
import { outlineOf } from '../../../src/server/broker/metadata-guard.ts'
import { configRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { aclOf } from '../../kit/security.ts'
import { propertiesOf, soleController } from '../../kit/settings.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { controlContext } from '../api/harness.ts'

const settingsOf = (...overrides: string[]) => loadSettings({ overrides }).settings
const acl = (id: number): AnyMetadataRecord => ({
  type: 'AccessControlEntryRecord',
  id: uuid(id),
  ...aclOf(`user-${id}`, Operation.Read, ResourceType.Topic, 'orders'),
})
const aclRemoval = (id: number): AnyMetadataRecord => ({ type: 'RemoveAccessControlEntryRecord', id: uuid(id) })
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

test('every record type of Kafka 4.4.0 is applied, but for one that is kept and protects nothing', () => {
  const keys = [0, 1, 2, 3, 4, 5, 7, 8, 9, 10, 11, 12, 14, 15, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29]
  const applied = Object.values(METADATA_RECORD_VERSIONS).map(({ key }): number => key)
  const kept = keys
    .filter((key) => !applied.includes(key))
    .map((key): KeptRecord => ({ type: 'KeptRecord', key, version: 0, fields: new Uint8Array(1) }))
  expect([kept.map(kindOfKept), errorOf(kept)]).toEqual([['the state of a migration'], null])
})

test('ACLs count while they exist, unless the operator gives them up', () => {
  expect(errorOf([acl(1), acl(2), aclRemoval(1)])).toMatch(/^the metadata has ACLs \(1\)/)
  expect(errorOf([acl(1), acl(2), aclRemoval(1), aclRemoval(2)])).toBeNull()
  expect(errorOf([acl(1)], ...propertiesOf(AUTHORIZER_SETTINGS))).toBeNull()
  expect(errorOf(tiered)).toBeNull()
  const begin = { type: 'BeginTransactionRecord', name: null } as const
  expect(errorOf([begin, acl(1), { type: 'AbortTransactionRecord', reason: null }])).toBeNull()
  expect(errorOf([begin, acl(1), { type: 'EndTransactionRecord' }])).not.toBeNull()
  expect(errorOf([acl(1), ...tiered], 'millrace.metadata.ignore=acls,tiering')).toBeNull()
})

test.each([
  ['listeners', 'PLAINTEXT://127.0.0.1:9192'],
  ['listener.security.protocol.map', 'PLAINTEXT:PLAINTEXT,OUTER:SSL'],
])('a stored %s=%s is rejected, unless it is for another broker or the file has the same value', (name, value) => {
  expect(errorOf([stored('1', name, value)])).toMatch(`${name}=${value} (stored in the metadata) decides who may`)
  expect(errorOf([stored('2', name, value)])).toBeNull()
  expect(errorOf([stored('1', name, value)], `${name}=${value}`)).toBeNull()
})

test('other stored settings are rejected only if Kafka would protect something with them', () => {
  expect(errorOf([stored('1', 'cordoned.log.dirs', '*')])).toBeNull()
  expect(errorOf([stored('1', 'cordoned.log.dirs', '/data/old')])).toMatch('none of the log directories')
  expect(errorOf([stored('', 'log.retention.ms', ['$', '{env:KEEP}'].join(''))])).toMatch('names a variable')
  expect(errorOf([stored('', 'max.connections.per.ip', '0')])).toBeNull()
  expect(errorOf([stored('', 'listener.name.outer.max.connections', '0')])).toMatch('keeps clients out of one listener')
  // Kafka does not read this one from the metadata.
  expect(errorOf([stored('', 'authorizer.class.name', 'x'), stored('', 'num.io.threads', '9')])).toBeNull()
})

test('a stored setting of a secured listener is rejected, unless it is one of its stores or the file has the same value', () => {
  const secured = ['listeners=SSL://127.0.0.1:1', 'ssl.keystore.location=/node.pem']
  const suites = 'listener.name.ssl.ssl.cipher.suites'
  expect(errorOf([stored('1', suites, 'A')], ...secured)).toMatch(
    `${suites}=A (stored in the metadata) secures a listener`,
  )
  expect(errorOf([stored('1', 'ssl.key.password', 'hush')], ...secured)).toMatch(/^ssl.key.password=\(hidden\)/)
  expect(errorOf([stored('1', suites, 'A')], ...secured, `${suites}=A`)).toBeNull()
  expect(errorOf([stored('1', 'ssl.client.auth', 'required')])).toBeNull()
  const harmless = [
    'listener.name.ssl.ssl.keystore.location',
    'listener.name.other.ssl.cipher.suites',
    'sasl.enabled.mechanisms',
  ]
  expect(
    errorOf(
      harmless.map((name) => stored('1', name, '/a')),
      ...secured,
    ),
  ).toBeNull()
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

test.each([['acls', [acl(1)], 'the metadata has ACLs']])(
  '%s: no other thread gets the batch, and the next start changes no file',
  async (ignored, records, message) => {
    const broker = await TestBroker.start({}, 'here')
    onTestFinished(() => broker.destroy())
    await broker.stop()
    const env = realEnv()
    const batches: MetadataBatch[] = []
    const plane = await ControlPlane.start({
      ...planeOptions(
        settingsOf(),
        { metadata: (await readLogDirectory(env.disk, broker.directory))!, ignoresCase: false },
        [],
      ),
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
  },
)

test('a broker forwards no setting that would stop it', async () => {
  const context = await controlContext({ brokerConfigs: describeSettings(settingsOf()) })
  const errorOf = async (resourceName: string, name: string, configOperation = 0) => {
    const resources = [
      { resourceType: RESOURCE_BROKER, resourceName, configs: [{ name, value: '0', configOperation }] },
    ]
    return (
      (await rejectProtective({ resources, validateOnly: false }, false, context))?.responses[0]?.errorMessage ?? null
    )
  }
  expect(await errorOf('', 'max.connections')).toMatch(/^Nothing was altered: max.connections=0 would shut out/)
  expect(await errorOf('', 'listeners')).toMatch('decides who may connect')
  expect(await errorOf('1', 'listener.name.ssl.ssl.client.auth')).toMatch('secures a listener')
  expect(await errorOf('2', 'listener.name.ssl.ssl.keystore.location')).toMatch(
    'must be sent to the broker that it is for',
  )
  const forwarded = [errorOf('2', 'listeners'), errorOf('1', 'max.connections', 1), errorOf('', 'log.cleaner.threads')]
  expect(await Promise.all(forwarded)).toEqual([null, null, null])
})
