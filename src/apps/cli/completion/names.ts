// Finds the topics, groups or profiles that complete a line. They come from the cluster that the line's own options
// name.
//
// Any client can choose a group's name, so a name is hostile: it must reach the line as one quoted word, or not at all.
import type { Command } from 'commander'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { connectToAny } from '../../../client/routing/connections.ts'
import { parseServers, targetOf } from '../bootstrap.ts'
import { ProfileStore } from '../profile/store.ts'
import { CLIENT, usingCluster } from '../remote.ts'
import { type Place, placeOf, type Words, wordsOf } from './typed-line.ts'

const TIMEOUT_MS = 1000
const OFFERS_MAX = 5000
const SPECIAL = /[^\p{L}\p{N}_./-]/gu

/**
 * Zsh and fish get whole words, which they quote themselves. Bash quotes nothing, so it gets the quoted rest of each
 * word.
 */
export async function offersOf(root: Command, shell: string, before: string, after: string): Promise<string[]> {
  const { words, open } = wordsOf(before)
  const place = placeOf(root, [...words, ...wordsOf(after).words], words.length - 1)
  const typed = words.at(-1)!
  const offers = (await namesOf(place))
    // A name with a leading dash would be taken for an option.
    .filter((name) => !/^-|^$|[\p{C}\p{Zl}\p{Zp}]/u.test(name))
    .map((name) => place.lead + name)
    .filter((word) => word.startsWith(typed))
    .sort()
    .slice(0, OFFERS_MAX)
  return shell === 'bash' ? offers.flatMap((word) => quotedRest(word.slice(typed.length), open, before)) : offers
}

function quotedRest(rest: string, open: Words['open'], before: string): string[] {
  const quoted = rest.replace(SPECIAL, '\\$&')
  if (open === 'quote') return quoted === rest && !before.endsWith('\\') ? [rest] : []
  if (open === 'backslash') return quoted.startsWith('\\') ? [quoted.slice(1)] : []
  return [quoted]
}

async function namesOf({ of, options }: Place): Promise<string[]> {
  const [kind] = /^(?:topic|group|profile)(?=s?(?:$|\[|:))/.exec(of) ?? []
  if (kind === undefined) return []
  if (kind === 'profile') return new ProfileStore(process.env).names
  const servers = options.get('bootstrap') ?? options.get('bootstrapServer')
  const named = { commandConfig: options.get('commandConfig'), profile: options.get('profile') }
  const { bootstrap } = targetOf(
    { ...named, bootstrap: servers === undefined ? undefined : parseServers(servers) },
    process.env,
  )
  const client = await connectToAny(bootstrap, { ...CLIENT, timeoutMs: TIMEOUT_MS }, TIMEOUT_MS)
  try {
    if (kind === 'topic') return (await topicsOf(client, null)).map(({ name }) => name ?? '')
    return (await usingCluster(client, TIMEOUT_MS, listAllGroups)).listed.map(({ groupId }) => groupId)
  } finally {
    client.close()
  }
}
