// The settings that limit connections, and the syntax of their overrides. Pure.

export const CONNECTION_LIMITS = [
  'max.connections',
  'max.connections.per.ip',
  'max.connections.per.ip.overrides',
  'max.connection.creation.rate',
] as const

export interface AddressOverride {
  readonly host: string
  readonly count: number
}

export function isConnectionLimit(name: string): boolean {
  return (CONNECTION_LIMITS as readonly string[]).includes(name)
}

/** Parses a list of `host:count`, or returns null. The host may be an IPv6 address, with or without brackets. */
export function parseOverrides(text: string): AddressOverride[] | null {
  const overrides: AddressOverride[] = []
  for (const entry of text.split(',').filter((each) => each.trim() !== '')) {
    const match = /^\[?([^\s[\]]+?)\]?:([0-9]{1,10})$/.exec(entry.trim())
    if (match === null) return null
    overrides.push({ host: match[1]!, count: Number(match[2]) })
  }
  return overrides
}
