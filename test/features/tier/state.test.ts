// A cluster's state in a file, and in a store that several clusters use.

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { SavedStates } from '../../../src/features/tier/service/cluster/saved-states.ts'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { deleteTopic } from '../../kit/client.ts'
import { freePort } from '../../kit/ports.ts'
import { setScramPassword } from '../../kit/security.ts'
import { fill } from '../../kit/tiered-topic.ts'
import { retry } from '../../kit/until.ts'
import { storeOf } from './buckets.ts'
import { scratch, start, startFilled } from './node.ts'

const NO_STORE = { 'millrace.tier.url': '' }

async function withRegistry(settings = {}, configs: Record<string, string> | null = null) {
  const address = `127.0.0.1:${await freePort()}`
  const node = await start({ ...settings, 'millrace.schema.registry.listener': address }, configs)
  const register = (subject: string, type: string) =>
    retry(async () => {
      const headers = { 'content-type': 'application/json' }
      const body = JSON.stringify({ schema: `"${type}"` })
      const response = await fetch(`http://${address}/subjects/${subject}/versions`, { method: 'POST', headers, body })
      expect(response.status).toBe(200)
      return ((await response.json()) as { id: number }).id
    })
  return { ...node, register }
}

test('schemas keep their ids, later ids are skipped, and a registry with other schemas is refused', async () => {
  const old = await withRegistry(NO_STORE)
  const fresh = await withRegistry(NO_STORE)
  const used = await withRegistry(NO_STORE)
  const file = `${scratch()}/state.json`
  expect([await old.register('a', 'long'), await old.register('b', 'string')]).toEqual([1, 2])
  expect(await old.command(`state export ${file}`)).toMatch(/^exit 0.*schemas: 2/s)
  expect(await fresh.command(`state import ${file}`)).toBe('exit 0\nrestored schema versions: 2')
  expect([await fresh.register('b', 'string'), await fresh.register('c', 'int')]).toEqual([2, 1003])
  expect(await fresh.command(`state import ${file}`)).toBe('exit 0\nnothing was added')
  await used.register('z', 'boolean')
  expect(await used.command(`state import ${file}`)).toMatch(/^exit 1.*given the id 1 to another schema/s)
})

test('an import says what it leaves out, and changes no default under topics that exist', async () => {
  const old = await start({ ...NO_STORE, ...AUTHORIZER_SETTINGS, 'super.users': 'User:ANONYMOUS' }, null)
  const node = await start(NO_STORE, null)
  const file = `${scratch()}/state.json`
  await setScramPassword(old.client, 'carol', 'her password')
  for (const line of [
    'topic create brief',
    'config set --broker= log.retention.ms=1000',
    'acl add --principal User:carol --producer --topic brief',
  ])
    expect(await old.command(line)).toMatch(/^exit 0/)
  expect(await old.command(`state export ${file}`)).toMatch(/^exit 0.*lacks the keys of its users/s)
  await node.command('topic create precious')
  expect(await node.command(`state import ${file}`)).toMatch(/^exit 1.*--skip acls/s)
  expect(await node.command(`state import ${file} --skip acls --dry-run`)).toMatch(/^exit 0.*brief \(dry run\)/s)
  expect(await node.command('topic list')).not.toContain('brief')
  expect(await node.command(`state import ${file} --skip acls`)).toMatch(
    /^exit 0.*add these users again: carol.*log.retention.ms of all brokers is not restored/s,
  )
  expect(await node.command('config describe --topic brief')).toMatch(/retention.ms +1000 /)
  expect(await node.command('config describe --topic precious --all')).toMatch(/\nretention.ms +604800000 /)

  writeFileSync(file, readFileSync(file, 'utf8').replace('brief', 'grief'))
  for (const verb of ['import', 'export'])
    expect(await node.command(`state ${verb} ${file}`)).toMatch(/^exit 1.*has been edited/s)
})

test('dead letters keep the rights of the user who directed them, and do not get those of the importer', async () => {
  const settings = {
    ...NO_STORE,
    ...AUTHORIZER_SETTINGS,
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  const old = await start(settings, null)
  const node = await start(settings, null)
  const file = `${scratch()}/state.json`
  const config = 'errors.deadletterqueue.topic.name'
  for (const line of [
    'topic create events',
    'topic create dlq.own --config errors.deadletterqueue.group.enable=true',
    `config set --group workers share.auto.offset.reset=earliest ${config}=dlq.own millrace.setter.${config}=10.0.0.1|User:carol`,
    `state export ${file}`,
  ])
    expect(await old.command(line)).toMatch(/^exit 0/)
  expect(await node.command(`state import ${file}`)).toMatch(/^exit 0/)
  expect(await node.command('config describe --group workers --all')).not.toContain('carol')
  await fill(node.client, 0, 10)
  await node.command('consume events --share workers --count 1 --reject --no-dead-letters')
  await node.untilStatus("User:carol has set the group's dead-letter configs, and lacks Describe on events")
})

test('a group that had read beyond the tier resumes at its end, and --state chooses among two clusters', async () => {
  const first = await startFilled()
  expect(await first.command('group reset-offsets readers --topic events:0 --to-offset 430')).toMatch(/^exit 0/)
  await first.untilSaved()
  await first.stopWithoutUpload()
  const { name } = (await new SavedStates(storeOf(first.settings)).list()).states[0]!
  await (await startFilled(first.settings)).untilSaved()
  const node = await start(first.settings, null)
  expect(await node.restore('--all')).toMatch(/^exit 1.*states of 2 clusters/s)
  expect(await node.restore(`--all --state ${name}`)).toMatch(/^exit 0.*resumes events-0 at 400, not 430/s)
  expect(await node.command('group describe readers')).toMatch(/events +0 +400 +400/)
})

test('the state names a folder that has vanished', async () => {
  const node = await startFilled()
  await node.untilSaved()
  await node.broker.stop()
  rmSync(`${node.directory}/${await node.folder()}`, { recursive: true })
  expect(await node.offline('tier verify')).toMatch(/^exit 1.*events-0: records at offsets 0 to 449 are lost/s)
})

test('the last state with the schemas stays when their topic is deleted', async () => {
  const node = await withRegistry({}, {})
  await node.register('a', 'long')
  await node.untilSaved()
  await node.command('config set --topic _schemas millrace.deletion.protected=false')
  await deleteTopic(node.client, '_schemas')
  await node.untilSaved()
  const { states } = await new SavedStates(storeOf(node.settings)).list()
  expect(states.map(({ schemas }) => schemas?.records.length)).toEqual([undefined, 1])
})
