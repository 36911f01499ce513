// An engine's directory that the last release has used is opened by this build, and by a broker months later.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { DAY_MS } from '../../../src/base/lib/units.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { SettableClock } from '../../kit/settable-clock.ts'
import { until } from '../../kit/until.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const OPEN = `import { Engine } from 'millrace'
  const log = await Engine.open({ dir: './events' })
  const jobs = await log.topic('jobs')
  const ran = []
  const last = Promise.withResolvers()
  const work = (options) => log.work({ group: 'workers', topics: ['jobs'], ...options }, (job) => {
    ran.push(String(job.value))
    if (job.value.includes('last')) last.resolve()
    if (job.value.includes('bad')) job.reject()
  })`
const CLOSE = `await last.promise
  await log.close()
  console.log(ran.join())`

const BEFORE = `${OPEN}
  await jobs.send({ value: 'skipped' })
  await work({ deadLetterTopic: 'dlq.jobs' }).ready()
  await jobs.appendMany(0, [{ value: 'old bad' }, { value: 'old last' }])
  await (await log.topic('account')).send({ value: 'opened' })
  await (await log.topic('canary', { config: { 'retention.ms': ${DAY_MS} } })).send({ value: 'expires' })
  ${CLOSE}`
const AFTER = `${OPEN}
  await jobs.send({ value: 'new last' })
  work({})
  ${CLOSE}`

export async function checkEngineUpgrade(lastRelease: string, { directory, check }: Report): Promise<void> {
  const cwd = join(directory, 'engine')
  mkdirSync(join(cwd, 'node_modules'), { recursive: true })
  const runOn = async (release: string, source: string) => {
    rmSync(join(cwd, 'node_modules/millrace'), { force: true })
    symlinkSync(release, join(cwd, 'node_modules/millrace'))
    return (await runToEnd([process.execPath, '--input-type=module', '-e', source], { cwd })).trim()
  }
  await runOn(lastRelease, BEFORE)
  const ran = await runOn(ROOT, AFTER)
  check(ran === 'new last', `after the engine's upgrade only the new job runs: ${ran}`)

  const clock = new SettableClock(join(cwd, 'clock'))
  clock.set(90 * DAY_MS)
  const settings = { 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 500 }
  const broker = await startBroker({ directory: join(cwd, 'events'), settings, ...clock.launch })
  const { connect } = await import('../../apps/node-api/package.ts')
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  const startOf = async (topic: string) => (await log.admin.topicOffsets(topic))[0]!.start
  await until(async () => (await startOf('canary')) > 0)
  const starts = await Promise.all(['account', 'jobs', 'dlq.jobs'].map(startOf))
  check(starts.join() === '0,0,0', 'three months later a broker still has its records and its dead letter')
  await log.close()
  await broker.stop()
}
