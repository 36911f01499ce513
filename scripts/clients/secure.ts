// Runs the common clients and Apache Kafka's tools against a broker with TLS, SASL and ACLs. Each client produces and
// consumes in a group with each way to authenticate, outlives its SASL session, and reports a wrong password and a
// missing right in its usual words.
//
//   npm run clients:secure -- [--broker=millrace|kafka] [--only=tools,kcat,aiokafka,…] [--small]
//     [--markdown=docs/clients.md]
//
// It needs what all.ts needs, and openssl. `--small` tries one way to authenticate. `--markdown` replaces the table of
// that page.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LOGIN_MODULES } from '../../src/base/config/security/classes.ts'
import { forEachLine, numberLines, readCorpus } from '../../test/verify/lib/corpus.ts'
import { requirePrograms, verify } from '../../test/verify/lib/verify.ts'
import { CLIENT_KEYS, type InstalledClient, installClient } from './lib/client.ts'
import { checkError, checkReauthentication, checkTrip, type Trip } from './secure/client-checks.ts'
import { startSecuredBroker, type Way } from './secure/secured-broker.ts'
import { ALLOWED, checkTools, grantRights, READ_ONLY } from './secure/tools.ts'

const TABLE = /^\| Client \| TLS .*\n(?:\|.*\n)+/m
const MECHANISMS = Object.keys(LOGIN_MODULES) as (keyof typeof LOGIN_MODULES)[]

/**
 * The words in which each client reports a failed login and a denied write. They are the same with Apache Kafka. Some
 * clients take the challenge that rejects an OAUTHBEARER token for a success, and fail at their next request.
 */
const ERRORS: Readonly<Record<string, readonly [login: RegExp, right: RegExp]>> = {
  'apache-kafka': [/SaslAuthenticationException|Authentication failed/, /TopicAuthorizationException/],
  kcat: [/SASL authentication error/, /Topic authorization failed/],
  kafkajs: [/KafkaJSSASLAuthenticationError|ILLEGAL_SASL_STATE/, /Not authorized to access topics/],
  platformatic: [/SASL authentication failed|ILLEGAL_SASL_STATE/, /TOPIC_AUTHORIZATION_FAILED/],
  'confluent-javascript': [/SASL authentication error/, /Topic authorization failed/],
  'python-kafka': [/NoBrokersAvailable|AuthenticationFailedError/, /TopicAuthorizationFailedError/],
  'confluent-python': [/SASL authentication error/, /Topic authorization failed/],
  aiokafka: [/SaslAuthenticationFailed|Unable to bootstrap|Unable to update metadata/, /TopicAuthorizationFailedError/],
  'franz-go': [/SASL_AUTHENTICATION_FAILED|unexpected data in oauth response/, /TOPIC_AUTHORIZATION_FAILED/],
  sarama: [/SASL Authentication failed/, /not authorized to access this topic/],
  'kafka-go': [/SASL Authentication Failed/, /Topic Authorization Failed/],
}

const options = {
  broker: { type: 'string', default: 'millrace' },
  only: { type: 'string', default: ['tools', ...CLIENT_KEYS].join() },
  markdown: { type: 'string' },
} as const

await verify('secure-clients', options, async (flags, { directory, check, say }) => {
  requirePrograms('openssl', 'keytool', 'kcat')
  if (!['millrace', 'kafka'].includes(flags.broker)) throw new Error('the broker must be millrace or kafka')
  const corpus = numberLines(readCorpus(400_000))
  const file = join(directory, 'corpus')
  writeFileSync(file, corpus)
  const lines: Buffer[] = []
  forEachLine(corpus, (line) => lines.push(line.subarray(0, -1)))
  const broker = await startSecuredBroker(flags.broker === 'kafka', directory)
  await grantRights(broker, check)
  const allWays: [string, Way][] = [
    ['TLS', broker.anonymous()],
    ['Mutual TLS', broker.withCertificate('alice')],
    ...MECHANISMS.map((name): [string, Way] => [name, broker.withLogin(name)]),
  ]
  const ways = allWays.filter(([name]) => !flags.small || name === 'SCRAM-SHA-256')
  const keys = flags.only.split(',')
  if (keys.includes('tools')) await checkTools(broker, check)
  const rows = [['Client', ...ways.map(([name]) => name), 'Re-authentication']]
  rows.push(rows[0]!.map(() => '---'))
  let topics = 0
  for (const key of keys.filter((each) => each !== 'tools')) rows.push(await rowOf(await installClient(key)))
  const table = rows.map((row) => `| ${row.join(' | ')} |\n`).join('')
  console.log(`\n${table}`)
  if (flags.markdown !== undefined) {
    writeFileSync(
      flags.markdown,
      readFileSync(flags.markdown, 'utf8').replace(TABLE, () => table),
    )
  }

  async function rowOf(client: InstalledClient): Promise<string[]> {
    say(client.name)
    const cells = [client.name]
    const usable = ways.filter(([name]) => name !== 'OAUTHBEARER' || !client.lacksOauth)
    for (const [name, way] of ways) {
      const isUsable = usable.some(([each]) => each === name)
      cells.push(isUsable ? await cellOf(name, checkTrip(client, await tripOf(way))) : 'not in the client')
    }
    const brief = await tripOf(broker.withLogin('PLAIN', {}, 'BRIEF'))
    const plain = broker.withLogin('PLAIN')
    cells.push(await cellOf('re-authentication', checkReauthentication(client, brief, plain, broker.metricsUrl)))
    const [login, right] = ERRORS[client.key]!
    const feed = (way: Way) => client.feed(client.installation, { ...way, topic: READ_ONLY, idempotent: false })
    for (const mechanism of MECHANISMS.filter((each) => usable.some(([name]) => name === each))) {
      const way = broker.withLogin(mechanism, { password: 'a-wrong-password' })
      await cellOf(`${mechanism} with wrong credentials`, checkError(feed(way), login))
    }
    await cellOf('a missing right', checkError(feed(plain), right))
    return cells
  }

  async function tripOf(way: Way): Promise<Trip> {
    const topic = `${ALLOWED}${topics++}`
    await broker.createTopic(topic)
    return { ...way, topic, file, lines }
  }

  async function cellOf(what: string, checked: Promise<string>): Promise<string> {
    const found = await checked.catch((error: Error) => error)
    check(typeof found === 'string', `${what}: ${found}`)
    return typeof found === 'string' ? found : '**no**'
  }
})
