// Every entry of the package imports this first, so that an old Node fails here and not at some call that it lacks.
// rolldown.config.ts sees to it that such a Node gets this far.
import { oldNodeRefusal } from './node-version.ts'

const refusal = oldNodeRefusal()
if (refusal !== null) {
  const error = new Error(refusal)
  // The frames of Node's loader would only bury the line.
  error.stack = `Error: ${refusal}`
  throw error
}
