// The type of a computation that can be interrupted. Pure.
//
// The planner runs on the control thread, which also answers heartbeats, and a round visits every partition of the
// cluster. So each long loop of this folder is a generator that yields now and then. The work between two yields is a
// step. `BalanceDriver` runs a few steps at a time, and lets the event loop turn in between.

/** A computation that can be paused at each yield, and ends with a `Result`. */
export type Steps<Result = void> = Generator<void, Result>

/** Runs all steps at once. This is for callers that have nothing else to serve, such as the command line. */
export function runToEnd<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}
