// Longer histories of one transactional id than those of cases.ts. The records that they leave are compared too.
import { add, type Case, type Coordinator, end, init, type Response } from './cases.ts'

type Story = (coordinator: Coordinator, id: string) => Promise<Response[]>

const isQuiet = (state: string): boolean => !state.startsWith('Prepare')

/** Sends the requests one by one, and waits after each until no transaction is ending. */
async function inTurn(coordinator: Coordinator, id: string, ...requests: (() => Promise<Response>)[]) {
  const responses = []
  for (const request of requests) {
    responses.push(await request())
    responses.push(await coordinator.until(id, isQuiet))
  }
  return responses
}

/** The producer's epochs end at 32766. */
function atLastEpoch(
  isOpen: boolean,
  ...requests: ((c: Coordinator, id: string, p: Response) => Promise<Response>)[]
): Story {
  return async (coordinator, id) => {
    const last = await coordinator.startAtLastEpoch(id)
    if (isOpen) await add(coordinator, id, last)
    return inTurn(coordinator, id, ...requests.map((request) => () => request(coordinator, id, last)))
  }
}

/** The transaction times out before the request. */
function afterTimeout(client: number, request: (c: Coordinator, id: string, p: Response) => Promise<Response>): Story {
  return async (coordinator, id) => {
    const producer = await init(coordinator, id, 5, { transactionTimeoutMs: 1 })
    await add(coordinator, id, producer, client === 1 ? 3 : 5)
    const aborted = await coordinator.until(id, (state) => state === 'CompleteAbort')
    return [aborted, ...(await inTurn(coordinator, id, () => request(coordinator, id, producer)))]
  }
}

const withFields =
  (fields: object, version = 5): Story =>
  (coordinator, id) =>
    inTurn(coordinator, id, () => init(coordinator, id, version, fields))

const FILTERS: Record<string, unknown>[] = [
  {},
  { stateFilters: ['Empty', 'CompleteCommit'] },
  { stateFilters: ['ongoing', 'Dead', 'PrepareEpochFence', 'Gone'] },
  { durationFilter: 0, stateFilters: ['Empty'] },
  { durationFilter: 600_000 },
  { transactionalIdPattern: '' },
  { transactionalIdPattern: 'open' },
  { transactionalIdPattern: '.*OPEN' },
  { transactionalIdPattern: '(?i).*(OPEN|\\pN)$' },
  { transactionalIdPattern: '.*[[:punct:]]\\Qdone\\E' },
  { transactionalIdPattern: '(' },
  { transactionalIdPattern: '(a)\\1' },
  { transactionalIdPattern: '.*(?=open)' },
  { transactionalIdPattern: 'a{1001}' },
]

/** Three ids: nobody has written with the first, the second has an open transaction, the third has committed one. */
async function listAll(coordinator: Coordinator, id: string): Promise<Response[]> {
  await init(coordinator, `${id}/new`)
  const open = await init(coordinator, `${id}/open`)
  await add(coordinator, `${id}/open`, open)
  await commit(coordinator, `${id}/done`, await init(coordinator, `${id}/done`))
  const responses = []
  for (const filters of [...FILTERS, { producerIdFilters: [open.producerId] }]) {
    const request = { stateFilters: [], producerIdFilters: [], durationFilter: -1, ...filters }
    const response = await coordinator.call('ListTransactions', 2, request)
    const own = response.transactionStates.filter(({ transactionalId }: Response) =>
      transactionalId.startsWith(`${id}/`),
    )
    const listed = own.map((each: Response) => `${each.transactionalId.slice(id.length)}: ${each.transactionState}`)
    responses.push({ ...response, filters, transactionStates: listed.sort() })
  }
  return responses
}

