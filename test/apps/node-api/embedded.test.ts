// These tests cover the engine alone: listeners, forwarding, and several processes that log to one directory.

import { afterAll, expect, onTestFinished, test } from 'vitest'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { bearerOfUrl } from '../../kit/http.ts'
import { killNodes, NodeProcess } from '../../kit/node-process.ts'
import { freePort } from '../../kit/ports.ts'
import { hasProgram, runToEnd } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { connect, Engine, fill, upTo, valuesIn } from './package.ts'

const directory = temporaryDirectory('embedded')
afterAll(() => killNodes().then(() => removeDirectory(directory)))
const listeners = 'PLAINTEXT://127.0.0.1:0'
const settings = { 'millrace.journal.bytes': 12 << 20, 'offsets.topic.num.partitions': 1 }
const commandOf = (program: string) => [process.execPath, '-e', program]
const launch = (program: string) => new NodeProcess(commandOf(program), { stderrPath: `${directory}/stderr` })

test.runIf(hasProgram('kcat'))(
  'kcat and the console read the log of a running engine, and kcat writes to it',
  async () => {
    const http = `127.0.0.1:${await freePort()}`
    const engine = await Engine.open({
      memory: true,
      shards: 2,
      listeners,
      settings: { 'millrace.http.listener': http },
    })
    const topic = await engine.topic('lines')
    await fill(topic, 2)
    await runToEnd(['kcat', '-b', engine.bootstrap!, '-P', '-t', 'lines'], { input: 'kcat\n' })
    expect(await runToEnd(['kcat', '-b', engine.bootstrap!, '-C', '-eq', '-t', 'lines'])).toBe('0\n1\nkcat\n')
    expect(await valuesIn(topic)).toEqual(['0', '1', 'kcat'])
    const headers = bearerOfUrl(engine.consoleUrl!)
    expect(await (await fetch(`http://${http}/console/api/topics`, { headers })).text()).toContain('"lines"')
    await engine.close()
  },
)

test('ACLs bind the clients of its listeners, and not its owner', async () => {
  const engine = await Engine.open({ memory: true, listeners, settings: AUTHORIZER_SETTINGS })
  await engine.transaction('own', (tx) => tx.send('private', { value: 'a' }))
  const stranger = await connect({ bootstrap: engine.bootstrap! })
  await expect(stranger.topic('private')).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED')
  await Promise.all([stranger.close(), engine.close()])
})

/** Opens an engine with the topics `orders` and `invoices`, whose ACLs deny everybody that right until `allow`. */
async function denying(resource: string, operation: string) {
  const open = {
    ...settings,
    ...AUTHORIZER_SETTINGS,
    'allow.everyone.if.no.acl.found': true,
    'millrace.audit.log': 'off',
  }
  const engine = await Engine.open({ memory: true, listeners, settings: open })
  onTestFinished(() => engine.close())
  const orders = await engine.topic('orders')
  const invoices = await engine.topic('invoices')
  const run = async (line: string) => expect(await millrace(line, engine.bootstrap!)).toContain('exit 0')
  const deny = `--deny --principal User:* ${resource} --operation ${operation}`
  await run(`acl add --principal User:* ${resource} --operation All`)
  await run(`acl add ${deny}`)

  const log = await connect({ bootstrap: engine.bootstrap!, onNotice() {} })
  return { engine, orders, invoices, log, allow: () => run(`acl remove ${deny}`) }
}

test('a handler that is denied its transactional id uses no attempt, and goes on once it has the right', async () => {
  const { orders, invoices, log, allow } = await denying('--transactional-id invoicing', 'All')
  await fill(orders, 1)
  const attempts: number[] = []
  const consumer = log.consume({ group: 'invoicing', topics: ['orders'], maxAttempts: 1 }, async (order) => {
    attempts.push(order.deliveryCount)
    await log.transaction('invoicing', (tx) => {
      tx.send('invoices', { value: order.value })
      tx.consumed(order)
    })
  })
  await until(() => attempts.length >= 2 || consumer.stats().givenUp > 0)
  expect(attempts.slice(0, 2)).toEqual([1, 1])

  await allow()
  await expect.poll(() => valuesIn(invoices)).toEqual(['0'])
  await log.close()
})

test.each(['Write', 'All'])(
  'a record whose target is denied for %s is given up, and the next follows',
  async (operation) => {
    const { engine, orders, log } = await denying('--topic invoices', operation)
    const receipts = await engine.topic('receipts')
    await fill(orders, 2)
    const options = {
      group: 'routing',
      topics: ['orders'],
      maxAttempts: 1,
      deadLetterTopic: 'dlq.orders',
      onError() {},
    }
    log.consume(options, async (order) => {
      await log.transaction('routing', (tx) => {
        tx.send(order.offset === 0 ? 'invoices' : 'receipts', { value: order.value })
        tx.consumed(order)
      })
    })
    await expect.poll(() => valuesIn(receipts)).toEqual(['1'])
    expect(await valuesIn(await engine.topic('dlq.orders'))).toEqual(['0'])
    await log.close()
  },
)

