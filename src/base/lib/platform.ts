// Tells Linux from other systems. Only there, and under Node, does millrace have its add-on and its guarantees on disk.

export const isLinux = process.platform === 'linux'
export const isWindows = process.platform === 'win32'
export const isMacos = process.platform === 'darwin'

/** The runtime's name, unless it is Node. */
export const otherRuntime = ['Bun', 'Deno'].find((name) => name.toLowerCase() in process.versions)
/** Bun and Deno lack functions of libuv that the add-on calls, and a call of one would end the process. */
export const hasAddon = isLinux && otherRuntime === undefined
export const platformName = otherRuntime ?? process.platform
/** On Deno a file descriptor is valid only in the thread that has opened it. */
export const threadsShareDescriptors = otherRuntime !== 'Deno'
