// Do brokers of Apache Kafka and of millrace form one secured cluster? Every listener has SASL_SSL. Users, ACLs, tokens
// and quotas that are created through a broker of one make hold at the other. Each broker leads, is killed, and returns
// to the ISR.
//
//   npm run verify -- secure-mixed [--controllers kafka,millrace] [--small]     needs a JDK, and Maven once

import { LOGIN_MODULES } from '../../src/base/config/security/classes.ts'
import { Operation, Permission, ResourceType } from '../../src/base/model/acl.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { createDelegationTokenApi } from '../../src/base/wire/generated/38-create-delegation-token.ts'
import { describeClientQuotasApi } from '../../src/base/wire/generated/48-describe-client-quotas.ts'
import type { PasswordLogin } from '../../src/client/security.ts'
import { AUTHORIZER_SETTINGS, loginSettings, saslSettings, TestAuthority } from '../kit/certificates.ts'
import { Client, fetch, produce } from '../kit/client.ts'
import { startCluster } from '../kit/cluster.ts'
import { runKafka } from '../kit/kafka.ts'
import { aclOf, createAcls, logIn, setQuotas, setScramPassword } from '../kit/security.ts'
import { propertiesOf } from '../kit/settings.ts'
import { retry } from '../kit/until.ts'
import { createTopic, leadersBy, makeLeader, nameOf, recordsOf, untilInSync, waitFor } from './lib/cluster-admin.ts'
import { runParts } from './lib/parts.ts'
import { recordBatch } from './lib/records.ts'
import { type Report, verify } from './lib/verify.ts'

const CONTROLLER = 1
const KAFKA = 2
const MILLRACE = 3
const TOPIC = 'orders'
const mechanism = 'SCRAM-SHA-256'
const loginOf = (username: string): PasswordLogin => ({ mechanism, username, password: `${username}-secret` })

await verify('secure-mixed', { controllers: { type: 'string' } }, (flags, report) => {
  const parts = {
    kafka: (report: Report) => under('kafka', report),
    millrace: (report: Report) => under('millrace', report),
  }
  return runParts(parts, flags.controllers ?? (flags.small ? 'millrace' : undefined), report)
})

