// A secret is planted in every place that takes one, and must appear in nothing that a node or the command shows.
import { createPrivateKey } from 'node:crypto'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, expect, test } from 'vitest'
import { withoutSecrets } from '../../../src/apps/cli/offline/hidden-secrets.ts'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { Client } from '../../../src/client/client.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, loginSettings, TestAuthority } from '../../kit/certificates.ts'
import { bearer, send } from '../../kit/http.ts'
import { killNodes, NodeProcess } from '../../kit/node-process.ts'
import { freePorts } from '../../kit/ports.ts'
import { run } from '../../kit/run.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'
import { millrace } from './millrace.ts'

const authority = new TestAuthority()
const issuer = await startTokenIssuer('planted-client-secret')
const inDirectory = (name: string) => join(authority.directory, name)
const fileOf = (settings: NodeSettings) => authority.write(propertiesOf(settings).join('\n'))

afterAll(async () => {
  issuer.close()
  await killNodes()
  await authority.remove()
})

function encrypted(key: string, passphrase: string): string {
  return `${createPrivateKey(key).export({ format: 'pem', type: 'pkcs8', cipher: 'aes-256-cbc', passphrase })}`
}

/** A secret may leak as it is, or encoded. JSON writes bytes as an array, or as an object with numbered keys. */
function formsOf(secret: string | Uint8Array): string[] {
  const bytes = Buffer.from(secret).subarray(0, 24)
  const numbers = [`${[...bytes]}`, JSON.stringify(new Uint8Array(bytes)).slice(0, -1)]
  return [...(typeof secret === 'string' ? [secret] : []), bytes.toString('hex'), bytes.toString('base64'), ...numbers]
}

