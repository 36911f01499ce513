// Members of the consumer protocol come and go between any two requests of classic ones. No message is lost, so nobody
// may be fenced.
import { errorName } from '../../src/base/model/error-codes.ts'
import { benchWith } from '../groups/coordinator/consumer/members.ts'
import { Random } from '../kit/random.ts'
import { ClassicClient, type Client, NewClient } from './consumer-groups/clients.ts'
import { Compactor } from './consumer-groups/kafka-replay.ts'
import { requireNone, testHistories } from './histories.ts'

const SEEDS = 100
const HARMLESS = ['NONE', 'REBALANCE_IN_PROGRESS', 'MEMBER_ID_REQUIRED']
const PARTITIONS = 6

function violationsOf(seed: number): string[] {
  const random = new Random(seed)
  const bench = benchWith({ assignmentIntervalMs: random.oneOf([0, 1000]) })
  const partitionCounts = bench.partitionCounts.set('orders', PARTITIONS)
  const world = { random, regexOneIn: 3, topicIds: bench.topicIds, partitionCounts }
  const isCooperative = random.chance(2)
  /** Each client has the token of its request in flight. */
  const clients = new Map<Client, number | null>()
  const members = new Set<Client>()
  const violations = new Set<string>()
  const owned = () => [...clients.keys()].flatMap((client) => [...client.owned])

  function startClassic(name: string): void {
    const protocolNames = random.oneOf([['range'], ['sticky', 'range'], ['range', 'sticky']])
    const client = new ClassicClient(world, name, random.chance(3) ? name : null, ['orders'])
    clients.set(Object.assign(client, { isCooperative, protocolNames }), null)
  }

  function step(client: Client): void {
    const token = clients.get(client)!
    if (token === null) {
      const { apiKey, version, body } = client.request()
      clients.set(client, bench.send(apiKey, version, body))
      if (client.hasLeft) clients.delete(client)
    } else if (bench.response(token) !== undefined) {
      const name = errorName(bench.response(token).errorCode)
      if (name === 'NONE') members.add(client)
      // A client that has been given an id and has not joined with it just asks for another.
      const isPending = name === 'UNKNOWN_MEMBER_ID' && !members.has(client)
      if (!HARMLESS.includes(name) && !isPending) violations.add(`${client.name} gets ${name}`)
      client.onResponse(bench.response(token))
      clients.set(client, null)
    }
    if (new Set(owned()).size < owned().length) violations.add('a partition has two owners')
    bench.pass(50)
  }

  startClassic('first')
  for (let i = 0; i < 300; i++) {
    const all = [...clients.keys()]
    const visitor = all.find((client) => client instanceof NewClient)
    if (random.chance(30) && all.length < 4) startClassic(`classic-${i}`)
    else if (!random.chance(seed % 2 === 0 ? 4 : 20)) step(random.oneOf(all))
    else if (visitor === undefined) clients.set(new NewClient(world, `visitor-${i}`, null, ['orders']), null)
    else visitor.isLeaving = true
  }
  for (let round = 0; round < 60; round++) for (const client of clients.keys()) step(client)
  if (owned().length !== PARTITIONS) violations.add('the group does not settle')
  return [...violations, ...new Compactor().compact(bench.log)]
}

testHistories(
  'a conversion at any moment of a rebalance fences nobody, and gives no partition twice',
  SEEDS,
  (seed) => {
    requireNone(violationsOf(seed))
    return {}
  },
  {},
)
