// Gives a topic or a group what a call needs of it, or refuses the call before it has done any harm.
//
// Invariant: it sets only configs that nobody but millrace has set, and only adds to lists. So it weakens nothing of
// anybody else's.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CONFIG_APPEND, CONFIG_SET } from '../../../base/model/protocol-values.ts'
import { type EngineError, InvalidTopicError, UnsupportedError } from '../../../client/log/errors.ts'
import { pause } from '../../../client/routing/retries.ts'
import { type ConfigAccess, type FoundConfigs, isDenial, labelOf, type Subject } from './config-access.ts'
import type { Need, Risk } from './needs.ts'
import { givesAtLeast } from './strength.ts'

/** A refusal names the options of a program, or the flags of a command line. */
export type Audience = 'option' | 'flag'

export interface Applicant {
  readonly access: ConfigAccess
  readonly audience: Audience
}

/** Another policy makes a topic remove other records, so it is never changed in passing. */
const NEVER_APPLIED = 'cleanup.policy'
/** Somebody else has set a config meanwhile, and the brokers take a moment to learn of it. */
const REREAD_MS = 50
const REREADS_MAX = 40
/** A hold may name thousands of topics. */
const SHOWN_CHARACTERS_MAX = 200

/**
 * Resolves to the configs that it has set. `found` spares a read if the caller has just made one. Rejects with an
 * `InvalidTopicError` for a topic, and with an `UnsupportedError` for a group.
 */
export async function meetNeeds(
  { access, audience }: Applicant,
  subject: Subject,
  needs: readonly Need[],
  found?: FoundConfigs,
  rereadCount = 0,
): Promise<Need[]> {
  if (needs.length === 0) return []
  const refusal = (unmet: readonly Need[], cause: string) => refusalOf(subject, cause, risksOf(unmet), audience)
  const present = found ?? (await access.read(subject))
  if (present === undefined)
    throw refusal(needs, `checking its ${namesOf(needs)} needs the right DescribeConfigs on it`)

  const { values, setNames } = present
  const unmet = needs.filter(({ name, value, ifSet }) => {
    const isMet = givesAtLeast(name, values.get(name) ?? '', value) && values.has(name)
    return !isMet && !(ifSet === 'give way' && setNames.has(name))
  })
  const conflicts = unmet.filter(
    ({ name, ifSet }) => ifSet === 'refuse' && (setNames.has(name) || name === NEVER_APPLIED),
  )
  if (conflicts.length > 0) {
    const differences = conflicts.map(({ name, value }) => `${name}=${values.get(name)}, not ${value}`).join(', and ')
    const setter = audience === 'option' ? 'admin.setConfig or millrace config set' : 'millrace config set'
    throw refusal(conflicts, `it has ${differences}: ${setter} changes that`)
  }
  if (unmet.length === 0) return []

  const edits = unmet.map(({ name, value, ifSet }) => {
    if (ifSet === 'extend') return { name, value, configOperation: CONFIG_APPEND }
    return { name, value, configOperation: CONFIG_SET, ifUnset: !setNames.has(name) }
  })
  const refused = await access.edit(subject, edits)
  if (refused === null) return unmet
  if (refused.code === ErrorCode.InvalidUpdateVersion && rereadCount < REREADS_MAX) {
    await pause(REREAD_MS)
    return meetNeeds({ access, audience }, subject, needs, undefined, rereadCount + 1)
  }
  const settings = unmet.map(({ name, value }) => `${name}=${value.slice(0, SHOWN_CHARACTERS_MAX)}`).join(' ')
  const right = isDenial(refused.code) ? ', which takes the right AlterConfigs on it' : ''
  throw refusal(unmet, `it needs ${settings}${right} (${refused.message})`)
}

/** The message says what is missing, what would happen without it, and how to accept that. */
export function refusalOf(subject: Subject, cause: string, risks: readonly Risk[], audience: Audience): EngineError {
  const harms = [...new Set(risks.map(({ harm }) => harm))].join(', and ')
  const waivers = [...new Set(risks.map((risk) => risk[audience]))].join(audience === 'option' ? ', ' : ' ')
  const choice = risks.length === 0 ? '' : `. Otherwise ${harms}. To accept that, pass ${waivers}`
  const message = `${labelOf(subject)}: ${cause}${choice}`
  return 'topic' in subject ? new InvalidTopicError(message) : new UnsupportedError(message)
}

export function risksOf(needs: readonly Need[]): Risk[] {
  return needs.flatMap(({ risk }) => risk ?? [])
}

function namesOf(needs: readonly Need[]): string {
  return needs.map(({ name }) => name).join(', ')
}
