// An engine has no operator: it goes on by itself after a crash, and forwards what lies behind damage.
import { rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { FIELD, flipBit, storedBatchAt } from '../../kit/damage.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { killNodes, NodeProcess } from '../../kit/node-process.ts'
import { freePort } from '../../kit/ports.ts'
import { run } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { connect, Engine, gate, upTo, valuesIn } from '../node-api/package.ts'

const directory = temporaryDirectory('unattended')
afterAll(() => killNodes().then(() => removeDirectory(directory)))
/** No session ends by itself before `until` gives up. That of a classic member is the client's choice. */
const settings = {
  'millrace.journal.bytes': 12 << 20,
  'millrace.log.level': 'fatal',
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'share.coordinator.state.topic.num.partitions': 2,
  'group.initial.rebalance.delay.ms': 0,
  'group.consumer.max.session.timeout.ms': 600_000,
  'group.consumer.session.timeout.ms': 600_000,
  'group.share.max.session.timeout.ms': 600_000,
  'group.share.session.timeout.ms': 600_000,
}

test("a kill ends the program's members and transactions, and spares those of the listeners' clients", async () => {
  const bootstrap = `127.0.0.1:${await freePort()}`
  const options = { dir: `${directory}/killed`, listeners: `PLAINTEXT://${bootstrap}`, settings }
  const program = fileURLToPath(new URL('./crashing.mjs', import.meta.url))
  const child = new NodeProcess([process.execPath, program, JSON.stringify(options)], {
    stderrPath: `${directory}/stderr`,
  })
  await child.waitForOutput(/busy/)
  const outsider = await connect({ bootstrap, onNotice() {} })
  await outsider.consume({ group: 'outside', topics: ['jobs'] }, () => {}).ready()
  const { members } = await outsider.admin.describeGroup('outside')
  await outsider.topic('theirs', { partitions: 1 })
  const sent = gate()
  const restarted = gate()
  const committed = outsider.transaction('outside', async (tx) => {
    await tx.send('theirs', { value: 'committed after the restart' })
    sent.open()
    await restarted.opened
  })
  await sent.opened
  await child.kill()

  const notices: string[] = []
  const engine = await Engine.open({ ...options, onNotice: (message) => notices.push(message) })
  for (const group of ['modern', 'classic', 'static', 'retired', 'workers'])
    await until(async () => (await engine.admin.describeGroup(group)).members.length === 0)
  await expect.poll(async () => valuesIn(await engine.topic('results'))).toEqual(['behind the transaction'])
  expect((await engine.admin.describeGroup('outside')).members).toEqual(members)
  restarted.open()
  await committed
  await expect.poll(async () => valuesIn(await engine.topic('theirs'))).toEqual(['committed after the restart'])

  const jobs = await engine.topic('jobs')
  for (const partition of upTo(4)) await jobs.send({ value: 'new' }, { partition })
  const handled: string[] = []
  const topics = ['jobs']
  engine.consume({ group: 'modern', topics }, () => handled.push('modern'))
  engine.consume({ group: 'classic', topics, protocol: 'classic' }, () => handled.push('classic'))
  engine.consume({ group: 'static', topics, instanceId: 'only' }, () => handled.push('static'))
  engine.work({ group: 'workers', topics }, () => handled.push('workers'))
  await expect.poll(() => handled.length).toBe(16)
  await outsider.close()
  await engine.close()
  expect(notices).toEqual([])
})

test.each([
  ['becomes a dead letter', {}, ['fatal']],
  ['is dropped without dead letters', { deadLetterTopic: null }, []],
])('a job that kills the process uses its attempts, and %s', async (name, work, letters) => {
  const options = { dir: `${directory}/${name}`, settings, shards: 0 }
  const program = fileURLToPath(new URL('./killing-job.mjs', import.meta.url))
  const runs: string[] = []
  for (const _ of upTo(3)) {
    const given = [options, { maxAttempts: 2, ...work }].map((each) => JSON.stringify(each))
    runs.push((await run([process.execPath, program, ...given])).stdout)
  }
  expect(runs).toEqual(['fatal 1\n', 'fatal 2\n', 'next 1\n'])
  await using engine = await Engine.open(options)
  await using _ = engine.work({ group: 'workers', topics: ['jobs'], ...work }, () => {})
  await expect.poll(async () => valuesIn(await engine.topic('dlq.workers'))).toEqual(letters)
})

test('a damaged list of transactional ids is named once, and keeps no transaction from running', async () => {
  const notices: string[] = []
  const options = { dir: `${directory}/ids`, shards: 0, settings, onNotice: (text: string) => notices.push(text) }
  await (await Engine.open(options)).close()
  writeFileSync(`${options.dir}/.engine-transactional-ids`, '["tor')
  for (const _ of upTo(2)) {
    const engine = await Engine.open(options)
    await engine.transaction('t', (tx) => tx.send('events', { value: 'a' }))
    await engine.close()
  }
  expect(notices).toEqual([expect.stringContaining('.engine-transactional-ids cannot be read')])
})

test.each([
  ['a batch in the middle', 10, 'flip'],
  ['the last batch', 20, 'flip'],
  ['a whole segment', 10, 'remove'],
])('forwarding passes the loss of %s with one notice, and other consumers stop there', async (name, lostFrom, how) => {
  const notices: string[] = []
  const options = { dir: `${directory}/${name}`, shards: 0, settings, onNotice: (text: string) => notices.push(text) }
  const first = await Engine.open(options)
  // Each of the three batches fills a segment.
  const written = await first.topic('events', { config: { 'segment.bytes': 1 << 20 } })
  const batchAt = (from: number) => upTo(10).map((i) => ({ value: `${from + i}`.padEnd(60_000) }))
  for (const from of [0, 10, 20]) await written.appendMany(0, batchAt(from), { expectedOffset: from })
  await first.close()
  const { path, position } = storedBatchAt(`${options.dir}/events-0`, lostFrom)
  if (how === 'flip') flipBit(path, position + FIELD.record)
  else rmSync(path)

  const remote = await Engine.open({ memory: true })
  const target = await remote.topic('events')
  const expected = upTo(30).filter((offset) => offset < lostFrom || offset >= lostFrom + 10)
  const forwarded = async () => (await valuesIn(target)).map(Number)
  for (const run of upTo(2)) {
    const engine = await Engine.open(options)
    const forwarding = engine.forward('events', remote)
    await expect.poll(() => notices).toHaveLength(1)
    expected.push((await (await engine.topic('events')).send({ value: `${30 + run}` })).offset)
    await Promise.race([forwarding.closed, expect.poll(forwarded).toEqual(expected)])
    await expect(engine.consume({ group: 'other', topics: ['events'] }, () => {}).closed).rejects.toThrow(
      'To go on without it: engine.acceptLoss()',
    )
    await engine.close()
  }
  const lost = `the disk has lost offsets ${lostFrom} to ${lostFrom + 9}`
  expect(notices).toEqual([expect.stringContaining(`events-0: ${lost}. Forwarding goes on at offset ${lostFrom + 10}`)])
  await remote.close()
})
