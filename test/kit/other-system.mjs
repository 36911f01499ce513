// A preload that makes a process look like macOS or Windows to millrace: OTHER_SYSTEM becomes `process.platform`, no
// add-on loads, and files follow that system's rules (other-files.mjs). It passes itself on to worker threads. It is
// only a likeness: the kernel is still Linux, and paths have slashes.
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import threads from 'node:worker_threads'

Object.defineProperty(process, 'platform', { value: process.env.OTHER_SYSTEM ?? 'darwin' })

await import('./other-files.mjs')

threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(program, { ...options, execArgv: ['--import', import.meta.url] })
  }
}

/** An abstract socket stands in for a named pipe, since both end with their process. */
function onLinux(options) {
  if (options?.path?.startsWith('\0')) throw new Error('only Linux has abstract sockets')
  // See sockaddr_un in Apple's unix(4).
  if (process.platform === 'darwin' && options?.path?.length > 103) throw new Error(`${options.path} is too long`)
  return options?.path?.startsWith('\\\\') ? { ...options, path: `\0${options.path}` } : options
}
const { listen } = net.Server.prototype
net.Server.prototype.listen = function (options, ...rest) {
  return listen.call(this, onLinux(options), ...rest)
}
const { connect } = net
net.connect = (target, ...rest) => connect(onLinux(typeof target === 'string' ? { path: target } : target), ...rest)
process.dlopen = (_, path) => {
  throw new Error(`${path} is built for Linux`)
}
syncBuiltinESMExports()
