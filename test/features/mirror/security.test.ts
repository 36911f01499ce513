// A mirror between secured nodes: the rights that it needs, and the ACLs that follow.
import { expect, test } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { AUTHORIZER_SETTINGS, loginSettings, TestAuthority } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'
import { TestBroker } from '../../kit/test-broker.ts'

test('missing rights are named, ACLs follow with their revocations, and only an admin changes a mirror', async ({
  onTestFinished,
}) => {
  const authority = new TestAuthority()
  const secured = { ...authority.brokerSettings('SASL_SSL'), ...AUTHORIZER_SETTINGS, 'millrace.mirror.interval.ms': 50 }
  const east = await TestBroker.start(secured)
  const source = (name: string, more = {}) =>
    Object.entries({
      'bootstrap.servers': `127.0.0.1:${east.port}`,
      ...authority.clientSettings('SASL_SSL', 'bob'),
      ...more,
    }).map(([key, value]) => [`millrace.mirror.source.${name}.${key}`, value])
  const west = await TestBroker.start({
    ...secured,
    ...Object.fromEntries([...source('east'), ...source('typo', loginSettings('PLAIN', 'bob', 'wrong'))]),
  })
  onTestFinished(async () => void (await Promise.all([east.destroy(), west.destroy(), authority.remove()])))
  const run = async ({ port }: TestBroker, line: string, user: 'admin' | 'alice' = 'admin') => {
    const file = authority.write(propertiesOf(authority.clientSettings('SASL_SSL', user)).join('\n'))
    return (await millrace(`${line} --command-config ${file}`, `127.0.0.1:${port}`)).join('\n')
  }
  const acl = async (broker: TestBroker, line: string) => expect(await run(broker, `acl ${line}`)).toMatch(/^exit 0/)

  await run(east, 'topic create orders')
  expect(await run(west, 'mirror start typo --topics orders')).toMatch(/^exit 1.*check the user name and the password/s)
  await acl(east, 'add -p User:bob -o Describe,DescribeConfigs -t orders')
  expect(await run(west, 'mirror start east --topics orders')).toMatch(/^exit 1.*orders-0: the source denies Read/s)
  await acl(east, 'add -p User:bob -o Read -t orders')
  expect(await run(west, 'mirror start east --acls')).toMatch(
    /^exit 1.*ACLs are not copied: the source.*CLUSTER_AUTHORIZATION_FAILED/s,
  )
  await acl(east, 'add -p User:bob -o Describe --cluster')
  await acl(east, 'add -p User:alice -o Read -t ord -t payroll --prefixed')
  await acl(west, 'add -p User:alice -o Describe --cluster -t local')
  expect(await run(west, 'mirror start east')).toMatch(/^exit 0/)
  expect(await run(west, 'consume orders --until-end', 'alice')).toBe('exit 0')
  expect(await run(west, 'acl list')).not.toMatch(/payroll|User:bob +Cluster/)

  await acl(east, 'remove -p User:alice -o Read -t ord --prefixed')
  await expect.poll(() => run(west, 'consume orders --until-end', 'alice')).toMatch(/TOPIC_AUTHORIZATION_FAILED/)
  expect(await run(west, 'acl list')).toMatch(/User:alice +Topic +local/)
  expect(await run(west, 'mirror status', 'alice')).toMatch(/^exit 0/)
  expect(await run(west, 'mirror failover east', 'alice')).toMatch(/^exit 1.*CLUSTER_AUTHORIZATION_FAILED/s)
  expect(await run(west, 'mirror promote east', 'alice')).toMatch(/^exit 1.*needs Alter on the cluster/s)
})
