// Notices when two tasks write one file of the fake disk at once. On a real disk the result depends on which call ends
// first.
//
// Most files are opened, written and closed by one task: while it has one open, nobody else may open it for writing,
// rename or remove it. Segments, journals and `written-together` stay open for long. Their descriptors conflict only
// when their writes interleave.

const KEPT_OPEN = /(\.log|\.log\.copy|\.journal-\d+|written-together)$/

export class WriteConflict extends Error {
  override name = 'WriteConflict'
}

/** The descriptors through which one file can be written. */
export class Writers {
  /** Each has the descriptors that wrote since it was opened. */
  readonly #open = new Map<object, Set<object>>()

  /** Whether the file at `path` may be opened for writing, renamed or removed now. */
  isFree(path: string): boolean {
    return this.#open.size === 0 || KEPT_OPEN.test(path)
  }

  open(writer: object): void {
    this.#open.set(writer, new Set())
  }

  close(writer: object): void {
    this.#open.delete(writer)
    for (const others of this.#open.values()) others.delete(writer)
  }

  /**
   * Counts a write in. Returns false if another descriptor that is still open has written since this one was opened.
   */
  write(writer: object): boolean {
    for (const [other, since] of this.#open) if (other !== writer) since.add(writer)
    return (this.#open.get(writer)?.size ?? 0) === 0
  }
}