test('no planted secret is in a log, a metric, an error, DescribeConfigs, a dump or a bundle', async () => {
  const [port, inlinePort, controllerPort, httpPort] = (await freePorts(4)) as [number, number, number, number]
  const node = authority.issue('node')
  const inline = authority.issue('node')
  const stored = authority.issue('node')
  const escaped = (pem: string) => pem.replaceAll('\n', '\\n')
  const users = `username="admin" password="planted-admin" user_admin="planted-admin" user_bob="\${env:BOB}"`
  const settings: NodeSettings = {
    'log.dirs': inDirectory('data'),
    'millrace.shards': 2,
    'offsets.topic.num.partitions': 1,
    listeners: `USERS://127.0.0.1:${port},INLINE://127.0.0.1:${inlinePort},CONTROLLER://127.0.0.1:${controllerPort}`,
    'listener.security.protocol.map': 'USERS:SASL_SSL,INLINE:SSL,CONTROLLER:SASL_SSL',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
    'inter.broker.listener.name': 'USERS',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    ...authority.storeSettings(),
    ...issuer.settings,
    ...AUTHORIZER_SETTINGS,
    'ssl.keystore.type': 'PEM',
    'ssl.key.password': 'planted-key-password',
    ...Object.fromEntries(
      ['users', 'controller', 'http'].map((name) => [
        `listener.name.${name}.ssl.keystore.location`,
        authority.write(encrypted(node.key, 'planted-key-password') + node.cert),
      ]),
    ),
    'ssl.keystore.password': 'planted-keystore-password',
    'ssl.truststore.password': 'planted-truststore-password',
    'listener.name.inline.ssl.keystore.key': escaped(inline.key),
    'listener.name.inline.ssl.keystore.certificate.chain': escaped(inline.cert),
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.users.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
    'listener.name.users.plain.sasl.jaas.config': `${LOGIN_MODULES.PLAIN} required ${users};`,
    'listener.name.controller.plain.sasl.jaas.config': `${LOGIN_MODULES.PLAIN} required ${users};`,
    'listener.name.users.oauthbearer.sasl.jaas.config': `${LOGIN_MODULES.OAUTHBEARER} required clientId="node" clientSecret="planted-client-secret";`,
    'config.providers': 'env,file',
    'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    'delegation.token.secret.key': `\${file:${fileOf({ key: 'planted-token-key' })}:key}`,
    'plugin.api.key': 'planted-unknown',
    'millrace.http.listener': `127.0.0.1:${httpPort}`,
    'millrace.http.ssl': true,
    'millrace.http.token': 'planted-console-token',
    'millrace.http.metrics.token': 'planted-metrics-token',
    'millrace.log.level': 'trace',
    'millrace.audit.log': 'all',
    'connection.failed.authentication.delay.ms': 0,
  }
  const file = fileOf(settings)
  process.env.BOB = 'planted-bob'
  const broker = new NodeProcess(millraceCommand(['start', file]), { stderrPath: inDirectory('log') })
  await broker.waitForOutput(/listening on/)
  const shown: [where: string, text: string][] = []
  const show = (where: string, text: string) => {
    shown.push([where, text])
    return text
  }
  const login = (mechanism: 'PLAIN' | 'SCRAM-SHA-256', user: string, password: string) =>
    fileOf({
      'security.protocol': 'SASL_SSL',
      ...authority.storeSettings(),
      ...loginSettings(mechanism, user, password),
    })
  const admin = login('PLAIN', 'admin', 'planted-admin')
  const command = async (exitCode: number, line: string, config: string | null = admin, input = '') => {
    const remote = config === null ? '' : ` -b 127.0.0.1:${port} --command-config ${config}`
    const [exit, ...lines] = await millrace(`${line}${remote}`, undefined, { input: [input] })
    expect(exit, `${line}\n${lines.join('\n')}`).toBe(`exit ${exitCode}`)
    return show(line, lines.join('\n'))
  }

  await command(0, 'user add alice', admin, 'planted-alice\n')
  await command(0, 'topic list', login('SCRAM-SHA-256', 'alice', 'planted-alice'))
  expect(await command(1, 'status', login('PLAIN', 'bob', 'planted-bob'))).toMatch(
    /this user may not describe the cluster/,
  )
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256'] as const)
    await command(1, 'status', login(mechanism, 'alice', 'planted-wrong'))
  await command(
    1,
    'status',
    fileOf({
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': 'Module required password="planted-unfinished',
    }),
  )
  const storedFile = authority.write(encrypted(stored.key, 'planted-stored') + stored.cert)
  const storing = (password: string) =>
    `listener.name.users.ssl.keystore.location=${storedFile} listener.name.users.ssl.key.password=${password}`
  await command(1, `config set --broker 1 ${storing('planted-refused')}`)
  await command(0, `config set --broker 1 ${storing('planted-stored')}`)
  await command(1, 'config set --broker 1 plugin.stored=planted-stored-unknown')
  expect(await command(0, 'config describe --broker 1 --all --json')).toContain('users.ssl.key.password')

  const ca = authority.issuer.cert
  const client = await Client.connect(
    { host: '127.0.0.1', port },
    { tls: { ca }, sasl: { mechanism: 'PLAIN', username: 'bob', password: 'planted-bob' } },
  )
  const owner = { ownerPrincipalType: null, ownerPrincipalName: null }
  const { hmac } = await client.request(createDelegationTokenApi, { ...owner, renewers: [], maxLifetimeMs: -1 })
  client.close()
  expect(hmac).toHaveLength(64)
  const jwt = issuer.issue('alice')
  const http = async (status: number, path: string, token: string, body?: object) => {
    const response = await send(httpPort, path, {
      ca,
      headers: bearer(token),
      ...(body && { body: JSON.stringify(body) }),
    })
    expect(response.status, path).toBe(status)
    return show(path, JSON.stringify(response))
  }
  await http(200, '/console/api/login', '', { jwt })
  await http(401, '/console/api/login', '', { jwt: `${jwt}A` })
  await http(401, '/console/api/login', '', { user: 'alice', password: 'planted-wrong' })
  await http(200, '/console/api/status', 'planted-console-token')
  await http(401, '/metrics', 'planted-wrong')
  expect(await http(200, '/metrics', 'planted-metrics-token')).toContain('millrace_login_failures_total')

  const out = inDirectory('bundle.gz')
  await command(0, `bundle ${file} --log ${inDirectory('log')} --out ${out}`)
  const bundle = JSON.parse(show('the bundle', gunzipSync(readFileSync(out)).toString()))
  expect(bundle).toMatchObject({ status: { exitCode: 0 }, settings: { given: { 'millrace.log.level': 'trace' } } })
  expect(bundle.machine.answer).toContainEqual({ name: 'eligible leader replicas', found: 'on', state: 'good' })
  expect(await broker.stop()).toBe(0)
  show('the log', broker.output + broker.log)
  const refused = await run(millraceCommand(['start', file], { 'ssl.key.password': 'planted-typo' }))
  expect(refused.code).toBe(1)
  show('a refused start', refused.stdout + refused.stderr)

  const metadata = inDirectory('data/__cluster_metadata-0')
  mkdirSync(inDirectory('copy'))
  cpSync(join(metadata, `${'0'.repeat(20)}.log`), inDirectory(`copy/${'0'.repeat(20)}.log`))
  writeFileSync(inDirectory('copy/server.properties'), readFileSync(file))
  for (const folder of [metadata, inDirectory('copy')]) {
    const dumped = await command(0, `log dump --records ${folder}`, null)
    expect(dumped).toMatch(/"name":"alice".*"salt":"\(hidden\)","storedKey":"\(hidden\)","serverKey":"\(hidden\)"/)
    expect(dumped).toMatch(/users.ssl.key.password","value":"\(hidden\)"/)
    if (folder === metadata) expect(dumped).toContain(storedFile)
  }

  const keys = [node, inline, stored].map(({ key }) => key.split('\n')[2]!)
  const secrets = [...keys, jwt.split('.')[2]!, hmac].flatMap(formsOf)
  // Base64 encodes a text in three ways, depending on its position.
  const planted = ['planted-', '706c616e746564', 'cGxhbnRlZC', 'BsYW50ZWQt', 'wbGFudGVkL', '112,108,97,110,116,101,100']
  const leaks = shown.flatMap(([where, text]) =>
    [...planted, ...secrets]
      .filter((form) => text.includes(form))
      .map((form) => `${where}: ${text.slice(Math.max(0, text.indexOf(form) - 100)).slice(0, 200)}`),
  )
  expect(leaks).toEqual([])
})

test("a dump hides the unknown broker configs that Apache Kafka has stored, since they may be a plugin's passwords", () => {
  const dumped = (resourceType: number, name: string) =>
    withoutSecrets({ type: 'ConfigRecord', resourceType, resourceName: '1', name, value: '7' })
  for (const name of ['plugin.key', 'listener.name.a.plain.sasl.jaas.config'])
    expect(dumped(4, name)).toMatchObject({ value: '(hidden)' })
  for (const name of ['log.retention.ms', 'leader.replication.throttled.rate'])
    expect(dumped(4, name)).toMatchObject({ value: '7' })
  expect(dumped(2, 'retention.ms')).toMatchObject({ value: '7' })
})
