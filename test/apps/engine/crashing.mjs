// A program with members of every kind and an open transaction: `node crashing.mjs OPTIONS_AS_JSON`. It prints
// `busy` when it can be killed.
import { Engine } from '../../../dist/esm/index.js'

const engine = await Engine.open(JSON.parse(process.argv[2]))
const topics = ['jobs']
await engine.topic('jobs', { partitions: 4 })
const results = await engine.topic('results')
const members = [
  engine.consume({ group: 'modern', topics }, () => {}),
  engine.consume({ group: 'classic', topics, protocol: 'classic' }, () => {}),
  engine.consume({ group: 'static', topics, instanceId: 'only' }, () => {}),
  engine.consume({ group: 'retired', topics }, () => {}),
  engine.work({ group: 'workers', topics }, () => {}),
]
await Promise.all(members.map((member) => member.ready()))
await engine.transaction(
  'never used again',
  async (tx) => {
    await tx.send('results', { value: 'aborted' })
    await results.send({ value: 'behind the transaction' })
    process.stdout.write('busy\n')
    await new Promise(() => {})
  },
  { timeoutMs: 600_000 },
)
