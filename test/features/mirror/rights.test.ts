// A switch between secured nodes: what a missing right hides, which ACL changes follow, and new credentials.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { AUTHORIZER_SETTINGS, loginSettings, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'
import { TestBroker } from '../../kit/test-broker.ts'

/** The mirror logs in as bob, by a file that a config provider reads. The application is alice. */
async function startSecuredSites() {
  const authority = new TestAuthority()
  const secured = {
    ...authority.brokerSettings('SASL_SSL'),
    ...AUTHORIZER_SETTINGS,
    'millrace.shards': 2,
    'millrace.mirror.interval.ms': 50,
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  const loginFile = authority.write('')
  const logInAs = (user: string, password: string) =>
    writeFileSync(loginFile, propertiesOf(loginSettings('PLAIN', user, password)).join('\n'))
  logInAs('bob', PASSWORDS.bob)

  const eastBroker = await TestBroker.start(secured)
  const source = {
    'bootstrap.servers': `127.0.0.1:${eastBroker.port}`,
    ...authority.clientSettings('SASL_SSL', 'bob'),
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `\${file:${loginFile}:sasl.jaas.config}`,
  }
  const settings = {
    ...secured,
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    ...Object.fromEntries(Object.entries(source).map(([key, value]) => [`millrace.mirror.source.east.${key}`, value])),
  }
  const westBroker = await TestBroker.start(settings)
  onTestFinished(async () => void (await Promise.all([eastBroker.destroy(), westBroker.destroy(), authority.remove()])))

  const siteOf = (broker: TestBroker) => {
    const run = async (line: string, user: 'admin' | 'alice' = 'admin') => {
      const file = authority.write(propertiesOf(authority.clientSettings('SASL_SSL', user)).join('\n'))
      const lines = await millrace(`${line} --command-config ${file}`, `127.0.0.1:${broker.port}`, { input: ['a\n'] })
      return lines.join('\n')
    }
    const ok = async (...lines: string[]) => {
      for (const line of lines) expect(await run(line), line).toMatch(/^exit 0/)
    }
    return { broker, run, ok }
  }
  const east = siteOf(eastBroker)
  await east.ok('topic create orders', 'topic create logs', 'acl add -p User:bob -o Read,DescribeConfigs,Alter -t *')
  return { east, west: { ...siteOf(westBroker), settings }, logInAs }
}

test('groups and configs that the mirror may not see make promote refuse, and failover names them', async () => {
  const { east, west } = await startSecuredSites()
  await east.ok('produce orders', 'group reset-offsets billing -t orders --to-latest')
  await east.ok('group reset-offsets workers --share -t orders --to-earliest')
  const hidden = 'the source may hide groups'
  expect(await west.run('mirror start east --topics orders')).toContain(hidden)
  expect(await west.run('mirror promote east')).toMatch(new RegExp(`^exit 1.*${hidden}`, 's'))
  expect(await west.run('mirror failover east --dry-run')).toMatch(new RegExp(`^exit 0.*${hidden}`, 's'))

  await east.ok('acl add -p User:bob -o Describe --group billing --group workers')
  await west.ok('mirror start east --groups billing|workers')
  expect(await west.run('mirror promote east')).toMatch(/^exit 1.*give the mirror's user DescribeConfigs on the group/s)
  await east.ok('acl add -p User:bob -o DescribeConfigs --group workers')
  await east.ok('topic create _schemas', 'produce _schemas', 'acl add --deny -p User:bob -o Read -t _schemas')
  expect(await west.run('mirror promote east')).toMatch(/^exit 1.*schema ids cannot be checked/s)
  await west.ok('mirror start east --ignore-schemas', 'mirror promote east --no-fence --no-acls')
  expect(await west.run('group describe billing')).toMatch(/orders +0 +1 /)
})

test("a dry run gives the real run's verdict, and another topic's problem is in nobody's way", async () => {
  const { east, west } = await startSecuredSites()
  await east.ok('acl add -p User:bob -o Describe --group * --cluster', 'topic create paused', 'produce orders')
  await west.ok('mirror start east --topics .*', 'mirror pause east --topics paused')
  await east.ok(
    'acl add --deny -p User:bob -o DescribeConfigs -t logs',
    'acl add --deny -p User:bob -o Read -t paused',
    'produce paused',
  )

  for (const flags of ['--dry-run', '--timeout 60']) {
    const promote = (topic: string) => west.run(`mirror promote east --topics ${topic} --no-acls ${flags}`)
    expect(await promote('logs')).toMatch(/^exit 1\n.*nothing was promoted\n.*logs: DescribeConfigs has failed/)
    expect(await promote('paused')).toMatch(/^exit 1\n.*nothing was promoted\n.*paused: the source denies Read/)
    expect(await promote('orders')).toMatch(/^exit 0\norders is writable/)
  }
})

test('fencing and clearing up in the old cluster take no right from an application that moves', async () => {
  const { east, west } = await startSecuredSites()
  await east.ok(
    'acl add -p User:bob -o Describe --group * --cluster',
    'acl add -p User:alice --producer -t orders',
    'acl add -p User:alice --consumer -t * --group readers',
  )
  await west.ok('mirror start east --topics .* --acls')

  await east.ok('acl remove -p User:alice --producer -t orders', 'acl add --deny -p User:* -o Write -t orders')
  expect(await west.run('mirror promote east --topics orders')).toMatch(
    /^exit 0.*stays here.*Allow User:alice from \* to Write Topic orders.*not copied.*Deny User:\* from \* to Write/s,
  )
  await east.ok(
    'acl remove -p User:alice --consumer -t * --group readers',
    'acl add --deny -p User:alice -o All -t * --group *',
  )
  await expect.poll(() => west.run('mirror status')).toMatch(/Deny User:alice from \* to All Group/)
  expect(await west.run('produce orders', 'alice')).toMatch(/^exit 0/)
  expect(await west.run('consume orders --group readers --count 1', 'alice')).toBe('exit 0\na')
})

test('new credentials take effect without a restart, and wrong ones replace nothing', async () => {
  const { east, west, logInAs } = await startSecuredSites()
  await east.ok('acl add -p User:bob -p User:alice -o Describe --group * --cluster')
  await east.ok('acl add -p User:alice -o Read,DescribeConfigs -t *')
  await west.ok('mirror start east --topics .*')
  const untilCopied = async (topic: string, count: number) => {
    await east.ok(`produce ${topic}`)
    await expect.poll(() => west.run(`consume ${topic} --until-end`)).toBe(`exit 0${'\na'.repeat(count)}`)
  }

  logInAs('alice', 'wrong')
  expect(await west.run('mirror reload east')).toMatch(/^exit 1.*broker 1 has not taken new settings.*password/s)
  await untilCopied('orders', 1)

  logInAs('alice', PASSWORDS.alice)
  await west.ok('acl add -p User:alice -o Describe --cluster')
  expect(await west.run('mirror reload east', 'alice')).toMatch(/^exit 1.*needs Alter on the cluster/s)
  expect(await west.run('mirror reload east')).toBe('exit 0\nbroker 1 uses the new settings of east')
  await east.ok('acl add --deny -p User:bob -o All -t *', 'topic create later')
  await untilCopied('orders', 2)
  await untilCopied('later', 1)

  const metadata = join(west.broker.directory, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  expect(readFileSync(metadata, 'latin1')).toContain('millrace.mirror.link.east')
  expect(readFileSync(metadata, 'latin1')).not.toContain(PASSWORDS.alice)
})

test('nothing is discarded for a user to whom the offsets of its groups are hidden', async () => {
  const { east, west } = await startSecuredSites()
  await east.ok('produce orders', 'acl add -p User:bob -o Describe --cluster')
  await west.ok('mirror start east --topics orders', 'acl add -p User:alice -o Alter --cluster')
  await west.ok('acl add -p User:alice -o Read -g *', 'mirror pause east')
  await east.ok('topic delete orders', 'topic create orders')
  await west.run('mirror resume east')
  expect(await west.run('mirror resume east --discard', 'alice')).toMatch(/^exit 1.*may not describe orders/s)
})

test('a whole mirror is not promoted while the source hides a topic that matches', async () => {
  const { east, west } = await startSecuredSites()
  await east.ok('acl add -p User:bob -o Describe,DescribeConfigs --group * --cluster')
  await east.ok('acl add --deny -p User:bob -o All -t logs')
  await west.ok('mirror start east --topics .*')
  expect(await west.run('mirror promote east')).toMatch(/^exit 1.*1 topics of east match, and are hidden/s)
  await west.ok('mirror promote east --topics orders --no-acls')
})

test('promote names the right and the ACLs that it lacks, and Alter on a topic allows only a fence', async () => {
  const { east, west } = await startSecuredSites()
  await east.ok('acl add -p User:bob -o Describe --group * --cluster', 'acl add --deny -p User:bob -o Alter -t orders')
  const aclGap = 'the ACLs of east do not follow'
  expect(await west.run('mirror start east --topics orders')).toContain(aclGap)
  expect(await west.run('mirror failover east --dry-run')).toContain(aclGap)
  for (const flags of ['--dry-run', '--timeout 60']) {
    expect(await west.run(`mirror promote east ${flags}`)).toMatch(
      /^exit 1.*nothing was promoted.*needs Alter on the topics in east.*--no-fence.*ACLs of east.*--no-acls/s,
    )
  }

  await east.ok('acl remove --deny -p User:bob -o Alter -t orders', 'produce orders')
  await west.ok('mirror start east --acls', 'mirror promote east')
  expect(await east.run('produce orders')).toMatch(/^exit 1.*orders is fenced/s)

  await west.ok(
    'mirror start east --topics logs',
    'acl add -p User:alice -o Describe --cluster',
    'acl add -p User:alice -o Alter -t *',
  )
  for (const command of ['pause', 'failover']) {
    expect(await west.run(`mirror ${command} east --topics logs`, 'alice')).toMatch(/^exit 1.*CLUSTER_AUTHORIZATION/s)
  }
})

test("a password that is renewed in the node's files is taken without a reload", async () => {
  const { east, west, logInAs } = await startSecuredSites()
  await east.ok('acl add -p User:bob -o Describe --group * --cluster')
  await west.ok('mirror start east --topics orders')
  logInAs('bob', 'expired')
  await west.broker.restart(west.settings)
  await expect.poll(() => west.run('mirror status')).toMatch(/^exit 1.*password/s)

  logInAs('bob', PASSWORDS.bob)
  await east.ok('produce orders')
  await expect.poll(() => west.run('consume orders --until-end'), { timeout: 20_000 }).toBe('exit 0\na')
})
