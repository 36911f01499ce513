// A preload that makes a process look like macOS or Windows to millrace: OTHER_SYSTEM becomes `process.platform`, and
// /proc, /sys and /dev/shm do not exist. It passes itself on to worker threads. It is only a likeness: the kernel is
// still Linux.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import threads from 'node:worker_threads'

Object.defineProperty(process, 'platform', { value: process.env.OTHER_SYSTEM ?? 'darwin' })

const hidden = (path) =>
  typeof path === 'string' ? path.replace(/^\/(proc|sys|dev\/shm)(?=\/|$)/, '/no-such-folder') : path
for (const name of ['access', 'exists', 'mkdtemp', 'open', 'readdir', 'readFile', 'readlink', 'stat', 'statfs']) {
  for (const each of [name, `${name}Sync`]) {
    const original = fs[each]
    fs[each] = (path, ...rest) => original(hidden(path), ...rest)
  }
}
threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(program, { ...options, execArgv: ['--import', import.meta.url] })
  }
}
syncBuiltinESMExports()

/** An abstract socket stands in for a named pipe, since both end with their process. */
function onLinux(options) {
  if (options?.path?.startsWith('\0')) throw new Error('only Linux has abstract sockets')
  return options?.path?.startsWith('\\\\') ? { ...options, path: `\0${options.path}` } : options
}
const { listen } = net.Server.prototype
net.Server.prototype.listen = function (options, ...rest) {
  return listen.call(this, onLinux(options), ...rest)
}
process.dlopen = (_, path) => {
  throw new Error(`${path} is built for Linux`)
}
