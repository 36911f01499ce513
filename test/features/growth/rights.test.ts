// A growth is judged on all groups and topics, whatever the ACLs hide from its user.
import { expect, onTestFinished, test } from 'vitest'
import { Users } from '../../apps/cli/security/users.ts'
import { AUTHORIZER_SETTINGS, TestAuthority } from '../../kit/certificates.ts'
import { send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'

test('the broker judges the groups that the user may not describe, and names none of them', async () => {
  const authority = new TestAuthority()
  const broker = await TestBroker.start({
    ...authority.brokerSettings('SASL_SSL'),
    ...AUTHORIZER_SETTINGS,
    'millrace.http.listener': '127.0.0.1:0',
    'millrace.http.metrics.public': true,
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  })
  onTestFinished(async () => void (await Promise.all([broker.destroy(), authority.remove()])))
  const users = new Users(broker.port, authority)
  await users.prepare('topic create orders', 'topic create prices --config cleanup.policy=compact')
  await users.prepare('group reset-offsets billing -t orders --to-earliest')
  await users.give('alice', 'All topic orders', 'All topic prices', 'Describe cluster', 'Describe group workers')
  const grow = (topic: string) => users.run('alice', `topic grow ${topic} --times 2 --hash murmur2 --dry-run`)
  expect(await grow('orders')).toMatch(/^exit 0.*1 groups that this user may not describe get no order/s)
  expect((await send(broker.httpPort, '/metrics')).text).toMatch(/^millrace_denied_requests_total\S* 0$/m)

  await users.prepare('topic create billing-totals-changelog')
  const refusal = await grow('orders')
  expect(refusal).toMatch(/^exit 1.*Kafka Streams reads it as \(hidden\)/s)
  expect(refusal).not.toContain('billing')

  // She may describe this group, but not the config that says whether it has an order.
  await users.prepare('group delete billing', 'group reset-offsets workers --share -t prices --to-earliest')
  expect(await grow('prices')).toMatch(/^exit 1.*the share group workers would get its records again/s)
})
