// The part of `millrace status --json` that is about mirrors. Types only: the console's page is compiled without Node.

export interface StatusOfMirrors {
  /** It is missing without mirrors. */
  readonly mirrors?: readonly MirrorStatus[]
}

export interface MirrorStatus {
  readonly source: string
  /** New topics and ACLs follow. */
  readonly isFollowing: boolean
  /** These are the sum and the largest of the read-only topics. They are null if any is unknown. */
  readonly lagRecords: number | null
  readonly lagSeconds: number | null
  readonly stoppedCount: number
  readonly topics: readonly MirrorTopicStatus[]
  /** Stopped partitions and missed records. They stay until `millrace mirror resume`. */
  readonly findings: readonly string[]
  /** These errors are being retried. */
  readonly problems: readonly string[]
  readonly notices: readonly string[]
}

export interface MirrorTopicStatus extends Pick<MirrorStatus, 'lagRecords' | 'lagSeconds' | 'stoppedCount'> {
  readonly topic: string
  readonly state: string
  /** The topic should be copying, and a partition is not. It is absent otherwise. */
  readonly isFailing?: boolean
  readonly partitionCount: number
}
