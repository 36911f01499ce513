// Plans the configs of a topic that exists.

import { PROTECTED } from '../../../base/config/protection/deletion-protection.ts'
import { topicConfigs } from '../../../base/config/topic-configs.ts'
import { canonicalText } from '../../../base/config/values.ts'
import { CONFIG_DELETE, CONFIG_SET } from '../../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../../base/wire/generated/32-describe-configs.ts'
import { TOPIC } from '../../../client/admin/configs.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { incrementalAlterConfigs } from '../../../client/apis.ts'
import { deletedBy } from './deleted-data.ts'
import type { Change, Step } from './plan.ts'
import type { WantedTopic } from './wanted.ts'

type Described = DescribeConfigsResult['configs'][number]

/** The source of a config that is set on the topic itself. */
const OWN = 1
/** A reassignment sets these for as long as it runs. */
const THROTTLES = /^(leader|follower)\.replication\.throttled\.replicas$/

/** All configs change in one request, because some are valid only together. */
export function configStep(
  { name, source, configs }: WantedTopic,
  present: readonly Described[],
  prunes: boolean,
): Step {
  const changeOf = (
    action: Change['action'],
    key: string,
    from: string | undefined,
    to: string | undefined,
  ): Change => {
    const deletes = from !== undefined && to !== undefined && deletedBy(key, from, to)
    return {
      action,
      kind: 'topic',
      name,
      key,
      ...(from !== undefined && { from }),
      ...(to !== undefined && { to }),
      ...(deletes && { deletes }),
    }
  }
  const set = [...configs].flatMap(([key, to]) => {
    const old = present.find((each) => each.name === key)
    const isOwn = old?.configSource === OWN
    if (isOwn && canonical(key, old.value ?? '') === canonical(key, to)) return []
    return changeOf(isOwn ? 'change' : 'add', key, old?.value ?? undefined, to)
  })
  const deleted = present
    .filter((old) => prunes && old.configSource === OWN && !configs.has(old.name) && isPrunable(old.name))
    .map((old) => changeOf('delete', old.name, old.value ?? undefined, inheritedOf(old)))
  const operations = [
    ...set.map(({ key, to }) => ({ name: key!, value: to!, configOperation: CONFIG_SET })),
    ...deleted.map(({ key }) => ({ name: key!, value: null, configOperation: CONFIG_DELETE })),
  ]
  return {
    source,
    changes: [...set, ...deleted],
    async send(client, validateOnly) {
      const resources = [{ resourceType: TOPIC, resourceName: name, configs: operations }]
      const { responses } = await client.request(incrementalAlterConfigs, { resources, validateOnly })
      return responses.flatMap(({ errorCode, errorMessage }) => errorLines(name, errorCode, errorMessage))
    },
  }
}

/** The brokers may have added the protection by default, so only a file that says `false` ends it. */
function isPrunable(key: string): boolean {
  return key !== PROTECTED && !THROTTLES.test(key)
}

function canonical(key: string, text: string): string {
  const type = topicConfigs.get(key)?.type ?? 'STRING'
  return type === 'LIST' ? canonicalText(text, type).split(',').sort().join() : canonicalText(text, type)
}

/** Returns the value that applies once the topic has none of its own. A broker may have it in hours. */
function inheritedOf({ name, synonyms }: Described): string | undefined {
  const definition = topicConfigs.get(name)
  const inherited = synonyms.find(({ source, value }) => source !== OWN && value !== null)
  if (inherited === undefined) return definition?.default
  const factor = definition?.synonyms.find((each) => each.name === inherited.name)?.factor ?? 1
  return factor === 1 ? inherited.value! : `${Math.max(-1, Number(inherited.value) * factor)}`
}
