// The memory through which the control thread tells the shards whether they may acknowledge records on their own. A
// message would not do: after a pause of the process, the shards wake at the same time as the control thread.
//
//   byte 0   float64   the wall-clock time until which the metadata is trusted     written by the control thread
//   byte 8   int32     1 while the broker holds its lease                          written by the control thread
//   byte 12  int32     1 if a shard has had a use for the lease                    set by shards, cleared by the
//                      control thread
//   byte 16  int32     1 once a controlled shutdown has begun                      written by the control thread
//   byte 20  int32     1 while no controller has responded for a lease's time      written by the control thread
//
// The time is the wall clock's, because a monotonic clock may stand still while a virtual machine is suspended. A step
// of the wall clock only makes the broker ask the controller once more.
const HELD = 0
const USED = 1
const STOPPING = 2
const EXPIRED = 3

/** A broker without a controller to ask, such as a single node, trusts its metadata and holds its lease for ever. */
export function createLeaseMemory(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(24)
  new LeaseMemory(memory).publish(Number.POSITIVE_INFINITY, true)
  return memory
}

export class LeaseMemory {
  readonly #trustedUntil: Float64Array
  readonly #flags: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.#trustedUntil = new Float64Array(memory, 0, 1)
    this.#flags = new Int32Array(memory, 8, 4)
  }

  get isHeld(): boolean {
    return Atomics.load(this.#flags, HELD) === 1
  }

  get isStopping(): boolean {
    return Atomics.load(this.#flags, STOPPING) === 1
  }

  setStopping(isStopping: boolean): void {
    Atomics.store(this.#flags, STOPPING, Number(isStopping))
  }

  /** Other brokers may lead this one's partitions by now. */
  get isExpired(): boolean {
    return Atomics.load(this.#flags, EXPIRED) === 1
  }

  setExpired(isExpired: boolean): void {
    Atomics.store(this.#flags, EXPIRED, Number(isExpired))
  }

  /** An aligned store of eight bytes is never torn, so this needs no atomic load. */
  get trustedUntilWallMs(): number {
    return this.#trustedUntil[0]!
  }

  /** The flag comes first, so that a shard never pairs renewed trust with a lease that has ended. */
  publish(trustedUntilWallMs: number, isHeld: boolean): void {
    Atomics.store(this.#flags, HELD, Number(isHeld))
    this.#trustedUntil[0] = trustedUntilWallMs
  }

  /**
   * It writes only if the flag is clear, so that the shards do not take the cache line from each other for each batch.
   */
  markUsed(): void {
    if (this.#flags[USED] === 0) Atomics.store(this.#flags, USED, 1)
  }

  /** Returns whether a shard has had a use for the lease since the last call. */
  takeUse(): boolean {
    return Atomics.exchange(this.#flags, USED, 0) === 1
  }
}
