// The changes that the console can make. They use the same admin operations as the command.

import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { deleteConfigs, setConfigs } from '../../client/admin/configs.ts'
import type { Outcome } from '../../client/admin/errors.ts'
import { resetOffsets } from '../../client/admin/group-offsets.ts'
import { createTopic, deleteTopicsNamed } from '../../client/admin/topics.ts'
import type { Link } from './broker-link.ts'
import { CONSOLE_FEATURES } from './features.ts'
import { BadRequest, type Body } from './query.ts'
import { retryJob } from './queues/dead-jobs.ts'
import { produce, replay } from './records/writes.ts'
import { addAcl, addUser, removeAcl, removeUser } from './security.ts'
import { describeTopic } from './topics.ts'

export interface Change {
  (link: Link, body: Body): Promise<Outcome<unknown>>
  /** Every other change refuses the field `dryRun`. */
  readonly hasDryRun?: boolean
}

export const CHANGES: Readonly<Record<string, Change>> = {
  ...Object.fromEntries(CONSOLE_FEATURES.flatMap(({ changes = {} }) => Object.entries(changes))),
  produce,
  replay,
  'retry-job': retryJob,
  'create-topic': ({ client }, body) => {
    const partitions = body.count('partitions')
    const replicationFactor = body.count('replicas')
    return createTopic(client, body.text('topic'), {
      ...(partitions !== null && { partitions }),
      ...(replicationFactor !== null && { replicationFactor }),
    })
  },
  'delete-topic': ({ client }, body) => deleteTopicsNamed(client, [body.text('topic')]),
  'alter-config': ({ client }, body) => {
    const topic = body.text('topic')
    const name = body.text('name')
    const value = body.textOrNull('value')
    return value === null ? deleteConfigs(client, { topic }, [name]) : setConfigs(client, { topic }, [{ name, value }])
  },
  'add-user': addUser,
  'delete-user': removeUser,
  'add-acl': addAcl,
  'remove-acl': removeAcl,
  'reset-offsets': Object.assign(resetGroup, { hasDryRun: true }),
}

async function resetGroup({ client, cluster }: Link, body: Body): Promise<Outcome<unknown>> {
  const partition = body.count('partition')
  const choice = { topic: body.text('topic'), partitions: partition === null ? null : [partition] }
  const isDryRun = body.isSet('dryRun')
  const group = body.text('group')
  const to = newOffset(body)
  await describeTopic(client, choice.topic)
  return resetOffsets(cluster, group, [choice], to, isDryRun)
}

function newOffset(body: Body): { timestamp: number } | { offset: number } {
  const to = body.text('to')
  if (to === 'oldest') return { timestamp: EARLIEST }
  if (to === 'newest') return { timestamp: LATEST }
  const position = body.count('position')
  if (position === null) throw new BadRequest('position is missing')
  if (to === 'time') return { timestamp: position }
  if (to === 'offset') return { offset: position }
  throw new BadRequest('to is not one of oldest, newest, offset, time')
}
