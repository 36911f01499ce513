// Chooses Node's flags for worker threads that load a program from a file. By default a worker inherits those of its
// process.
import { isMainThread } from 'node:worker_threads'
import { ownUrl } from './package-folder.ts'

const PRELOAD = /(?:^|\s)(?:--require|--import|-r)(?:=|\s+)(?:"[^"]*"|\S+)/g
/** Without Yarn's preload a thread would find no dependency. */
const RESOLVER = /\.pnp\.c?js/

/**
 * The preloads of the millrace command are meant for the broker. Those of another program are meant for that program.
 */
const isGuest = isMainThread && /\/dist\/cjs\/[^/]+$/.test(ownUrl)

/** This is spread into a worker's options. */
export function threadFlags(): { readonly execArgv?: string[]; readonly env?: Record<string, string> } {
  const { execArgv, env } = process
  const given = env.NODE_OPTIONS ?? ''
  const options = isGuest ? withoutPreloads(given) : given
  // An agent that runs again in a thread may find its port taken. With `--input-type` a worker cannot load a file.
  const isHarmful = (flag: string) =>
    flag.startsWith('--input-type') || (isGuest && /^(--require|--import|-r$)/.test(flag))
  if (options === given && !execArgv.some(isHarmful)) return {}
  // Node refuses most flags in an explicit list, and they apply to the whole process anyway. That of the proxy
  // applies to one thread.
  return { execArgv: execArgv.filter((flag) => flag === '--use-env-proxy'), env: { ...env, NODE_OPTIONS: options } }
}

function withoutPreloads(options: string): string {
  return options.replace(PRELOAD, (preload) => (RESOLVER.test(preload) ? preload : ''))
}