test('values are encoded and decoded by their schema', async () => {
  const engine = await Engine.open({
    memory: true,
    listeners,
    settings: { 'millrace.schema.registry.listener': '127.0.0.1:0' },
  })
  const registry = engine.schemaRegistryUrl!
  const schema = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] })
  const headers = { 'content-type': 'application/json' }
  await fetch(`${registry}/subjects/orders-value/versions`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ schema }),
  })
  const remote = await connect({ bootstrap: engine.bootstrap!, registry })
  await (await engine.topic<object>('orders', { schema: true })).send({ value: { id: 1 } })
  const orders = await remote.topic<object>('orders', { schema: true })
  await remote.transaction('t', (tx) => tx.send(orders, { value: { id: 2n ** 60n + 1n } }))
  await expect(orders.send({ value: { id: 'x' } })).rejects.toMatchObject({ code: 'ERR_SCHEMA' })
  await expect(remote.topic('other', { schema: true })).rejects.toThrow('other-value')
  const seen: unknown[] = []
  remote.consume({ group: 'g', topics: ['orders'], schema: true }, ({ value }) => seen.push(value))
  await expect.poll(() => seen).toEqual([{ id: 1 }, { id: 2n ** 60n + 1n }])
  await remote.close()
  await engine.close()
})

test('forwarding begins while the cluster is down, and resumes after restarts of both sides', async () => {
  const bootstrap = `127.0.0.1:${await freePort()}`
  const openRemote = () =>
    Engine.open({ dir: `${directory}/remote`, shards: 0, settings, listeners: `PLAINTEXT://${bootstrap}` })
  const sent: string[] = []
  for (const run of upTo(2)) {
    const local = await Engine.open({ dir: `${directory}/local`, shards: 0, settings, onNotice() {} })
    const topic = await local.topic('events')
    local.forward('events', { bootstrap })
    for (const outage of upTo(2)) {
      sent.push(`${run} ${outage}`)
      await topic.send({ value: sent.at(-1)! })
      const remote = await openRemote()
      await expect.poll(async () => valuesIn(await remote.topic('events'))).toEqual(sent)
      if (outage === 1) await local.close()
      await remote.close()
    }
  }
})

test.each(['on', 'off'])(
  'after a kill inside its handlers the next run has the record and the job at once (add-on %s)',
  async (native) => {
    const program = `${native === 'off' ? "process.env.MILLRACE_NATIVE = 'off'" : ''}
    require('millrace').Engine.open({ dir: '${directory}/killed-${native}', settings: ${JSON.stringify(settings)} }).then(async (engine) => {
      await (await engine.topic('t')).send({ value: 'a' })
      const hang = ({ offset }) => new Promise(() => console.log(offset))
      engine.consume({ group: 'g', topics: ['t'] }, hang)
      engine.work({ group: 'q', topics: ['t'], config: { 'share.auto.offset.reset': 'earliest' } }, hang)
    })`
    for (const _ of upTo(2)) {
      const child = launch(program)
      await until(() => child.output === '0\n0\n')
      await child.kill()
    }
  },
)

test('processes log to one directory; those that outlive its hosts lose and repeat no line, and all lines are forwarded', async () => {
  const remote = await Engine.open({ memory: true, listeners })
  const options = {
    dir: `${directory}/${'long'.repeat(30)}`,
    topic: 'lines',
    settings,
    forward: { bootstrap: remote.bootstrap },
  }
  const start = async (name: string) => {
    const child = launch(`const pino = require('pino')
      const transport = pino.transport({ target: require('path').resolve('dist/esm/pino.js'), options: ${JSON.stringify(options)} })
      const logger = pino(transport)
      let n = 0
      const timer = setInterval(() => logger.info({ name: '${name}', n: n++ }), 2)
      process.on('SIGTERM', () => (clearInterval(timer), console.log(n)))
      transport.on('ready', () => console.log('ready'))`)
    await child.waitForOutput(/ready/)
    return child
  }
  const host = await start('a')
  const b = await start('b')
  const c = await start('c')
  const forwarded = await remote.topic('lines')
  await until(async () => (await valuesIn(forwarded)).some((line) => line.includes('"name":"c"')))
  await host.kill()
  expect([await b.stop(), await c.stop()]).toEqual([0, 0])
  const engine = await Engine.open({ dir: options.dir, settings })
  const lines = await valuesIn(await engine.topic('lines'))
  for (const [name, child] of Object.entries({ b, c })) {
    const numbers = lines.map((line) => JSON.parse(line)).flatMap((line) => (line.name === name ? line.n : []))
    expect(numbers).toEqual(upTo(Number(child.output.split('\n')[1])))
  }
  engine.forward('lines', remote)
  await expect.poll(async () => [...new Set(await valuesIn(forwarded))]).toEqual(lines)
  await engine.close()
  await remote.close()
})

