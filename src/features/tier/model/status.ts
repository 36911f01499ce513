// The part of `millrace status --json` that is about tiered storage. Types only: the console's page is compiled without
// Node.

export interface StatusOfTier {
  /** The sums over the brokers that responded. It is missing without tiered topics. */
  readonly tier?: {
    readonly tieredBytes: number
    readonly pendingBytes: number
    readonly pendingMs: number
    readonly waitsFor: string | null
  }
}
