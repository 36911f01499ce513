// Plans quotas and ACLs.

import { ACLS_PER_REQUEST_MAX, type Acl, formatAcl, Permission, ResourceType } from '../../../base/model/acl.ts'
import { entityKey, formatEntity, type QuotaEntity } from '../../../base/model/quota.ts'
import { allAcls } from '../../../client/admin/acls.ts'
import type { Client } from '../../../client/client.ts'
import { addAcls, keyOfAcl, removeAcls } from '../security/acl.ts'
import { alterQuotas, describeQuotas } from '../security/quota.ts'
import type { Change, Step } from './plan.ts'
import type { WantedQuotas } from './wanted.ts'

export async function planQuotas(client: Client, wanted: readonly WantedQuotas[], prunes: boolean): Promise<Step[]> {
  const present = new Map((await describeQuotas(client, [])).map((entry) => [entityKey(entry.entity), entry]))
  const named = new Set(wanted.map(({ entity }) => entityKey(entity)))
  const others = [...present.keys()].filter((key) => prunes && !named.has(key)).sort()
  const stepOf = (entity: QuotaEntity, values: ReadonlyMap<string, number>): Step => {
    const old = new Map(present.get(entityKey(entity))?.values.map(({ key, value }) => [key, value]))
    const keys = [...new Set([...values.keys(), ...(prunes ? [...old.keys()].sort() : [])])]
    const changed = keys.filter((key) => old.get(key) !== values.get(key))
    const ops = changed.map((key) => ({ key, value: values.get(key) ?? 0, remove: !values.has(key) }))
    return {
      changes: ops.map(({ key, value, remove }) => ({
        action: remove ? 'delete' : old.has(key) ? 'change' : 'add',
        kind: 'quota',
        name: formatEntity(entity.toSorted((a, b) => (a.entityType > b.entityType ? -1 : 1))),
        key,
        ...(old.has(key) && { from: `${old.get(key)}` }),
        ...(!remove && { to: `${value}` }),
      })),
      send: (client, validateOnly) => alterQuotas(client, entity, ops, validateOnly),
    }
  }
  return [
    ...wanted.map(({ entity, values, source }) => ({ ...stepOf(entity, values), source })),
    ...others.map((key) => stepOf(present.get(key)!.entity, new Map())),
  ]
}

/**
 * The new ACLs go in one request, so none that allows applies before one that denies. They precede the removal of those
 * they replace.
 */
export async function planAcls(client: Client, wanted: readonly Acl[], prunes: boolean): Promise<Step[]> {
  const present = await allAcls(client)
  const added = without(wanted, present)
  const removed = prunes ? without(present, wanted).sort((a, b) => (keyOfAcl(a) < keyOfAcl(b) ? -1 : 1)) : []
  const changes = (action: Change['action'], acls: readonly Acl[]) =>
    acls.map((acl): Change => ({ action, kind: 'acl', name: formatAcl(acl) }))
  return [
    {
      changes: changes('add', added),
      send: async (client, dryRun) => (await addAcls(client, added, dryRun)).errors ?? [],
    },
    ...inRequests(removed).map(
      (acls): Step => ({
        changes: changes('delete', acls),
        send: async (client, dryRun) => (await removeAcls(client, acls, { dryRun })).errors ?? [],
      }),
    ),
  ]
}

/**
 * Divides removals that exceed one request. Those that allow go before those that deny, so that nobody gains a right in
 * between. The cluster's go together in the last request, because the user's own right may be among them.
 */
function inRequests(acls: readonly Acl[]): (readonly Acl[])[] {
  if (acls.length <= ACLS_PER_REQUEST_MAX) return [acls]
  const rankOf = ({ resourceType, permissionType }: Acl) =>
    2 * Number(resourceType === ResourceType.Cluster) + Number(permissionType === Permission.Deny)
  const left = acls.toSorted((a, b) => rankOf(a) - rankOf(b))
  const requests: Acl[][] = []
  while (left.length > 0) requests.unshift(left.splice(-ACLS_PER_REQUEST_MAX))
  return requests
}

/** Each ACL is returned once. */
function without(acls: readonly Acl[], others: readonly Acl[]): Acl[] {
  const rest = new Map(acls.map((acl) => [keyOfAcl(acl), acl]))
  for (const acl of others) rest.delete(keyOfAcl(acl))
  return [...rest.values()]
}
