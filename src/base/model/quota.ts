// Client quotas (KIP-546): whom they apply to, and what they limit. Pure.

export const QuotaKey = {
  Produce: 'producer_byte_rate',
  Fetch: 'consumer_byte_rate',
  Request: 'request_percentage',
  Mutation: 'controller_mutation_rate',
  Connection: 'connection_creation_rate',
} as const
export type QuotaKey = (typeof QuotaKey)[keyof typeof QuotaKey]

export const EntityType = { User: 'user', ClientId: 'client-id', Ip: 'ip' } as const

/** An entity has a user, a client id, both, or an address. A null name is the default for all names of its type. */
export type QuotaEntity = readonly { readonly entityType: string; readonly entityName: string | null }[]

/** Equal entities have equal keys, in whichever order their parts are. */
export function entityKey(entity: QuotaEntity): string {
  return entity
    .map(({ entityType, entityName }) => JSON.stringify([entityType, entityName]))
    .sort()
    .join()
}

/** Describes an entity on one line: `user=alice, client-id=(default)`. */
export function formatEntity(entity: QuotaEntity): string {
  return entity.map(({ entityType, entityName }) => `${entityType}=${entityName ?? '(default)'}`).join(', ')
}