const STORIES: Record<string, Story> = {
  'a producer reinitializes after an error, and retries': async (coordinator, id) => {
    const producer = await init(coordinator, id)
    const reinitialize = () => init(coordinator, id, 5, producer)
    return inTurn(coordinator, id, reinitialize, reinitialize, () => init(coordinator, id), reinitialize)
  },
  'a new producer finds an open transaction': async (coordinator, id) => {
    const producer = await init(coordinator, id)
    await add(coordinator, id, producer)
    const start = () => init(coordinator, id)
    return inTurn(coordinator, id, start, start, () => end(coordinator, id, producer, true))
  },
  'a client does not know whether its commit has arrived': async (coordinator, id) => {
    const producer = await init(coordinator, id)
    await add(coordinator, id, producer)
    const commit = () => end(coordinator, id, producer, true)
    return inTurn(coordinator, id, commit, commit, () => init(coordinator, id, 5, producer), commit)
  },
  'a client changes from version 1 to 2 and back': async (coordinator, id) => {
    const first = await init(coordinator, id)
    const responses = await inTurn(
      coordinator,
      id,
      () => add(coordinator, id, first, 3),
      () => end(coordinator, id, first, true, 4),
      () => add(coordinator, id, first, 5),
      () => end(coordinator, id, first, true, 5),
    )
    const second = responses.at(-1)
    return [
      ...responses,
      ...(await inTurn(
        coordinator,
        id,
        () => add(coordinator, id, second, 3),
        () => end(coordinator, id, second, false, 3),
        () => end(coordinator, id, second, false, 5),
      )),
    ]
  },
  'partitions are added to an open transaction, old ones and new': async (coordinator, id) => {
    const producer = await init(coordinator, id)
    const of = (partitions: number[]) => ({ topics: [{ name: 'orders', partitions }] })
    return inTurn(
      coordinator,
      id,
      () => add(coordinator, id, producer, 5, of([1])),
      () => add(coordinator, id, producer, 5, of([1, 2])),
      () => add(coordinator, id, producer, 5, of([2])),
      () => add(coordinator, id, producer, 5, { ...of([0, 2]), verifyOnly: true }),
      () => end(coordinator, id, producer, true),
    )
  },
  'the last epoch: commit, twice': atLastEpoch(
    true,
    (c, id, last) => end(c, id, last, true),
    (c, id, last) => end(c, id, last, true),
    (c, id, last) => end(c, id, last, false),
  ),
  'the last epoch: abort without a partition': atLastEpoch(false, (c, id, last) => end(c, id, last, false)),
  'the last epoch: a client of version 1 ends, a new producer comes': atLastEpoch(
    true,
    (c, id, last) => end(c, id, last, true, 4),
    (c, id) => init(c, id),
  ),
  'the last epoch: a new producer comes': atLastEpoch(
    false,
    (c, id) => init(c, id),
    (c, id) => init(c, id),
  ),
  'the last epoch: a producer reinitializes, and retries': atLastEpoch(
    false,
    (c, id, last) => init(c, id, 5, last),
    (c, id, last) => init(c, id, 5, last),
  ),
  'the last epoch: a new producer finds an open transaction': atLastEpoch(
    true,
    (c, id) => init(c, id),
    (c, id) => init(c, id),
  ),
  'only an id, no epoch': withFields({ producerId: 5 }),
  'only an epoch, no id': withFields({ producerEpoch: 5 }),
  'an unknown producer reinitializes': withFields({ producerId: 987_654, producerEpoch: 3 }),
  'an empty transactional id': withFields({ transactionalId: '' }),
  'no timeout': withFields({ transactionTimeoutMs: 0 }),
  'the longest timeout': withFields({ transactionTimeoutMs: 900_000 }),
  'too long a timeout': withFields({ transactionTimeoutMs: 900_001 }),
  'two-phase commit': withFields({ enable2Pc: true }, 6),
  'two-phase commit with too long a timeout': withFields({ enable2Pc: true, transactionTimeoutMs: 900_001 }, 6),
  'a prepared transaction is to be kept': withFields({ keepPreparedTxn: true }, 6),
  both: withFields({ enable2Pc: true, keepPreparedTxn: true }, 6),
  'transactions are listed by every filter': listAll,
}
for (const [name, version, committed] of [
  ['commits', 5, true],
  ['aborts', 5, false],
  ['of version 1 commits', 4, true],
  ['of version 1 aborts', 1, false],
] as const)
  STORIES[`after a timeout the producer ${name}`] = afterTimeout(version === 5 ? 2 : 1, (c, id, producer) =>
    end(c, id, producer, committed, version),
  )
STORIES['after a timeout the producer reinitializes'] = afterTimeout(1, (c, id, producer) => init(c, id, 5, producer))

const AT_LAST_EPOCH = /^the last epoch/
const AT_LEVEL_2 = /partitions are added|does not know|open transaction|producer (commits|aborts)|every filter/
/** At level 0 Kafka finds out too late that it can't write a state of version 2, and never uses the id again. */
const FROM_LEVEL_1 = /from version 1 to 2/

export function stories(level: number): Case[] {
  return Object.entries(STORIES)
    .filter(([name]) => !AT_LAST_EPOCH.test(name))
    .filter(([name]) => (level === 2 || !AT_LEVEL_2.test(name)) && (level > 0 || !FROM_LEVEL_1.test(name)))
    .map(([name, run]) => ({ level, name: `level ${level}: ${name}`, run }))
}

/** Returns the cases whose producers a coordinator must load from its log. */
export function storiesAtLastEpoch(): Case[] {
  return Object.entries(STORIES)
    .filter(([name]) => AT_LAST_EPOCH.test(name))
    .map(([name, run]) => ({ level: 2, name, run }))
}

/** Returns the cases for a coordinator with two-phase commit enabled. */
export function twoPhaseStories(): Case[] {
  return Object.entries(STORIES)
    .filter(([name]) => /two-phase|prepared|both/.test(name))
    .map(([name, run]) => ({ level: 2, name: `two-phase commit is on: ${name}`, run }))
}

/** The requests before the coordinator moves, and those to the new one. */
const MOVES: Record<
  string,
  { before: Story; after: (c: Coordinator, id: string, known: Response[]) => Promise<Response[]> }
> = {
  'a producer reinitializes with the epoch before': {
    before: async (c, id) => {
      const producer = await init(c, id)
      return [producer, await init(c, id, 5, producer)]
    },
    after: (c, id, [producer]) => inTurn(c, id, () => init(c, id, 5, producer)),
  },
  'a client retries its commit': {
    before: async (c, id) => commit(c, id, await init(c, id)),
    after: (c, id, [producer]) => inTurn(c, id, () => end(c, id, producer, true)),
  },
  'an open transaction is committed': {
    before: async (c, id) => {
      const producer = await init(c, id)
      return [producer, await add(c, id, producer)]
    },
    after: (c, id, [producer]) => inTurn(c, id, () => end(c, id, producer, true)),
  },
}

async function commit(coordinator: Coordinator, id: string, producer: Response): Promise<Response[]> {
  const open = () => add(coordinator, id, producer)
  return [producer, ...(await inTurn(coordinator, id, open, () => end(coordinator, id, producer, true)))]
}

export function moves(): Case[] {
  return Object.entries(MOVES).map(([name, { before, after }]) => ({
    level: 2,
    name: `the coordinator moves: ${name}`,
    run: before,
    runAfterMove: after,
  }))
}
