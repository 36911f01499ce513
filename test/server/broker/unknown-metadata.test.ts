// A later release has stored ACLs and configs that this one does not know.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { ALL_OPERATIONS, Operation, Permission, ResourceType } from '../../../src/base/model/acl.ts'
import { alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import { HIDDEN_BROKER } from '../../../src/base/wire/metadata-record.ts'
import { RESOURCE_BROKER, RESOURCE_GROUP, RESOURCE_TOPIC } from '../../../src/cluster/metadata/configs.ts'
import { writeBootstrapCheckpoint } from '../../../src/cluster/raft/store/bootstrap-checkpoint.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { withClient } from '../../kit/admin.ts'
import { formatMillrace, startBroker } from '../../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { killNodes } from '../../kit/node-process.ts'
import { aclOf } from '../../kit/security.ts'

const base = temporaryDirectory('unknown-metadata')
afterAll(() => killNodes().then(() => removeDirectory(base)))

const config = (resourceType: number, resourceName: string, name: string) =>
  ({ type: 'ConfigRecord', resourceType, resourceName, name, value: 'hush' }) as const
const acl = (operation: number, more = {}) =>
  ({
    type: 'AccessControlEntryRecord',
    id: uuid(operation),
    ...aclOf('*', operation, ResourceType.Topic, 't', more),
  }) as const
const NOTICES = [
  'has an unknown host, so it denies',
  'name of the topic config later.a',
  'name of the group config later.b',
  'name of the broker config later.c',
  'value of the broker config compression.type',
]

test('they are named in the log, by status and by an export, deny, and stay until they are removed by name', async () => {
  const directory = join(base, 'data')
  await formatMillrace({ 'log.dirs': directory })
  const records = [
    ...[config(RESOURCE_TOPIC, 't', 'later.a'), config(RESOURCE_GROUP, 'g', 'later.b')],
    ...[config(RESOURCE_BROKER, '', 'later.c'), config(RESOURCE_BROKER, '', 'compression.type')],
    config(RESOURCE_BROKER, HIDDEN_BROKER, 'millrace.hush'),
    // Earlier builds gave the hidden broker this name.
    config(RESOURCE_BROKER, 'millrace', 'millrace.hush.former'),
    ...[acl(ALL_OPERATIONS), acl(Operation.Write, { host: '10.*', permissionType: Permission.Deny })],
  ]
  await writeBootstrapCheckpoint(realEnv().disk, directory, records, crc32c, 0)
  const settings = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  }
  const broker = await startBroker({ directory, settings })
  const type = async (line: string) => (await millrace(line, `127.0.0.1:${broker.port}`, { input: ['x'] })).join('\n')
  await type('topic create t')
  expect(await type('produce t')).toMatch('TOPIC_AUTHORIZATION_FAILED')
  expect(await type('config set --topic t retention.ms=5000')).toMatch('exit 0')
  expect(await type('config set --topic t later.a=other')).toMatch('Unknown topic config')
  const resources = [
    { resourceType: RESOURCE_TOPIC, resourceName: 't', configs: [] },
    { resourceType: RESOURCE_GROUP, resourceName: 'g', configs: [] },
  ]
  await withClient({ host: '127.0.0.1', port: broker.port }, (client) =>
    client.request(alterConfigsApi, { resources, validateOnly: false }),
  )
  for (const text of [await type('status'), await type(`state export ${join(base, 'state')}`), broker.log]) {
    for (const notice of NOTICES) expect(text).toMatch(notice)
    expect(text).not.toMatch('hush')
  }
  for (const line of [
    'config delete --topic t later.a',
    'config delete --group g later.b',
    'acl remove -p User:* -o Write -t t --deny --host 10.*',
    'produce t',
  ])
    expect(await type(line)).toMatch('exit 0')
  expect(await type('status')).not.toMatch(/later\.[ab]|unknown host/)
})
