// Does a secured broker withstand clients that do not belong? Each kind of bad certificate gets a clear line.
// Handshakes that never end and wrong passwords leave memory and the log bounded, and a healthy client's p99 within
// twice what it is beside good logins at the same pace.
//
//   npm run verify -- secure-hostile [--small]
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { apiVersionsApi } from '../../src/base/wire/generated/18-api-versions.ts'
import { connect } from '../kit/admin.ts'
import { startBroker } from '../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../kit/certificates.ts'
import { Client, createTopic } from '../kit/client.ts'
import { freePort } from '../kit/ports.ts'
import { logIn, setScramPassword } from '../kit/security.ts'
import { until } from '../kit/until.ts'
import type { Order } from './hostile/strangers.ts'
import { percentile, steadyLatencies } from './lib/steady-client.ts'
import { fileDescriptors, residentBytes } from './lib/usage.ts'
import { megabytes, verify } from './lib/verify.ts'

const DAY_MS = 86_400_000
const TURNS = 5
const P99_RATIO_MAX = 2
const RESIDENT_GROWTH_MAX = 64 << 20
/** A shard, and the control thread, each log at most 100 warnings and 100 other lines a second. */
const LINES_PER_SECOND_MAX = 600

await verify('secure-hostile', {}, async ({ small }, { directory, check, say }) => {
  const authority = new TestAuthority()
  const other = new TestAuthority('another authority')
  const ca = authority.issuer.cert
  const sasl = await freePort()
  const mutual = await freePort()
  const settings = {
    listeners: `SASL_SSL://127.0.0.1:${sasl},SSL://127.0.0.1:${mutual}`,
    ...authority.storeSettings('node'),
    ...saslSettings('SASL_SSL'),
    ...AUTHORIZER_SETTINGS,
    'ssl.client.auth': 'required',
    ...(small && { 'millrace.tls.handshake.timeout.ms': 2000 }),
  }
  const broker = await startBroker({ directory: join(directory, 'data'), shards: 2, settings })
  const asAdmin = async () => {
    const client = await Client.connectTls(sasl, { ca })
    await logIn(client, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
    return client
  }
  const healthy = await asAdmin()
  await createTopic(healthy, 'healthy', 1)
  await setScramPassword(healthy, 'alice', PASSWORDS.alice)

  const greet = async (opening: Promise<Client>) =>
    (await opening).call(apiVersionsApi, {
      clientSoftwareName: 'verify',
      clientSoftwareVersion: '1',
      clusterId: null,
      nodeId: -1,
    })
  const withCertificate = ({ key, cert }: { key?: string; cert?: string }) =>
    greet(Client.connectTls(mutual, { ca, key, cert } as never))
  const wrongHost = { host: '127.0.0.1', port: sasl }
  await refused('an expired certificate', /expired/, () =>
    withCertificate(authority.issue('alice', { days: 1, notBefore: new Date(Date.now() - 3 * DAY_MS) })),
  )
  await refused('a self-signed certificate', /self.signed/, () => withCertificate(other.issuer))
  await refused("another authority's certificate", /issuer|authority/, () => withCertificate(other.issue('alice')))
  await refused('no certificate', /certificate/, () => withCertificate({}))
  await refused('a plaintext client', /does not speak TLS/, () => greet(Client.connect(sasl)))
  await refused(
    'a client that does not trust the broker',
    /./,
    () => connect(wrongHost, { tls: { ca: other.issuer.cert } }),
    false,
  )
  await checkWrongHost()

  const strangers = fork(new URL('./hostile/strangers.ts', import.meta.url))
  const order = async (kind: Order['kind'], count: number): Promise<number> => {
    strangers.send({ kind, count, port: sasl, ca } satisfies Order)
    return (await once(strangers, 'message'))[0]
  }
  await once(strangers, 'message')
  await steadyLatencies(healthy, 'healthy', order('logins', small ? 50 : 1000))
  await flood('handshakes that never end', 'handshakes', small ? 600 : 5000, 1, /handshake has failed: it /)
  await flood('wrong passwords', 'passwords', small ? 200 : 10_000, small ? 1 : TURNS, /authentication failed/)
  strangers.disconnect()
  await broker.stop()
  await Promise.all([authority.remove(), other.remove()])

  /** A client that hangs up by itself leaves the broker nothing to log. */
  async function refused(what: string, pattern: RegExp, attempt: () => Promise<unknown>, isLogged = true) {
    const from = broker.log.length
    const error = await attempt().then(
      () => null,
      (error: Error) => error.message,
    )
    const lineOf = () => /"msg":"(a TLS handshake has failed.*)"/.exec(broker.log.slice(from))?.[1]
    if (isLogged) await until(() => lineOf() !== undefined)
    const line = isLogged ? lineOf()! : error
    check(error !== null && pattern.test(line!), `${what}: ${line}`)
  }

  async function checkWrongHost() {
    const { keystore } = authority.issue('node', { hosts: ['elsewhere.example'] })
    const settings = { ...authority.brokerSettings('SSL'), 'ssl.keystore.location': keystore }
    const misnamed = await startBroker({ directory: join(directory, 'misnamed'), settings })
    await refused(
      'a certificate for another host',
      /elsewhere\.example/,
      () => connect({ port: misnamed.port }, { tls: { ca } }),
      false,
    )
    await misnamed.stop()
  }

  async function flood(what: string, kind: Order['kind'], count: number, turns: number, pattern: RegExp) {
    const before = { resident: residentBytes(broker.pid), descriptors: fileDescriptors(broker.pid) }
    const good: number[] = []
    const bad: number[] = []
    const lines: string[] = []
    let closed = 0
    let seconds = 0
    let resident = 0
    const watching = setInterval(() => (resident = Math.max(resident, residentBytes(broker.pid))), 100)
    for (let turn = 0; turn < turns; turn++) {
      good.push(...(await steadyLatencies(healthy, 'healthy', order('logins', Math.min(count, 2000) / turns))))
      const from = broker.log.length
      const startedMs = performance.now()
      const flooding = order(kind, count / turns).then((ended) => (closed += ended))
      bad.push(...(await steadyLatencies(healthy, 'healthy', flooding)))
      seconds += Math.ceil((performance.now() - startedMs) / 1000)
      lines.push(...broker.log.slice(from).split('\n'))
    }
    clearInterval(watching)
    await until(() => fileDescriptors(broker.pid) <= before.descriptors + 8)
    check(closed === count, `${closed} ${what} are closed by the broker`)
    const line = lines.map((each) => /"msg":"(.*)"/.exec(each)?.[1] ?? '').find((each) => pattern.test(each))
    check(
      line !== undefined && lines.length <= LINES_PER_SECOND_MAX * seconds,
      `${lines.length} lines in ${seconds} s, such as: ${line}`,
    )
    check(
      resident - before.resident <= RESIDENT_GROWTH_MAX,
      `resident: ${megabytes(before.resident)}, then at most ${megabytes(resident)}`,
    )
    const expected = percentile(good, 0.99)
    const found = percentile(bad, 0.99)
    const claim = `healthy p99: ${expected.toFixed(2)} ms beside good logins, ${found.toFixed(2)} ms beside them`
    if (small) say(claim)
    else check(found <= P99_RATIO_MAX * expected, claim)
  }
})
