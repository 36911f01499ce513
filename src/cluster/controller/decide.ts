// Has the controller carry out a feature's command. It never leaves the active controller's thread, so it has no name.

import type { ControllerState, Decider, Outcome } from './state.ts'

interface Submitter {
  submit(type: 'decide', command: Decider<unknown>): Promise<unknown>
}

/** Resolves like `submit`, when the records are committed. */
export function decide<Command, Result>(
  controller: Submitter,
  rule: (state: ControllerState, command: Command) => Outcome<Result>,
  command: NoInfer<Command>,
): Promise<Result> {
  return controller.submit('decide', (state) => rule(state, command)) as Promise<Result>
}
