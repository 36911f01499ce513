import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { millrace } from '../millrace.ts'
import { type SecuredNode, startSecuredNode } from '../security/secured-node.ts'
import { historiesOf } from './histories.ts'

const root = temporaryDirectory('apply')
const file = join(root, 'topics.yaml')
const admin = () => `--command-config ${node.dir}/admin.properties`
let node: SecuredNode

beforeAll(async () => {
  node = await startSecuredNode(root)
})

afterAll(async () => {
  await node.broker.kill()
  await removeDirectory(root)
})

for (const [name, history] of Object.entries(historiesOf(admin, file))) test(name, history)

test('a user who may create the topics but not the ACLs changes nothing', async () => {
  const login = join(root, 'dave.properties')
  copyFileSync(join(node.dir, 'client.properties'), login)
  await millrace(`user add dave --save-to ${login} ${admin()}`)
  await millrace(`acl add -p User:dave -o Describe,Create --cluster -t * ${admin()}`)
  writeFileSync(file, 'topics: {fresh: }\nacls: [{principal: User:dave, producer: true, topic: fresh}]')
  expect(await millrace(`apply ${file} --yes --command-config ${login}`)).toEqual([
    'exit 1',
    expect.stringContaining('needs Alter on the cluster'),
    '! millrace: nothing was changed',
  ])
  expect((await millrace(`topic list ${admin()}`)).join()).not.toContain('fresh')
  expect((await millrace(`topic delete invoices --dry-run --command-config ${login}`))[1]).toContain(
    'TOPIC_AUTHORIZATION_FAILED',
  )
})

test('pruning neither deletes a protected topic nor ends its protection', async () => {
  await millrace(`topic create ledger --config millrace.deletion.protected=true ${admin()}`)
  writeFileSync(file, 'topics: {ledger: }')
  expect((await millrace(`apply ${file} --yes --prune configs ${admin()}`))[0]).toBe('exit 0')
  writeFileSync(file, 'topics: {fresh: }')
  expect(await millrace(`apply ${file} --yes --prune topics ${admin()}`)).toEqual([
    'exit 1',
    expect.stringContaining('ledger has millrace.deletion.protected=true'),
    '! millrace: nothing was changed',
  ])
})

test("more ACLs than one request takes are pruned: denies late, and the user's own right last", async () => {
  const apply = (acls: string, flags: string) => {
    writeFileSync(file, `acls: [${acls}]`)
    return millrace(`apply ${file} --yes ${flags}`)
  }
  const hundred = (prefix: string) => Array.from({ length: 100 }, (_, i) => `${prefix}${i}`).join(', ')
  await apply(
    `{principal: [${hundred('User:u')}], operation: Read, topic: [${hundred('t')}]}`,
    `--prune acls ${admin()}`,
  )
  await millrace(`acl add -p User:dave -o Alter --cluster ${admin()}`)
  await millrace(`acl add --deny -p User:eve -o Read -t a ${admin()}`)
  const lines = await apply(
    '{principal: User:dave, operation: Describe, cluster: true}',
    `--prune acls --command-config ${root}/dave.properties`,
  )
  expect([lines[0], ...lines.slice(-4)]).toEqual([
    'exit 0',
    '- acl Deny User:eve from * to Read Topic a',
    '- acl Allow User:dave from * to Alter Cluster kafka-cluster',
    '10003 changes',
    'applied 10003 changes',
  ])
})
