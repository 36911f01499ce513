// Says whether the metadata still stands behind a client's login. Pure.
//
// An administrator's logout of a principal is an entry in the metadata, so it also reaches a node that is cut off for
// now. Logouts are numbered, and a connection notes the last number when it opens. It has ended once its principal has
// a higher one. So no clock takes part.
import { EVERY_USER } from '../../base/model/acl.ts'
import type { Proof } from '../../base/model/caller.ts'
import { passwordIdOf } from '../../base/model/scram.ts'
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'
import type { MetadataImage } from './image.ts'
import { INTEGER, TEXT, TypedState } from './typed-state.ts'

/** The oldest entries make room. They matter only to a node that has missed this many logouts since. */
export const LOGOUTS_KEPT_MAX = 1000

const LAST_LOGOUT = new TypedState({ name: 'millrace.logouts', key: {}, value: INTEGER })
const LOGOUT = new TypedState({ name: 'millrace.logout.<principal>', key: { principal: TEXT }, value: INTEGER })

type Image = Pick<MetadataImage, 'configs' | 'security'>

export function logoutCountOf(image: Image): number {
  return LAST_LOGOUT.get(image, {}) ?? 0
}

export function isLoggedOut(image: Image, principal: string, { logouts }: Proof): boolean {
  if (logouts >= logoutCountOf(image)) return false
  return [principal, EVERY_USER].some((each) => (LOGOUT.get(image, { principal: each }) ?? 0) > logouts)
}

/** Whether the client has been logged out, or could not log in with its password again. */
export function isOutdated(image: Image, principal: string, proof: Proof): boolean {
  if (isLoggedOut(image, principal, proof)) return true
  const { credential } = proof
  if (credential?.type !== 'password') return false
  const stored = image.security.users.get(principal.slice('User:'.length))?.values() ?? []
  return ![...stored].some((keys) => passwordIdOf(keys) === credential.id)
}

export function logoutRecords(image: Image, principals: ReadonlySet<string>): ConfigRecord[] {
  const count = logoutCountOf(image) + 1
  const others = LOGOUT.keys(image)
    .filter(({ principal }) => !principals.has(principal))
    .sort((a, b) => LOGOUT.get(image, b)! - LOGOUT.get(image, a)!)
  return [
    ...others.slice(LOGOUTS_KEPT_MAX - principals.size).map((key) => LOGOUT.record(key, null)),
    ...Array.from(principals, (principal) => LOGOUT.record({ principal }, count)),
    LAST_LOGOUT.record({}, count),
  ]
}
