// The SCRAM mechanisms (RFC 5802, RFC 7677), and Kafka's bounds for their credentials. Pure.

export interface ScramMechanism {
  readonly name: 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
  /** Kafka's number for the mechanism. */
  readonly type: number
  readonly hash: 'sha256' | 'sha512'
  readonly keyBytes: number
}

export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', type: 1, hash: 'sha256', keyBytes: 32 },
  { name: 'SCRAM-SHA-512', type: 2, hash: 'sha512', keyBytes: 64 },
]

export const ITERATIONS_MIN = 4096
export const ITERATIONS_MAX = 16384

/** Finds a mechanism by its name or its number. */
export function scramMechanism(nameOrType: string | number): ScramMechanism | undefined {
  return SCRAM_MECHANISMS.find(({ name, type }) => name === nameOrType || type === nameOrType)
}

/** A server stores this in place of a password. */
export interface ScramKeys {
  readonly salt: Uint8Array
  readonly iterations: number
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
}

/** Returns a text that changes with the password. It is too short a part of the key to stand in for it. */
export function passwordIdOf({ storedKey }: Pick<ScramKeys, 'storedKey'>): string {
  return storedKey.subarray(0, 8).join()
}
