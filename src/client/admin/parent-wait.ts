// Describes why a group does not get some partitions yet. Pure, and also compiled for the console's page.

/** A group does not get some partitions of a topic until it has read an older one up to its cut. */
export interface ParentWait {
  /** The group's id. */
  readonly group: string
  /** The topic's name. */
  readonly topic: string
  /** The partitions that the group does not get yet. */
  readonly partitions: readonly number[]
  /** The partition that has earlier records of their keys. */
  readonly parent: number
  /** The group's offset in the parent, or null if it has none. */
  readonly offset: number | null
  /** The offset that the group must reach there. It is null while that is not decided yet. */
  readonly cut: number | null
  /** The number of offsets that the group has yet to read before the cut, or null if that is unknown. */
  readonly behind: number | null
}

/** Says what a group waits for, as a sentence without a full stop. */
export function waitInWords({ group, topic, partitions, parent, offset, cut, behind }: ParentWait): string {
  const head = `group ${group} does not get ${topic}:${partitions.join(',')}`
  if (cut === null) return `${head} until ${topic}-${parent} is cut`
  const distance = behind === null ? '' : `, and is ${behind} behind`
  const place = offset === null ? 'it has committed nothing there' : `it is at ${offset}${distance}`
  return `${head} until it has committed offset ${cut} of ${topic}-${parent}: ${place}`
}
