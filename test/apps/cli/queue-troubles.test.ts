// What an operator sees and does when a queue is held up, loses records, or has dead letters. Each topic has a group of
// its name.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SETTINGS } from '../../groups/share-fetch/queues.ts'
import { send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { retry } from '../../kit/until.ts'
import { millrace } from './millrace.ts'

const TAKES_LETTERS = '--config errors.deadletterqueue.group.enable=true'
const LETTERS_TO = 'errors.deadletterqueue.topic.name'

let broker: TestBroker
const run = async (line: string, ...input: string[]) =>
  (await millrace(line, `127.0.0.1:${broker.port}`, { input })).join('\n')
const shows = (line: string, text: string | RegExp) => retry(async () => expect(await run(line)).toMatch(text))
const metrics = async () => (await send(broker.httpPort, '/metrics')).text

async function newQueue(name: string, groupConfigs: string[], ...topicOptions: string[]): Promise<void> {
  await run(['topic create', name, ...topicOptions].join(' '))
  await run(['config set --group', name, 'share.auto.offset.reset=earliest', ...groupConfigs].join(' '))
}

beforeAll(async () => {
  broker = await TestBroker.start({
    ...SETTINGS,
    'offsets.topic.num.partitions': 2,
    'log.initial.task.delay.ms': 0,
    'log.retention.check.interval.ms': 100,
    'millrace.share.partition.open.records.max': 10_000,
  })
})
afterAll(() => broker.destroy())

test('a dead letter without its topic shows everywhere, and ends with its group', async () => {
  await newQueue('stuck', [`${LETTERS_TO}=dlq.missing`])
  await run('produce stuck', 'a\nb\n')
  await run('consume stuck --share stuck --count 1 --reject --no-dead-letters')
  const text = 'stuck-0: 1 dead letters cannot be written to dlq.missing: the topic does not exist'
  await shows('group describe stuck', text)
  expect(await run('status')).toMatch(new RegExp(`^exit 0.*${text}`, 's'))
  expect(await metrics()).toContain('share_notice{group="stuck",topic="stuck",partition="0",cause="dead_letters"} 1')
  await run('group delete stuck')
  expect(await run('consume stuck --share stuck --until-end --no-dead-letters')).toBe('exit 0\na\nb')
  expect(await run('status')).not.toContain('stuck')
})

test('a topic that cannot take dead letters is refused', async () => {
  await run('topic create dlq.plain')
  expect(await run(`config set --group any ${LETTERS_TO}=dlq.plain`)).toMatch(/^exit 1.*takes dead letters only/s)
  expect(await run(`topic create dlq.keys ${TAKES_LETTERS} --config cleanup.policy=compact`)).toMatch(
    /^exit 1.*cannot be compacted/s,
  )
})

test('the limit and a short retention show, and switching delays off frees the records', async () => {
  await newQueue('full', ['millrace.share.delay.max.ms=7200000'], '--config retention.ms=3600000')
  await run(`produce full --header millrace-deliver-at=${Date.now() + 7_000_000}`, 'later\n'.repeat(10_001))
  const consumed = run('consume full --share full --count 1 --no-hold')
  await shows('status', 'full-0: later records wait behind 10000 open ones')
  expect(await run('group describe full')).toMatch(/retention may delete delayed.*past their retention in/s)
  expect(await metrics()).toMatch(/group_data_loss_seconds\{group="full".*\} 3\d{3}/)
  await run('config set --group full millrace.share.delay.max.ms=0')
  expect(await consumed).toBe('exit 0\nlater')
})

test('retention waits for a group with a hold; what it takes from another is told without a worker, and counted', async () => {
  await newQueue('held', [], '--config millrace.retention.hold.groups=held')
  await run('produce held', 'a\nb\nc\n')
  for (const group of ['held', 'loser']) await run(`group reset-offsets ${group} --share --topic held --to-offset 1`)
  await run('config set --topic held retention.ms=1')
  await retry(async () => expect(await metrics()).toMatch(/^millrace_held_for_groups_bytes\S* [1-9]/m))
  expect(await run('consume held --share held --until-end --no-dead-letters')).toBe('exit 0\nb\nc')
  await shows('status', 'loser in held-0: 2 unsettled records have been deleted')
  expect(await run('group describe loser')).toContain('up to 2 unsettled records')
  await run('consume held --share loser --until-end')
  expect(await run('group describe loser')).toContain('held-0: 2 offsets were deleted, compacted away or given up')
  expect(await broker.metric('millrace_share_lost_records_total')).toBe(2)
})

test.each([true, false])('redrive returns a job once, as it was; the letter has a copy: %s', async (copies) => {
  const name = `copies-${copies}`
  await run(`topic create dlq.shared ${TAKES_LETTERS}`)
  await newQueue(
    name,
    [`${LETTERS_TO}=dlq.shared`, `errors.deadletterqueue.copy.record.enable=${copies}`],
    '--partitions 3',
  )
  await run(`produce ${name} --partition 2 --key k --header type=invoice`, 'job\n')
  await run(`consume ${name} --share ${name} --until-end --reject`)
  expect(await run(`group redrive ${name} --dry-run`)).toBe(`exit 0\nreturned 1 records to ${name}-2 (dry run)`)
  expect(await run(`group redrive ${name}`)).toBe(`exit 0\nreturned 1 records to ${name}-2`)
  expect(await run(`group redrive ${name}`)).toBe('exit 0\nreturned no records')
  const [, ...lines] = (await run(`consume ${name} --share ${name} --until-end --json`)).split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { partition: 2, offset: 1, key: 'k', value: 'job', headers: [{ key: 'type', value: 'invoice' }] },
  ])
})

test('a dead letter that is piped back goes to the partition that it came from', async () => {
  const [, letter] = (await run('consume dlq.shared --until-end --json')).split('\n')
  await run('produce copies-true --json', letter!)
  expect(await run('consume copies-true --share copies-true --until-end --json')).toContain('"partition":2')
})

test('redrive stops at a letter whose record is gone or of a foreign topic, until it may skip them', async () => {
  await run(`topic create dlq.gone ${TAKES_LETTERS}`)
  await newQueue('gone', [`${LETTERS_TO}=dlq.gone`])
  await run('produce gone', 'a\nb\n')
  await run('consume gone --share gone --until-end --reject --no-dead-letters')
  await run('topic delete-records gone --before 1')
  const forged = ['group=gone', 'topic=stuck', 'partition=0'].map((each) => `--header __dlq.errors.${each}`)
  await run(`produce dlq.gone ${forged.join(' ')}`, 'forged\n')
  expect(await run('group redrive gone')).toMatch(/^exit 1.*offset 0 cannot be returned: it has no copy/s)
  const skipping = await run('group redrive gone --skip-lost')
  for (const text of ['exit 0', 'does not read stuck-0', 'returned 1 records to gone-0', 'skipped 2'])
    expect(skipping).toContain(text)
  for (const wrong of ['nobody', 'held', 'gone --from nowhere'])
    expect(await run(`group redrive ${wrong}`)).toMatch(/^exit 1/)
})
