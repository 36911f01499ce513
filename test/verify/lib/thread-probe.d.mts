export class ThreadWatch {
  /** Returns the longest time without a turn of the event loop since the last call. */
  takeStallMs(): number
}
/** Collects garbage first, so Node.js needs `--expose-gc`. */
export function heapBytes(): number
