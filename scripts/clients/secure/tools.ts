// Apache Kafka's tools against a secured broker, with their property files.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { retry } from '../../../test/kit/until.ts'
import type { Report } from '../../../test/verify/lib/verify.ts'
import { javaProperties } from '../lib/security.ts'
import { ToolRuns } from '../lib/tool-runs.ts'
import { PASSWORD, type SecuredBroker, type Way } from './secured-broker.ts'

/** Users may use the topics and groups with this prefix. */
export const ALLOWED = 'ours-'
/** Users may describe this topic, but not write to it. */
export const READ_ONLY = 'read-only'

type Check = Report['check']

function toolsOf({ bootstrap, security }: Way, check: Check): ToolRuns {
  return new ToolRuns(['--bootstrap-server', bootstrap, '--command-config', javaProperties(security)], check)
}

const words = (line: string) => line.split(' ')

/** Gives alice her SCRAM credentials, and gives her and anonymous clients their rights. */
export async function grantRights(broker: SecuredBroker, check: Check): Promise<void> {
  const admin = toolsOf(broker.withLogin('PLAIN', { username: 'admin' }), check)
  for (const bits of [256, 512]) {
    await admin.expect(
      'configs',
      words(`--alter --user alice --add-config SCRAM-SHA-${bits}=[password=${PASSWORD}]`),
      /Completed/,
    )
  }
  const users = '--add --allow-principal User:alice --allow-principal User:ANONYMOUS'
  const resources = `--topic ${ALLOWED} --group ${ALLOWED} --resource-pattern-type prefixed`
  await admin.expect('acls', words(`${users} --producer --consumer ${resources}`), /Adding ACLs/)
  await admin.expect('acls', words(`${users} --operation Read --topic ${READ_ONLY}`), /Adding ACLs/)
  await admin.expect('topics', words(`--create --topic ${READ_ONLY}`), /Created topic/)
}

export async function checkTools(broker: SecuredBroker, check: Check): Promise<void> {
  const admin = toolsOf(broker.withLogin('PLAIN', { username: 'admin' }), check)
  const alice = toolsOf(broker.withLogin('SCRAM-SHA-512'), check)
  await admin.expect('topics', words('--create --topic theirs'), /Created topic/)
  await alice.expect('topics', words(`--create --topic ${ALLOWED}tools`), /Created topic/)
  await alice.expect('topics', ['--list'], (text) => text.includes(`${ALLOWED}tools`) && !text.includes('theirs'))
  await alice.expect('topics', words('--create --topic hers'), /Authorization failed/i, { code: 1 })
  await admin.expect(
    'acls',
    words('--list --principal User:alice'),
    /name=ours-, patternType=PREFIXED.*operation=WRITE/s,
  )
  await alice.expect('acls', ['--list'], /ClusterAuthorizationException/, { code: 1 })

  const writer = toolsOf(broker.withCertificate('alice'), check)
  const topic = ['--topic', `${ALLOWED}tools`]
  await writer.expect('console-producer', topic, (text) => !/Exception/.test(text), { input: 'one line\n' })
  const reading = [...topic, ...words('--from-beginning --max-messages 1 --timeout-ms 30000 --group')]
  await alice.expect('console-consumer', [...reading, `${ALLOWED}tools`], /^one line$/m)
  await alice.expect('console-consumer', [...reading, 'theirs'], /GroupAuthorizationException/, { code: 'any' })
  const deny = `--deny-principal User:alice --operation Read ${topic.join(' ')}`
  await admin.expect('acls', words(`--add ${deny}`), /Adding ACLs/)
  await alice.expect('console-consumer', [...reading, `${ALLOWED}denied`], /TopicAuthorizationException/, {
    code: 'any',
  })
  await admin.expect('acls', words(`--remove --force ${deny}`), (text) => !/Exception/.test(text))
  await alice.expect('console-consumer', [...reading, `${ALLOWED}again`], /^one line$/m)

  await admin.expect('configs', words('--alter --user bob --add-config producer_byte_rate=1048576'), /Completed/)
  await admin.expect(
    'configs',
    words('--describe --entity-type users'),
    /'bob' are producer_byte_rate=1048576.*'alice' are (SCRAM-SHA-\d+=iterations=4096(, )?){2}/s,
  )
  await checkTokens(broker, alice, check)
  await checkKeystore(broker, admin, check)
}

async function checkTokens(broker: SecuredBroker, alice: ToolRuns, check: Check): Promise<void> {
  const created = await alice.expect(
    'delegation-tokens',
    words('--create --max-life-time-period -1'),
    /Created delegation token/,
  )
  const [, username = '', password = ''] = /^(\S+) +(\S{80,}) +User:alice/m.exec(created) ?? []
  const holder = toolsOf(broker.withLogin('SCRAM-SHA-256', { username, password, isDelegationToken: true }), check)
  await holder.expect('topics', ['--list'], (text) => text.includes(`${ALLOWED}tools`) && !text.includes('theirs'))
  await alice.expect('delegation-tokens', words('--describe --owner-principal User:alice'), (text) =>
    text.includes(username),
  )
  await alice.expect('delegation-tokens', words(`--renew --renew-time-period -1 --hmac ${password}`), /Completed renew/)
  await alice.expect(
    'delegation-tokens',
    words(`--expire --expiry-time-period -1 --hmac ${password}`),
    /Completed expire/,
  )
  await holder.expect('topics', ['--list'], /Authentication failed/, { code: 1 })
}

async function checkKeystore({ stores, anonymous }: SecuredBroker, admin: ToolRuns, check: Check): Promise<void> {
  await stores.issue('renewed', 'broker')
  const configs = Object.entries(stores.settings('keystore', 'renewed', 'PKCS12')).map(
    ([key, value]) => `listener.name.tls.${key}=${value}`,
  )
  await admin.expect('configs', words(`--alter --broker 1 --add-config ${configs.join()}`), /Completed/)
  await admin.expect('configs', words('--describe --broker 1'), /tls\.ssl\.keystore\.password=null sensitive=true/)
  const { bootstrap, security } = anonymous()
  const served = retry(async () => {
    const socket = connect(Number(bootstrap.split(':')[1]), '127.0.0.1', { ca: readFileSync(security.ca) })
    await once(socket, 'secureConnect')
    const { fingerprint256 } = socket.getPeerCertificate()
    socket.destroy()
    if (fingerprint256 !== stores.fingerprintOf('renewed')) throw new Error('the listener has its old certificate')
  })
  check(
    await served.then(
      () => true,
      () => false,
    ),
    'the listener serves the keystore that kafka-configs has set',
  )
}