test('lines are stored when logger.flush calls back', async () => {
  const options = { dir: `${directory}/flushed`, topic: 'lines', durability: 'durable', settings }
  const child = launch(`const pino = require('pino')
    const logger = pino(pino.transport({ target: require('path').resolve('dist/esm/pino.js'), options: ${JSON.stringify(options)} }))
    for (let n = 0; n < 100; n++) logger.info({ n })
    logger.flush(() => console.log('flushed'))
    setInterval(() => {}, 1000)`)
  await child.waitForOutput(/flushed/)
  await child.kill()
  const engine = await Engine.open({ dir: options.dir, settings })
  expect(await valuesIn(await engine.topic('lines'))).toHaveLength(100)
  await engine.close()
})

test('forwarding sets a record aside that the cluster can never take, and sends the others once', async () => {
  const local = await Engine.open({ memory: true })
  const remote = await Engine.open({ memory: true, listeners })
  const target = await remote.topic('events', { config: { 'max.message.bytes': 2000 } })
  const source = await local.topic('events')
  await source.appendMany(
    0,
    ['a', 'b'.repeat(3000), 'c'].map((value) => ({ value })),
  )
  const givenUp: number[] = []
  local.forward('events', { bootstrap: remote.bootstrap! }).on('givenUp', ({ offset }) => givenUp.push(offset))
  await expect.poll(() => valuesIn(target)).toEqual(['a', 'c'])
  await expect.poll(() => givenUp).toEqual([1])
  expect(await valuesIn(await local.topic('dlq.forward.events'))).toEqual(['b'.repeat(3000)])
  expect(await local.admin.describeConfig({ topic: 'dlq.forward.events' })).toMatchObject({ 'retention.ms': '-1' })
  await local.close()
  await remote.close()
})

test.each(['a cluster', 'an engine'])(
  'forwarding to %s waits at a record from the future, and sets an invalid one aside',
  async (kind) => {
    const notices: string[] = []
    const local = await Engine.open({ memory: true, onNotice: (notice) => notices.push(notice) })
    const remote = await Engine.open({ memory: true, listeners })
    const config = { 'cleanup.policy': 'compact', 'message.timestamp.after.max.ms': 1000 }
    const target = await remote.topic('events', { config })
    const source = await local.topic('events')
    const early = { key: 'b', value: 'early', timestamp: Date.now() + 600_000 }
    await source.appendMany(0, [{ key: 'a', value: 'first' }, { value: 'no key' }, early, { key: 'c', value: 'last' }])

    const destination = kind === 'an engine' ? remote : { bootstrap: remote.bootstrap! }
    const waiting = local.forward('events', destination)
    await until(() => notices.some((notice) => notice.includes('offset 2 waits')))
    await waiting.close()
    expect(await valuesIn(target)).toEqual(['first'])

    local.forward('events', destination)
    await remote.admin.setConfig({ topic: 'events' }, { 'message.timestamp.after.max.ms': 3_600_000 })
    await expect.poll(() => valuesIn(target)).toEqual(['first', 'early', 'last'])
    expect(await valuesIn(await local.topic('dlq.forward.events'))).toEqual(['no key'])
    await local.close()
    await remote.close()
  },
)

test('forwarding does not create a deleted topic again, and goes on when somebody does', async () => {
  const notices: string[] = []
  const local = await Engine.open({ memory: true, onNotice: (notice) => notices.push(notice) })
  const remote = await Engine.open({ memory: true })
  const source = await local.topic('events')
  const forwarding = local.forward('events', remote)
  await source.send({ value: 'before' })
  await until(() => forwarding.stats().handled === 1)

  await remote.deleteTopic('events')
  await source.send({ value: 'after' })
  await until(() => notices.some((notice) => notice.includes('offset 1 waits')))
  expect(remote.topics()).toEqual([])
  const target = await remote.topic('events')
  await expect.poll(() => valuesIn(target)).toEqual(['after'])
  await local.close()
  await remote.close()
})

test('the pino transport creates its deleted topic again with its own configs, and loses no later line', async () => {
  const bootstrap = `127.0.0.1:${await freePort()}`
  const options = { dir: `${directory}/deleted`, topic: 'lines', settings, listeners: `PLAINTEXT://${bootstrap}` }
  const child = launch(`const pino = require('pino')
    const logger = pino(pino.transport({ target: require('path').resolve('dist/esm/pino.js'), options: ${JSON.stringify(options)} }))
    logger.info('before')
    logger.flush(async () => {
      const log = await require('millrace/client').connect({ bootstrap: '${bootstrap}' })
      await log.admin.deleteTopic('lines')
      logger.info('after')
      logger.flush((error) => console.log(error ?? 'flushed'))
    })
    setInterval(() => {}, 1000)`)
  await child.waitForOutput(/flushed/)
  await child.kill()
  const engine = await Engine.open({ dir: options.dir, settings })
  expect(await valuesIn(await engine.topic('lines', { durability: 'os' }))).toEqual([expect.stringContaining('after')])
  await engine.close()
})

test("an engine's close reports the appends that have failed", async () => {
  const engine = await Engine.open({ memory: true })
  const topic = await engine.topic('compacted', { config: { 'cleanup.policy': 'compact' } })
  for (const value of ['no key', 'nor here']) topic.append(0, { value })
  await expect(engine.close()).rejects.toMatchObject({ code: 'ERR_APPEND_REFUSED', unstoredCount: 2 })
})
