// Ends synchronous work on a client's schema or record that takes too long, also inside a regular expression.
import { createContext, Script } from 'node:vm'
import { once } from './libraries.ts'
import { invalid } from './schema.ts'

export const WORK_MS_MAX = 2000

const runner = once(() => ({ script: new Script('work()'), context: createContext({ work: null }) }))

/** `work` may end at any point, without its `finally` blocks. So it must not load a module, or leave shared state half changed. */
export function withinTimeLimit<Result>(work: () => Result): Result {
  const { script, context } = runner()
  context.work = work
  try {
    return script.runInContext(context, { timeout: WORK_MS_MAX, displayErrors: false })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ERR_SCRIPT_EXECUTION_TIMEOUT')
      invalid(`it is too complex: the work was ended after ${WORK_MS_MAX} ms`)
    if (message === 'Maximum call stack size exceeded') invalid('it is too complex: its types are nested too deeply')
    throw error
  } finally {
    context.work = null
  }
}
