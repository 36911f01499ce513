// Sees to it that a topic which exists gives at least what a call has asked of a new one.
import { KnownNames } from '../../../base/config/names.ts'
import type { NamedValue } from '../../../client/admin/configs.ts'
import { InvalidTopicError } from '../../../client/log/errors.ts'
import type { Notify } from '../../../client/routing/retries.ts'
import { type Applicant, meetNeeds } from './meet-needs.ts'
import { askedNeeds, type Need } from './needs.ts'
import { isSame } from './strength.ts'

const RETENTIONS = ['retention.ms', 'retention.bytes']

export function checkCount(topic: string, what: 'partitions' | 'replicas', found: number, wanted = 0): void {
  if (found < wanted) throw new InvalidTopicError(`${topic} has ${found} ${what}, not ${wanted}`)
}

/** Resolves to the configs that it has set. */
export async function meetAskedConfigs(
  applicant: Applicant,
  topic: string,
  config: readonly NamedValue[],
  notify: Notify,
): Promise<Need[]> {
  if (config.length === 0) return []
  const found = await applicant.access.read({ topic })
  const unknown = config.find(({ name }) => found?.values.has(name) === false)
  const meant = unknown && new KnownNames([...found!.values.keys()]).likelyMeant(unknown.name)
  if (meant !== undefined)
    throw new InvalidTopicError(`${topic} has no config ${unknown!.name}: did you mean ${meant}?`)

  const applied = await meetNeeds(applicant, { topic }, askedNeeds(config), found)
  for (const { name, value } of config.filter((each) => RETENTIONS.includes(each.name))) {
    const present = found!.values.get(name)!
    if (!isSame(present, value) && !applied.some((each) => each.name === name))
      notify(
        `${topic} has ${name}=${present}, and keeps more than the ${value} that was asked: set its config to lower that`,
      )
  }
  return applied
}
