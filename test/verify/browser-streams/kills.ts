// The example's own service and page, while the service and the brokers are killed.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { startCluster } from '../../kit/cluster.ts'
import { send } from '../../kit/http.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { freePort } from '../../kit/ports.ts'
import { seededIntegers } from '../../kit/random.ts'
import type { Environment } from '../../kit/run.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'
import type { Browser } from '../console/browser.ts'
import type { Report } from '../lib/verify.ts'
import { EXAMPLE } from './site.ts'
import { expectShown, openPage, openSource } from './viewers.ts'

const CHANGE_MS = 10
const OTHER_KEYS = 9
/** A tail gives up after an outage of 30 s. */
const GIVE_UP_MS_MAX = 60_000

export async function kills(browser: Browser, report: Report, rounds: number, seed: number) {
  const below = seededIntegers(seed)
  const settings = { ...QUICK_SETTINGS, 'min.insync.replicas': 2, 'default.replication.factor': 3 }
  const cluster = await startCluster(report.directory, { settings })
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const port = await freePort()
  const launch = () => startService(report, port, { MILLRACE_BOOTSTRAP: bootstrap })
  let service = await launch()
  const log = await connect({ bootstrap, onNotice() {} })
  const orders = await log.topic('orders')
  const { partition } = await orders.send({ key: '7', value: 'before the viewers' })
  const judges = await openJudges(browser, port)

  const values: string[] = []
  const sends: Promise<unknown>[] = []
  const sending = setInterval(() => {
    values.push(`change ${values.length}`)
    sends.push(orders.send({ key: '7', value: values.at(-1)! }))
    for (let i = 0; i < OTHER_KEYS; i++) sends.push(orders.send({ key: `other-${below(100)}`, value: 'other' }))
  }, CHANGE_MS)
  const untilCaughtUp = async () => {
    const count = values.length + 1
    for (const judge of judges) await until(async () => (await judge.shown()).length >= count, GIVE_UP_MS_MAX)
  }
  const leaderOfFullIsr = () =>
    retry(async () => {
      const { leader, isr } = (await log.admin.describeTopic('orders'))[partition]!
      if (isr.length < cluster.ids.length) throw new Error(`the ISR is ${isr}`)
      return leader!
    })

  try {
    for (let round = 0; round < rounds; round++) {
      const leader = await leaderOfFullIsr()
      await untilCaughtUp()
      await sleep(below(500))
      // The service outlives the leader, dies alone, or dies with the leader.
      const killsLeader = round % 3 !== 1
      const killsService = round % 3 !== 0
      await Promise.all([killsLeader && cluster.kill(leader), killsService && service.kill()])
      const victims = [killsLeader && `the leader, node ${leader}`, killsService && 'the service'].filter(Boolean)
      report.say(`killed at change ${values.length}: ${victims.join(', and ')}`)
      if (killsService) service = await launch()
      await untilCaughtUp()
      if (killsLeader) await cluster.start(leader)
    }
  } finally {
    clearInterval(sending)
  }
  await Promise.all(sends)
  await expectShown(report, judges, values, `${values.length} changes among ${sends.length} records, once and in order`)
  report.check(judges[1].resetCount() === 1, 'no kill has caused a reset')
  await Promise.all([...judges.map((judge) => judge.close()), log.close(), service.kill()])
  await cluster.close()
}

export async function outage(browser: Browser, report: Report) {
  const port = await freePort()
  const bootstrap = `127.0.0.1:${await freePort()}`
  const options = { directory: join(report.directory, 'data'), settings: { listeners: `PLAINTEXT://${bootstrap}` } }
  let broker = await startBroker(options)
  let service = await startService(report, port, { MILLRACE_BOOTSTRAP: bootstrap })
  let judges = await openJudges(browser, port)
  const post = (body: string) => send(port, '/orders/7', { body })
  await post('before')
  await expectShown(report, judges, ['before'], 'it has a change')

  await broker.kill()
  const { status, text } = await send(port, '/orders/7/events', { signal: AbortSignal.timeout(GIVE_UP_MS_MAX) })
  report.check(
    status === 200 && /^retry: 1000\n(:\n)+$/.test(text),
    `without brokers, a new viewer gets ${status} and ${JSON.stringify(text)}`,
  )
  await until(() => service.log.match(/gave up after/g)?.length === judges.length + 1)
  broker = await startBroker(options)
  await post('after')
  await expectShown(report, judges, ['before', 'after'], 'it resumes after an outage that has ended its tail')
  await Promise.all([...judges.map((judge) => judge.close()), service.kill(), broker.kill()])

  service = await startService(report, port, { MILLRACE_BOOTSTRAP: '' })
  judges = await openJudges(browser, port)
  const [{ page }] = judges
  await page.getByLabel('Change').fill('typed')
  await page.getByRole('button', { name: 'Send' }).click()
  await expectShown(report, judges, ['typed'], 'on the engine, the form sends a change')
  await service.kill()
  service = await startService(report, port, { MILLRACE_BOOTSTRAP: '' })
  const statuses = [await post('x'.repeat(70_000)), await send(port, '/orders'), await post('restarted')]
  report.check(
    statuses.map((each) => each.status).join() === '413,404,204',
    'a long change and a wrong path are refused',
  )
  await expectShown(report, judges, ['typed', 'restarted'], 'on the engine, it resumes after a kill')
  await Promise.all([...judges.map((judge) => judge.close()), service.kill()])
}

async function startService({ directory }: Report, port: number, environment: Environment): Promise<NodeProcess> {
  const service = new NodeProcess([process.execPath, join(EXAMPLE, 'service.mjs')], {
    cwd: directory,
    environment: { ...environment, PORT: `${port}` },
    stderrPath: join(directory, 'service.stderr'),
  })
  await service.waitForOutput(/listening on/)
  service.expectAlive('the service')
  return service
}

function openJudges(browser: Browser, port: number) {
  const origin = `http://127.0.0.1:${port}`
  return Promise.all([openPage(browser, origin), openSource(`${origin}/orders/7/events`)])
}
