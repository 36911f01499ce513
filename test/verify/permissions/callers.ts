// The callers of each case: one without a login, one without ACLs, one with exactly the rights, one that lacks each of
// them, one for whom each is denied beside all other rights, and a super user.

import { type Acl, ALL_OPERATIONS, Operation, Permission, ResourceType } from '../../../src/base/model/acl.ts'
import { brokerApis, controllerApis, type ListenerKind } from '../../../src/server/api/table.ts'
import { aclOf } from '../../kit/security.ts'
import type { Case } from './cases.ts'

export const TABLES = [brokerApis, controllerApis]
export const SUPER_USER = 'admin'
const EVERYTHING = ['Topic', 'Group', 'TransactionalId', 'Cluster', 'User'].map((type) => `All ${type}`)

export interface Trial {
  readonly of: Case
  readonly listener: ListenerKind
  readonly identity: string
  /** The name of the caller's own resources. */
  readonly name: string
  /** Without a user, the connection does not log in. */
  readonly user: string | null
  readonly acls: readonly Acl[]
}

export function titleOf({ of, listener }: Trial): string {
  return [of.api, of.variant, listener === 'controller' && 'at the controller'].filter(Boolean).join(' ')
}

export function trialsOf(cases: readonly Case[]): Trial[] {
  const trials: Trial[] = []
  for (const of of cases) {
    for (const { kind: listener, all } of TABLES) {
      if ((of.listener ?? listener) !== listener || ![...all.values()].some(({ name }) => name === of.api)) continue
      const add = (
        identity: string,
        allowed: readonly string[],
        denied: readonly string[] = [],
        user?: string | null,
      ) => {
        const name = `caller-${trials.length}`
        const acls = [
          ...allowed.map((right) => acl(name, right, Permission.Allow)),
          ...denied.map((right) => acl(name, right, Permission.Deny)),
        ]
        trials.push({ of, listener, identity, name, user: user === undefined ? name : user, acls })
      }
      add('no login', [], [], null)
      add('no right', [])
      if (of.rights.length > 0) add('the exact right', of.rights)
      for (const right of of.rights) {
        if (of.rights.length > 1)
          add(
            `without ${right}`,
            of.rights.filter((other) => other !== right),
          )
        add(`a deny of ${right}`, EVERYTHING, [right])
      }
      add('super user', [], [], SUPER_USER)
    }
  }
  return trials
}

function acl(name: string, right: string, permissionType: number): Acl {
  const [operation, type] = right.split(' ') as [keyof typeof Operation | 'All', keyof typeof ResourceType]
  const resource = type === 'Cluster' ? 'kafka-cluster' : type === 'User' ? `User:${name}.owner` : name
  return aclOf(name, operation === 'All' ? ALL_OPERATIONS : Operation[operation], ResourceType[type], resource, {
    permissionType,
  })
}
