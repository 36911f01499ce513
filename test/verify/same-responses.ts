// Checks that millrace responds as Apache Kafka does. Both get the same random requests: ListOffsets,
// OffsetForLeaderEpoch, DeleteRecords, CreateTopics, CreatePartitions and DeleteTopics with and without a timeout, and
// Fetch in sessions (KIP-227) whose topics are deleted and recreated. Ids and error messages are not compared.
//
//   npm run verify -- same-responses [--seed N] [--requests 2000] [--theirs kafka|127.0.0.1:PORT]

import { openBroker } from '../../scripts/clients/lib/brokers.ts'
import { Client } from '../kit/client.ts'
import { seededFractions } from '../kit/random.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { BrokerSide } from './same-responses/broker-side.ts'
import { RandomRequests } from './same-responses/random-requests.ts'

const SHOWN_MAX = 20

const options = {
  seed: SEED_OPTION,
  requests: { type: 'string' },
  theirs: { type: 'string', default: 'kafka' },
} as const

await verify('same-responses', options, async (flags, { directory, check, say }) => {
  const count = Number(flags.requests ?? (flags.small ? 300 : 2000))
  const sides = await Promise.all(
    [flags.theirs, 'millrace'].map(
      async (which) => new BrokerSide(await Client.connect((await openBroker(which, directory)).port)),
    ),
  )
  const requests = new RandomRequests(seededFractions(Number(flags.seed)), `s${flags.seed}-${Date.now() % 1e6}`)
  const differing: string[] = []
  for (let i = 0; i < count; i++) {
    const step = requests.next()
    const [theirs, ours] = await Promise.all(sides.map((side) => side.send(step)))
    const found = differences(theirs, ours)
    if (found.length > 0) differing.push(`${step.api.name} v${step.version}`)
    if (found.length > 0 && differing.length <= SHOWN_MAX)
      say(`${i}: ${JSON.stringify({ ...step, api: step.api.name })}\n    ${found.join('\n    ')}`)
    const changed = requests.onResponse(step, theirs!)
    if (changed !== null) await Promise.all(sides.map((side) => side.settled(changed)))
  }
  check(
    differing.length === 0,
    `${count - differing.length} of ${count} responses are equal ${[...new Set(differing)].map((kind) => `; not ${kind}`).join('')}`.trim(),
  )
})

/** Returns the paths at which two responses differ, with both values. */
function differences(theirs: unknown, ours: unknown, path = ''): string[] {
  if (JSON.stringify(theirs) === JSON.stringify(ours)) return []
  if (!isObject(theirs) || !isObject(ours) || theirs.length !== ours.length)
    return [`${path}: theirs ${JSON.stringify(theirs)}, ours ${JSON.stringify(ours)}`]
  return Object.keys({ ...theirs, ...ours }).flatMap((key) => differences(theirs[key], ours[key], `${path}.${key}`))
}

function isObject(value: unknown): value is Record<string, unknown> {
  return value !== null && typeof value === 'object'
}
