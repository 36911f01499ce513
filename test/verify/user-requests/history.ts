// Plays one history: users send their requests at the same time, and then the nodes take snapshots and restart.
import { createTopic } from '../../kit/client.ts'
import { unexpectedExits } from '../../kit/node-process.ts'
import { Random } from '../../kit/random.ts'
import { checkKept, createKept, storeKept } from './kept.ts'
import { useRegistry } from './registry-user.ts'
import { ROLES, type Role } from './roles.ts'
import { authorizationOf, type Layout, Site } from './site.ts'
import { type Stage, User } from './user.ts'

/** Each role has this many users at a time, and each of those is followed by others. */
const USERS_AT_ONCE = 3
const USERS_IN_TURN = 3
/** Seeds take these in turn. Three nodes take several times as long as one. */
const LAYOUTS: readonly Layout[] = ['three nodes', 'lone', 'quorum of one', 'lone']
const SHOWN_LENGTH_MAX = 700

/** Counts the requests of each API, and those that have succeeded. */
export type Tally = Map<string, { sent: number; succeeded: number }>

/** Resolves to the faults. */
export async function playHistory(seed: number, directory: string, tally: Tally): Promise<string[]> {
  const random = new Random(seed)
  const site = new Site(directory, LAYOUTS[seed % LAYOUTS.length]!)
  const faults = new Set<string>()
  const onFault = (description: string) => faults.add(shortened(description))
  /** A restart begins a new log. */
  const readLogs = () => {
    for (const id of site.running) errorsIn(site.processOf(id).log).forEach(onFault)
  }

  let step = 'the start'
  try {
    await site.startAll()
    await site.grantRights()
    await site.liftQuotas()
    await createKept(site)
    const { topicId } = await site.asAdmin((client) => createTopic(client, 'shared', 1))
    const stage: Stage = {
      nodeIds: site.ids,
      logDirectory: site.dataOf(site.ids[0]!),
      shared: { name: 'shared', topicId },
      connect: (id, user) => site.logIn(id, user),
      onFault,
      async onResult(api, errors) {
        const counts = tally.get(api) ?? { sent: 0, succeeded: 0 }
        tally.set(api, { sent: counts.sent + 1, succeeded: counts.succeeded + (errors?.length === 0 ? 1 : 0) })
        // An odd filter may match the rights of the users themselves.
        if (api === 'DeleteAcls') await site.grantRights()
      },
    }
    step = 'the requests'
    const newRandom = () => new Random(random.below(2 ** 31))
    const playInTurn = async (role: Role, random: Random) => {
      for (let i = 0; i < USERS_IN_TURN; i++) await new User(role, stage, random).play()
    }
    await allEnded([
      ...ROLES.flatMap((role) => Array.from({ length: USERS_AT_ONCE }, () => playInTurn(role, newRandom()))),
      useRegistry(site.registryPorts.get(site.ids[0]!)!, authorizationOf('tenant'), newRandom(), onFault),
    ])

    step = 'the snapshots'
    await site.takeSnapshots()
    readLogs()
    step = 'the restart'
    const isKill = random.chance(2)
    await allEnded(site.ids.map((id) => (isKill || site.ids.length > 1 ? site.kill(id) : site.stop(id))))
    await allEnded(site.ids.map((id) => site.start(id)))
    step = 'the service after the restart'
    await site.resetBrokerConfigs()
    await checkKept(site)
    await storeKept(site, 2)
  } catch (error) {
    onFault(`${step}: ${(error as Error).message}`)
  }
  readLogs()
  await site.close()
  for (const line of unexpectedExits.splice(0)) onFault(line)
  return [...faults]
}

/** Nothing runs any more when it rejects. */
async function allEnded(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(promises)
  await Promise.all(promises)
}

/** No request of a user may give a node reason to log an error. */
function errorsIn(log: string): string[] {
  const lines = log.split('\n').filter((line) => /"level":"(error|fatal)"/.test(line))
  return lines.map((line) => JSON.parse(line)).map(({ msg, apiKey, err }) => [msg, apiKey, err?.stack].join(' '))
}

function shortened(text: string): string {
  return text.replace(/(.{1,6}?)\1{40,}/g, '$1…').slice(0, SHOWN_LENGTH_MAX)
}
