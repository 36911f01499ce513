import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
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
  expect((await millrace(`topic delete orders --dry-run --command-config ${login}`))[1]).toContain(
    'TOPIC_AUTHORIZATION_FAILED',
  )
})