async function under(controller: 'kafka' | 'millrace', { directory, check }: Report): Promise<void> {
  const authority = new TestAuthority()
  const tls = { ca: authority.issuer.cert }
  const cluster = await startCluster(directory, {
    ids: [CONTROLLER, KAFKA, MILLRACE, 4],
    isKafka: (id) => id === KAFKA || (id === CONTROLLER && controller === 'kafka'),
    rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
    launch: () => ({ shards: 2 }),
    formatting: ['--add-scram', `${mechanism}=[name=admin,password=admin-secret]`],
    client: { tls, sasl: loginOf('admin') },
    settings: {
      ...AUTHORIZER_SETTINGS,
      ...authority.storeSettings('node'),
      ...saslSettings('CONTROLLER'),
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
      'inter.broker.listener.name': 'PLAINTEXT',
      'sasl.enabled.mechanisms': mechanism,
      'listener.name.controller.sasl.enabled.mechanisms': 'PLAIN',
      'sasl.mechanism.inter.broker.protocol': mechanism,
      'listener.name.plaintext.scram-sha-256.sasl.jaas.config': `${LOGIN_MODULES[mechanism]} required username="admin" password="admin-secret";`,
      'connections.max.reauth.ms': 10_000,
      'delegation.token.secret.key': 'a key for tokens',
      'broker.heartbeat.interval.ms': 500,
      'broker.session.timeout.ms': 5000,
      'auto.leader.rebalance.enable': false,
      'min.insync.replicas': 2,
      'offsets.topic.num.partitions': 3,
      'group.initial.rebalance.delay.ms': 0,
    },
  })
  /** A broker may learn of a user a moment after another has created it. */
  const as = <Result>(login: PasswordLogin, id: number, action: (client: Client) => Promise<Result>) =>
    retry(async () => {
      const client = await Client.connectTls(cluster.portOf(id), tls)
      const { errorCode } = await logIn(client, login)
      if (errorCode !== 0) throw new Error(`${login.username} cannot log in at ${nameOf(cluster, id)}`)
      return client
    }).then((client) => action(client).finally(() => client.close()))
  const acknowledged: string[] = []
  const write = (login: PasswordLogin, id: number) =>
    as(login, id, async (client) => {
      const value = `${acknowledged.length}`.padEnd(20_000)
      const { errorCode } = await produce(client, TOPIC, 0, recordBatch([value]))
      if (errorCode === 0) acknowledged.push(value)
      return errorCode
    })
  await createTopic(cluster, MILLRACE, TOPIC, [cluster.brokers])
  await untilInSync(cluster, MILLRACE, [TOPIC])

  for (const [maker, leader] of [
    [KAFKA, MILLRACE],
    [MILLRACE, KAFKA],
  ] as const) {
    const user = loginOf(`user-of-${maker}`)
    const right = (operation: number, permissionType: number = Permission.Allow) =>
      aclOf(user.username, operation, ResourceType.Topic, TOPIC, { permissionType })
    const asAdmin = (action: (client: Client) => Promise<void>) => as(loginOf('admin'), maker, action)
    const route = `made through ${nameOf(cluster, maker)}, at ${nameOf(cluster, leader)}`
    await makeLeader(cluster, leader, TOPIC, 0)
    await asAdmin((client) => setScramPassword(client, user.username, user.password))
    check((await write(user, leader)) === ErrorCode.TopicAuthorizationFailed, `a user, ${route}, may not write`)
    await asAdmin((client) => setQuotas(client, { user: user.username }, { producer_byte_rate: 1e6 }))
    await asAdmin((client) =>
      createAcls(client, [right(Operation.Read, Permission.Deny), right(Operation.Read), right(Operation.Write)]),
    )
    await waitFor('the ACL', async () => (await write(user, leader)) === 0)
    const { errorCode } = await as(user, leader, (client) => fetch(client, TOPIC, 0, 0))
    check(errorCode === ErrorCode.TopicAuthorizationFailed, `an allow and a deny, ${route}, hold`)
    const filter = { components: [{ entityType: 'user', matchType: 0, match: user.username }], strict: true }
    const { entries } = await as(loginOf('admin'), leader, (client) => client.call(describeClientQuotasApi, filter))
    check(entries?.[0]?.values[0]?.value === 1e6, `a quota, ${route}, is described`)
    const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 }
    const { tokenId, hmac } = await as(user, maker, (client) => client.call(createDelegationTokenApi, request))
    const token = {
      mechanism,
      username: tokenId,
      password: Buffer.from(hmac).toString('base64'),
      isDelegationToken: true,
    } as const
    check((await write(token, leader)) === 0, `a delegation token, ${route}, writes as its owner`)

    await cluster.kill(leader)
    const next = async () => (await leadersBy(cluster, maker, TOPIC))[0]!
    await waitFor(
      'a write at the next leader',
      async () => cluster.brokers.includes(await next()) && (await write(user, await next())) === 0,
    )
    await cluster.start(leader)
    await untilInSync(cluster, leader, [TOPIC])
  }

  for (const id of cluster.brokers) {
    await makeLeader(cluster, id, TOPIC, 0)
    const values = (await recordsOf(cluster, id, TOPIC)).get(`${TOPIC}-0`)!.map(([, value]) => value)
    check(
      acknowledged.every((value) => values.includes(value)),
      `${nameOf(cluster, id)} has all ${acknowledged.length} acknowledged records`,
    )
  }

  const reader = loginOf('reader')
  await as(loginOf('admin'), MILLRACE, async (client) => {
    await setScramPassword(client, reader.username, reader.password)
    await createAcls(client, [
      aclOf('reader', Operation.Read, ResourceType.Topic, TOPIC),
      aclOf('reader', Operation.Read, ResourceType.Group, 'readers'),
    ])
  })
  for (const id of cluster.brokers) await as(reader, id, async () => undefined)
  const properties = {
    ...authority.clientSettings('SASL_SSL'),
    ...loginSettings(mechanism, reader.username, reader.password),
  }
  const consumed = await runKafka(
    'org.apache.kafka.tools.consumer.ConsoleConsumer',
    ...`--bootstrap-server ${cluster.addressOf(MILLRACE)} --topic ${TOPIC} --group readers --from-beginning --max-messages 1`.split(
      ' ',
    ),
    ...['--command-config', authority.write(propertiesOf(properties).join('\n'))],
  )
  check(consumed.trim() === '0', "Kafka's console consumer, as a plain user, starts the cluster's first group")
  await cluster.close()
  await authority.remove()
}
